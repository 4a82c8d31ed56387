import Bundles
import Containers
import LaunchModel
import NodeKit
import Waiting

/// Loads a built image into the node's engine, unless the engine has it.
actor ImageLoader {
    private let engine: ContainerEngine
    private let files: NodeFiles
    private let own: OwnImages
    private let turns = KeyedLock<String>()

    init(engine: ContainerEngine, files: NodeFiles, own: OwnImages) {
        self.engine = engine
        self.files = files
        self.own = own
    }

    /// Instances that need the same image take turns, so it is loaded once.
    func provide(_ container: ContainerSpecification?, progress: PreparedRun.Progress) async throws {
        guard let id = container?.imageId, let archive = container?.imageBuild?.archive else { return }
        try await turns.withLock([id]) {
            guard try await engine.inspect(ImageName(id)) == nil else { return }
            progress("fetching its built image")
            try await load(archive, as: id)
        }
    }

    private nonisolated func load(_ archive: [FileBundle], as id: String) async throws {
        var pieces: [OpenFile] = []
        for bundle in archive { pieces.append(try await files.obtain(bundle).file) }
        try await engine.load(TarStream(pieces))
        guard let image = try await engine.inspect(ImageName(id)) else {
            throw AgentError(
                "the engine has loaded the built image \(id) under another id; use one kind of engine on all nodes")
        }
        own.add(image, before: [])
    }
}
