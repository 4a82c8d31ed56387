import LaunchModel
import YAMLInput

/// Reads the fields that name files on the user's machine: `files` and `build`.
extension FileReader {
    func files(_ field: Field) throws(AssemblyFileError) -> FileBundle {
        guard case .sequence = field.node else { return try pack(.contents(text(field)), for: field) }
        var paths: [String] = []
        for element in try elements(of: field) {
            guard let path = FileRequest.cleaned(try text(element)) else {
                throw complaint(about: element, "a list of files has relative paths, such as [nginx.conf, html]")
            }
            paths.append(path)
        }
        guard (1...256).contains(paths.count) else { throw complaint(about: field, "list from 1 to 256 paths") }
        return try pack(.selection(paths), for: field)
    }

    /// The beginnings of a named context that is no folder, as Compose spells them.
    static let (imagePrefix, servicePrefix) = ("docker-image://", "service:")

    /// Reads `build: FOLDER`, or a mapping.
    func build(_ field: Field) throws(AssemblyFileError) -> ImageBuild {
        var fields = ["context": field]
        if case .mapping = field.node {
            let known = ["context", "dockerfile", "target", "args", "inline", "contexts", "secrets", "pull"]
            fields = try self.fields(of: field.node, path: field.path, known: known)
        }
        let inline = try optionalText(fields["inline"])
        if inline != nil, let file = fields["dockerfile"] {
            throw complaint(about: file, "the build has an inline Dockerfile too; remove one of them")
        }
        guard let dockerfile = FileRequest.cleaned(try optionalText(fields["dockerfile"]) ?? "Dockerfile"),
            dockerfile.hasPrefix("../") || ImageBuild.isInContext(dockerfile)
        else {
            throw complaint(
                about: fields["dockerfile"] ?? field, "must be a relative path from the context, such as ../Dockerfile")
        }
        let context = try pack(
            context: try optionalText(fields["context"]) ?? ".", dockerfile: inline == nil ? dockerfile : "",
            for: fields["context"] ?? field)
        var build = ImageBuild(
            context: context, dockerfile: dockerfile.hasPrefix("../") ? FileBundle.outsideDockerfile : dockerfile)
        build.inline = inline
        build.target = try optionalText(fields["target"]).flatMap { $0.isEmpty ? nil : $0 }
        let (arguments, secrets) = (try texts(fields["args"]), try texts(fields["secrets"]))
        build.args = arguments.isEmpty ? nil : arguments
        build.secretTexts = secrets.isEmpty ? nil : secrets
        if let contexts = fields["contexts"] { build.contexts = try namedContexts(contexts) }
        build.pulls = try flag(fields["pull"])
        return build
    }

    private func namedContexts(_ field: Field) throws(AssemblyFileError) -> [ImageBuild.NamedContext]? {
        let entries = try entries(of: field)
        guard entries.count <= ImageBuild.mostContexts else {
            throw complaint(about: field, "name at most \(ImageBuild.mostContexts) contexts")
        }
        var contexts: [ImageBuild.NamedContext] = []
        for (name, entry) in entries {
            var context = ImageBuild.NamedContext(name: name)
            let source = try text(entry)
            if source.hasPrefix(Self.imagePrefix) {
                context.image = String(source.dropFirst(Self.imagePrefix.count))
            } else if source.hasPrefix(Self.servicePrefix) {
                context.component = String(source.dropFirst(Self.servicePrefix.count))
            } else {
                context.folder = try pack(context: source, dockerfile: "", for: entry)
            }
            contexts.append(context)
        }
        return contexts.isEmpty ? nil : contexts.sorted { $0.name < $1.name }
    }

    private func pack(context folder: String, dockerfile: String, for field: Field) throws(AssemblyFileError)
        -> FileBundle
    {
        let isFolder = !GitURL.isMeant(folder) && folder.utf8.allSatisfy { $0 >= 0x20 }
        guard isFolder || GitContext(folder) != nil else {
            let example = "https://example.com/acme/shop.git#main:web"
            throw complaint(
                about: field, "the context must be a folder, or a git URL without a login such as \(example)")
        }
        return try pack(.context(folder, dockerfile: dockerfile), for: field)
    }

    private func pack(_ request: FileRequest, for field: Field) throws(AssemblyFileError) -> FileBundle {
        do { return try packFiles(request.key) } catch { throw complaint(about: field, "\(error)") }
    }
}
