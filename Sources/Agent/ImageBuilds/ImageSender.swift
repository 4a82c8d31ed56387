import AgentClient
import Bundles
import Containers
import Dispatch
import EtcdClient
import Glibc
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// Cuts an image's archive into bundles, and sends those that the holders lack.
final class ImageSender: Sendable {
    /// Identifies a byte range of a layer that is stored as a bundle of its own. The organisation is part of the key,
    /// because its builder could lie about a digest and must not affect the images of others.
    private struct Stretch: Hashable {
        var organisation: String
        var blob: ImageManifest.Blob
        var range: Range<Int>
    }

    /// The place of each blob in an archive.
    private typealias Places = [ImageManifest.Blob: Range<Int>]

    /// The pieces of an image's archive.
    struct Pieces: Sendable {
        var archive: [FileBundle] = []
        /// The last new pieces, which the holders do not have yet.
        var unsent: [PackedBundle] = []
    }

    /// Larger pieces are sent at once, so that an image is not on the disk twice.
    private static let mostUnsentBytes: Int64 = 64 << 20
    /// A bundle has at most 512 MiB.
    private static let pieceBytes = 256 << 20
    private static let mostBytes = ImageBuild.mostPieces * pieceBytes
    private static let mostStretches = 4_096
    /// A smaller layer travels with the image's settings, which change with every build.
    private static var cut: TarCut {
        TarCut(pieceBytes: pieceBytes, mostPieces: ImageBuild.mostPieces, leastOwnBytes: 64 << 10)
    }
    private static let tooLarge = AgentError(
        "the image is larger than 8 GiB; build it yourself, and push it to a registry")

    private let client: EtcdClient
    private let sent = Mutex<[Stretch: FileBundle]>([:])

    init(client: EtcdClient) { self.client = client }

    /// Sends an image of the node's engine, which can only save all of it.
    func send(_ id: String, from engine: ContainerEngine, log: BuildLog) async throws -> [FileBundle] {
        log.add("\nsending the image to the nodes\n")
        let saved = try await Self.save(id, from: engine)
        var image = Pieces()
        for piece in try await Self.pieces(of: saved) { _ = try await add(piece, of: saved, to: &image, log: log) }
        try await send(image.unsent, log: log)
        return image.archive
    }

    /// Packs an image of a builder, which hands out only the layers that no earlier build has sent. The caller must send
    /// the unsent pieces, and can load them meanwhile.
    func pack(_ manifest: ImageManifest, from session: BuilderSession, of organisation: String, log: BuildLog)
        async throws -> Pieces
    {
        log.add("\nsending the image to the nodes\n")
        guard manifest.blobs.reduce(0, { $0 + min($1.size, Self.mostBytes) }) < Self.mostBytes else {
            throw Self.tooLarge
        }
        // The archive begins with holes in place of the blobs, and is cut by its headers alone.
        let saved = try OpenFile.scratch()
        var holes = try manifest.writeOutline(to: saved)
        let places = holes
        let pieces = try await Self.pieces(of: saved)
        let stretches = pieces.map { Self.stretch(in: $0, among: places, of: organisation) }
        let earlier: [FileBundle?] = sent.withLock { sent in stretches.map { $0.flatMap { sent[$0] } } }
        let kept = try await BundleUpload(client).kept(among: earlier.compactMap { $0?.digest })
        var image = Pieces()
        for (index, piece) in pieces.enumerated() {
            if let known = earlier[index], kept.contains(known.digest) {
                image.archive.append(known)
                continue
            }
            for blob in Self.blobs(in: piece, among: places).keys {
                guard let hole = holes.removeValue(forKey: blob) else { continue }
                try saved.seek(to: hole.lowerBound)
                try await session.copy(blob, to: saved)
            }
            let bundle = try await add(piece, of: saved, to: &image, log: log)
            sent.withLock { sent in
                if sent.count >= Self.mostStretches { sent = [:] }
                if let stretch = stretches[index] { sent[stretch] = bundle }
            }
        }
        return image
    }

    /// Returns once the holders have confirmed their copies.
    func send(_ pieces: [PackedBundle], log: BuildLog) async throws {
        for warning in try await BundleUpload(client).send(pieces) where !log.lines.contains(warning) {
            log.add(warning + "\n")
        }
    }

    /// Writes an image of the node's engine into a scratch file.
    static func save(_ id: String, from engine: ContainerEngine) async throws -> OpenFile {
        let saved = try OpenFile.scratch()
        var size = 0
        try await engine.save(id) { bytes in
            size += bytes.count
            guard size <= mostBytes else { throw tooLarge }
            try saved.append(bytes)
        }
        return saved
    }

    private static func pieces(of saved: OpenFile) async throws -> [[TarCut.Part]] {
        let pieces = try await DispatchQueue.global().result {
            try cut.pieces(ofArchive: saved.status().st_size) { try saved.read($0) }
        }
        guard let pieces else { throw tooLarge }
        return pieces
    }

    private static func ranges(of piece: [TarCut.Part]) -> [Range<Int>] {
        piece.compactMap { if case .copied(let range) = $0 { range } else { nil } }
    }

    private static func blobs(in piece: [TarCut.Part], among places: Places) -> Places {
        let own = ranges(of: piece)
        return places.filter { _, place in own.contains(where: place.overlaps) }
    }

    /// Returns nil unless the piece has nothing but a part of one blob. The last piece also has the list of the layers.
    private static func stretch(in piece: [TarCut.Part], among places: Places, of organisation: String) -> Stretch? {
        let inside = blobs(in: piece, among: places)
        guard inside.count == 1, let (blob, place) = inside.first, let range = ranges(of: piece).last,
            place.contains(range.lowerBound), range.upperBound < place.upperBound + Tar.blockBytes
        else { return nil }
        let own = range.lowerBound - place.lowerBound..<range.upperBound - place.lowerBound
        return Stretch(organisation: organisation, blob: blob, range: own)
    }

    private func add(_ piece: [TarCut.Part], of saved: OpenFile, to image: inout Pieces, log: BuildLog) async throws
        -> FileBundle
    {
        let packed = try await DispatchQueue.global().result { try PackedBundle(piece: piece, of: saved) }
        image.archive.append(packed.bundle)
        image.unsent.append(packed)
        if image.unsent.reduce(0, { $0 + $1.bundle.bytes }) > Self.mostUnsentBytes {
            try await send(image.unsent, log: log)
            image.unsent = []
        }
        return packed.bundle
    }
}
