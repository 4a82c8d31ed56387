import COpenSSL
import Certificates
import Glibc

/// Calls `body` with a BIO that reads `bytes`.
private func reading<Value>(_ bytes: [UInt8], _ body: (OpaquePointer?) -> Value) -> Value {
    ERR_clear_error()
    return bytes.withUnsafeBytes {
        let source = BIO_new_mem_buf($0.baseAddress, Int32(clamping: $0.count))
        defer { BIO_free(source) }
        return body(source)
    }
}

/// Whether reading PEM stopped at the end of the text, and not at a damaged or half-written block.
private func reachedEndOfPEM() -> Bool {
    let code = ERR_peek_last_error()
    guard ERR_GET_LIB(code) == ERR_LIB_PEM, ERR_GET_REASON(code) == PEM_R_NO_START_LINE else { return false }
    ERR_clear_error()
    return true
}

/// The certificates of a PEM file, at least one.
///
/// `@unchecked Sendable`: they never change, and OpenSSL counts their references atomically.
final class Certificates: @unchecked Sendable {
    let all: [OpaquePointer]

    /// Returns nil if there is none, or if one is damaged. OpenSSL's queue has the cause.
    init?(pem: [UInt8]) {
        all = reading(pem) { source in
            // Without a callback, OpenSSL would ask for a pass phrase on the terminal.
            Array(AnyIterator { PEM_read_bio_X509_AUX(source, nil, { _, _, _, _ in 0 }, nil) })
        }
        guard !all.isEmpty, reachedEndOfPEM() else { return nil }
    }

    deinit { all.forEach(X509_free) }
}

/// A certificate chain and the key that belongs to its first certificate.
///
/// `@unchecked Sendable` for the same reason as ``Certificates``.
final class LoadedKeyPair: @unchecked Sendable {
    private let chain: Certificates
    private let key: OpaquePointer

    init(certificate: [UInt8], key keyText: [UInt8], from files: TLSKeyPair) throws(TLSError) {
        guard let chain = Certificates(pem: certificate) else {
            throw .unusable("cannot read the certificate in \(files.certificateFile)")
        }
        let key = reading(keyText) { PEM_read_bio_PrivateKey($0, nil, { _, _, _, _ in 0 }, nil) }
        guard let key, X509_check_private_key(chain.all.first, key) == 1 else {
            EVP_PKEY_free(key)
            throw .unusable("cannot use the key in \(files.keyFile)")
        }
        self.chain = chain
        self.key = key
        // A context may still refuse the pair, for example for a short key.
        let trial = SSL_CTX_new(TLS_method())
        defer { SSL_CTX_free(trial) }
        guard let trial, install(in: trial) else {
            throw .unusable("cannot use the certificate in \(files.certificateFile)")
        }
    }

    deinit { EVP_PKEY_free(key) }

    /// The earliest expiry in the chain, in seconds since 1970.
    var expiry: Int64 {
        chain.all.map { certificate in
            var date = tm()
            return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &date) == 1 ? Int64(timegm(&date)) : 0
        }.min() ?? 0
    }

    /// The identity that the certificate claims.
    var holder: Identity? { chain.all.first.flatMap { Identity(uris: TLSIdentity(of: $0).uris) } }

    func install(in context: OpaquePointer) -> Bool {
        SSL_CTX_use_certificate(context, chain.all.first) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1
            && chain.all.dropFirst().allSatisfy {
                SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, UnsafeMutableRawPointer($0)) == 1
            }
    }
}

/// The serial numbers in a file of certificate revocation lists.
///
/// As in etcd, a list's signature, issuer and dates are not checked: the operator has chosen the file, and it can only
/// take access away.
struct Revocations: Sendable {
    private(set) var serialNumbers: Set<String> = []

    init() {}

    /// Reads one or more lists, in PEM or in DER. Returns nil if there is none, or if one is damaged.
    init?(_ bytes: [UInt8]) {
        var lists = reading(bytes) { source in
            Array(AnyIterator { PEM_read_bio_X509_CRL(source, nil, { _, _, _, _ in 0 }, nil) })
        }
        var isWhole = reachedEndOfPEM()
        if lists.isEmpty { isWhole = Self.readDER(bytes, into: &lists) }
        defer { lists.forEach(X509_CRL_free) }
        ERR_clear_error()
        guard isWhole, !lists.isEmpty else { return nil }
        for entry in lists.flatMap({ elements(of: X509_CRL_get_REVOKED($0)) }) {
            serialNumbers.insert(hexadecimal(X509_REVOKED_get0_serialNumber(entry)))
        }
    }

    private static func readDER(_ bytes: [UInt8], into lists: inout [OpaquePointer]) -> Bool {
        bytes.withUnsafeBufferPointer { buffer in
            guard let end = buffer.baseAddress?.advanced(by: buffer.count) else { return false }
            var cursor = buffer.baseAddress
            while let start = cursor, start < end {
                guard let list = d2i_X509_CRL(nil, &cursor, end - start) else { return false }
                lists.append(list)
            }
            return true
        }
    }
}
