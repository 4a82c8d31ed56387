import Foundation
import LaunchModel
import LocalNode

/// Gets an image to the node as the component's `pull` says.
package struct ImagePull: Sendable {
    private let engine: ContainerEngine
    private let images: PrivateImages
    private let login: RegistryCredentials?
    private let isolatedEngine: IsolatedEngine?
    private let isForCluster: Bool

    /// - Parameters:
    ///   - login: the organisation's, which comes before those in the node's files.
    ///   - isolatedEngine: for a pull that must obey network isolation, and not reach the metadata addresses.
    ///   - isForCluster: the cluster itself needs the image, so no organisation's login would be used.
    package init(
        on engine: ContainerEngine, _ images: PrivateImages, login: RegistryCredentials?,
        isolatedEngine: IsolatedEngine? = nil, isForCluster: Bool = false
    ) {
        self.engine = engine
        self.images = images
        self.login = login
        self.isolatedEngine = isolatedEngine
        self.isForCluster = isForCluster
    }

    /// After this time a pull is slow enough to ask the registry for the reason.
    private static let quietTime = Duration.seconds(2)

    /// Returns a line for the run's log if an image is labelled for another architecture than `own`.
    ///
    /// The image is started all the same, because its label may be wrong, or the node may have an emulator.
    static func notice(about stored: StoredImage, for container: ContainerSpecification, on own: String?) -> String? {
        guard let own, let foreign = stored.foreignArchitecture(on: own) else { return nil }
        let mismatch = "is for \(foreign), and this node is \(own); if it does not start"
        guard container.imageBuild == nil else {
            return "the built image \(mismatch), build it from a base image for \(own), without a fixed --platform"
        }
        return "image \(container.image) \(mismatch), \(advice(on: own))"
    }

    /// Returns the reason for an engine's refusal to pull, if it is that the image's index has no entry for this node.
    static func missingBuild(of image: ImageName, engineMessage message: String, on own: String?) -> String? {
        // The first two are podman's words, and the last are Docker's.
        let signs = ["no image found in manifest list", "no image found in image index", "no matching manifest for"]
        guard let own, signs.contains(where: { message.contains($0) }) else { return nil }
        return "image \(image) has no build for \(own), which this node is; \(advice(on: own))"
    }

    private static func advice(on own: String) -> String {
        "name an image that exists for \(own) too, or label the nodes that can run it and set requirements.labels"
    }

    /// Returns the container's image, and pulls it first if necessary.
    @discardableResult
    func perform(
        _ container: ContainerSpecification, asking resolver: ImageResolver, progress: @escaping PreparedRun.Progress
    ) async throws -> StoredImage? {
        let build = container.build
        // The organisation has built this image itself.
        if container.imageBuild != nil, let built = try await engine.inspect(build) { return built }
        if container.pull != .always, let present = try await usable(build) { return present }
        if let id = container.imageId {
            // An id cannot be pulled, but the tag may lead to it. A pull must not replace the node's own build.
            let tag = ImageName(container.image)
            if container.pull != .never, !tag.isLocal, try await usable(tag) == nil {
                async let _ = tellRefusal(of: tag, asking: resolver, progress: progress)
                try await pull(tag, progress: progress)
                if let pulled = try await usable(build) { return pulled }
            }
            throw AgentError(
                "the revision pins image \(tag) to the local build \(id), which is not on this node; load that build, "
                    + "or pin the present one with megam update")
        }
        guard container.pull != .never else {
            throw AgentError("image \(build) is not on this node, and `pull` is never; load it, or change `pull`")
        }
        async let _ = tellRefusal(of: build, asking: resolver, progress: progress)
        try await pull(build, progress: progress)
        return try await engine.inspect(build)
    }

    /// podman tries a refused pull again for minutes, and says nothing. The pull goes on, because the
    /// engine may have a mirror.
    private func tellRefusal(of image: ImageName, asking resolver: ImageResolver, progress: PreparedRun.Progress) async
    {
        guard (try? await Task.sleep(for: Self.quietTime)) != nil,
            let refusal = await resolver.refusal(
                of: image, login: login?.covers(image) == true ? login : nil, for: images.puller),
            !Task.isCancelled
        else { return }
        progress("pulling \(image), but \(refusal)")
    }

    /// Returns the image if the node has it and the organisation may use it.
    private func usable(_ image: ImageName) async throws -> StoredImage? {
        guard let stored = try await engine.inspect(image), images.mayUse(stored) else { return nil }
        return stored
    }

    /// Pulls an image, and notes who may use it.
    package func pull(_ image: ImageName, progress: PreparedRun.Progress) async throws {
        progress("pulling \(image)")
        // The assignment may have changed since this pull was ordered, and its login with it.
        let login = login?.covers(image) == true ? login : nil
        if login != nil { try await images.expect(image, on: engine) }
        let before = try? await engine.imageKeys()
        try await fetch(image, as: login)
        try await images.settle(image, on: engine)
        guard let stored = try await engine.inspect(image) else { return }
        images.own.add(stored, before: before, as: image)
        guard !images.mayUse(stored) else { return }
        // An engine may take a short name or an id for an image of another repository.
        guard !stored.digests(in: image).isEmpty else {
            throw AgentError("image \(image) is ambiguous on this node; write its name with its registry")
        }
        try images.admit(to: stored)
    }

    private func askEngine(for image: ImageName, as login: RegistryLogin?) async throws {
        guard let isolatedEngine, try await isolatedEngine.isNeeded(for: images.puller) else {
            return try await engine.pull(image, as: login)
        }
        do {
            try await isolatedEngine.use(for: images.puller, runsSteps: false) { try await $0.pull(image, as: login) }
        } catch is IsolatedEngine.Obstacle {
            // The node has no isolated service, as with Docker. Refusing the pull would leave it without any image.
            try await isolatedEngine.requireReach(ofRegistryOf: image, for: images.puller)
            try await engine.pull(image, as: login)
        }
    }

    private func fetch(_ image: ImageName, as login: RegistryCredentials?) async throws {
        let files = LoginFiles()
        let found = login == nil ? try files.login(for: image) : nil
        do {
            try await askEngine(for: image, as: login.map { RegistryLogin($0) } ?? found?.login)
        } catch DockerError.refused(_, let message) {
            try? await images.settle(image, on: engine)
            if let reason = Self.missingBuild(of: image, engineMessage: message, on: AgentConfiguration.architecture) {
                throw AgentError(reason)
            }
            if var outage = UnreachableRegistry(engineMessage: message) {
                outage.image = image
                throw outage
            }
            let isDenied = ["unauthorized", "denied", "auth"].contains { message.lowercased().contains($0) }
            let command = "\"megam registries add \(login?.registry ?? image.registry) --user NAME\""
            let advice =
                if !isDenied {
                    "and that the node reaches \(image.registry)"
                } else if isForCluster {
                    "and the node's own login for \(image.registry) in \(found?.path ?? files.dockerPath)"
                } else if let login {
                    "or replace the login of \(login.user) by \(command)"
                } else if let found {
                    "and the login for \(image.registry) in \(found.path), or give one by \(command)"
                } else {
                    "or give a login by \(command), or for this node alone in \(files.dockerPath)"
                }
            let shown = login.map { message.replacingOccurrences(of: $0.password, with: "***") } ?? message
            throw AgentError("cannot pull image \(image): \(shown); check its name, \(advice)")
        }
    }
}

extension ContainerSpecification {
    /// The name by which an engine finds the pinned build; without a pin, the tag.
    var build: ImageName { digest.map(ImageName(image).at) ?? ImageName(imageId ?? image) }
}
