import AgentClient
import Bundles
import Containers
import EtcdClient
import Glibc
import LaunchModel
import LocalNode
import Waiting

/// Gets the builder's image into the node's engine: from the node's file, from the cluster, or by making it for the cluster.
actor BuilderImages {
    private enum Turn { case image }

    private let context: NodeContext
    private let engine: ContainerEngine
    private let loader: ImageLoader
    private let sender: ImageSender
    private let turns = KeyedLock<Turn>()
    /// The image that was loaded last, with the file's state or the record's id as its source.
    private var loaded: (source: String, id: String)?
    private let failures = RecentFailures<Turn>()

    private var architecture: String { AgentConfiguration.architecture ?? "other" }

    init(_ context: NodeContext, engine: ContainerEngine, loader: ImageLoader, sender: ImageSender) {
        self.context = context
        self.engine = engine
        self.loader = loader
        self.sender = sender
    }

    /// Returns the image's id; nil if the node's owner wants no builder.
    func provide(log: BuildLog) async throws -> String? {
        try await turns.withLock([.image]) {
            switch context.configuration.builder.image {
            case .unwanted: nil
            case .file(let path): try await load(path, log: log)
            case .shared: try await share(log: log)
            }
        }
    }

    /// Makes the cluster's image anew.
    func renew(log: BuildLog) async throws -> BuiltImage {
        guard context.configuration.builder.image == .shared else {
            throw AgentError("its gulpd has --agent-builder-image; replace that file, or remove the flag")
        }
        let image = try await turns.withLock([.image]) { try await make(pulling: true, log: log) }
        try await context.client.put(Keys.builder(of: architecture), image.json)
        failures.forget(.image)
        return (image.id, image.archive)
    }

    private func load(_ path: String, log: BuildLog) async throws -> String {
        do {
            let file = try OpenFile(path)
            let status = try file.status()
            let source = "\(status.st_ino) \(status.st_size) \(status.st_mtim.tv_sec) \(status.st_mtim.tv_nsec)"
            return try await id(of: source, log: log) { [engine] in try await engine.load(TarStream([file])) }
        } catch {
            throw AgentError("--agent-builder-image \(path) gives no image: \(error); replace the file")
        }
    }

    private func share(log: BuildLog) async throws -> String {
        let key = Keys.builder(of: architecture)
        let stored = try await context.client.get(.key(key)).first
        if let stored {
            let image = try BuilderImage(json: stored.value)
            if let present = try await engine.inspect(ImageName(image.id)) { return present.id }
            // A cluster that was restored from a backup has the record without its bundles, and makes another image.
            if try await BundleRelay.hasArrived(image.archive, in: context.client) {
                return try await id(of: image.id, log: log) { [loader] in try await loader.load(image.archive) }
            }
        }
        if let error = failures.error(of: .image) { throw error }
        let image: BuilderImage
        do { image = try await make(pulling: false, log: log) } catch {
            try Task.checkCancellation()
            let failure: String =
                (error as? UnreachableRegistry).map { "\($0.reason), so the builder's image cannot be made" }
                ?? "the builder's image cannot be made (\("\(error)".prefix(300)))"
            let error = AgentError(
                "\(failure); try megam builder renew, or give a node without internet --agent-builder-image")
            failures.record(error, of: .image)
            throw error
        }
        // If another node was quicker, the next build takes that one's image.
        _ = try await context.client.commit(
            Transaction.if(.modRevision(.key(key), .equal, stored?.modRevision ?? 0)).then(.put(key, image.json)))
        return image.id
    }

    private func id(of source: String, log: BuildLog, load: @Sendable () async throws -> StoredImage) async throws
        -> String
    {
        if let loaded, loaded.source == source, try await engine.inspect(ImageName(loaded.id)) != nil {
            return loaded.id
        }
        log.add("loading the builder\n")
        let image = try await load()
        if let foreign = image.foreignArchitecture(on: architecture) {
            throw AgentError("the builder's image is for \(foreign), and this node is \(architecture)")
        }
        let id = image.id
        loaded = (source, id)
        return id
    }

    /// The Dockerfile is our own, so its steps may use the node's network.
    private nonisolated func make(pulling: Bool, log: BuildLog) async throws -> BuilderImage {
        log.add("making the cluster's builder from Debian's packages, which takes some minutes\n")
        let file = DockerfileOutline(
            String(decoding: BuildKit.dockerfile, as: UTF8.self), arguments: [:], knowsHeredocs: false)
        let bases = BaseImages(ofNode: context)
        for name in file.allImages {
            _ = try await bases.obtain(ImageName(name), on: engine, isolatedEngine: nil, pulling: pulling, log: log)
        }
        let tar = try OpenFile.scratch()
        try tar.append(Tar.file("Dockerfile", BuildKit.dockerfile) + Tar.end)
        let before = try? await engine.imageKeys()
        let id = try await engine.build(
            TarStream([tar]), dockerfile: "Dockerfile", target: nil, arguments: [:], logins: [], isOnBridge: false,
            usesCache: false, log: log.add)
        if let image = try await engine.inspect(ImageName(id)) {
            OwnImages(in: context.data).add(image, before: before)
        }
        let archive = try await sender.send(id, from: engine, log: log)
        return await BuilderImage(
            architecture: architecture, id: id, archive: archive, node: context.configuration.nodeName, made: .now)
    }
}
