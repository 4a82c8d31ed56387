import Archives
import Bundles
import LaunchModel

/// Packs the paths that the fields `files` of one assembly's file name, each once.
final class ComponentFiles {
    private let folder: String
    private let tree: FileTree?
    private let stored: (String) -> FileBundle?
    private let allowance = Allowance(isUpload: true)
    private var packed: [String: Result<PackedBundle, any Error>] = [:]

    /// - Parameters:
    ///   - file: the assembly's file. For standard input, paths are relative to the working directory.
    ///   - tree: the upload that the file lies in; nil for the disk.
    init(beside file: String, in tree: FileTree?, stored: @escaping (_ digest: String) -> FileBundle?) {
        folder = file.lastIndex(of: "/").map { $0 == file.startIndex ? "/" : String(file[..<$0]) } ?? ""
        (self.tree, self.stored) = (tree, stored)
    }

    var bundles: [PackedBundle] { packed.sorted { $0.key < $1.key }.compactMap { try? $0.value.get() } }

    func pack(_ path: String) throws -> FileBundle {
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
        let whole = path.hasPrefix("/") || folder.isEmpty ? path : "\(folder)/\(path)"
        let result =
            packed[whole]
            ?? Result {
                guard let tree else { return try PackedBundle(path: whole) }
                return try allowance.pack(tree.bundleEntries(at: whole))
            }
        packed[whole] = result
        return try result.get().bundle
    }
}
