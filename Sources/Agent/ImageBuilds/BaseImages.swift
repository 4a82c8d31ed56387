import Containers
import EtcdClient
import LaunchModel
import LocalNode

/// Gets the base images of a build with its organisation's logins, and holds it to ``Containers/PrivateImages``.
struct BaseImages {
    private let stored: RegistryLogins
    private let images: PrivateImages
    /// Set for a preview that may use the logins only for these repositories.
    private var loginScope: LoginScope?
    private var isForCluster: Bool = false

    init(of order: BuildOrder, _ context: NodeContext) async throws {
        images = PrivateImages(in: context.data, for: order.organisation)
        loginScope = order.loginScope
        guard let organisation = order.organisation else {
            stored = RegistryLogins()
            return
        }
        let record = try await context.client.get(.key(Keys.registries(of: organisation))).first
        stored = record.flatMap { try? RegistryLogins(json: $0.value) } ?? RegistryLogins()
    }

    /// For an image that the cluster itself needs, which only the node's own logins may fetch.
    init(ofNode context: NodeContext) {
        stored = RegistryLogins()
        images = PrivateImages(in: context.data, for: nil)
        isForCluster = true
    }

    /// Returns the id of an image in the node's engine, which pulls it as it would for a component.
    ///
    /// - Parameter pulling: whether the registry is asked although the node has the image.
    func obtain(
        _ name: ImageName, on engine: ContainerEngine, isolatedEngine: IsolatedEngine?, pulling: Bool, log: BuildLog
    )
        async throws -> String
    {
        // podman also finds an image that a login has fetched by the end of its name.
        let usable: PrivateImages = loginScope?.includes(name) == false ? images.withoutLogins : images
        guard let loginScope, loginScope.withholds(stored, from: name) else {
            return try await obtain(
                name, on: engine, isolatedEngine: isolatedEngine, pulling: pulling, log: log,
                as: stored.login(for: name), usable)
        }
        do {
            return try await obtain(
                name, on: engine, isolatedEngine: isolatedEngine, pulling: pulling, log: log, as: nil, usable)
        } catch let error as AgentError {
            log.add("\(error)\n")
            throw AgentError("cannot pull image \(name) without a login; \(loginScope.advice)")
        }
    }

    private func obtain(
        _ name: ImageName, on engine: ContainerEngine, isolatedEngine: IsolatedEngine?, pulling: Bool, log: BuildLog,
        as login: RegistryCredentials?, _ images: PrivateImages
    ) async throws -> String {
        func usable() async throws -> String? {
            try await engine.inspect(name).flatMap { images.mayUse($0) ? $0.id : nil }
        }
        if !pulling || name.isLocal || name.digest != nil, let id = try await usable() { return id }
        let pull = ImagePull(
            on: engine, images, login: login, isolatedEngine: isolatedEngine, isForCluster: isForCluster)
        try await pull.pull(name) { log.add($0 + "\n") }
        guard let id = try await usable() else { throw AgentError("the engine lacks image \(name) after pulling it") }
        return id
    }

    /// Runs a build of the engine, which pulls the missing images itself.
    func provide(
        _ names: [ImageName], on engine: ContainerEngine, pulling: Bool,
        to build: ([RegistryLogin]) async throws -> String
    ) async throws -> String {
        let covered = names.filter { stored.login(for: $0) != nil }
        for name in names {
            let login = stored.login(for: name)
            // A build takes one login for each host, which is the first.
            let isShadowed = login != covered.first { $0.registry == name.registry }.flatMap(stored.login(for:))
            // The engine refuses an invalid name, which may be in a stage that the build skips.
            let local = try? await engine.inspect(name)
            guard local.map({ !images.mayUse($0) || pulling && !name.isLocal }) ?? isShadowed else { continue }
            try await ImagePull(on: engine, images, login: login).pull(name) { _ in }
        }
        let files = LoginFiles()
        let ofNode = try names.filter { name in !covered.contains { $0.registry == name.registry } }
            .compactMap { try files.login(for: $0)?.login }
        let logins = covered.compactMap(stored.login(for:)).map { RegistryLogin($0) } + ofNode
        for name in covered { try await images.expect(name, on: engine) }
        // A failed build leaves its base images on the node too.
        let result: Result<String, any Error>
        do { result = .success(try await build(logins)) } catch { result = .failure(error) }
        for name in covered { try? await images.settle(name, on: engine) }
        return try result.get()
    }
}
