import Bundles
import Containers
import LaunchModel
import LocalNode

/// Builds one image in a builder: it copies the base images and the contexts there, and has BuildKit bake them.
final class BuildKitBuild {
    /// A context goes to the builder in archives of about this size, because `$TMPDIR` may be in memory.
    private static let archiveBytes = 32 << 20

    private let session: BuilderSession
    private let engine: ContainerEngine
    private let isolatedEngine: IsolatedEngine?
    private let images: BaseImages
    private let frontends: Frontends
    private let keptFolders: KeptFolders
    private let owner: String
    private let log: BuildLog

    /// The folders that hold this build's contexts.
    private var folders: [KeptFolders.Folder] = []
    private var bake = BakeFile()
    /// The entries of the archive that goes into the builder's memory.
    private var smallFiles: [UInt8] = []
    private var fileCount = 0
    /// The first base image that the node could not get. It counts only if the build fails.
    private var missingBase: (any Error)?

    init(
        session: BuilderSession, engine: ContainerEngine, isolatedEngine: IsolatedEngine?, images: BaseImages,
        frontends: Frontends, keptFolders: KeptFolders, owner: String, log: BuildLog
    ) {
        self.session = session
        self.engine = engine
        self.isolatedEngine = isolatedEngine
        self.images = images
        self.frontends = frontends
        self.keptFolders = keptFolders
        self.owner = owner
        self.log = log
    }

    /// - Parameter bases: the components whose images it uses, by name.
    func make(from source: BuildSource, bases: [String: BuildSource]) async throws -> ImageManifest {
        do {
            for (name, base) in bases {
                var build = try await describe(base)
                build.extras.output = ["type=cacheonly"]
                bake.add(build, named: "base-\(name)")
            }
            var result = try await describe(source)
            result.extras.output = ["type=image,name=\(session.result),compression=uncompressed"]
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
            let failure: any Error = missingBase ?? AgentError(log.lines.last ?? "BuildKit gives no reason")
            await finish()
            throw failure
        }
    }

    /// Leaves the contexts and the connection to the next build. If this fails, that build only takes longer.
    func finish() async {
        for folder in folders {
            guard (try? await session.keep(folder.name)) != nil else { return }
            keptFolders.add(folder)
        }
        try? await session.end()
    }

    /// Sends the files of one recipe, and returns its part of the bake file.
    private func describe(_ source: BuildSource) async throws -> BakeFile.Build {
        let recipe = source.recipe
        guard source.dockerfile != nil else {
            throw AgentError("its dockerfile is a link, or lies below one; upgrade megam, or name the file itself")
        }
        // BuildKit's errors begin with the file's name.
        let dockerfile = add(try await dockerfile(of: source), suffix: "/Dockerfile")
        if let ignored = source.ownIgnoreFile {
            smallFiles += Tar.file("\(fileCount)/Dockerfile.dockerignore", ignored)
        }
        var build = BakeFile.Build(
            context: try await send(source.context, of: source), dockerfile: dockerfile, target: recipe.target,
            args: recipe.args ?? [:])
        build.extras.secret = (recipe.secretTexts ?? [:]).map { "id=\($0),src=\(add(Array($1.utf8)))" }
        for named in recipe.contexts ?? [] {
            let key = Self.key(of: named.name)
            if let folder = source.folders[named.name] {
                build.extras.contexts[key] = try await send(folder, of: source)
            } else if let image = named.image.map(ImageName.init) {
                // Under its own name, BuildKit would ask the image's registry before it takes the copy.
                build.extras.contexts[key] =
                    "docker-image://\(try await copy(image, for: recipe, isRenamed: true) ?? image)"
            } else if let component = named.component {
                build.extras.contexts[key] = "target:base-\(component)"
            }
        }
        let outline = DockerfileOutline(source.dockerfileText, arguments: recipe.args ?? [:], knowsHeredocs: true)
        for name in outline.images(for: recipe.target) where build.extras.contexts[Self.key(of: name)] == nil {
            // A saved image loses the digest that it had in its registry.
            let image = ImageName(name)
            guard let copy = try await copy(image, for: recipe, isRenamed: image.digest != nil), image.digest != nil
            else {
                continue
            }
            build.extras.contexts[Self.key(of: name)] = "docker-image://\(copy)"
        }
        return build
    }

    /// Returns the Dockerfile. Its line `# syntax` is blanked if that names Docker's own frontend, and the node cannot get it.
    private func dockerfile(of source: BuildSource) async throws -> [UInt8] {
        var text = source.dockerfileText
        guard let (line, name) = DockerfileOutline.frontend(of: text) else { return source.dockerfile ?? [] }
        let frontend = ImageName(name)
        var copy: ImageName?
        if frontend.registry == "docker.io", frontend.repository.hasPrefix("docker/dockerfile") {
            let id = try await frontends.attempt(frontend) { [images, engine, isolatedEngine, log] in
                try await images.obtain(frontend, on: engine, isolatedEngine: isolatedEngine, pulling: false, log: log)
            }
            if let id { copy = try await self.copy(id, of: frontend, isRenamed: true) }
            if id == nil { log.add("\(name) cannot be pulled, so BuildKit reads the Dockerfile itself\n") }
        } else {
            copy = try await self.copy(frontend, for: source.recipe, isRenamed: true) ?? frontend
        }
        text.replaceSubrange(line.startIndex..<line.endIndex, with: copy.map { "# syntax=\($0)" } ?? "#")
        return Array(text.utf8)
    }

    /// Gets an image to the node and to the builder, and returns its name there; nil if the node cannot get it.
    private func copy(_ image: ImageName, for recipe: ImageBuild, isRenamed: Bool) async throws -> ImageName? {
        let id: String
        do {
            id = try await images.obtain(
                image, on: engine, isolatedEngine: isolatedEngine, pulling: recipe.pulls == true, log: log)
        } catch {
            // With `pull`, an earlier copy in the builder must not stand in.
            if recipe.pulls == true || Task.isCancelled { throw error }
            // If the build fails for this reason, its failure says so.
            log.add(error is UnreachableRegistry ? "the node lacks \(image)\n" : "\(error)\n")
            missingBase = missingBase ?? error
            return nil
        }
        return try await copy(id, of: image, isRenamed: isRenamed)
    }

    /// - Parameter isRenamed: whether the copy gets a name that no registry has.
    private func copy(_ id: String, of image: ImageName, isRenamed: Bool) async throws -> ImageName {
        let name = isRenamed ? ImageName("pinned.invalid/\(OwnImages.key(id).prefix(32))") : image
        if try await !session.has(id, as: name) {
            log.add("copying \(image) to the builder\n")
            try await session.load(ImageSender.save(id, from: engine), id: id, as: name)
        }
        return name
    }

    /// Turns a kept folder, or else an empty one, into the context, and returns its path in the builder.
    private func send(_ context: PackedContext, of source: BuildSource) async throws -> String {
        var folder = KeptFolders.Folder(owner: owner)
        let similar = try await blocking { [keptFolders, owner] in keptFolders.take(resembling: context.tree, of: owner)
        }
        if let similar, try await session.take(similar.name) { folder = similar }
        let path = session.path(folder.name, on: .disk)
        let earlier = folder.tree
        try await session.remove(blocking { earlier.removals(toBecome: context.tree) }, from: path)
        for batch in try await blocking({ context.tree.changes(since: earlier, inBatchesOf: Self.archiveBytes) }) {
            try await session.unpack(source.tar(of: context, only: batch), into: path)
        }
        folder.tree = context.tree
        folders.append(folder)
        return path
    }

    /// Returns the builder's path of a small file.
    private func add(_ content: [UInt8], suffix: String = "") -> String {
        fileCount += 1
        smallFiles += Tar.file("\(fileCount)\(suffix)", content, mode: 0o600)
        return session.path("\(fileCount)\(suffix)", on: .memory)
    }

    /// Returns the spelling by which BuildKit looks a named context up. bake does not shorten a name itself.
    static func key(of name: String) -> String {
        var key = name[...]
        if let host = ["docker.io/", "index.docker.io/"].first(where: key.hasPrefix) {
            key = key.dropFirst(host.count)
        }
        if key.hasPrefix("library/"), key.count(where: { $0 == "/" }) == 1 { key = key.dropFirst("library/".count) }
        return String(key.hasSuffix(":latest") ? key.dropLast(":latest".count) : key)
    }
}
