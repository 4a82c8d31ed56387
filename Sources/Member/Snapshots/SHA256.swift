import COpenSSL

/// A running SHA-256, computed by OpenSSL.
struct SHA256: ~Copyable {
    static let digestBytes = 32
    private let context = EVP_MD_CTX_new()

    init() { Self.check(EVP_DigestInit_ex(context, EVP_sha256(), nil)) }

    deinit { EVP_MD_CTX_free(context) }

    mutating func add(_ bytes: [UInt8]) { Self.check(EVP_DigestUpdate(context, bytes, bytes.count)) }

    /// Returns the digest. Nothing may be added afterwards.
    mutating func finish() -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: Self.digestBytes)
        Self.check(EVP_DigestFinal_ex(context, &digest, nil))
        return digest
    }

    private static func check(_ result: Int32) { precondition(result == 1, "OpenSSL refused to compute a SHA-256") }
}
