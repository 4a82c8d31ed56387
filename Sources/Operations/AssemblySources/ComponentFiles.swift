import AssemblyFile
import Bundles
import LaunchModel

/// Packs the paths that the fields `files` and `build` of one assembly's file name, each once.
final class ComponentFiles {
    private let folder: String
    let tree: FileTree?
    private let stored: (String) -> FileBundle?
    let allowance = Allowance(isUpload: true)
    var splitsContexts = false
    /// The cleaned paths of files with secrets. A bundle that holds one gets a warning.
    var privateFiles: Set<String> = []
    /// The values that the packed contexts ask for, by ``DockerfileValues/key(context:dockerfile:)``.
    var dockerfiles: [String: DockerfileValues] = [:]
    private let noRules: IgnoreRules
    /// The digests of the bundles from folders that no `.megamignore` above them covers.
    private var unfiltered: Set<String> = []
    private var advice: [String: String?] = [:]
    /// The advice on ignore files for build contexts. It is kept apart from `advice`, because a folder that is both a
    /// context and in `files` may have one digest, but needs a different ignore file for each use.
    private var contextAdvice: [String: String] = [:]
    private var packed: [String: Result<PackedBundle, any Error>] = [:]

    /// - Parameters:
    ///   - file: the assembly's file. For standard input, paths are relative to the working directory.
    ///   - tree: the upload that holds the file; nil for the disk.
    init(beside file: String, in tree: FileTree?, stored: @escaping (_ digest: String) -> FileBundle?) {
        folder = file.lastIndex(of: "/").map { $0 == file.startIndex ? "/" : String(file[..<$0]) } ?? ""
        (self.tree, self.stored) = (tree, stored)
        noRules = IgnoreRules(isUpload: tree != nil)
    }

    var bundles: [PackedBundle] { packed.sorted { $0.key < $1.key }.compactMap { try? $0.value.get() } }

    /// - Parameter key: that of a `FileRequest`.
    func pack(_ key: String) throws -> FileBundle {
        switch FileRequest(key: key) {
        case .contents(let path): return try pack(contents: path)
        case .selection(let paths):
            let unwanted = privateFiles.subtracting(paths).map(FileRequest.place)
            return try pack(key, without: unwanted, isContext: false) { try pack(selection: paths) }
        case .context(let path, _) where tree != nil && path.hasPrefix("bundle:"): return try pack(contents: path)
        case .context(let path, _) where GitContext(path) != nil: return GitContext.placeholder
        case .context(let path, let dockerfile):
            let root = FileRequest.cleaned(path).map { $0 == "." ? "" : $0 + "/" } ?? path
            let unwanted = privateFiles.filter { $0.hasPrefix(root) }.map { String($0.dropFirst(root.count)) }
            var lacksGit = false
            let bundle = try pack(key, without: unwanted + [".git"], isContext: true) {
                let made = try pack(context: path, dockerfile: dockerfile)
                lacksGit = made.lacksGit
                return made.bundle
            }
            if lacksGit {
                let note =
                    ".git is left out for its size; list it in .dockerignore, or name it in the Dockerfile to send it"
                let earlier: String = contextAdvice[bundle.digest].map { $0 + "; " } ?? ""
                contextAdvice[bundle.digest] = earlier + note
            }
            return bundle
        }
    }

    private func pack(
        _ key: String, without unwanted: [String], isContext: Bool, _ make: () throws -> PackedBundle
    )
        throws -> FileBundle
    {
        if let known = packed[key] { return try known.get().bundle }
        let result = Result(catching: make)
        packed[key] = result
        let made = try result.get()
        if isContext {
            contextAdvice[made.bundle.digest] = made.advice(onLeavingOut: Set(unwanted), by: ".dockerignore")
        } else {
            advice[made.bundle.digest] = made.advice(onLeavingOut: Set(unwanted), by: IgnoreRules.fileName)
        }
        return made.bundle
    }

    /// Returns a path of the file as it leads from the working directory, or from the root of the upload.
    func location(of path: String) -> String { path.hasPrefix("/") || folder.isEmpty ? path : "\(folder)/\(path)" }

    private func pack(contents path: String) throws -> FileBundle {
        guard !path.isEmpty, !path.contains("://"), !path.utf8.contains(0) else {
            throw BundleError(
                "name a folder, an archive or a file \(tree == nil ? "on this machine" : "in the upload")")
        }
        if tree != nil, path.hasPrefix("bundle:") {
            guard let bundle = stored(String(path.trimmingPrefix("bundle:"))) else {
                throw BundleError(
                    "the assembly has no such files now; send an archive with the files, and name their folder")
            }
            return bundle
        }
        let whole = location(of: path)
        let result = packed[whole] ?? Result { try pack(path, at: whole) }
        packed[whole] = result
        return try result.get().bundle
    }

    /// Suggests an ignore file for a bundle that was packed here, if it would help.
    func advice(on bundle: FileBundle) -> String? {
        if let known = advice[bundle.digest] { return known }
        guard unfiltered.contains(bundle.digest) else { return nil }
        let text = bundles.first { $0.bundle == bundle }?.adviceOnClutter()
        advice.updateValue(text, forKey: bundle.digest)
        return text
    }

    /// Does the same for the folder of a build.
    func adviceOnContext(_ bundle: FileBundle) -> String? { contextAdvice[bundle.digest] }

    private func pack(_ path: String, at whole: String) throws -> PackedBundle {
        let outer = try rules(above: path)
        let bundle =
            try tree.map { try allowance.pack($0.bundleEntries(at: whole, ignoring: outer)) }
            ?? PackedBundle(path: whole, ignoring: outer)
        let isFolder = tree.map { $0.file(at: whole) == nil } ?? Disk.isFolder(whole)
        if isFolder, outer.isEmpty { unfiltered.insert(bundle.bundle.digest) }
        return bundle
    }

    /// Reads each `.megamignore` on the way from the assembly's folder down to a path. A path outside that folder has none.
    func rules(above path: String) throws -> IgnoreRules {
        let names = path.split(separator: "/").filter { $0 != "." }.map(String.init)
        var rules = noRules
        guard !path.hasPrefix("/"), !names.contains(".."), names.count <= 256 else { return rules }
        var place = folder.isEmpty ? "." : folder
        for name in names {
            if let tree { try tree.addIgnoreFile(in: place, to: &rules) } else { try rules.addFile(in: place) }
            rules = rules.entering(name)
            place += "/\(name)"
        }
        return rules
    }
}
