import AgentCalls
import Bundles
import Containers
import Dispatch
import EtcdClient
import Glibc
import LaunchModel
import NodeKit
import Synchronization
import Waiting

/// Cuts an image's archive into bundles, and sends those that the holders lack.
final class ImageSender: Sendable {
    /// A stretch of a layer that is a bundle of its own. A builder could lie about a digest, so each organisation has its own.
    private struct Stretch: Hashable {
        var organisation: String
        var blob: ImageManifest.Blob
        var range: Range<Int>
    }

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
        var archive: [FileBundle] = []
        for piece in try await Self.pieces(of: saved) { archive.append(try await send(piece, of: saved, log: log)) }
        return archive
    }

    /// Sends an image of a builder, which hands out only the layers that no earlier build has sent.
    func send(_ manifest: ImageManifest, from session: BuilderSession, of organisation: String, log: BuildLog)
        async throws
        -> [FileBundle]
    {
        log.add("\nsending the image to the nodes\n")
        guard manifest.blobs.reduce(0, { $0 + min($1.size, Self.mostBytes) }) < Self.mostBytes else {
            throw Self.tooLarge
        }
        // The archive begins with holes in place of the blobs, and is cut by its headers alone.
        let saved = try OpenFile.scratch()
        var holes = try manifest.writeOutline(to: saved)
        let places = holes
        var archive: [FileBundle] = []
        for piece in try await Self.pieces(of: saved) {
            let ranges = piece.compactMap { if case .copied(let range) = $0 { range } else { nil } }
            let inside = places.filter { _, place in ranges.contains(where: place.overlaps) }
            var stretch: Stretch?
            // The last piece also has the list of the layers.
            if inside.count == 1, let (blob, place) = inside.first, let range = ranges.last,
                place.contains(range.lowerBound),
                range.upperBound < place.upperBound + Tar.blockBytes
            {
                let own = range.lowerBound - place.lowerBound..<range.upperBound - place.lowerBound
                stretch = Stretch(organisation: organisation, blob: blob, range: own)
            }
            if let stretch, let known = sent.withLock({ $0[stretch] }), try await BundleUpload(client).isKept(known) {
                archive.append(known)
                continue
            }
            for blob in inside.keys {
                guard let hole = holes.removeValue(forKey: blob) else { continue }
                try saved.seek(to: hole.lowerBound)
                try await session.copy(blob, to: saved)
            }
            let bundle = try await send(piece, of: saved, log: log)
            archive.append(bundle)
            sent.withLock { sent in
                if sent.count >= Self.mostStretches { sent = [:] }
                if let stretch { sent[stretch] = bundle }
            }
        }
        return archive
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

    /// Takes one piece at a time, so that the image is not on the disk twice.
    private func send(_ piece: [TarCut.Part], of saved: OpenFile, log: BuildLog) async throws -> FileBundle {
        let packed = try await DispatchQueue.global().result { try PackedBundle(piece: piece, of: saved) }
        for warning in try await BundleUpload(client).send([packed]) where !log.lines.contains(warning) {
            log.add(warning + "\n")
        }
        return packed.bundle
    }
}
