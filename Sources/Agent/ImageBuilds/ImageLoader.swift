import Bundles
import Containers
import LaunchModel
import LocalNode
import Waiting

/// Loads a built image into the node's engine, unless the engine has it.
actor ImageLoader {
    /// A layer that the engine has got in pieces of its own.
    private struct Layer {
        /// Its file's name in the archive.
        var name: String
        var pieces: [FileBundle]
    }

    private static let mostLayers = 4_096

    private let engine: ContainerEngine
    private let files: NodeFiles
    private let own: OwnImages
    private let turns = KeyedLock<String>()
    /// By their first pieces.
    private var layers: [FileBundle: Layer] = [:]

    init(engine: ContainerEngine, files: NodeFiles, own: OwnImages) {
        self.engine = engine
        self.files = files
        self.own = own
    }

    func provide(_ container: ContainerSpecification?, progress: PreparedRun.Progress) async throws {
        guard let id = container?.imageId, let archive = container?.imageBuild?.archive else { return }
        try await provide(id, from: archive, progress: progress)
    }

    /// Callers that need the same image take turns, so it is loaded once.
    func provide(_ id: String, from archive: [FileBundle], atHand: [PackedBundle] = [], progress: PreparedRun.Progress)
        async throws
    {
        try await turns.withLock([id]) {
            guard try await engine.inspect(ImageName(id)) == nil else { return }
            progress("fetching its built image")
            guard OwnImages.key(try await load(archive, atHand: atHand).id) == OwnImages.key(id) else {
                throw AgentError(
                    "the engine has loaded the built image \(id) under another id; use one kind of engine on all nodes")
            }
        }
    }

    /// Returns the image, under the id that the engine gives it.
    ///
    /// - Parameter atHand: pieces that need not be fetched.
    func load(_ archive: [FileBundle], atHand: [PackedBundle] = []) async throws -> StoredImage {
        var image: StoredImage?
        if archive.contains(where: { layers[$0] != nil }), try await engine.isPodman() {
            // podman does not read a layer that it has, and refuses an empty file in place of one that it has deleted since.
            do { image = try await send(try await fetch(archive, atHand, sparing: true)) } catch DockerError.refused {}
        }
        let loaded = if let image { image } else { try await send(try await fetch(archive, atHand, sparing: false)) }
        own.add(loaded, before: [])
        return loaded
    }

    private nonisolated func send(_ pieces: [OpenFile]) async throws -> StoredImage {
        try await engine.load(TarStream(pieces))
    }

    /// Fetches the pieces, and notes the layers among them.
    ///
    /// - Parameter sparing: whether an empty file stands for each layer that was noted before.
    private func fetch(_ archive: [FileBundle], _ atHand: [PackedBundle], sparing: Bool) async throws -> [OpenFile] {
        var opened: [OpenFile] = []
        var rest = archive[...]
        var isAtEntry = true
        while let first = rest.first {
            if sparing, isAtEntry, let layer = layers[first], rest.starts(with: layer.pieces) {
                let empty = try OpenFile.scratch()
                try empty.append(Tar.file(layer.name, []))
                opened.append(empty)
                rest = rest.dropFirst(layer.pieces.count)
                continue
            }
            let start = try await file(of: first, atHand)
            let layer = isAtEntry ? Self.layer(beginning: start, among: rest) : nil
            isAtEntry = layer != nil
            opened.append(start)
            for piece in layer?.pieces.dropFirst() ?? [] { opened.append(try await file(of: piece, atHand)) }
            rest = rest.dropFirst(layer?.pieces.count ?? 1)
            if layers.count >= Self.mostLayers { layers = [:] }
            layers[first] = layer
        }
        return opened
    }

    private func file(of piece: FileBundle, _ atHand: [PackedBundle]) async throws -> OpenFile {
        if let packed = atHand.first(where: { $0.bundle == piece }) { return packed.file }
        return try await files.obtain(piece).file
    }

    /// Returns nil unless the first pieces are exactly one file of the archive.
    private static func layer(beginning file: OpenFile, among pieces: ArraySlice<FileBundle>) -> Layer? {
        guard let (name, size) = (try? file.read(0..<Tar.blockBytes)).flatMap(Tar.file(in:)), name.hasSuffix(".tar")
        else {
            return nil
        }
        var missing = Int64(Tar.blockBytes + size + Tar.padding(after: size).count)
        let own = pieces.prefix { piece in
            guard missing > 0 else { return false }
            missing -= piece.bytes
            return true
        }
        return missing == 0 ? Layer(name: name, pieces: Array(own)) : nil
    }
}
