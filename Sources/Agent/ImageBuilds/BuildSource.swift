import Bundles
import Dispatch
import LaunchModel
import Waiting

/// A recipe with its files, as the node has fetched them.
struct BuildSource: Sendable {
    let recipe: ImageBuild
    let context: PackedContext
    /// The folders among the recipe's further contexts, by name.
    let folders: [String: PackedContext]
    /// nil if it is no regular file of the context.
    let dockerfile: [UInt8]?
    /// The content of `DOCKERFILE.dockerignore`, if there is such a file.
    let ownIgnoreFile: [UInt8]?
    private let times: FileTimes
    private let owner: String

    init(_ recipe: ImageBuild, of order: BuildOrder, files: NodeFiles, times: FileTimes) async throws {
        self.recipe = recipe
        self.times = times
        owner = "\(order.shareholder)/\(order.assembly)"
        context = try await files.obtain(context: recipe.context)
        var folders: [String: PackedContext] = [:]
        for named in recipe.contexts ?? [] {
            if let folder = named.folder { folders[named.name] = try await files.obtain(context: folder) }
        }
        self.folders = folders
        (dockerfile, ownIgnoreFile) = try await DispatchQueue.global().result { [context] in
            if let inline = recipe.inline { return (Array(inline.utf8), nil) }
            // A Dockerfile below a link has a copy where one from outside the context would be.
            let path = try context.text(at: recipe.dockerfile) == nil ? FileBundle.outsideDockerfile : recipe.dockerfile
            return (try context.text(at: path), try context.text(at: "\(path).dockerignore"))
        }
    }

    var dockerfileText: String { String(decoding: dockerfile ?? [], as: UTF8.self) }

    /// Writes the context, or one of the ``folders``, as a tar archive.
    func tar(
        of folder: PackedContext? = nil, only paths: [BundlePath]? = nil,
        adding extra: [String: [UInt8]] = [:]
    ) async throws -> OpenFile {
        let now = Int(Timestamp.now.milliseconds / 1_000)
        return try await DispatchQueue.global().result {
            try (folder ?? context).tar(of: paths, adding: extra) { path, digest in
                digest.map { times.time(of: path, in: owner, digest: $0, now: now) } ?? now
            }
        }
    }
}
