internal import COpenSSL

/// A SHA-256 of bytes that arrive in parts.
package final class SHA256 {
    package static let digestBytes = 32
    private let context: OpaquePointer? = EVP_MD_CTX_new()

    package init() { check(EVP_DigestInit_ex(context, EVP_sha256(), nil)) }

    deinit { EVP_MD_CTX_free(context) }

    package func add(_ bytes: [UInt8]) { check(EVP_DigestUpdate(context, bytes, bytes.count)) }

    /// Returns the digest. Nothing may be added afterwards.
    package func finish() -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: Self.digestBytes)
        check(EVP_DigestFinal_ex(context, &digest, nil))
        return digest
    }

    private func check(_ result: Int32) { precondition(result == 1, "OpenSSL refused to compute a SHA-256") }
}
