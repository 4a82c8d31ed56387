import AssemblyFile
import ComposeFile
import Foundation
import TOSCA
import TextParsing

/// Finds the file that describes the project in a folder, by one rule for the disk and for uploads.
extension SourceFile {
    static let ownNames = ["megam.yaml", "assembly.yaml"]
    /// A folder with more YAML files at its top must name its file.
    private static let mostCandidates = 100

    /// Names the file in messages.
    public var displayName: String { shownName }

    /// The name for an assembly whose file has none. It is nil for a compose file, whose reading has its own rule.
    public var nameOfFolder: String? {
        guard case .assembly(let path) = form, path != "-", tree == nil, !isCompose else { return nil }
        let folder = URL(fileURLWithPath: path).standardizedFileURL.deletingLastPathComponent().lastPathComponent
        let words = folder.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        return words.isEmpty ? nil : words.joined(separator: "-")
    }

    /// Whether a folder on disk holds a project that ``init(path:)`` takes.
    public static func isProject(folder: String) -> Bool {
        guard Disk.isFolder(folder) else { return false }
        let files: TemplateFiles = Disk.files(in: folder)
        return projectFile(among: files) != nil || ComposeChoice(among: files, shell: Disk.variable) != nil
            || exists(at: folder)
    }

    /// Returns the folder whose project a path means: the path itself, or the folder of a project's file.
    ///
    /// It is nil for any other file, because a folder may hold the files of unrelated assemblies.
    public static func projectFolder(of path: String) -> String? {
        guard path != "-" else { return nil }
        if Disk.isFolder(path) { return path }
        let (prefix, name) = split(path)
        let folder = prefix.isEmpty ? "." : prefix
        let files: TemplateFiles = Disk.files(in: folder)
        let isOwn: Bool = projectFile(among: files) == name || ComposeChoice(among: files)?.main == name
        return isOwn ? folder : nil
    }

    /// Returns the name of the project's file, which may be a Dockerfile. `COMPOSE_FILE` does not count here.
    ///
    /// It is nil for an unpacked CSAR, and if no file or several could be meant.
    static func projectFile(among files: TemplateFiles) -> String? {
        guard !hasTemplateMetadata(exists: files.exists) else { return nil }
        if let compose = ComposeFile.usualNames.first(where: files.exists) { return compose }
        let names = yamlNames(among: files)
        if names.count > 1, let own = ownNames.first(where: files.exists) { return own }
        guard names.count <= mostCandidates else { return nil }
        var meant: [String] = []
        for name in names {
            guard let bytes = try? files.read(name), bytes.count <= TOSCA.maximumFileBytes else { continue }
            let text = (try? TextFile.decode(bytes)) ?? String(decoding: bytes, as: UTF8.self)
            if text.contains("tosca_definitions_version") { return nil }
            let isLoneCompose = names.count == 1 && ComposeFile.isMeant(bytes)
            if isLoneCompose || ownNames.contains(name) || looksLikeOwnForm(text) { meant.append(name) }
        }
        guard meant.isEmpty else { return meant.count == 1 ? meant.first : nil }
        return files.exists(ImpliedCompose.dockerfile) ? ImpliedCompose.dockerfile : nil
    }

    /// Whether a folder is an unpacked CSAR.
    static func hasTemplateMetadata(exists: (String) -> Bool) -> Bool {
        ["TOSCA-Metadata/TOSCA.meta", "TOSCA.meta"].contains(where: exists)
    }

    /// Returns the YAML files at the top of a folder, without the hidden ones.
    static func yamlNames(among files: TemplateFiles) -> [String] {
        files.list("").filter { name in
            !name.hasPrefix(".") && [".yaml", ".yml"].contains(where: name.lowercased().hasSuffix)
        }
    }

    /// A broken file counts too, so that its error is shown and the Dockerfile is not deployed in its place.
    private static func looksLikeOwnForm(_ text: String) -> Bool {
        let lines = text.split(whereSeparator: \.isNewline)
        // The description of an API has `components` too.
        if lines.contains(where: { $0.hasPrefix("openapi:") || $0.hasPrefix("asyncapi:") }) { return false }
        if lines.contains(where: { $0.hasPrefix("components:") }) { return true }
        return lines.contains(where: { $0.hasPrefix("{") }) && text.contains("components")
    }

    /// Opens the compose file that a Dockerfile implies.
    ///
    /// - Parameters:
    ///   - tree: the upload that holds the Dockerfile; nil for the disk.
    ///   - buildsFromRoot: the context is the tree's root, and not the Dockerfile's folder.
    init(dockerfile bytes: [UInt8], at path: String, in tree: FileTree?, buildsFromRoot: Bool = false) throws {
        guard bytes.count <= AssemblyFile.maximumBytes else {
            throw SourceError(file: path, "\(path) is too large for a Dockerfile; keep data in files beside it")
        }
        let text = ImpliedCompose.text(forDockerfile: bytes, at: buildsFromRoot ? path : ImpliedCompose.dockerfile)
        let place = (buildsFromRoot ? "" : Self.split(path).folder) + ImpliedCompose.fileName
        self.init(
            bytes: Array(text.utf8), shownName: place, form: .assembly(path: place), tree: tree, isUpload: tree != nil)
        dockerfilePath = path
    }
}
