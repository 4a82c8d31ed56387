import AssemblyFile
import Bundles
import Foundation
import LaunchModel
import TextParsing

/// A file as its author wrote it, with all that a later reading needs. It holds no given inputs.
///
/// The folders of `files:` and a template's large artifacts are stored on the agents already, so it only names them.
public struct KeptFile: Record {
    /// The files of a template's package that its reading has touched, by path.
    struct Package: Record {
        /// The name of the CSAR or its folder; empty if the template was named itself.
        var root: String
        /// The path of the template, whose content is ``KeptFile/text``.
        var template: String
        /// The package's metadata names the template, and perhaps substitutes.
        var isArchive: Bool
        var files: [String: Data]
        /// The SHA-256 of each file that is stored only in the revision's bundles.
        var packed: [String: Data] = [:]
        var folders: [String: [String]]
        var existing: [String]
    }

    /// A package beyond this size leaves its largest artifacts to the bundles.
    private static let preferredBytes = 128 << 10

    /// The name of the file, without its folder.
    public var fileName: String
    public var text: String
    /// The CAMP plan that ``text`` was translated from.
    public var plan: String?
    /// The bundle for each value of a field `files`.
    var bundles: [String: FileBundle]
    /// nil for our own form.
    var package: Package?
    /// Only for a compose file.
    var compose: ComposeExcerpt?
    /// See ``Excerpt/dockerfiles``.
    var dockerfiles: [String: DockerfileValues]?

    /// The paths that the file refers to, and that are kept with it.
    public var otherFiles: [String] {
        var paths =
            package.map { Array($0.files.keys) + $0.packed.keys } ?? bundles.keys.flatMap { FileRequest(key: $0).paths }
        if let compose { paths += compose.files.keys }
        return Set(paths).filter { !$0.hasPrefix("bundle:") }.sorted()
    }

    /// The file without the names that only messages use.
    var withoutNames: KeptFile {
        var file = self
        file.fileName = ""
        file.package?.root = ""
        if package?.isArchive == false { file.package?.template = SourceFile.split(package?.template ?? "").folder }
        return file
    }

    /// Paths on the author's machine are left out, so that the same file is the same value from any folder.
    init(_ excerpt: Excerpt, readAs loaded: LoadedAssembly) throws {
        var content = excerpt.content
        fileName = SourceFile.split(excerpt.fileName).name
        bundles = excerpt.bundles
        compose = excerpt.compose
        compose?.fileRule = nil
        dockerfiles = excerpt.dockerfiles
        text = ""
        if let template = excerpt.template, let path = loaded.templatePath {
            var files = template.files
            content = files.removeValue(forKey: path) ?? content
            fileName = SourceFile.split(path).name
            let isArchive = template.entry == nil
            package = Package(
                root: isArchive ? String(template.root.split(separator: "/").last ?? "") : "", template: path,
                isArchive: isArchive, files: files, folders: template.folders.mapValues { $0.sorted() },
                existing: template.existing.sorted())
            try leaveLargeFiles(to: loaded.bundles)
        }
        text = try Self.text(of: Array(content))
    }

    /// UTF-8 keeps its line ends. Other encodings become UTF-8.
    package static func text(of bytes: [UInt8]) throws -> String {
        let content = bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
        guard !content.contains(0), let text = String(validating: content, as: UTF8.self) else {
            return try TextFile.decode(bytes)
        }
        return text
    }

    private mutating func leaveLargeFiles(to bundles: [PackedBundle]) throws {
        let files = package?.files ?? [:]
        var excess = files.values.reduce(0) { $0 + $1.count } - Self.preferredBytes
        guard excess > 0 else { return }
        let packed = Dictionary(try bundles.flatMap { try $0.files() }.map { ($0.path, $0) }) { first, _ in first }
        for (path, content) in files.sorted(by: { ($0.value.count, $0.key) > ($1.value.count, $1.key) })
        where excess > 0 {
            // A script may have been packed with other line ends.
            guard let file = packed[path], try Data(file.read()) == content else { continue }
            package?.files[path] = nil
            package?.packed[path] = Data(file.digest)
            excess -= content.count
        }
    }

    /// Returns the excerpt that reads a text in this file's place.
    func excerpt(text: String, packedFiles: [String: Data]) -> Excerpt {
        var excerpt = Excerpt(fileName: fileName, content: Data(text.utf8), bundles: bundles)
        excerpt.compose = compose
        excerpt.dockerfiles = dockerfiles
        guard let package else { return excerpt }
        var files = package.files.merging(packedFiles) { own, _ in own }
        files[package.template] = excerpt.content
        excerpt.template = Excerpt.Template(
            root: package.root, entry: package.isArchive ? nil : package.template, files: files,
            folders: package.folders, existing: Set(package.existing))
        return excerpt
    }
}
