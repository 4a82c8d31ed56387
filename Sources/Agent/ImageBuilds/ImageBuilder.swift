import Containers
import LaunchModel
import LocalNode
import Retry
import Waiting

/// Builds one image, and stores it on the cluster's holders of bundles. BuildKit builds if it can be had, else the engine.
///
/// Only BuildKit builds for a preview, because the engine has one cache for all.
struct ImageBuilder: Sendable {
    private let context: NodeContext
    private let engine: ContainerEngine
    /// nil if the node has no address to close.
    private let isolatedEngine: IsolatedEngine?
    private let files: NodeFiles
    private let collector: ImageCollector
    private let loader: ImageLoader
    private let sender: ImageSender
    private let builderImages: BuilderImages
    private let builders: Builders
    private let previewIsolation: PreviewBuildIsolation
    private let frontends = Frontends()
    private let times = FileTimes()
    private let keptFolders = KeptFolders()

    init(
        _ context: NodeContext, engine: ContainerEngine, isolatedEngine: IsolatedEngine?, files: NodeFiles,
        collector: ImageCollector, loader: ImageLoader, builders: Builders
    ) {
        self.context = context
        self.engine = engine
        self.isolatedEngine = isolatedEngine
        self.files = files
        self.collector = collector
        self.loader = loader
        self.builders = builders
        previewIsolation = PreviewBuildIsolation(context)
        sender = ImageSender(client: context.client)
        builderImages = BuilderImages(context, engine: engine, loader: loader, sender: sender)
    }

    @Sendable func build(_ order: BuildOrder, log: BuildLog) async throws -> BuiltImage {
        let image = try await collector.sparing {
            order.renewal == nil ? try await make(order, log: log) : try await builderImages.renew(log: log)
        }
        context.logger.info(
            "built an image", metadata: ["assembly": "\(order.assembly.prefix(63))", "id": "\(image.id)"])
        return image
    }

    private func make(_ order: BuildOrder, log: BuildLog) async throws -> BuiltImage {
        var isolatedEngine = order.closesMetadata == true ? isolatedEngine : nil
        if try await isolatedEngine?.isNeeded(for: order.organisation) == false { isolatedEngine = nil }
        let caller = try await isolatedEngine?.confirmFilter(for: order.organisation)
        var network = isolatedEngine == nil ? Builders.Network.node : .bridge(caller.map { MACPrefix($0.tag) })
        var isolation: String?
        if order.isPreview == true {
            let hasUserNamespace = try await builders.hasUserNamespace()
            try PreviewBuildIsolation.checkPermission(of: order, hasUserNamespace: hasUserNamespace)
            isolation = PreviewBuildIsolation.scriptOfBuilder(within: try await previewIsolation.install())
            network = .bridge(MACPrefix.previewBuilds)
        }
        let source = try await BuildSource(order.recipe, of: order, files: files, times: times)
        guard let session = try await openSession(for: order, on: network, log: log) else {
            guard order.isPreview != true else {
                throw AgentError("a preview's build needs BuildKit, which --agent-builder-image turns off on this node")
            }
            let build = EngineBuild(
                context: context, engine: engine, isolatedEngine: isolatedEngine, caller: caller, order: order, log: log
            )
            let id = try await build.make(from: source)
            return (id, try await sender.send(id, from: engine, log: log))
        }
        if let isolation { try await builders.loadIsolation(isolation, for: order, log: log) }
        var bases: [String: BuildSource] = [:]
        for (name, recipe) in order.bases ?? [:] {
            bases[name] = try await BuildSource(recipe, of: order, files: files, times: times)
        }
        let images = try await BaseImages(of: order, context)
        let build = BuildKitBuild(
            session: session, engine: engine, isolatedEngine: isolatedEngine, images: images, frontends: frontends,
            keptFolders: keptFolders, owner: "\(order.cacheHolder) \(order.assembly)", log: log)
        do {
            let manifest = try await build.make(from: source, bases: bases)
            let image = try await sender.pack(manifest, from: session, of: order.cacheHolder, log: log)
            async let id = store(image, id: manifest.config.digest, of: order, log: log)
            await build.finish()
            return (try await id, image.archive)
        } catch is PipedCommand.Ended {
            throw AgentError("the builder has ended meanwhile, which a lack of memory can cause; try again")
        }
    }

    /// Sends the last pieces to the holders, and loads them into the node's engine meanwhile. Returns the image's id.
    private func store(_ image: ImageSender.Pieces, id: String, of order: BuildOrder, log: BuildLog) async throws
        -> String
    {
        guard try await engine.isPodman() else {
            // Docker with containerd's store names an image by a manifest that it writes itself.
            async let loaded = loader.load(image.archive, atHand: image.unsent).id
            try await sender.send(image.unsent, log: log)
            return try await loaded
        }
        // The revision need not wait for this. Its preflight joins the load, or repeats a failed one and reports the error.
        Task {
            let needs = BundleNeeds(of: context.configuration.nodeName, in: context.client)
            guard (try? await needs.includesImage(of: order.assembly)) == true else { return }
            try? await loader.provide(id, from: image.archive, atHand: image.unsent) { _ in }
        }
        try await sender.send(image.unsent, log: log)
        return id
    }

    /// Returns nil if the engine must build. The log then has a warning, unless the node's owner wants it so.
    private func openSession(for order: BuildOrder, on network: Builders.Network, log: BuildLog) async throws
        -> BuilderSession?
    {
        do {
            // An engine that is busy with other containers may miss a call, which says nothing about BuildKit.
            return try await BackOff(first: .seconds(1), longest: .seconds(5)).retry {
                guard let image = try await builderImages.provide(log: log) else { return nil }
                return try await builders.session(for: order, image: image, network: network, log: log)
            } while: { error, failures in
                guard case DockerError.noAnswer = error, failures < 4 else { return false }
                log.add("the container engine has not answered; trying again\n")
                return true
            }
        } catch {
            try Task.checkCancellation()
            if order.isPreview == true {
                throw AgentError("a preview's build needs BuildKit, which is not available: \(error)")
            }
            log.warn("\(error)")
            context.logger.warning("BuildKit is not available, so the engine builds", metadata: ["error": "\(error)"])
            return nil
        }
    }
}

/// An image's id, and the pieces of its archive.
typealias BuiltImage = (id: String, archive: [FileBundle])
