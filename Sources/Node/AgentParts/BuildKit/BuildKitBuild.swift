import Bundles
import Containers
import LaunchModel
import NodeKit

/// Builds one image in a builder: it copies the base images and the contexts there, and has BuildKit bake them.
final class BuildKitBuild {
    private let session: BuilderSession
    private let engine: ContainerEngine
    private let walled: WalledEngine?
    private let images: BaseImages
    private let log: BuildLog

    private var bake = BakeFile()
    /// The entries of the archive that goes into the builder's memory.
    private var smallFiles: [UInt8] = []
    private var fileCount = 0
    /// The first base image that the node could not get. It counts only if the build fails.
    private var missingBase: (any Error)?

    init(session: BuilderSession, engine: ContainerEngine, walled: WalledEngine?, images: BaseImages, log: BuildLog) {
        self.session = session
        self.engine = engine
        self.walled = walled
        self.images = images
        self.log = log
    }

    /// - Parameter bases: the components whose images it uses, by name.
    func make(from source: BuildSource, bases: [String: BuildSource]) async throws -> ImageManifest {
        do {
            for (name, base) in bases { bake.add(try await describe(base), named: "base-\(name)") }
            var result = try await describe(source)
            result.extras.output = ["type=image,name=\(session.result),compression=uncompressed,unpack=false"]
            bake.add(result, named: "result")
            let file = add(try bake.bytes(), suffix: ".yaml")
            let archive = try OpenFile.scratch()
            try archive.append(smallFiles + Tar.end)
            try await session.unpack(archive, into: session.path("", on: .memory))
            return try await session.build(file)
        } catch let failure as BuilderSession.Failure where failure.isOutOfMemory {
            throw AgentError(
                "it ran out of memory; let it use less, or give the node more memory, swap space or a higher "
                    + "--agent-builder-memory")
        } catch is BuilderSession.Failure {
            throw missingBase ?? AgentError(log.lines.last ?? "BuildKit gives no reason")
        } catch is PipedCommand.Ended {
            throw AgentError("the builder has ended meanwhile, which a lack of memory can cause; try again")
        }
    }

    /// Sends the files of one recipe, and returns its part of the bake file.
    private func describe(_ source: BuildSource) async throws -> BakeFile.Build {
        let recipe = source.recipe
        guard source.dockerfile != nil else {
            throw AgentError("its dockerfile is a link, or lies below one; upgrade megam, or name the file itself")
        }
        let dockerfile = add(try await dockerfile(of: source))
        if let ignored = source.ownIgnoreFile { smallFiles += Tar.file("\(fileCount).dockerignore", ignored) }
        var build = BakeFile.Build(
            context: try await send(source.tar()), dockerfile: dockerfile, target: recipe.target,
            args: recipe.args ?? [:])
        build.extras.secret = (recipe.secrets ?? [:]).map { "id=\($0),src=\(add(Array($1.utf8)))" }
        for named in recipe.contexts ?? [] {
            if let folder = source.folders[named.name] {
                build.extras.contexts[named.name] = try await send(source.tar(of: folder))
            } else if let image = named.image {
                build.extras.contexts[named.name] = "docker-image://\(try await copy(ImageName(image), for: recipe))"
            } else if let component = named.component {
                build.extras.contexts[named.name] = "target:base-\(component)"
            }
        }
        let replaced = (recipe.contexts ?? []).map { Self.identity(of: ImageName($0.name)) }
        let outline = DockerfileOutline(source.dockerfileText, arguments: recipe.args ?? [:], knowsHeredocs: true)
        for name in outline.images(for: recipe.target) where !replaced.contains(Self.identity(of: ImageName(name))) {
            let copy = try await copy(ImageName(name), for: recipe)
            if copy.digest == nil, name.contains("@") { build.extras.contexts[name] = "docker-image://\(copy)" }
        }
        return build
    }

    /// Returns the Dockerfile. Its line `# syntax` is blanked if that names Docker's own frontend, and the node cannot get it.
    private func dockerfile(of source: BuildSource) async throws -> [UInt8] {
        var text = source.dockerfileText
        guard let (line, name) = DockerfileOutline.frontend(of: text) else { return source.dockerfile ?? [] }
        let (frontend, earlier) = (ImageName(name), missingBase)
        var recipe = source.recipe
        recipe.pulls = nil
        missingBase = nil
        let copy = try await copy(frontend, for: recipe)
        if missingBase == nil {
            text.replaceSubrange(line.startIndex..<line.endIndex, with: "# syntax=\(copy)")
        } else if frontend.registry == "docker.io", frontend.repository.hasPrefix("docker/dockerfile") {
            log.add("BuildKit's own reader of Dockerfiles takes the place of \(name)\n")
            text.replaceSubrange(line.startIndex..<line.endIndex, with: "#")
            missingBase = nil
        }
        missingBase = earlier ?? missingBase
        return Array(text.utf8)
    }

    /// Copies an image from the node's engine unless the builder has it, and returns its name there.
    private func copy(_ image: ImageName, for recipe: ImageBuild) async throws -> ImageName {
        let id: String
        do {
            id = try await images.obtain(image, on: engine, walled: walled, pulling: recipe.pulls == true, log: log)
        } catch {
            // With `pull`, an earlier copy in the builder must not stand in.
            if recipe.pulls == true || Task.isCancelled { throw error }
            log.add("\(error)\n")
            missingBase = missingBase ?? error
            return image
        }
        // A saved image loses the digest that it had in its registry.
        let name = image.digest == nil ? image : ImageName("pinned.invalid/\(OwnImages.key(id).prefix(32))")
        if try await !session.has(id, as: name) {
            log.add("copying \(image) to the builder\n")
            try await session.load(ImageSender.save(id, from: engine), id: id, as: name)
        }
        return name
    }

    /// Unpacks a context in the builder, and returns its path there.
    private func send(_ archive: OpenFile) async throws -> String {
        fileCount += 1
        let folder = session.path("\(session.name)-\(fileCount)", on: .disk)
        try await session.unpack(archive, into: folder)
        return folder
    }

    /// Returns the builder's path of a small file.
    private func add(_ content: [UInt8], suffix: String = "") -> String {
        fileCount += 1
        smallFiles += Tar.file("\(fileCount)\(suffix)", content, mode: 0o600)
        return session.path("\(fileCount)\(suffix)", on: .memory)
    }

    private static func identity(of image: ImageName) -> [String] {
        [image.registry, image.repository, image.digest ?? image.tag]
    }
}
