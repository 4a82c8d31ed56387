/// Says how a container's image is built, and where the cluster keeps the result.
public struct ImageBuild: Record {
    /// The most pieces of an ``archive``.
    public static let mostPieces = 32
    /// The most ``contexts`` of a build, and the most components whose images it uses.
    public static let mostContexts = 16

    /// A further source that the Dockerfile names by `FROM` or `--from`. It has exactly one of the three.
    public struct NamedContext: Record {
        public var name: String
        public var folder: FileBundle?
        public var image: String?
        /// Another component of the assembly, whose built image it stands for.
        public var component: String?

        public init(name: String) { self.name = name }
    }

    /// The folder that the Dockerfile copies from, without the files that `.dockerignore` names.
    public var context: FileBundle
    /// A path within the context.
    public var dockerfile: String
    /// The stage to build; nil for the last one.
    public var target: String?
    public var args: [String: String]?
    /// The Dockerfile's text, which takes the place of ``dockerfile``.
    public var inline: String?
    /// Sorted by name; nil for none.
    public var contexts: [NamedContext]?
    /// The values for `RUN --mount=type=secret`, by id; nil for none.
    public var secretTexts: [String: String]?
    /// Whether each launch and update asks the registries for newer base images; nil for false.
    public var pulls: Bool?
    /// The image as an engine saves it, in pieces that travel as bundles do; nil until it is built.
    /// ``ContainerSpecification/imageId`` has its id.
    public var archive: [FileBundle]?
    /// The ``NodeRecord/architecture`` of the node that has built it.
    public var architecture: String?

    public init(context: FileBundle, dockerfile: String) {
        self.context = context
        self.dockerfile = dockerfile
    }

    /// The build without its result. Components with the same recipe share one image.
    public var recipe: ImageBuild {
        var recipe = self
        recipe.archive = nil
        recipe.architecture = nil
        return recipe
    }

    /// The name under which a built image is shown. No engine gets it as a tag, so no other assembly can name the image.
    public static let imageName = "localhost/build"

    /// Whether it asks for newer base images, or one of the builds that it uses does.
    public func pullsImages(withBases bases: [String: ImageBuild]) -> Bool {
        pulls == true || bases.values.contains { $0.pulls == true }
    }

    /// The context and the further folders.
    public var folders: [FileBundle] { [context] + (contexts ?? []).compactMap(\.folder) }

    /// The components whose images it names.
    public var usedComponents: [String] { (contexts ?? []).compactMap(\.component) }

    /// The first field that release 0.4 would drop, by its name in the file.
    public var newerField: String? {
        let fields = [("inline", inline != nil), ("contexts", contexts != nil), ("secrets", secretTexts != nil)]
        return (fields + [("pull", pulls == true)]).first { $0.1 }.map { "build.\($0.0)" }
    }

    public static func isInContext(_ path: String) -> Bool {
        let names = path.split(separator: "/", omittingEmptySubsequences: false)
        return path.utf8.count <= 1_024 && !path.hasNul && names.allSatisfy { !["", ".", ".."].contains($0) }
    }

    /// Says what is wrong with it, if anything.
    public var complaint: String? {
        guard contexts?.count ?? 0 <= Self.mostContexts else { return "it has at most \(Self.mostContexts) contexts" }
        guard archive?.count ?? 0 <= Self.mostPieces,
            (folders + (archive ?? [])).allSatisfy({
                ContainerSpecification.isDigest("sha256:\($0.digest)") && $0.bytes >= 0
            })
        else { return "a digest or size is invalid; launch with megam" }
        guard Self.isInContext(dockerfile) else { return "its dockerfile must be a path within the context" }
        if let text = (contexts ?? []).lazy.compactMap(\.complaint).first { return text }
        guard inline?.utf8.count ?? 0 <= 64 << 10 else { return "its inline Dockerfile passes 64 KiB; use a file" }
        if let id = secretTexts?.keys.sorted().first(where: { !Self.isPlain($0, allowing: "._-") }) {
            return "the id \(id.prefix(60).debugDescription) of a secret may have only letters, digits and . _ -"
        }
        guard (secretTexts ?? [:]).count <= 64, (secretTexts ?? [:]).values.allSatisfy({ $0.utf8.count <= 64 << 10 })
        else {
            return "it has at most 64 secrets of 64 KiB each"
        }
        // They are sent to the engine in a URL.
        let bytes = (args ?? [:]).reduce(target?.utf8.count ?? 0) { $0 + 8 + $1.key.utf8.count + $1.value.utf8.count }
        return bytes <= 16 << 10 ? nil : "its args pass 16 KiB; put large data into the context"
    }

    /// Whether a text can name an image. It becomes a part of URLs and of a line that a shell splits.
    public static func isImageName(_ text: String) -> Bool {
        isPlain(text, allowing: "._-/:@")
            && text.split(omittingEmptySubsequences: false, whereSeparator: "/:@".contains).allSatisfy {
                !$0.isEmpty && $0.first != "."
            }
    }

    private static func isPlain(_ text: String, allowing signs: String) -> Bool {
        (1...512).contains(text.utf8.count) && text.first != "-"
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || signs.contains($0)) }
    }
}

extension ImageBuild.NamedContext {
    fileprivate var complaint: String? {
        let shown = name.prefix(60).debugDescription
        guard ImageBuild.isImageName(name) else {
            return "the context \(shown) must be named as an image or a stage is"
        }
        guard [folder != nil, image != nil, component != nil].count(where: \.self) == 1,
            image.map(ImageBuild.isImageName) != false
        else { return "the context \(shown) must be a folder, docker-image://NAME or service:NAME" }
        return nil
    }
}

extension ComponentSpecification {
    /// The recipe of its image, if that is not built yet.
    public var pendingBuild: ImageBuild? { container?.imageId == nil ? container?.imageBuild?.recipe : nil }

    /// The component as a node gets it, which only runs the image.
    public var withoutBuildSecrets: ComponentSpecification {
        var component = self
        component.container?.imageBuild?.secretTexts = nil
        return component
    }

    /// The bundles that a node needs to run it.
    public var neededBundles: [FileBundle] {
        ([files] + (volumes ?? []).map(\.content)).compactMap(\.self) + (container?.imageBuild?.archive ?? [])
    }
}

extension AssemblySpecification {
    /// Gives the components with this recipe their image.
    public mutating func pin(
        _ recipe: ImageBuild, toImage id: String, archive: [FileBundle]?, architecture: String? = nil
    ) {
        for index in components.indices where components[index].pendingBuild == recipe {
            components[index].container?.imageId = id
            components[index].container?.imageBuild?.archive = archive
            components[index].container?.imageBuild?.architecture = architecture
        }
    }

    /// Returns the recipes of the components whose images a build uses, directly or through others. It stops
    /// at one more than the limit.
    public func bases(of build: ImageBuild) -> [String: ImageBuild] {
        var bases: [String: ImageBuild] = [:]
        var waiting = build.usedComponents
        while bases.count <= ImageBuild.mostContexts, let name = waiting.popLast() {
            guard bases[name] == nil, let recipe = component(name)?.container?.imageBuild?.recipe else { continue }
            bases[name] = recipe
            waiting += recipe.usedComponents
        }
        return bases
    }

    /// Says what is wrong with the components that a component's build names, if anything.
    func complaint(aboutBasesOf component: ComponentSpecification) -> String? {
        guard let build = component.container?.imageBuild else { return nil }
        let bases = bases(of: build)
        guard bases.count <= ImageBuild.mostContexts else {
            return "it uses the images of more than \(ImageBuild.mostContexts) components"
        }
        if let name = build.usedComponents.first(where: { bases[$0] == nil }) {
            return "no component \(name.prefix(63)) has a `build`; name one that has, or write docker-image://NAME"
        }
        return bases[component.name] == nil ? nil : "its contexts lead back to \(component.name); break the circle"
    }

    /// Takes over the images that another revision has built from the same recipes.
    public mutating func reuseBuilds(of other: AssemblySpecification?) {
        for container in other?.components.compactMap(\.container) ?? [] {
            guard let build = container.imageBuild, let id = container.imageId,
                other?.bases(of: build) == bases(of: build)
            else { continue }
            pin(build.recipe, toImage: id, archive: build.archive, architecture: build.architecture)
        }
    }
}
