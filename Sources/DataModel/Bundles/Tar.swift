/// The parts of an archive of GNU tar. All entries belong to root.
package enum Tar {
    package enum Kind: Unicode.Scalar {
        case file = "0"
        case link = "2"
        case folder = "5"
        case longName = "L"
        case longLink = "K"
    }

    package static let blockBytes = 512
    /// The bytes after the last entry.
    package static let end = [UInt8](repeating: 0, count: 2 * blockBytes)
    /// The start of the year 2000. Zip files, which builds make, cannot hold a time before 1980.
    package static let fixedTime = 946_684_800

    /// A name of more than 100 bytes goes into an entry of its own before the header.
    ///
    /// - Parameter size: less than 8 GiB.
    package static func header(
        _ kind: Kind, _ name: [UInt8], mode: Int, size: Int = 0, link: [UInt8] = [], time: Int = fixedTime
    ) -> [UInt8] {
        var blocks: [UInt8] = []
        for (extra, text) in [(Kind.longName, name), (.longLink, link)] where text.count > 100 {
            blocks += header(extra, Array("././@LongLink".utf8), mode: 0, size: text.count + 1)
            blocks += text + [0] + padding(after: text.count + 1)
        }
        var block = [UInt8](repeating: 0, count: blockBytes)
        func put(_ bytes: some Collection<UInt8>, at start: Int) {
            block.replaceSubrange(start..<start + bytes.count, with: bytes)
        }
        func put(_ number: Int, at start: Int, digits: Int) {
            let octal = String(number.magnitude, radix: 8).suffix(digits)
            put((String(repeating: "0", count: digits - octal.count) + octal).utf8, at: start)
        }
        put(name.prefix(100), at: 0)
        for (number, start) in [(mode & 0o7777, 100), (0, 108), (0, 116)] { put(number, at: start, digits: 7) }
        put(size, at: 124, digits: 11)
        put(time, at: 136, digits: 11)
        put("        \(kind.rawValue)".utf8, at: 148)
        put(link.prefix(100), at: 157)
        put("ustar  ".utf8, at: 257)
        put(block.reduce(0) { $0 + Int($1) }, at: 148, digits: 6)
        block[154] = 0
        return blocks + block
    }

    package static func padding(after size: Int) -> [UInt8] {
        [UInt8](repeating: 0, count: (blockBytes - size % blockBytes) % blockBytes)
    }

    /// A whole entry of a file.
    package static func file(_ name: String, _ content: [UInt8], mode: Int = 0o644) -> [UInt8] {
        header(.file, Array(name.utf8), mode: mode, size: content.count) + content + padding(after: content.count)
    }

    /// Reads the header of a plain file with a short name; nil for any other block.
    package static func file(in header: [UInt8]) -> (name: String, size: Int)? {
        guard header.count == blockBytes, header[156] == UInt8(ascii: "0"), header[345] == 0,
            let size = Int(String(decoding: header[124..<135], as: UTF8.self), radix: 8), size >= 0
        else { return nil }
        return (String(decoding: header[..<100].prefix { $0 != 0 }, as: UTF8.self), size)
    }
}
