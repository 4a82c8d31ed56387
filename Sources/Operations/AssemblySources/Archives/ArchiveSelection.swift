import Bundles

/// Decides which entries of a project's archive are unpacked, by the `.dockerignore` files above them.
///
/// An ignored path may still be needed, for example by a mount. So the selection remembers what it has dropped.
final class ArchiveSelection {
    private struct Rule {
        /// The length of the path of its file's folder, with the slash.
        let prefixBytes: Int
        let context: BuildContext

        func excludes(_ path: String, isFolder: Bool) throws -> Bool {
            let inner = String(decoding: path.utf8.dropFirst(prefixBytes), as: UTF8.self)
            return try !context.needs(inner, isFolder: isFolder)
        }
    }

    private enum Verdict {
        /// The rules hold for the folder's contents.
        case kept([Rule])
        case dropped
    }

    /// Each file is parsed in every pass, so their number needs a limit.
    private static let mostIgnoreFiles = 32
    private static let mostNameBytes = 64 << 20

    /// The outermost dropped paths, each with whether it is a folder.
    private(set) var dropped: [String: Bool] = [:]
    /// The ignored folders that are kept only because a wanted path lies below them.
    private(set) var passages: Set<String> = []
    /// The files that were not unpacked, and to which a kept entry is a hard link. The next pass must want them.
    private(set) var lackedOriginals: Set<String> = []
    private let budget: IgnoreBudget
    private let ignoreFiles: [String: [UInt8]]
    private let wanted: Set<String>
    private var aboveWanted: Set<String> = []
    private var verdicts: [String: Verdict] = [:]
    private var ruleCount = 0
    private var nameBytes = 0

    /// - Parameters:
    ///   - ignoreFiles: the content of each `.dockerignore`, by its folder.
    ///   - wanted: paths to which the rules of the folders above them do not apply.
    init(ignoreFiles: [String: [UInt8]], wanted: Set<String>, budget: IgnoreBudget) {
        self.budget = budget
        self.ignoreFiles = ignoreFiles
        self.wanted = wanted
        for path in wanted {
            var folder = Self.parent(of: path)
            while !folder.isEmpty, aboveWanted.insert(folder).inserted { folder = Self.parent(of: folder) }
        }
    }

    /// The folders that were not dropped. An archive need not have entries for them.
    var keptFolders: [String] {
        verdicts.compactMap { path, verdict -> String? in
            guard case .kept = verdict, !path.isEmpty else { return nil }
            return path
        }
    }

    /// Whether an entry is unpacked.
    func keeps(_ path: String, isFolder: Bool) throws -> Bool {
        if isFolder {
            guard case .kept = try verdict(onFolder: path) else { return false }
            return true
        }
        guard case .kept(let rules) = try verdict(onFolder: Self.parent(of: path)) else { return false }
        if wanted.contains(path) || aboveWanted.contains(path) || Self.isOftenRead(path) { return true }
        guard try rules.contains(where: { try $0.excludes(path, isFolder: false) }) else { return true }
        try remember(path)
        dropped[path] = false
        return false
    }

    /// Asks for a hard link's original in the next pass. Returns false if this pass has wanted it in vain.
    func askForOriginal(_ path: String) throws -> Bool {
        guard !wanted.contains(path) else { return false }
        guard lackedOriginals.insert(path).inserted else { return true }
        // The next selection holds each folder above it too.
        var place = path
        while !place.isEmpty {
            try remember(place)
            place = Self.parent(of: place)
        }
        return true
    }

    /// Returns the folder of a path; empty for the root.
    static func parent(of path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "" }
        return String(decoding: path.utf8[..<slash], as: UTF8.self)
    }

    private func verdict(onFolder path: String) throws -> Verdict {
        if let known = verdicts[path] { return known }
        try remember(path)
        let verdict = try judge(folder: path)
        verdicts[path] = verdict
        return verdict
    }

    private func judge(folder path: String) throws -> Verdict {
        if path.isEmpty { return .kept(ownRules(of: path)) }
        guard case .kept(let outer) = try verdict(onFolder: Self.parent(of: path)) else { return .dropped }
        if wanted.contains(path) { return .kept(ownRules(of: path)) }
        if try outer.contains(where: { try $0.excludes(path, isFolder: true) }) {
            guard aboveWanted.contains(path) else {
                dropped[path] = true
                return .dropped
            }
            passages.insert(path)
        }
        return .kept(outer + ownRules(of: path))
    }

    /// A malformed file drops nothing. The build that uses it reports the mistake.
    private func ownRules(of folder: String) -> [Rule] {
        guard let bytes = ignoreFiles[folder], ruleCount < Self.mostIgnoreFiles else { return [] }
        ruleCount += 1
        let read: (String) -> [UInt8]? = { $0 == ".dockerignore" ? bytes : nil }
        guard let context = try? BuildContext(dockerfile: "", isUpload: true, budget: budget, read: read) else {
            return []
        }
        return [Rule(prefixBytes: folder.isEmpty ? 0 : folder.utf8.count + 1, context: context)]
    }

    private func remember(_ path: String) throws {
        nameBytes += 64 + path.utf8.count
        guard nameBytes <= Self.mostNameBytes else {
            throw BundleError("the ignored files pass the limit of 64 MiB of paths; make the archive without them")
        }
    }

    /// Whether the reader of a project is likely to ask for this file, although an ignore file may exclude it. Unpacking such
    /// files at once saves a second pass through the archive.
    static func isOftenRead(_ path: String) -> Bool {
        let name = String(path.split(separator: "/").last ?? "")
        if name.hasSuffix(".yaml") || name.hasSuffix(".yml") { return true }
        return [".env", "Dockerfile", ".dockerignore", ".megamignore"].contains(name)
    }
}
