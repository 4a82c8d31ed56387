internal import COpenSSL
import NIOCore

@testable import TLS

/// Fuzzes TLS: the handshake, the records after it, and the files. Keys and certificates are made at run time, so most
/// inputs are lists of changes to them.
extension FuzzTarget {
    static let transportSecurity = [tlsHandshake, tlsFiles]

    /// The first byte chooses the version, the size of the pieces that arrive, and what the rest is: a stranger's bytes
    /// for the server, or changes to a real conversation.
    private static let tlsHandshake = FuzzTarget(name: "tls-handshake", mutations: 400) { bytes in
        var pieces = Pieces(bytes)
        let kind = pieces.byte()
        let link = try EmbeddedTLS(kind & 2 == 0 ? .tls13 : .tls12)
        func cut(_ bytes: ByteBuffer) -> [ByteBuffer] {
            var rest = bytes
            let size = 1 + Int(kind >> 2) * 37
            return Array(
                AnyIterator { rest.readableBytes == 0 ? nil : rest.readSlice(length: min(size, rest.readableBytes)) })
        }
        guard kind & 1 == 0 else {
            for piece in cut(ByteBuffer(bytes: pieces.remainder())) where link.server.channel.isActive {
                link.server.channel.pipeline.fireChannelRead(piece)
            }
            try expect(link.server.identity == nil, "a stranger is not verified")
            return try expect(link.server.received.readableBytes == 0, "a stranger's bytes go no further")
        }
        let changes = changes(in: &pieces, within: 4096)
        let message = ByteBuffer(bytes: (0..<600).map(UInt8.init(truncatingIfNeeded:)))
        for end in [link.client, link.server] { end.channel.writeAndFlush(message, promise: nil) }
        var offset = 0
        try link.carry { original in
            var changed = Array(buffer: original)
            for index in changed.indices { changed[index] ^= changes[offset + index] ?? 0 }
            offset += changed.count
            return cut(ByteBuffer(bytes: changed))
        }
        for end in [link.client, link.server] {
            let isWhole = end.received == message && end.identity != nil
            try expect(isWhole || end.received.readableBytes == 0, "only a verified side's unchanged bytes arrive")
            try expect(isWhole || !changes.isEmpty, "an untouched conversation succeeds")
        }
    }

    private static let sample = Result {
        try SelfSignedCertificate.generate(hosts: ["10.0.0.1", "::1", "a.example", "*.b.example"], years: 1)
    }

    /// The input as each kind of file, and as changes to a certificate in DER.
    private static let tlsFiles = FuzzTarget(name: "tls-files", mutations: 1_500) { bytes in
        let sample = try sample.get()
        let files = TLSKeyPair(certificateFile: "", keyFile: "")
        _ = Revocations(bytes)
        _ = Certificates(pem: sample.certificate + bytes)
        try expect(
            (try? LoadedKeyPair(certificate: sample.certificate, key: bytes, from: files)) == nil,
            "no other key fits the certificate")

        guard let original = Certificates(pem: sample.certificate) else { throw Finding("the sample cannot be read") }
        var encoded: UnsafeMutablePointer<UInt8>?
        let length = Int(withExtendedLifetime(original) { i2d_X509(original.all[0], &encoded) })
        defer { COpenSSL_free(encoded) }
        var pieces = Pieces(bytes)
        for (offset, change) in changes(in: &pieces, within: length) { encoded?[offset] ^= change }
        var cursor = UnsafePointer(encoded)
        defer { ERR_clear_error() }
        guard let certificate = d2i_X509(nil, &cursor, length) else { return }
        defer { X509_free(certificate) }
        let identity = TLSIdentity(of: certificate)
        try expect(
            identity.ipAddresses.allSatisfy { (try? SocketAddress(ipAddress: $0, port: 0)) != nil },
            "a certificate's addresses are addresses")
    }

    /// Reads a few changes, three bytes each: an offset, and the bits to flip there.
    private static func changes(in pieces: inout Pieces, within length: Int) -> [Int: UInt8] {
        var changes: [Int: UInt8] = [:]
        for _ in 0..<4 where !pieces.isEmpty {
            let offset = (Int(pieces.byte()) << 8 | Int(pieces.byte())) % length
            changes[offset] = pieces.byte()
        }
        return changes
    }
}
