/// Reads the fields of a log line: those of a JSON object, or logfmt's `key=value` pairs.
///
/// It reads as far as a line makes sense and never fails, because lines get cut and programs write sloppy JSON. Its time
/// is linear in the line.
enum LineFields {
    typealias Bytes = ArraySlice<UInt8>

    /// Gets the keys that lead to a value, and the value with its escapes. It returns whether to go on.
    typealias Visitor = (_ keys: [Bytes], _ value: Bytes) -> Bool

    /// Values that lie deeper are passed over.
    private static let deepest = 16
    private static let quote = UInt8(ascii: "\"")
    private static let backslash = UInt8(ascii: "\\")

    /// Visits the fields of all pairs and objects in a line, whatever stands between them.
    static func visit(_ line: Bytes, _ visitor: Visitor) {
        var rest = line
        while let first = rest.first {
            if startsObject(rest) {
                guard visitObject(&rest, visitor) else { return }
            } else if !isOfKey(first) {
                rest = rest.dropFirst()
            } else if let (key, value) = popPair(&rest) {
                guard visitor([key], value) else { return }
            } else {
                rest = rest.drop(while: isOfKey)
            }
        }
    }

    static func startsObject(_ text: Bytes) -> Bool {
        text.first == UInt8(ascii: "{") && text.dropFirst().prefix(4).first { $0 != 32 } == quote
    }

    /// Visits the object at the start of `rest`, and removes it. Returns false if the visitor has stopped.
    static func visitObject(_ rest: inout Bytes, _ visitor: Visitor) -> Bool {
        var keys: [Bytes] = []
        var depth = 0
        while let first = rest.first {
            var value: Bytes
            switch Unicode.Scalar(first) {
            case "{", "}":
                rest = rest.dropFirst()
                depth += first == UInt8(ascii: "{") ? 1 : -1
                if depth == 0 { return true }
                if depth < keys.count { keys.removeLast() }
                if depth > keys.count, depth <= deepest { keys.append([]) }
                continue
            case "[", "]", ",", ":", " ", "\t":
                rest = rest.dropFirst()
                continue
            case "\"": value = popQuoted(&rest)
            default:
                value = rest.prefix { $0 != 32 && $0 != UInt8(ascii: ",") && $0 | 32 != UInt8(ascii: "}") }
                rest = rest[value.endIndex...]
            }
            rest = rest.drop { $0 == 32 }
            guard depth == keys.count, depth > 0 else { continue }
            if rest.first == UInt8(ascii: ":") {
                keys[depth - 1] = value
            } else if !visitor(keys, value) {
                return false
            }
        }
        return true
    }

    /// Removes `key=value` or `key="some words"` from the start of `rest`.
    static func popPair(_ rest: inout Bytes) -> (key: Bytes, value: Bytes)? {
        // Without a bound, each try would scan the whole of a long word, such as a line of base64.
        let key = rest.prefix(128).prefix(while: isOfKey)
        guard !key.isEmpty, rest[key.endIndex...].first == UInt8(ascii: "=") else { return nil }
        rest = rest[key.endIndex...].dropFirst()
        if rest.first == quote { return (key, popQuoted(&rest)) }
        let value = rest.prefix { $0 > 32 }
        rest = rest[value.endIndex...]
        return (key, value)
    }

    static func isOfKey(_ byte: UInt8) -> Bool {
        (byte | 32) &- 97 < 26 || byte &- 48 < 10 || byte == 95 || byte == 45 || byte == 46 || byte == 64 || byte > 127
    }

    private static func popQuoted(_ rest: inout Bytes) -> Bytes {
        let start = rest.startIndex + 1
        var end = start
        while end < rest.endIndex, rest[end] != quote { end += rest[end] == backslash ? 2 : 1 }
        end = min(end, rest.endIndex)
        defer { rest = rest[end...].dropFirst() }
        return rest[start..<end]
    }

    /// Replaces JSON's escapes, which logfmt has too, by their characters. An unknown escape stays.
    static func unescaped(_ text: some Collection<UInt8>) -> String {
        var bytes: [UInt8] = []
        var rest = Array(text)[...]
        while let byte = rest.popFirst() {
            guard byte == backslash, let scalar = popEscape(&rest) else {
                bytes.append(byte)
                continue
            }
            bytes += scalar.utf8
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func popEscape(_ rest: inout Bytes) -> Unicode.Scalar? {
        func unit(_ text: Bytes) -> UInt32? {
            let digits = text.dropFirst().prefix(4)
            guard text.first == UInt8(ascii: "u"), digits.count == 4 else { return nil }
            return UInt16(String(decoding: digits, as: UTF8.self), radix: 16).map { UInt32($0) }
        }
        if var code = unit(rest) {
            rest = rest.dropFirst(5)
            if (0xD800..<0xDC00).contains(code), rest.first == backslash, let low = unit(rest.dropFirst()),
                (0xDC00..<0xE000).contains(low)
            {
                code = 0x10000 + (code - 0xD800) * 0x400 + (low - 0xDC00)
                rest = rest.dropFirst(6)
            }
            // A NUL would end the text on its way into SQLite.
            return (code == 0 ? nil : Unicode.Scalar(code)) ?? "\u{FFFD}"
        }
        guard let letter = rest.first.map({ Unicode.Scalar($0) }) else { return nil }
        let meaning: Unicode.Scalar? =
            switch letter {
            case "n": "\n"
            case "t": "\t"
            case "r": "\r"
            case "b", "f": " "
            case "\"", "\\", "/": letter
            default: nil
            }
        if meaning != nil { rest = rest.dropFirst() }
        return meaning
    }
}
