import Foundation

extension Timestamp {
    /// Parses a date and time with its offset, such as `2030-11-29T08:00:00+01:00`; nil for any other text.
    public init?(rfc3339 text: String) {
        // Foundation's parser takes the 31st of February, and ignores whatever follows a time.
        let shape = String(text.map { $0.isASCII && $0.isNumber ? "0" : $0 })
        let rest = shape.dropFirst(19)
        let offset = rest.hasPrefix(".0") ? rest.dropFirst().drop { $0 == "0" } : rest
        let plain = "\(text.prefix(19))Z"
        guard shape.hasPrefix("0000-00-00T00:00:00"), ["Z", "+00:00", "-00:00"].contains(offset), rest.count <= 16,
            (try? Date(plain, strategy: .iso8601))?.formatted(.iso8601) == plain,
            let date = try? Date(text, strategy: Date.ISO8601FormatStyle(includingFractionalSeconds: rest != offset))
        else { return nil }
        self.init(milliseconds: Int64((date.timeIntervalSince1970 * 1_000).rounded()))
    }
}
