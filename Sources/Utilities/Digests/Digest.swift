internal import COpenSSL

/// Digests of bytes that are in memory.
package enum Digest {
    package static func sha256(_ bytes: [UInt8]) -> [UInt8] { hash(bytes, by: EVP_sha256()) }

    /// SHA-1 is broken. Use it only where a protocol demands it.
    package static func sha1(_ bytes: [UInt8]) -> [UInt8] { hash(bytes, by: EVP_sha1()) }

    /// MD5 is broken. Use it only where a protocol demands it.
    package static func md5(_ bytes: [UInt8]) -> [UInt8] { hash(bytes, by: EVP_md5()) }

    /// Hashes by an algorithm that a user has named, such as `SHA-512`. Returns nil if OpenSSL does not know it.
    package static func of(_ bytes: [UInt8], algorithm: String) -> [UInt8]? {
        var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count = 0
        guard EVP_Q_digest(nil, algorithm, nil, bytes, bytes.count, &digest, &count) == 1 else {
            // The next TLS failure on this thread would report this error as its own.
            ERR_clear_error()
            return nil
        }
        return Array(digest.prefix(count))
    }

    /// Returns the HMAC-SHA256 of a message (RFC 2104).
    package static func hmacSHA256(of message: String, key: String) -> [UInt8] {
        hmacSHA256(of: Array(message.utf8), key: Array(key.utf8))
    }

    package static func hmacSHA256(of message: [UInt8], key: [UInt8]) -> [UInt8] {
        hmac(of: message, key: key, by: EVP_sha256())
    }

    /// Use it only where a protocol demands it.
    package static func hmacSHA1(of message: [UInt8], key: [UInt8]) -> [UInt8] {
        hmac(of: message, key: key, by: EVP_sha1())
    }

    /// Compares two secrets in a time that does not reveal where they differ.
    package static func isEqualInConstantTime(_ first: String, _ second: String) -> Bool {
        first.utf8.count == second.utf8.count && CRYPTO_memcmp(first, second, first.utf8.count) == 0
    }

    private static func hmac(of message: [UInt8], key: [UInt8], by method: OpaquePointer?) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: Int(EVP_MD_get_size(method)))
        let result = HMAC(method, key, Int32(clamping: key.count), message, message.count, &code, nil)
        precondition(result != nil, "OpenSSL refused to compute an HMAC")
        return code
    }

    private static func hash(_ bytes: [UInt8], by method: OpaquePointer?) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: Int(EVP_MD_get_size(method)))
        let status = EVP_Digest(bytes, bytes.count, &digest, nil, method, nil)
        precondition(status == 1, "OpenSSL lacks a digest of its default provider")
        return digest
    }
}

extension Sequence<UInt8> {
    /// Two lower-case hexadecimal digits for each byte.
    package var hexadecimal: String { map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
}
