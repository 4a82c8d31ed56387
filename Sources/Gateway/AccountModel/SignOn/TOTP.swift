import Digests
import Foundation

/// Time-based one-time codes (RFC 6238), with the parameters that every authenticator app knows: HMAC-SHA1, six digits
/// and steps of 30 seconds.
package struct TOTP: Sendable {
    private static let stepMilliseconds: Int64 = 30_000
    private static let digits = 6

    private let secret: [UInt8]

    init(secret: [UInt8]) { self.secret = secret }

    /// Draws a secret of 160 bits, as RFC 4226 recommends.
    package init() { secret = Cryptography.randomBytes(20) }

    /// Reads ``stored``.
    package init?(stored: String) {
        guard let bytes = Data(base64Encoded: stored), !bytes.isEmpty else { return nil }
        secret = Array(bytes)
    }

    /// The secret as the database keeps it.
    package var stored: String { Data(secret).base64EncodedString() }

    /// The secret as a person types it into an app.
    package var typedSecret: String { Base32.text(secret) }

    /// Whether a text has the form of a code.
    package static func isCode(_ text: String) -> Bool {
        text.utf8.count == digits && text.allSatisfy { $0.isASCII && $0.isNumber }
    }

    /// Returns the link from which an app takes the secret.
    package func link(for email: String, at host: String) -> String {
        // Apps take a colon for the end of the issuer's name, also an encoded one.
        let place: String = String(host.prefix(100)).replacing(":", with: "")
        let issuer = Self.escaped("megam \(place)")
        return "otpauth://totp/\(issuer):\(Self.escaped(email))?secret=\(typedSecret)&issuer=\(issuer)"
    }

    /// Returns the step of a code. The steps before and after the present one count too, for slow hands and wrong clocks.
    ///
    /// - Parameter now: milliseconds since 1970.
    package func step(of typed: String, now: Int64) -> Int64? {
        let present = now / Self.stepMilliseconds
        var found: Int64?
        for step in (present - 1)...(present + 1) where Digest.isEqualInConstantTime(code(atStep: step), typed) {
            found = step
        }
        return found
    }

    /// The dynamic truncation of RFC 4226, section 5.3.
    func code(atStep step: Int64) -> String {
        let counter: [UInt8] = withUnsafeBytes(of: step.bigEndian) { Array($0) }
        let hash = Digest.hmacSHA1(of: counter, key: secret)
        let offset = Int((hash.last ?? 0) & 0x0F)
        var number = 0
        for byte in hash.dropFirst(offset).prefix(4) { number = (number << 8) | Int(byte) }
        let text = String((number & 0x7FFF_FFFF) % 1_000_000)
        return String(repeating: "0", count: Self.digits - text.count) + text
    }

    private static func escaped(_ text: String) -> String {
        let plain = CharacterSet.alphanumerics.union(CharacterSet(charactersIn: "-._@"))
        return text.addingPercentEncoding(withAllowedCharacters: plain) ?? ""
    }
}
