import COpenSSL
import Foundation

/// A member's client port, and what a client needs to be let in there.
struct Endpoint {
    var port: Int
    var certificates: BenchCertificates?
    var token: String?
}

/// An authority and one certificate, which the members and the load all show.
final class BenchCertificates {
    private let authority: String
    private let certificate: String
    private let key: String
    fileprivate let context: OpaquePointer

    /// Has the `openssl` program write the files into `directory`.
    init(in directory: URL) throws {
        func path(_ name: String) -> String { directory.appending(path: name).path }
        (authority, certificate, key) = (path("ca.crt"), path("bench.crt"), path("bench.key"))
        try Self.issue(authority, key: path("ca.key"), ["-subj", "/O=bench authority"])
        try Self.issue(
            certificate, key: key,
            [
                "-subj", "/O=bench", "-CA", authority, "-CAkey", path("ca.key"),
                "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE",
            ])
        guard let context = SSL_CTX_new(TLS_client_method()) else { throw BenchError("cannot set up TLS") }
        self.context = context
        // Go prefers this suite and OpenSSL another, and both servers are to do the same work.
        guard SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1,
            SSL_CTX_load_verify_locations(context, authority, nil) == 1,
            SSL_CTX_use_certificate_chain_file(context, certificate) == 1,
            SSL_CTX_use_PrivateKey_file(context, key, X509_FILETYPE_PEM) == 1
        else { throw BenchError("cannot read the certificates in \(directory.path)") }
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nil)
        SSL_CTX_set_alpn_protos(context, "\u{2}h2", 3)
        SSL_CTX_ctrl(context, SSL_CTRL_SET_READ_AHEAD, 1, nil)
        // The output grows, and so moves, while the socket is full.
        SSL_CTX_ctrl(context, SSL_CTRL_MODE, Int(SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER), nil)
    }

    deinit { SSL_CTX_free(context) }

    /// The flags for mutual TLS with clients and with peers.
    var memberFlags: [String] {
        ["--", "--peer-"].flatMap {
            [
                "\($0)cert-file=\(certificate)", "\($0)key-file=\(key)", "\($0)trusted-ca-file=\(authority)",
                "\($0)client-cert-auth",
            ]
        }
    }

    private static func issue(_ certificate: String, key: String, _ more: [String]) throws {
        let process = Process()
        process.executableURL = URL(filePath: "/usr/bin/openssl")
        process.arguments =
            ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
            + ["-keyout", key, "-out", certificate] + more
        process.standardError = FileHandle.nullDevice
        try process.run()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw BenchError("openssl could not make \(certificate)") }
    }
}

/// TLS on a socket. `read` and `write` answer as the system calls of those names do.
final class SecureSocket {
    private let session: OpaquePointer

    /// Shakes hands on a socket that still blocks.
    init(_ descriptor: Int32, _ certificates: BenchCertificates) throws {
        guard let session = SSL_new(certificates.context) else { throw BenchError("cannot set up TLS") }
        self.session = session
        guard SSL_set_fd(session, descriptor) == 1, SSL_connect(session) == 1 else {
            ERR_clear_error()
            throw BenchError("the TLS handshake failed")
        }
    }

    deinit { SSL_free(session) }

    /// Whether OpenSSL holds bytes that it took from the socket, of which epoll knows nothing.
    var hasPending: Bool { SSL_has_pending(session) == 1 }

    func read(_ buffer: UnsafeMutableRawPointer, _ count: Int) -> Int {
        outcome(SSL_read(session, buffer, Int32(clamping: count)))
    }

    func write(_ bytes: UnsafeRawPointer, _ count: Int) -> Int {
        outcome(SSL_write(session, bytes, Int32(clamping: count)))
    }

    private func outcome(_ result: Int32) -> Int {
        guard result <= 0 else { return Int(result) }
        let code = SSL_get_error(session, result)
        ERR_clear_error()
        errno = code == SSL_ERROR_WANT_READ || code == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET
        return -1
    }
}
