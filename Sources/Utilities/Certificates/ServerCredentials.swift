internal import COpenSSL
import Foundation

/// A web server's chain and key, read from PEM as people have it: in any order, with any text around the blocks.
package struct ServerCredentials: Sendable {
    /// HAProxy takes a chain and its key in one buffer of 16 KiB.
    package static let maximumBytes = 15_000
    package static let maximumInputBytes = 256 << 10
    private static let maximumBlocks = 32
    /// Debian's OpenSSL refuses to serve anything weaker.
    static let leastSecurityBits: Int32 = 112

    package let leaf: Certificate
    /// The issuers of the leaf in order, without the root.
    package let intermediates: [Certificate]
    package let key: PrivateKey
    /// The number of given certificates that are no issuers of the leaf.
    package let strangers: Int
    /// The text had no issuer of the leaf, so clients will probably reject it.
    package let lacksIssuer: Bool

    package var chain: String { ([leaf] + intermediates).pem }
    /// The leaf's names in lower case, with wildcards such as `*.example.com`.
    package var hosts: [String] { leaf.hosts.map { $0.lowercased() } }

    /// Checks everything but the dates. No error quotes the text.
    package init(pem: String) throws(CertificateError) {
        let (certificates, key) = try Self.read(pem)
        let own = certificates.filter { $0.publicKey == key.publicKey }
        guard let leaf = own.max(by: { $0.validity.upperBound < $1.validity.upperBound }) else {
            throw CertificateError(
                "the private key belongs to none of the certificates; give the key that was certified")
        }
        var rest = certificates.filter { $0.publicKey != key.publicKey }
        var chain = [leaf]
        while let last = chain.last, !last.isSelfSigned {
            let issuers = rest.indices.filter { last.isSigned(by: rest[$0].publicKey) }
            // A cross-signed root reaches more clients than the self-signed one with the same key.
            guard let index = issuers.first(where: { !rest[$0].isSelfSigned }) ?? issuers.first else { break }
            let issuer = rest.remove(at: index)
            rest.removeAll { $0.publicKey == issuer.publicKey }
            chain.append(issuer)
        }
        self.leaf = leaf
        self.key = key
        intermediates = chain.dropFirst().filter { !$0.isSelfSigned }
        strangers = rest.count
        lacksIssuer = chain.count == 1 && !leaf.isSelfSigned
        try requireFitToServe()
    }

    private func requireFitToServe() throws(CertificateError) {
        guard !leaf.hosts.isEmpty else {
            throw CertificateError("the certificate names no host; clients need one in its subjectAltName")
        }
        guard EVP_PKEY_is_a(key.handle.pointer, "RSA") == 1 || EVP_PKEY_is_a(key.handle.pointer, "EC") == 1 else {
            throw CertificateError("browsers take only RSA and ECDSA keys; get a certificate for one of these")
        }
        guard ([leaf] + intermediates).allSatisfy(\.isStrong) else {
            throw CertificateError(
                "a key or a signature of the chain is too weak; use RSA of 2048 bits or more, or ECDSA, with SHA-256")
        }
        guard leaf.inspect({ X509_check_purpose($0, X509_PURPOSE_SSL_SERVER, 0) }) == 1 else {
            throw CertificateError("the certificate is not for servers; it needs the usage serverAuth")
        }
        guard chain.utf8.count + key.pem.utf8.count <= Self.maximumBytes else {
            throw CertificateError("chain and key have more than \(Self.maximumBytes) bytes; use fewer host names")
        }
    }

    private static func read(_ pem: String) throws(CertificateError) -> ([Certificate], PrivateKey) {
        guard pem.utf8.count <= maximumInputBytes else {
            throw CertificateError("the text has more than \(maximumInputBytes >> 10) KiB; give one chain and its key")
        }
        let blocks = PEMBlock.all(in: pem)
        guard blocks.count <= maximumBlocks else {
            throw CertificateError("the text has more than \(maximumBlocks) blocks; give one chain and its key")
        }
        var certificates: [Certificate] = []
        var keys: [PrivateKey] = []
        for (index, block) in blocks.enumerated() {
            guard !block.isEncrypted else {
                throw CertificateError(
                    "the private key has a pass phrase; remove it by openssl pkey -in KEY -out PLAIN")
            }
            do {
                if block.label == "CERTIFICATE" { certificates.append(try Certificate(pem: block.text)) }
                if block.label.hasSuffix("PRIVATE KEY") { keys.append(try PrivateKey(pem: block.text)) }
            } catch { throw CertificateError("block \(index + 1) of the PEM text is damaged; copy it again") }
        }
        guard !certificates.isEmpty else {
            throw CertificateError(
                "there is no certificate in PEM; give the file with BEGIN CERTIFICATE, "
                    + "or convert a .pfx by openssl pkcs12 -in FILE -noenc")
        }
        guard let key = keys.first else { throw CertificateError("there is no private key; give its file too") }
        guard keys.allSatisfy({ $0.publicKey == key.publicKey }) else {
            throw CertificateError("there are several private keys; give one chain and its key at a time")
        }
        return (certificates, key)
    }
}

/// One block of a PEM text.
private struct PEMBlock {
    let label: String
    let body: String

    var isEncrypted: Bool { label.hasPrefix("ENCRYPTED") || body.contains("ENCRYPTED\n") }
    var text: String { "-----BEGIN \(label)-----\n\(body)-----END \(label)-----\n" }

    /// Takes any line ends and indentation, and files that were joined without a line end between them.
    static func all(in text: String) -> [PEMBlock] {
        let parts = text.components(separatedBy: "-----")
        return parts.indices.dropLast().compactMap { index in
            guard parts[index].hasPrefix("BEGIN ") else { return nil }
            let lines = parts[index + 1].split(whereSeparator: \.isWhitespace)
            return PEMBlock(label: String(parts[index].dropFirst(6)), body: lines.map { $0 + "\n" }.joined())
        }
    }
}

extension Certificate {
    /// The organisation and the common name of its issuer.
    package var issuerName: String {
        let words = [NID_organizationName, NID_commonName].compactMap { field in
            inspect { certificate -> String in
                var text = [CChar](repeating: 0, count: 128)
                _ = X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), field, &text, Int32(text.count))
                return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
            }
        }
        return words.filter { !$0.isEmpty }.joined(separator: " ")
    }

    fileprivate var isSelfSigned: Bool { isSigned(by: publicKey) }

    fileprivate var isStrong: Bool {
        var bits: Int32 = 0
        _ = inspect { X509_get_signature_info($0, nil, nil, &bits, nil) }
        let least = ServerCredentials.leastSecurityBits
        return EVP_PKEY_get_security_bits(publicKey.handle.pointer) >= least && (bits >= least || isSelfSigned)
    }

    fileprivate func inspect<Value>(_ read: (OpaquePointer) -> Value) -> Value? {
        let certificate = Self.parse(pem)
        defer {
            X509_free(certificate)
            ERR_clear_error()
        }
        return certificate.map(read)
    }
}
