/// Cuts a tar archive into pieces so that a large file gives the same pieces in every archive that has it.
///
///     header, layer A │ header, layer B │ all small entries, the archive's end
///
/// The pieces in their order are an archive with the same entries. So a saved image shares the bundles of its unchanged
/// layers with earlier images, and whoever loads it needs to know nothing of the cut.
package struct TarCut {
    /// Some bytes of a piece.
    package enum Part: Equatable, Sendable {
        case copied(Range<Int>)
        case written([UInt8])

        package var count: Int {
            switch self {
            case .copied(let range): range.count
            case .written(let bytes): bytes.count
            }
        }

        fileprivate func slice(_ part: Range<Int>) -> Part {
            switch self {
            case .copied(let range): .copied(range.dropFirst(part.lowerBound).prefix(part.count))
            case .written(let bytes): .written(Array(bytes[part]))
            }
        }
    }

    private struct Entry {
        /// With its extended headers and its padding.
        let range: Range<Int>
        /// The entry without its time, if it is a plain file.
        let timeless: [Part]?
    }

    private static let blockBytes = Tar.blockBytes
    /// An image has a few entries for each layer.
    private static let mostEntries = 10_000

    private let pieceBytes: Int
    private let mostPieces: Int
    private let leastOwnBytes: Int

    /// - Parameters:
    ///   - pieceBytes: the largest size of a piece.
    ///   - leastOwnBytes: the size from which an entry gets pieces of its own.
    package init(pieceBytes: Int, mostPieces: Int, leastOwnBytes: Int) {
        precondition(pieceBytes > 0 && mostPieces > 0)
        self.pieceBytes = pieceBytes
        self.mostPieces = mostPieces
        self.leastOwnBytes = leastOwnBytes
    }

    /// Returns the pieces of an archive; nil if it is too large. An archive that cannot be parsed is cut by size alone.
    ///
    /// - Parameter read: returns a range within `0..<bytes`.
    package func pieces(ofArchive bytes: Int, read: (Range<Int>) throws -> [UInt8]) rethrows -> [[Part]]? {
        let entries = try Self.entries(ofArchive: bytes, read: read) ?? []
        var own = entries.filter { $0.timeless != nil && $0.range.count >= leastOwnBytes }
        own = Array(own.sorted { $0.range.count > $1.range.count }.prefix(mostPieces))
        // The smallest layers give up their own pieces first, because sending them again costs least.
        while pieceCount(own.map(\.range.count), of: bytes) > mostPieces {
            guard own.popLast() != nil else { return nil }
        }
        own.sort { $0.range.lowerBound < $1.range.lowerBound }
        let starts = [0] + own.map(\.range.upperBound)
        let ends = own.map(\.range.lowerBound) + [bytes]
        let rest = zip(starts, ends).map { Part.copied($0..<$1) }
        return (own.compactMap(\.timeless) + [rest]).flatMap(divide)
    }

    private func pieceCount(_ ownSizes: [Int], of bytes: Int) -> Int {
        let sizes = ownSizes + [bytes - ownSizes.reduce(0, +)]
        return sizes.reduce(0) { $0 + ($1 + pieceBytes - 1) / pieceBytes }
    }

    private func divide(_ parts: [Part]) -> [[Part]] {
        var pieces: [[Part]] = []
        var free = 0
        for part in parts {
            var done = 0
            while done < part.count {
                if free == 0 {
                    pieces.append([])
                    free = pieceBytes
                }
                let count = min(free, part.count - done)
                pieces[pieces.count - 1].append(part.slice(done..<done + count))
                done += count
                free -= count
            }
        }
        return pieces
    }

    /// Returns nil unless the archive is whole, and has only entries whose order does not matter.
    private static func entries(ofArchive bytes: Int, read: (Range<Int>) throws -> [UInt8]) rethrows -> [Entry]? {
        var entries: [Entry] = []
        var start = 0
        var offset = 0
        for _ in 0..<mostEntries {
            guard bytes - offset >= blockBytes else { return nil }
            let content = offset + blockBytes
            let header = try read(offset..<content)
            if header.allSatisfy({ $0 == 0 }) { return start == offset ? entries : nil }
            guard octal(header[148..<156]) == checksum(of: header), let size = octal(header[124..<136]) else {
                return nil
            }
            let end = content + (size + blockBytes - 1) / blockBytes * blockBytes
            guard end <= bytes else { return nil }
            switch Unicode.Scalar(header[156]) {
            case "0", "\0":
                let parts = [Part.copied(start..<offset), .written(withoutTime(header)), .copied(content..<end)]
                entries.append(Entry(range: start..<end, timeless: parts))
                start = end
            case "1", "2", "5":
                guard size == 0 else { return nil }
                entries.append(Entry(range: start..<end, timeless: nil))
                start = end
            // An extended header or a long name belongs to the next entry.
            case "x", "L", "K": break
            default: return nil
            }
            offset = end
        }
        return nil
    }

    /// Sets a header's modification time to 0, and corrects its checksum. Docker stamps each layer with the time of the
    /// saved image, so the same layer would otherwise differ between images.
    private static func withoutTime(_ header: [UInt8]) -> [UInt8] {
        var header = header
        header.replaceSubrange(136..<148, with: Array("00000000000\0".utf8))
        let digits = Array(String(checksum(of: header), radix: 8).utf8)
        let zeros = [UInt8](repeating: UInt8(ascii: "0"), count: 6 - digits.count)
        header.replaceSubrange(148..<156, with: zeros + digits + [0, UInt8(ascii: " ")])
        return header
    }

    /// The sum of a header's bytes, in which the sum's own field counts as spaces.
    private static func checksum(of header: [UInt8]) -> Int {
        header.indices.reduce(0) { $0 + ((148..<156).contains($1) ? 0x20 : Int(header[$1])) }
    }

    private static func octal(_ field: ArraySlice<UInt8>) -> Int? {
        let digits = field.drop { $0 == 0x20 }.prefix { $0 != 0 && $0 != 0x20 }
        guard digits.allSatisfy({ (0x30...0x37).contains($0) }) else { return nil }
        return digits.reduce(0) { $0 * 8 + Int($1 - 0x30) }
    }
}

extension PackedBundle {
    /// Copies one piece of an archive into a file of its own.
    package convenience init(piece: [TarCut.Part], of archive: OpenFile) throws {
        let file = try OpenFile.scratch()
        for part in piece {
            switch part {
            case .written(let bytes): try file.append(bytes)
            case .copied(let range):
                for start in stride(from: range.lowerBound, to: range.upperBound, by: OpenFile.chunkBytes) {
                    try file.append(archive.read(start..<min(range.upperBound, start + OpenFile.chunkBytes)))
                }
            }
        }
        try self.init(file: file)
    }
}
