/// # TextFile: the bytes of a file that a person wrote, as text
///
/// Editors, PowerShell and Windows save the same lines in several ways. Here they become one: text without a byte order mark,
/// its lines ended by line feeds. UTF-8 and UTF-16 (either order, with a mark or without) are read. Any other encoding is refused
/// with the line and the byte, because a guess would change names and paths without a word.
///
/// ``JSONText`` lets a YAML library read what programs write as JSON, and ``LookAlike`` names the characters that are not what they look
/// like.
///
/// The callers, such as `GulpdFlags` and `AssemblyFile`, interpret the text.
public enum TextFile {
    /// The text of a file, of which `bytes` is all.
    public static func decode(_ bytes: [UInt8]) throws(TextFileError) -> String {
        let text: String
        if let order = utf16Order(bytes) {
            text = try decodeUTF16(bytes, order)
        } else {
            let rest = bytes[(bytes.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0)...]
            guard let valid = String(validating: rest, as: UTF8.self) else { throw badByte(in: rest) }
            text = valid
        }
        let plain = withLineFeeds(text)
        // A NUL or a bell is no text. Parsers refuse them too, but without their line.
        if let index = plain.utf8.firstIndex(where: { $0 < 0x20 && $0 != 0x09 && $0 != 0x0a }) {
            throw TextFileError(
                line: lineNumber(after: plain.utf8[..<index]),
                text:
                    "the character \(plain.utf8[index]) cannot be in a file; write it as an escape within double quotes"
            )
        }
        return plain
    }

    // MARK: UTF-8

    private static func badByte(in bytes: ArraySlice<UInt8>) -> TextFileError {
        var parser = Unicode.UTF8.ForwardParser()
        var input = bytes.makeIterator()
        var index = bytes.startIndex
        while case .valid(let scalar) = parser.parseScalar(from: &input) { index += scalar.count }
        // `index` is now at the first invalid byte. The caller passes only bytes that have one, so `min` is just a
        // safeguard.
        let byte = bytes[min(index, bytes.endIndex - 1)]
        return TextFileError(
            line: lineNumber(after: bytes[..<index]),
            text: "the byte 0x\(String(byte, radix: 16)) is not UTF-8\(meaning(of: byte)); save the file as UTF-8")
    }

    /// Names the character that the byte probably means, so that the user can find it.
    private static func meaning(of byte: UInt8) -> String {
        if byte >= 0xa1 { return " (in Latin-1 it is \(Character(Unicode.Scalar(byte))))" }
        let windows = Array("€ ‚ƒ„…†‡ˆ‰Š‹Œ Ž  ‘’“”•–—˜™š›œ žŸ")
        let character = (0x80..<0xa0).contains(byte) ? windows[Int(byte) - 0x80] : " "
        return character == " " ? "" : " (in Windows-1252 it is \(character))"
    }

    // MARK: UTF-16

    private enum ByteOrder { case little, big }

    /// nil for what is not UTF-16. Without a mark it is known by its first character, which is ASCII in every file that is read here.
    private static func utf16Order(_ bytes: [UInt8]) -> ByteOrder? {
        guard bytes.count >= 2 else { return nil }
        return switch (bytes[0], bytes[1]) {
        case (0xff, 0xfe): .little
        case (0xfe, 0xff): .big
        case (1..., 0): .little
        case (0, 1...): .big
        default: nil
        }
    }

    private static func decodeUTF16(_ bytes: [UInt8], _ order: ByteOrder) throws(TextFileError) -> String {
        var units = stride(from: 0, to: bytes.count - 1, by: 2).map { index in
            let (first, second) = (UInt16(bytes[index]), UInt16(bytes[index + 1]))
            return order == .little ? second << 8 | first : first << 8 | second
        }
        if units.first == 0xfeff { units.removeFirst() }
        guard bytes.count.isMultiple(of: 2) else {
            throw TextFileError(
                line: lineNumber(after: units), text: "the file is UTF-16 and ends within a character; save it again")
        }
        if let text = String(validating: units, as: UTF16.self) { return text }
        var parser = Unicode.UTF16.ForwardParser()
        var input = units.makeIterator()
        var index = 0
        while case .valid(let scalar) = parser.parseScalar(from: &input) { index += scalar.count }
        let unit = units[min(index, units.count - 1)]
        throw TextFileError(
            line: lineNumber(after: units[..<index]),
            text:
                "the file is UTF-16, and 0x\(String(unit, radix: 16)) is an unpaired surrogate; save it as UTF-8"
        )
    }

    // MARK: Lines

    /// Ends lines by a line feed that end by CR LF or, on old systems, by CR alone.
    private static func withLineFeeds(_ text: String) -> String {
        guard text.utf8.contains(0x0d) else { return text }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.utf8.count)
        var last: UInt8 = 0
        for byte in text.utf8 {
            if !(byte == 0x0a && last == 0x0d) { bytes.append(byte == 0x0d ? 0x0a : byte) }
            last = byte
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The number of the line in which `text` ends.
    private static func lineNumber<Unit: FixedWidthInteger>(after text: some Sequence<Unit>) -> Int {
        var number = 1
        var last: Unit = 0
        for unit in text {
            if unit == 0x0d || (unit == 0x0a && last != 0x0d) { number += 1 }
            last = unit
        }
        return number
    }
}

/// Why a file is no text that can be read.
public struct TextFileError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Counted from 1.
    public var line: Int
    /// The mistake and its fix.
    public var text: String

    public var description: String { "line \(line): \(text)" }
}
