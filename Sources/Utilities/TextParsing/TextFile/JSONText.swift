/// JSON for a YAML library.
///
/// JSON is nearly YAML. Within a string some of it is not: a character beyond U+FFFF is written as two escapes, which YAML refuses,
/// and a few characters that YAML takes for line ends may stand as they are.
public enum JSONText {
    /// Rewrites JSON so that a YAML 1.1 parser reads the same values; returns any other text unchanged. Lines and columns
    /// stay the same for error messages, except after a rare character that must be escaped, within its line.
    public static func asYAML(_ text: String) -> String {
        var reader = Reader(text)
        return reader.rewrite() ?? text
    }

    private struct Reader {
        private let bytes: [UInt8]
        private var index = 0
        private var result: [UInt8] = []

        init(_ text: String) {
            bytes = Array(text.utf8)
            result.reserveCapacity(bytes.count)
        }

        /// nil for a text that is not JSON: it has words or signs between the strings that JSON does not know.
        mutating func rewrite() -> String? {
            guard let first = bytes.first(where: { !Self.isSpace($0) }),
                first == UInt8(ascii: "{") || first == UInt8(ascii: "[")
            else { return nil }
            while index < bytes.count {
                let byte = bytes[index]
                if byte == UInt8(ascii: "\"") {
                    guard copyString() else { return nil }
                } else if Self.isSpace(byte) || Self.signs.contains(byte) {
                    result.append(byte)
                    index += 1
                } else {
                    let word = bytes[index...].prefix {
                        !Self.isSpace($0) && !Self.signs.contains($0) && $0 != UInt8(ascii: "\"")
                    }
                    guard Self.words.contains(Array(word)) || word.allSatisfy(Self.numberBytes.contains) else {
                        return nil
                    }
                    result += word
                    index += word.count
                }
            }
            return String(decoding: result, as: UTF8.self)
        }

        /// Copies a string with its quotes; false if it does not end.
        private mutating func copyString() -> Bool {
            // A rewritten surrogate pair is two bytes shorter. Spaces after the string make up for that, so that later
            // columns in the line stay the same.
            var padding = 0
            result.append(bytes[index])
            index += 1
            while index < bytes.count {
                switch bytes[index] {
                case UInt8(ascii: "\""):
                    index += 1
                    result.append(UInt8(ascii: "\""))
                    result += Array(repeating: UInt8(ascii: " "), count: padding)
                    return true
                case UInt8(ascii: "\\"):
                    if let high = escape(at: index), let low = escape(at: index + 6), high & 0xfc00 == 0xd800,
                        low & 0xfc00 == 0xdc00
                    {
                        append(escape: "U", 0x10000 + (high & 0x3ff) << 10 + (low & 0x3ff), digits: 8)
                        index += 12
                        padding += 2
                    } else {
                        // The escaped character is no end of the string.
                        result += bytes[index...].prefix(2)
                        index += 2
                    }
                default: copyCharacter()
                }
            }
            return false
        }

        /// The value of `\uXXXX` at a place; nil if there is none.
        private func escape(at start: Int) -> UInt32? {
            guard start + 6 <= bytes.count, bytes[start] == UInt8(ascii: "\\"), bytes[start + 1] == UInt8(ascii: "u")
            else {
                return nil
            }
            return UInt32(String(decoding: bytes[start + 2..<start + 6], as: UTF8.self), radix: 16)
        }

        /// Copies a character, as an escape if YAML would take it for a line end or refuse it.
        private mutating func copyCharacter() {
            let count = max(1, (~bytes[index]).leadingZeroBitCount)
            let encoded = bytes[index..<min(index + count, bytes.count)]
            index += encoded.count
            let character = String(decoding: encoded, as: UTF8.self).unicodeScalars.first?.value ?? 0
            switch character {
            case 0x7f...0x9f, 0x2028, 0x2029, 0xfeff, 0xfffe, 0xffff: append(escape: "u", character, digits: 4)
            default: result += encoded
            }
        }

        private mutating func append(escape letter: String, _ value: UInt32, digits: Int) {
            let number = String(value, radix: 16)
            result += "\\\(letter)\(String(repeating: "0", count: digits - number.count))\(number)".utf8
        }

        private static func isSpace(_ byte: UInt8) -> Bool {
            byte == 0x20 || byte == 0x09 || byte == 0x0a || byte == 0x0d
        }
        private static let signs = Set("{}[],:".utf8)
        private static let words = Set(["true", "false", "null"].map { Array($0.utf8) })
        private static let numberBytes = Set("0123456789+-.eE".utf8)
    }
}
