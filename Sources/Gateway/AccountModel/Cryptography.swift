internal import COpenSSL
import Digests

/// Random tokens, digests and signatures.
public enum Cryptography {
    /// Returns bytes that nobody can guess.
    public static func randomBytes(_ count: Int) -> [UInt8] {
        // On Linux the system's generator is getrandom(2).
        (0..<count).map { _ in UInt8.random(in: .min ... .max) }
    }

    /// Returns random bytes in hexadecimal.
    public static func randomText(bytes count: Int) -> String { randomBytes(count).hexadecimal }

    /// Returns the form in which a token is stored. A token has 256 random bits, so a fast hash is enough.
    public static func digest(of token: String) -> String { Digest.sha256(Array(token.utf8)).hexadecimal }

    /// Compares `expected` with the HMAC-SHA256 in hexadecimal, in a time that does not tell where they differ.
    static func isHMAC(_ expected: String, of message: String, key: String) -> Bool {
        Digest.isEqualInConstantTime(Digest.hmacSHA256(of: message, key: key).hexadecimal, expected)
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
}
