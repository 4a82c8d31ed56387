import Bundles
import Containers
import Dispatch
import LaunchModel
import LocalNode
import Waiting

/// Builds one image through the node's engine, where BuildKit is not available.
struct EngineBuild: Sendable {
    private static let dockerfileName = ".megam-dockerfile"

    let context: NodeContext
    let engine: ContainerEngine
    /// nil if the build may use the node's network.
    let isolatedEngine: IsolatedEngine?
    /// The result of confirming the packet filter for this build.
    let caller: IsolatedCaller?
    let order: BuildOrder
    let log: BuildLog

    /// Returns the image's id.
    func make(from source: BuildSource) async throws -> String {
        let (recipe, dockerfile) = (order.recipe, source.dockerfileText)
        try refuse(source)
        let isApart = recipe.inline != nil || recipe.dockerfile == FileBundle.outsideDockerfile
        var extra: [String: [UInt8]] = [:]
        if isApart {
            // The context is filtered already, and an inline Dockerfile may hold a secret that `COPY .` must not take.
            extra = [
                Self.dockerfileName: Array(dockerfile.utf8),
                ".dockerignore": Array("\(Self.dockerfileName)\n.dockerignore".utf8),
            ]
        }
        let tar = try await source.tar(adding: extra)
        let bases = try await BaseImages(of: order, context)
        let file = DockerfileOutline(dockerfile, arguments: recipe.args ?? [:], knowsHeredocs: false)
        let names = file.allImages.map(ImageName.init)
        func build(on engine: ContainerEngine) async throws -> String {
            try await bases.provide(names, on: engine, pulling: recipe.pulls == true) { logins in
                // podman takes a step from its cache although a file that the step mounts has changed.
                try await engine.build(
                    TarStream([tar]), dockerfile: isApart ? Self.dockerfileName : recipe.dockerfile,
                    target: recipe.target,
                    arguments: recipe.args ?? [:], logins: logins, isOnBridge: isolatedEngine != nil,
                    usesCache: !file.mountsFiles,
                    log: log.add)
            }
        }
        let before = try? await engine.imageKeys()
        do {
            let id: String
            if let isolatedEngine {
                id = try await isolatedEngine.use(as: caller, runsSteps: true, build)
            } else {
                id = try await build(on: engine)
            }
            await noteImages(of: id, bases: names, steps: log.steps, before: before)
            return id
        } catch {
            await noteImages(of: nil, bases: names, steps: log.steps, before: before)
            guard case DockerError.refused(_, let message) = error else { throw error }
            if let outage = UnreachableRegistry(engineMessage: message) { throw outage }
            throw AgentError(message + advice(for: message, dockerfile: dockerfile))
        }
    }

    private var whyNoBuildKit: String { log.warning ?? "its gulpd has --agent-builder-image none" }

    /// Refuses what the engine would leave out in silence, or could misuse.
    private func refuse(_ source: BuildSource) throws(AgentError) {
        let recipe = order.recipe
        // podman passes NAME.in through the node's cpp, and reads a name in JSON as a list of any paths.
        let name = recipe.dockerfile.utf8
        if order.closesMetadata == true, name.suffix(3).elementsEqual(".in".utf8) || name.contains(UInt8(ascii: "\"")) {
            throw AgentError(
                "a dockerfile whose name ends in .in or has a quote could read the node's files; rename it")
        }
        let link = source.context.outwardLink.map { "the link \($0.prefix(200)), which may lead out of the context," }
        let part = recipe.secretTexts != nil ? "a build's secret" : recipe.contexts != nil ? "a further context" : link
        if let part { throw AgentError("\(part) needs BuildKit, which this node lacks: \(whyNoBuildKit)") }
    }

    private func advice(for message: String, dockerfile: String) -> String {
        let denials = ["unauthorized", "access denied", "no basic auth", "resource is denied"]
        if denials.contains(where: { message.contains($0) }) {
            return "; check the base image's name, or give a login by \"megam registries add HOST --user NAME\""
        }
        let signs = ["RUN <<", "COPY <<", "--link", "--mount=", "BUILDPLATFORM", "--chmod"]
        guard signs.contains(where: { dockerfile.contains($0) }) else { return "" }
        return "; the Dockerfile uses syntax of BuildKit, which this node lacks: \(whyNoBuildKit)"
    }

    /// Notes the images that a build has left in the engine, so that they can be collected.
    ///
    /// - Parameter id: nil if the build has failed.
    private func noteImages(of id: String?, bases: [ImageName], steps: Set<String>, before: Set<String>?) async {
        let own = OwnImages(in: context.data)
        let present = (try? await engine.imageKeys()) ?? []
        var parts = present.filter { key in steps.contains { key.hasPrefix($0) } }
        for key in parts where before?.contains(key) == false {
            // A step can print any id, but the image of a step has no name.
            guard let image = try? await engine.inspect(ImageName("sha256:\(key)")), image.tags.isEmpty else {
                continue
            }
            own.add(image, before: before)
        }
        for name in bases {
            guard let image = try? await engine.inspect(name) else { continue }
            own.add(image, before: before)
            parts.insert(OwnImages.key(image.id))
        }
        if let id, let image = try? await engine.inspect(ImageName(id)) { own.add(image, before: before, parts: parts) }
    }
}
