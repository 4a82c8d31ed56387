import COpenSSL

/// Digests in lower-case hexadecimal digits.
enum Checksum {
    /// nil if OpenSSL knows no such algorithm. It knows `SHA-256`, `SHA256`, `MD5` and the like.
    static func of(_ bytes: [UInt8], by algorithm: String) -> String? {
        var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count = 0
        guard EVP_Q_digest(nil, algorithm, nil, bytes, bytes.count, &digest, &count) == 1 else { return nil }
        return digest.prefix(count).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    static func sha256(_ bytes: [UInt8]) -> String {
        guard let digest = of(bytes, by: "SHA-256") else { preconditionFailure("OpenSSL has no SHA-256") }
        return digest
    }
}
