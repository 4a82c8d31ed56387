import Bundles
import LaunchModel

/// The files of a commit, which may be far more than a reading needs or memory should hold.
///
/// A small commit is loaded whole. Of any other, a reading first gets the folders, the links and the files that it is
/// likely to need. If it asks for more, it is repeated with those. So its result is always that of the whole commit.
struct CommitTree {
    private static let mostPasses = 8
    private static let mostIgnoreSteps = 500_000_000
    /// The size limits, for one file and for all together, of the files that are loaded in advance because their names
    /// suggest that a reading needs them.
    private static let likelyFileBytes = 4 << 20
    private static let likelyBytes = 16 << 20

    let files: PackedBundle
    /// The folder whose files are most likely needed; empty for the root.
    let focus: String

    /// Runs a reading, perhaps several times, and returns the result of the one that lacked nothing.
    func read<Value>(_ reading: (FileTree) throws -> Value) throws -> Value {
        var tree = FileTree()
        tree.isCommit = true
        var unloaded: [String: PackedFile] = [:]
        for entry in try files.entries() {
            switch entry {
            case .folder(let path): tree.contents[path] = .folder
            case .link(let path, let target): tree.contents[path] = .link(target)
            case .file(let file): unloaded[file.path] = file
            }
        }
        let budget = IgnoreBudget(steps: Self.mostIgnoreSteps)
        var next = likelyFiles(among: Array(unloaded.values))
        var usedBytes = 0
        for _ in 0..<Self.mostPasses {
            for file in next where unloaded.removeValue(forKey: file.path) != nil {
                tree.contents[file.path] = .file(try file.read(), isExecutable: file.isExecutable)
            }
            let omissions = Omissions(paths: unloaded.mapValues { _ in false }, passages: [], budget: budget)
            tree.omissions = omissions
            let outcome = Result { try reading(tree) }
            next = omissions.wanted.compactMap { unloaded[$0] }
            if next.isEmpty { return try outcome.get() }
            usedBytes += Self.bytes(of: next)
            guard usedBytes <= GitLimits.usedBytes else {
                throw BundleError(
                    "the assembly uses more than \(GitLimits.usedBytes >> 20) MiB of the commit; "
                        + "list the files that it does not need in .dockerignore or .megamignore")
            }
        }
        throw BundleError("the assembly names too many single files of a large commit; name their folders instead")
    }

    private func likelyFiles(among all: [PackedFile]) -> [PackedFile] {
        if Self.fitsInMemory(all) { return all }
        let prefix: [UInt8] = focus.isEmpty ? [] : Array("\(focus)/".utf8)
        let below = all.filter { $0.path.utf8.starts(with: prefix) }
        var chosen: [PackedFile] = Self.fitsInMemory(below) ? below : []
        let named = all.filter { $0.size <= Self.likelyFileBytes && ArchiveSelection.isOftenRead($0.path) }
            .sorted { $0.path < $1.path }
        // Load the files of the project's folder first. The search for the project's file only lists that folder, so it
        // would overlook an unloaded file instead of asking for it.
        let beside = named.filter { ArchiveSelection.parent(of: $0.path) == focus }
        var bytesLeft = Self.likelyBytes
        for file in beside + named where file.size <= bytesLeft {
            bytesLeft -= file.size
            chosen.append(file)
        }
        return chosen
    }

    private static func fitsInMemory(_ files: [PackedFile]) -> Bool {
        files.count <= BundleLimits.inMemory.entries && bytes(of: files) <= BundleLimits.inMemory.bytes
    }

    private static func bytes(of files: [PackedFile]) -> Int { files.reduce(0) { $0 + $1.size } }
}
