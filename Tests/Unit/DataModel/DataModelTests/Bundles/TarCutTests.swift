import Bundles
import Testing

private func entry(_ name: String, bytes: Int, time: Int = 0, type: Unicode.Scalar = "0") -> [UInt8] {
    var header = [UInt8](repeating: 0, count: 512)
    func write(_ text: String, at offset: Int) {
        header.replaceSubrange(offset..<offset + text.utf8.count, with: text.utf8)
    }
    func octal(_ number: Int, digits: Int) -> String {
        String((String(repeating: "0", count: digits) + String(number, radix: 8)).suffix(digits))
    }
    write(name, at: 0)
    write(octal(bytes, digits: 11), at: 124)
    write(octal(time, digits: 11), at: 136)
    write("        \(type)", at: 148)
    write(octal(header.reduce(0) { $0 + Int($1) }, digits: 6) + "\0", at: 148)
    return header + [UInt8](repeating: header[0], count: bytes) + [UInt8](repeating: 0, count: -bytes & 511)
}

private let end = [UInt8](repeating: 0, count: 1_024)

private func cut(_ entries: [[UInt8]], pieceBytes: Int = 1 << 20, mostPieces: Int = 32) -> [[UInt8]]? {
    let archive = Array(entries.joined())
    let cut = TarCut(pieceBytes: pieceBytes, mostPieces: mostPieces, leastOwnBytes: 2_048)
    return cut.pieces(ofArchive: archive.count) { Array(archive[$0]) }?.map { piece in
        piece.flatMap { part -> [UInt8] in
            switch part {
            case .copied(let range): Array(archive[range])
            case .written(let bytes): bytes
            }
        }
    }
}

@Suite struct TarCutTests {
    private let base = entry("base", bytes: 9_000)
    private let manifest = entry("manifest", bytes: 10)

    @Test func aLayerGivesTheSamePieceWhateverItsPlaceAndTime() {
        let link = entry("link", bytes: 0, type: "2")
        let later = entry("base", bytes: 9_000, time: 1_700_000_000)
        #expect(cut([base, manifest, end]) == [base, manifest + end])
        #expect(cut([manifest, later, link, end]) == [base, manifest + link + end])
    }

    @Test func anExtendedHeaderStaysBeforeItsEntry() {
        let extended = entry("pax", bytes: 30, type: "x")
        #expect(cut([manifest, extended, base, end]) == [extended + base, manifest + end])
    }

    @Test func aLargeLayerIsDividedFromItsOwnStart() {
        let pieces = cut([manifest, base, end], pieceBytes: 8_000)
        #expect(pieces == [Array(base[..<8_000]), Array(base[8_000...]), manifest + end])
    }

    @Test func theSmallestLayersShareTheLastPieceIfThereAreTooMany() {
        let small = entry("small", bytes: 3_000)
        let middle = entry("middle", bytes: 5_000)
        #expect(cut([middle, small, base, end], mostPieces: 3) == [middle, base, small + end])
        #expect(cut([middle, small, base, end], pieceBytes: 4_096, mostPieces: 3) == nil)
    }

    @Test func anArchiveThatCannotBeParsedKeepsItsBytes() {
        var damaged = manifest
        damaged[3] ^= 1
        let cases = [
            [base, damaged, end], [base], [Array(base.prefix(700))], [entry("all", bytes: 1, type: "g"), base, end],
            [base, entry("pax", bytes: 30, type: "x"), end],
        ]
        for entries in cases { #expect(cut(entries) == [Array(entries.joined())]) }
    }
}
