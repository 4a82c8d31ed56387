import Glibc
import GulpdFlags
import Storage

/// Lets the store keep its files in directories whose paths are not UTF-8.
///
/// The store names its files by texts, which cannot hold such a path. The directory is therefore opened by its bytes,
/// and its files are reached through the descriptor, under `/proc/self/fd`. The descriptors stay open for as long as
/// the process runs.
struct DirectoryLinks {
    /// Maps each path under `/proc/self/fd` to the path that the user gave.
    private var paths: [String: String] = [:]

    /// Returns the configuration with a link in place of each path that is not UTF-8, and creates those directories.
    mutating func resolve(_ configuration: MemberConfiguration) throws -> MemberConfiguration {
        var configuration = configuration
        configuration.dataDirectory = try link(to: configuration.dataDirectory)
        configuration.logDirectory = try configuration.logDirectory.map { try link(to: $0) }
        return configuration
    }

    private mutating func link(to path: String) throws -> String {
        if SystemText.isUnicode(path) { return path }
        for end in path.indices where path[end] == "/" && end != path.startIndex {
            _ = SystemText.withPath(String(path[..<end])) { mkdir($0, 0o700) }
        }
        _ = SystemText.withPath(path) { mkdir($0, 0o700) }
        let descriptor = SystemText.withPath(path) { open($0, O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
        guard descriptor >= 0 else {
            throw ConfigurationError("could not open the directory \(path): \(String(cString: strerror(errno)))")
        }
        let link = "/proc/self/fd/\(descriptor)"
        paths[link] = path
        return link
    }

    /// Replaces the links in a message with the paths that the user gave.
    func message(_ text: String) -> String {
        paths.reduce(text) { $0.replacing($1.key, with: $1.value) }
    }
}
