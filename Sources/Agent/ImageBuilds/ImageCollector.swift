import Containers
import Controllers
import LaunchModel
import LocalNode
import Waiting

/// Deletes the images that this agent has pulled, built or loaded, once nothing has needed them for `--agent-keep`.
///
/// A stored revision, an assignment, a preflight or any container needs an image, and a needed image keeps the base images
/// and steps of its build. A worker of a secure cluster cannot read revisions, and goes by the rest. It gets a deleted image
/// again as a new node would: from the holders of bundles, or from the registry by its digest.
actor ImageCollector {
    private enum Turn { case removal }

    private let context: NodeContext
    private let engine: ContainerEngine
    private let own: OwnImages
    private var retention = Retention()
    private var runningBuilds = 0
    private let turns = KeyedLock<Turn>()

    init(_ context: NodeContext, engine: ContainerEngine) {
        self.context = context
        self.engine = engine
        own = OwnImages(in: context.data)
    }

    /// Deletes nothing during a build, which may use any image. Its result stays until its revision can be written.
    func sparing(_ build: @Sendable () async throws -> BuiltImage) async throws -> BuiltImage {
        runningBuilds += 1
        defer { runningBuilds -= 1 }
        // A removal that is under way must end first.
        try await turns.withLock([.removal]) {}
        let image = try await build()
        let key = OwnImages.key(image.id)
        for each in [key] + (own.all()[key]?.parts ?? []) { retention.promise(each, at: .now) }
        return image
    }

    /// Works until the task is cancelled.
    func run(tidying builders: Builders) async {
        let grace = max(context.configuration.keep, .seconds(1))
        let next = ControlLoop.Next.after(max(grace / 4, .seconds(1)))
        let retry = min(grace, .seconds(60))
        await context.controllers.loop(.images, retries: retry...(retry * 4)).run(first: next) {
            try await collect(after: grace)
            try await builders.dropCaches(unusedFor: grace * 4)
            return next
        }
    }

    private func collect(after grace: Duration) async throws {
        let start = ContinuousClock.now
        let notes = own.all()
        guard !notes.isEmpty, var needs = try await needsOfRevisions() else { return }
        for component in try await orderedComponents() { needs.add(component) }
        var images: [String: StoredImage] = [:]
        for key in notes.keys {
            images[key] = try await engine.inspect(ImageName("sha256:\(key)"))
            // Delete the note of an image that is gone. If the node's owner pulls the same image later, it must not count as
            // ours to delete.
            if images[key] == nil { own.forget(key) }
        }
        var used = try await needs.keys(among: images.values, on: engine)
        used.formUnion(try await engine.imageKeysOfContainers())
        used.formUnion(images.filter { notes[$0.key]?.tags.isSuperset(of: $0.value.tags) != true }.keys)
        used.formUnion(used.flatMap { notes[$0]?.parts ?? [] })
        let due = retention.review(Set(images.keys), used: used, at: start, grace: grace)
        var left = due.compactMap { images[$0] }
        // An engine keeps an image that has children, so each pass may free further ones.
        while !left.isEmpty {
            var kept: [StoredImage] = []
            for image in left where try await !remove(image) { kept.append(image) }
            if kept.count == left.count { break }
            left = kept
        }
        for image in left { retention.keepDue(OwnImages.key(image.id), at: start, grace: grace) }
    }

    /// Returns whether the image is gone.
    private func remove(_ image: StoredImage) async throws -> Bool {
        // A rollback or a build may have begun since the survey.
        var needs = ImageNeeds()
        for component in try await orderedComponents() { needs.add(component) }
        let key = OwnImages.key(image.id)
        guard try await !needs.keys(among: [image], on: engine).contains(key) else { return false }
        return try await turns.withLock([.removal]) { () async throws -> Bool in
            guard runningBuilds == 0, !retention.isPromised(key) else { return false }
            do { try await engine.remove(image) } catch DockerError.refused { return false }
            guard try await engine.inspect(ImageName("sha256:\(key)")) == nil else { return false }
            own.forget(key)
            context.logger.info("deleted an image that nothing needs", metadata: ["id": "\(key)"])
            return true
        }
    }

    /// Returns nil if the store cannot say which images are needed.
    private func needsOfRevisions() async throws -> ImageNeeds? {
        guard let cluster = try context.data.readCluster()?.id else { return nil }
        let survey = UseSurvey(client: context.client, cluster: cluster)
        guard context.configuration.holdsCopies else { return try await survey.ownRevision().map { _ in ImageNeeds() } }
        return try await survey.neededImages()
    }

    private func orderedComponents() async throws -> [ComponentSpecification] {
        try await BundleNeeds(of: context.configuration.nodeName, in: context.client).components()
    }
}
