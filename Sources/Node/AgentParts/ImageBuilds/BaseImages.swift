import Containers
import EtcdClient
import LaunchModel
import NodeKit

/// Gives a build the logins for its base images, and holds it to ``Containers/PrivateImages``.
struct BaseImages {
    let names: [ImageName]
    private let stored: RegistryLogins
    private let images: PrivateImages

    init(of order: BuildOrder, dockerfile: String, _ context: NodeContext) async throws {
        names = DockerfileImages.names(in: dockerfile, arguments: order.recipe.args ?? [:]).map(ImageName.init)
        images = PrivateImages(in: context.data, for: order.organisation)
        guard let organisation = order.organisation else {
            stored = RegistryLogins()
            return
        }
        let record = try await context.client.get(.key(Keys.registries(of: organisation))).first
        stored = record.flatMap { try? RegistryLogins(json: $0.value) } ?? RegistryLogins()
    }

    /// Runs a build, which pulls the missing images itself, because only it knows which stages and platforms it needs.
    func provide(on engine: ContainerEngine, to build: ([RegistryLogin]) async throws -> String) async throws -> String
    {
        let covered = names.filter { stored.login(for: $0) != nil }
        for name in names {
            let login = stored.login(for: name)
            // A build takes one login for each host, which is the first.
            let isShadowed = login != covered.first { $0.registry == name.registry }.flatMap(stored.login(for:))
            // The engine refuses an invalid name, which may be in a stage that the build skips.
            let local = try? await engine.inspect(name)
            guard local.map({ !images.mayUse($0) }) ?? isShadowed else { continue }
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
