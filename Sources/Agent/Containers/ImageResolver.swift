import Isolation
import LaunchModel
import LocalNode

/// Finds the build that an image's tag names for this node. It pulls nothing.
struct ImageResolver: Sendable {
    let context: NodeContext
    let engine: ContainerEngine

    func answer(_ lookup: ImageLookup) async -> ImageLookup.Answer {
        let image = ImageName(lookup.image)
        do {
            var answer = try await resolve(image, for: lookup)
            if let build = answer.digest.map(image.at) ?? answer.imageId.map(ImageName.init) {
                answer.runsOtherBuild = try await runsOtherBuild(than: build, lookup)
            }
            return answer
        } catch {
            var answer = ImageLookup.Answer(reason: "\(error)")
            if (error as? Registry.Failure)?.isUnreachable == true { answer.isRegistryUnreachable = true }
            return answer
        }
    }

    /// A local build wins over the registry, because `pull: missing` would not replace it.
    private func resolve(_ image: ImageName, for lookup: ImageLookup) async throws
        -> ImageLookup.Answer
    {
        let local = try await engine.inspect(image)
        let digests = local?.digests(in: image) ?? []
        let asksRegistry = lookup.mayPull && !image.isLocal
        if let local, !asksRegistry || digests.isEmpty { return .init(imageId: local.id) }
        guard asksRegistry else {
            return .init(reason: "it is not loaded" + (lookup.mayPull ? "" : ", and `pull` is never"), isMissing: true)
        }
        var registry = try await registry(of: image, login: lookup.registryLogin, for: lookup.organisation)
        guard let digest = try await registry.digest(of: image.tag) else {
            return local.map { .init(imageId: $0.id) }
                ?? .init(reason: "\(image.registry) has no such image", isMissing: true)
        }
        guard let local, !digests.contains(digest) else { return .init(digest: digest) }
        // podman gives its own builds digests too. Only an image that the registry knows was pulled from it.
        for known in digests.prefix(4) where try await registry.digest(of: known) != nil {
            return .init(digest: digest)
        }
        return .init(imageId: local.id)
    }

    /// Returns the registry's refusal of an image; nil if it gives the image, lacks it, or cannot be asked.
    func refusal(of image: ImageName, login: RegistryCredentials?, for organisation: String?) async -> Registry.Failure?
    {
        guard !image.isLocal, var registry = try? await registry(of: image, login: login, for: organisation) else {
            return nil
        }
        do { _ = try await registry.digest(of: image.digest ?? image.tag) } catch {
            if let failure = error as? Registry.Failure, failure.status != nil { return failure }
        }
        return nil
    }

    private func registry(of image: ImageName, login: RegistryCredentials?, for organisation: String?) async throws
        -> Registry
    {
        let login = try login.map { RegistryLogin($0) } ?? LoginFiles().login(for: image)?.login
        var registry = Registry(of: image, login: login, isInsecure: try await isInsecure(image))
        registry.isClosed = { [context] in context.configuration.isClosed($0) }
        registry.packetMark = try await context.isolatedCaller(for: organisation)?.packetMark
        return registry
    }

    /// Docker allows plain HTTP on loopback without being told to.
    private func isInsecure(_ image: ImageName) async throws -> Bool {
        let host = image.registry.prefix { $0 != ":" }
        let isLoopback = host == "localhost" || (host.hasPrefix("127.") && !host.contains(where: \.isLetter))
        return isLoopback ? true : try await engine.insecureRegistries().contains(image.registry)
    }

    private func runsOtherBuild(than build: ImageName, _ lookup: ImageLookup) async throws -> Bool {
        guard !lookup.components.isEmpty else { return false }
        let id = try await engine.inspect(build)?.id
        return try await engine.containers(labelled: LeftoverContainers.ownLabels(context)).contains { container in
            guard let instance = container.labels?[LeftoverContainers.instanceLabel].flatMap({ InstanceID($0) })
            else { return false }
            return instance.assembly == lookup.assembly && lookup.components.contains(instance.component)
                && container.imageID != id
        }
    }
}
