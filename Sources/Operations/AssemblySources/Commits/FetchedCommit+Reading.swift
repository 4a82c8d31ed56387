import AssemblyFile
import Bundles
import LaunchModel
import Operations
import TOSCA

extension FetchedCommit {
    /// Reads the project in a folder of the commit for a deployment. Its file can name any path of the commit, and
    /// nothing else. The warnings include the commit's.
    ///
    /// - Parameters:
    ///   - file: from that folder; nil to find it as in any folder.
    ///   - earlier: the running revision; nil if the assembly is not launched.
    /// - Throws: ``SourceError``.
    package func read(folder: String?, file: String?, name: String, after earlier: EarlierRevision? = nil) async throws
        -> Excerpt.Reading
    {
        var reading = try await ReadingThreads.run { [files] () throws -> Excerpt.Reading in
            let cleaned: String = FileRequest.cleaned(folder ?? ".") ?? "."
            do {
                return try CommitTree(files: files, focus: cleaned == "." ? "" : cleaned).read { tree in
                    let source = try SourceFile.project(in: folder ?? "", file: file, ofCommit: tree)
                    var reading = try source.excerptToDeploy(name: name, inputs: [:], after: earlier)
                    reading.ownName = (try? source.outline())?.name
                    return reading
                }
            } catch { throw SourceError(error, file: SourceFile.commitName) }
        }
        reading.warnings = warnings + reading.warnings
        return reading
    }
}

extension SourceFile {
    /// Names a commit in messages that are about no file of it.
    static let commitName = "repository"

    /// Finds the project's file by the rules for a folder on disk.
    fileprivate static func project(in folder: String, file: String?, ofCommit tree: FileTree) throws -> SourceFile {
        guard let real = tree.resolve(folder), real.isEmpty || tree.contents[real] == .folder else {
            throw SourceError(file: commitName, field: "folder", "the commit has no folder \(folder); correct --folder")
        }
        let prefix: String = real.isEmpty ? "" : real + "/"
        let source = try project(below: prefix, file: file, in: tree, buildsFromRoot: folder == ".")
        // Ask for all files below a template's root. Its reader lists folders, and would overlook unloaded files instead of
        // asking for them.
        if case .template(_, let root, _) = source.form, let omissions = tree.omissions {
            omissions.want(omissions.paths.keys.filter { $0.utf8.starts(with: root.utf8) })
        }
        return source
    }

    /// - Parameter prefix: empty, or a folder with its slash.
    private static func project(
        below prefix: String, file: String?, in tree: FileTree, buildsFromRoot: Bool, followsList: Bool = true
    ) throws
        -> SourceFile
    {
        let files = tree.templateFiles(in: prefix)
        if file == nil, hasTemplateMetadata(exists: files.exists) {
            let root: String = prefix.isEmpty ? commitName : String(prefix.dropLast())
            let form = Form.template(root: root, folder: prefix, entry: nil)
            return SourceFile(bytes: [], shownName: root, form: form, tree: tree)
        }
        let choice: ComposeChoice? = file == nil ? ComposeChoice(among: files, followsList: followsList) : nil
        let names = yamlNames(among: files)
        var entry: String? = file ?? choice?.main
        if entry == nil { entry = projectFile(among: files) }
        if entry == nil, names.count == 1 { entry = names.first }
        guard let entry else {
            let place: String = prefix.isEmpty ? "the commit's root" : prefix
            let found: String = names.isEmpty ? "none" : names.sorted().prefix(10).joined(separator: ", ")
            throw SourceError(
                file: commitName, field: "file",
                "\(place) needs compose.yaml, megam.yaml, a Dockerfile or exactly one YAML file, but has \(found); "
                    + "name the project by --folder or --file")
        }
        guard let path = FileRequest.cleaned(prefix + entry), let content = tree.file(at: path) else {
            throw SourceError(
                file: commitName, field: "file", "the commit has no file \(prefix)\(entry); correct --file")
        }
        if split(path).name == ImpliedCompose.dockerfile {
            return try SourceFile(dockerfile: content, at: path, in: tree, buildsFromRoot: buildsFromRoot)
        }
        var source = try SourceFile(content, at: path, in: tree)
        if let choice {
            source.follow(choice) {
                try project(below: prefix, file: nil, in: tree, buildsFromRoot: buildsFromRoot, followsList: false)
            }
        }
        source.workingFolder = wayBack(from: entry)
        return source
    }
}
