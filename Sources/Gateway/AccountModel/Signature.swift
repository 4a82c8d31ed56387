import Digests
import Foundation
import LaunchModel
import REST

/// The headers `X-Megam-DATE` and `X-Megam-HMAC` of a signed request.
public struct Signature: Sendable {
    /// The greatest difference between the request's date and the gateway's clock.
    public static let windowMilliseconds: Int64 = 5 * 60_000

    public let email: String
    /// The HMAC in lower-case hexadecimal, so that a replay cannot hide behind another spelling.
    public let code: String
    public let time: Timestamp
    private let date: String

    /// Reads the headers, and refuses a date outside the window.
    public init(hmac: String, date: String?, now: Timestamp) throws {
        let parts = hmac.split(separator: ":")
        guard parts.count == 2, parts[1].utf8.count == 64, parts[1].allSatisfy(\.isHexDigit) else {
            throw Problem.unauthorized(
                "X-Megam-HMAC must be EMAIL:HEX, with the 64 digits of an HMAC-SHA256", cause: .init(.badSignature))
        }
        guard let date, let time = Self.time(of: date) else {
            throw Problem.unauthorized(
                "X-Megam-DATE must be a time in UTC, such as \(now)", cause: .init(.badSignature))
        }
        guard abs(time.milliseconds - now.milliseconds) <= Self.windowMilliseconds else {
            throw Problem.unauthorized(
                "X-Megam-DATE is more than 5 minutes from the gateway's time, \(now); check the clock, and use UTC",
                cause: .init(.badSignature))
        }
        (email, code, self.time, self.date) = (parts[0].lowercased(), parts[1].lowercased(), time, date)
    }

    /// Returns the one of `keys` that has signed the request. `target` is the path with its query, as it was sent.
    public func signer(among keys: [String], target: String, body: [UInt8]) -> String? {
        // Megam's clients differ in the alphabet of base64, and some leave out the digest of an empty body.
        let plain = Data(Digest.md5(body)).base64EncodedString()
        let urlSafe = String(plain.map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
        let messages = ([urlSafe, plain] + (body.isEmpty ? [""] : [])).map { "\(date)\n\(target)\n\($0)" }
        return keys.first { key in messages.contains { Cryptography.isHMAC(code, of: $0, key: key) } }
    }

    /// Reads RFC 3339, the `2026-12-25 10:04` of the Ruby and PHP clients, the RFC 850 of the Go client, and HTTP's date.
    static func time(of text: String) -> Timestamp? {
        let words = text.split { " ,-".contains($0) }
        if words.count == 4, text.utf8.count == 16 {
            return Timestamp(rfc3339: "\(text.prefix(10))T\(words[3]):00Z")
        }
        let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")
        if words.count == 6, let month = months.firstIndex(of: words[2]), ["UTC", "GMT"].contains(words[5]) {
            let year = (words[3].count == 2 ? "20" : "") + words[3]
            return Timestamp(rfc3339: "\(year)-\(month < 9 ? "0" : "")\(month + 1)-\(words[1])T\(words[4])Z")
        }
        return Timestamp(rfc3339: text)
    }
}
