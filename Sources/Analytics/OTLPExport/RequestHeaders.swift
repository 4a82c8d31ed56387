import Foundation

/// The headers that an admin adds to each request. Their values are credentials, so no error repeats any part of them.
struct RequestHeaders: Sendable {
    private static let reserved = [
        "host", "connection", "content-length", "content-type", "content-encoding", "transfer-encoding",
        "accept-encoding", "expect",
    ]

    /// By their names in lower case.
    private(set) var values: [String: String] = [:]

    /// Reads the form of `OTEL_EXPORTER_OTLP_HEADERS`.
    mutating func add(list: String, of variable: String) throws(SettingError) {
        for (index, pair) in try Self.pairs(list, of: variable).enumerated() {
            try add(pair.name, pair.value, place: "entry \(index + 1) of \(variable)")
        }
    }

    /// Reads lines of `Name: value`, and skips empty ones and comments.
    mutating func add(lines: String, of file: String) throws(SettingError) {
        for (index, line) in lines.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let (text, place) = (line.trimmed, "line \(index + 1) of \(file)")
            if text.isEmpty || text.hasPrefix("#") { continue }
            guard let colon = text.firstIndex(of: ":") else { throw SettingError("\(place): write NAME: VALUE") }
            try add(text[..<colon].trimmed, text[colon...].dropFirst().trimmed, place: place)
        }
    }

    /// Reads `NAME=VALUE,…` with percent-encoded values, as OpenTelemetry's variables have it.
    static func pairs(_ list: String, of variable: String) throws(SettingError) -> [(name: String, value: String)] {
        var pairs: [(name: String, value: String)] = []
        for entry in list.split(separator: ",") where !entry.trimmed.isEmpty {
            guard let sign = entry.firstIndex(of: "="), !entry[..<sign].trimmed.isEmpty,
                let value = entry[sign...].dropFirst().trimmed.removingPercentEncoding
            else {
                throw SettingError(
                    "entry \(pairs.count + 1) of \(variable): write NAME=VALUE, with %2C for a comma and %25 for %")
            }
            pairs.append((entry[..<sign].trimmed, value))
        }
        return pairs
    }

    /// Hides the credentials in a receiver's message, which may quote them.
    func hide(in message: String) -> String {
        let words = values.values.flatMap { [$0] + $0.split(separator: " ").dropFirst().map(String.init) }
        // A shorter value, such as a tenant's number, would turn up by chance.
        return words.filter { $0.count >= 4 }.sorted { $0.count > $1.count }.reduce(message) {
            $0.replacingOccurrences(of: $1, with: "(secret)")
        }
    }

    private mutating func add(_ name: String, _ value: String, place: String) throws(SettingError) {
        let isToken = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "!#$%&'*+-.^_`|~".contains($0)) }
        guard isToken, !name.isEmpty else {
            throw SettingError("\(place): write a header's name with ASCII letters, digits and hyphens")
        }
        guard value.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
            throw SettingError("\(place): write a header's value in printable ASCII")
        }
        guard !Self.reserved.contains(name.lowercased()) else {
            throw SettingError("\(place): the export sets \(name) itself; remove it")
        }
        values[name.lowercased()] = value
    }
}

/// Names a setting of the export that cannot be used, and the fix.
package struct SettingError: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

extension StringProtocol {
    fileprivate var trimmed: String { trimmingCharacters(in: .whitespaces) }
}
