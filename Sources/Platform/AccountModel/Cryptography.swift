internal import COpenSSL

/// Random tokens, digests and signatures.
public enum Cryptography {
    /// Returns bytes that nobody can guess.
    public static func randomBytes(_ count: Int) -> [UInt8] {
        // On Linux the system's generator is getrandom(2).
        (0..<count).map { _ in UInt8.random(in: .min ... .max) }
    }

    /// Returns random bytes in hexadecimal.
    public static func randomText(bytes count: Int) -> String { hex(randomBytes(count)) }

    /// Returns the form in which a token is stored. A token has 256 random bits, so a fast hash is enough.
    public static func digest(of token: String) -> String { hex(sha256(Array(token.utf8))) }

    static func sha256(_ bytes: [UInt8]) -> [UInt8] { hash(bytes, by: EVP_sha256()) }
    static func md5(_ bytes: [UInt8]) -> [UInt8] { hash(bytes, by: EVP_md5()) }

    /// Compares `expected` with the HMAC-SHA256 in hexadecimal, in a time that does not tell where they differ.
    static func isHMAC(_ expected: String, of message: String, key: String) -> Bool {
        var code = [UInt8](repeating: 0, count: 32)
        guard HMAC(EVP_sha256(), key, Int32(key.utf8.count), message, message.utf8.count, &code, nil) != nil else {
            return false
        }
        return expected.utf8.count == 64 && CRYPTO_memcmp(hex(code), expected, 64) == 0
    }

    /// Whether `bytes` encode a point on NIST's curve of that size.
    static func isPoint(_ bytes: [UInt8], onCurveOfBits bits: Int) -> Bool {
        let group = EC_GROUP_new_by_curve_name(EC_curve_nist2nid("P-\(bits)"))
        defer { EC_GROUP_free(group) }
        guard let point = EC_POINT_new(group) else { return false }
        defer { EC_POINT_free(point) }
        defer { ERR_clear_error() }
        return EC_POINT_oct2point(group, point, bytes, bytes.count, nil) == 1
    }

    private static func hash(_ bytes: [UInt8], by method: OpaquePointer?) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: Int(EVP_MD_get_size(method)))
        let status = EVP_Digest(bytes, bytes.count, &digest, nil, method, nil)
        precondition(status == 1, "OpenSSL lacks a digest of its default provider")
        return digest
    }

    private static func hex(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}
