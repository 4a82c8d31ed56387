import Bundles

/// The reader of the archives that a container engine saves.
extension FuzzTarget {
    static let savedImages = [
        FuzzTarget(name: "saved-image", mutations: 1_500) { archive in
            let cut = TarCut(pieceBytes: 2_048, mostPieces: 6, leastOwnBytes: 1_024)
            guard let pieces = cut.pieces(ofArchive: archive.count, read: { Array(archive[$0]) }) else {
                return try expect(archive.count > 6 * 2_048, "only an archive that cannot fit is refused")
            }
            let sizes = pieces.map { $0.reduce(0) { $0 + $1.count } }
            try expect(sizes.count <= 6 && sizes.allSatisfy { (1...2_048).contains($0) }, "the pieces keep the limits")
            try expect(sizes.reduce(0, +) == archive.count, "the pieces are as long as the archive")
            var isCopied = [Bool](repeating: false, count: archive.count)
            for case .copied(let range) in pieces.joined() {
                try expect(!isCopied[range].contains(true), "no byte is copied twice")
                for index in range { isCopied[index] = true }
            }
        }
    ]
}
