import COpenSSL

/// A running SHA-256, computed by OpenSSL.
package final class ContentHash {
    static let digestBytes = 32
    private let context = EVP_MD_CTX_new()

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

extension [UInt8] {
    var hexadecimal: String { map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
}
