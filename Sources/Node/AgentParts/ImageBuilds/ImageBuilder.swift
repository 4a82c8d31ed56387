import AgentCalls
import Bundles
import Containers
import Dispatch
import LaunchModel
import NodeKit
import Waiting

/// Builds one image through the node's engine, and stores it on the cluster's holders of bundles.
struct ImageBuilder: Sendable {
    /// A bundle has at most 512 MiB.
    private static let pieceBytes = 256 << 20
    /// A smaller layer travels with the image's settings, which change with every build.
    private static let leastLayerBytes = 64 << 10

    let context: NodeContext
    let engine: ContainerEngine
    /// nil if the node has no address to close.
    let walled: WalledEngine?
    let files: NodeFiles
    let collector: ImageCollector

    @Sendable func build(_ order: BuildOrder, log: BuildLog) async throws -> (id: String, archive: [FileBundle]) {
        let id = try await collector.sparing { try await makeImage(order, log: log) }
        log.add("\nsending the image to the nodes\n")
        let archive = try await store(id, log: log)
        context.logger.info("built an image", metadata: ["assembly": "\(order.assembly.prefix(63))", "id": "\(id)"])
        return (id, archive)
    }

    private func makeImage(_ order: BuildOrder, log: BuildLog) async throws -> String {
        let recipe = order.recipe
        // podman passes NAME.in through the node's cpp, and reads a name in JSON as a list of any paths.
        let name = recipe.dockerfile.utf8
        if order.closesMetadata == true, name.suffix(3).elementsEqual(".in".utf8) || name.contains(UInt8(ascii: "\"")) {
            throw AgentError(
                "a dockerfile whose name ends in .in or has a quote could read the node's files; rename it")
        }
        let packed = try await files.obtain(recipe.context)
        let (tar, dockerfile) = try await DispatchQueue.global().result {
            let file = try packed.files().first { $0.path == recipe.dockerfile }
            return (try packed.tar(), String(decoding: try file?.read().prefix(1 << 20) ?? [], as: UTF8.self))
        }
        let bases = try await BaseImages(of: order, dockerfile: dockerfile, context)
        func build(on engine: ContainerEngine, isOnBridge: Bool) async throws -> String {
            try await bases.provide(on: engine) { logins in
                try await engine.build(
                    TarStream([tar]), dockerfile: recipe.dockerfile, target: recipe.target,
                    arguments: recipe.args ?? [:],
                    logins: logins, isOnBridge: isOnBridge, log: log.add)
            }
        }
        let before = try? await engine.imageKeys()
        do {
            let id: String
            if order.closesMetadata == true, let walled, try await walled.isNeeded(for: order.organisation) {
                id = try await walled.use(for: order.organisation, runsSteps: true) {
                    try await build(on: $0, isOnBridge: true)
                }
            } else {
                id = try await build(on: engine, isOnBridge: false)
            }
            await noteImages(of: id, bases: bases.names, steps: log.steps, before: before)
            return id
        } catch {
            await noteImages(of: nil, bases: bases.names, steps: log.steps, before: before)
            guard case DockerError.refused(_, let message) = error else { throw error }
            throw AgentError(message + Self.advice(for: message, dockerfile: dockerfile))
        }
    }

    private static func advice(for message: String, dockerfile: String) -> String {
        let denials = ["unauthorized", "access denied", "no basic auth", "resource is denied"]
        if denials.contains(where: { message.contains($0) }) {
            return "; check the base image's name, or give a login by \"megam registries add HOST --user NAME\""
        }
        let signs = ["RUN <<", "COPY <<", "--link", "--mount=", "BUILDPLATFORM", "--chmod"]
        guard signs.contains(where: { dockerfile.contains($0) }) else { return "" }
        return "; the Dockerfile uses syntax of BuildKit, which the node's engine may lack (docs/reference/images.md)"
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

    /// Saves an image, and sends its pieces to the holders that lack them.
    private func store(_ id: String, log: BuildLog) async throws -> [FileBundle] {
        let tooLarge = AgentError("the image is larger than 8 GiB; build it yourself, and push it to a registry")
        let saved = try OpenFile.scratch()
        var size = 0
        try await engine.save(id) { bytes in
            size += bytes.count
            guard size <= ImageBuild.mostPieces * Self.pieceBytes else { throw tooLarge }
            try saved.append(bytes)
        }
        let pieces = try await DispatchQueue.global().result { [size] in
            let cut = TarCut(
                pieceBytes: Self.pieceBytes, mostPieces: ImageBuild.mostPieces, leastOwnBytes: Self.leastLayerBytes)
            return try cut.pieces(ofArchive: size) { try saved.read($0) }
        }
        guard let pieces else { throw tooLarge }
        var archive: [FileBundle] = []
        var warned: Set<String> = []
        // One piece at a time, so that the image is not on the disk twice.
        for piece in pieces {
            let packed = try await DispatchQueue.global().result { try PackedBundle(piece: piece, of: saved) }
            for warning in try await BundleUpload(context.client).send([packed]) where warned.insert(warning).inserted {
                log.add(warning + "\n")
            }
            archive.append(packed.bundle)
        }
        return archive
    }
}
