import Glibc
import TextParsing

/// The patterns that hold in one folder: those of its own `.megamignore` and of the folders above it.
///
/// As in Git, the last matching pattern decides, and nothing below an ignored folder can be taken back.
package struct IgnoreRules {
    package static let fileName = ".megamignore"
    private static let mostFileBytes = 64 << 10

    /// Counts the work of all folders together.
    private final class Work {
        var steps = 0
        let limit: Int

        init(limit: Int) { self.limit = limit }
    }

    private let work: Work
    private var folder: [IgnorePattern.Name] = []
    /// The outermost file first, each with the depth of its folder.
    private var files: [(depth: Int, patterns: [IgnorePattern])] = []

    /// Makes the rules of a root whose file is not read yet.
    ///
    /// - Parameter isUpload: bounds the work, because a stranger chooses both the patterns and the names.
    package init(isUpload: Bool = false) { work = Work(limit: isUpload ? 20_000_000 : .max) }

    /// Whether no file was found so far.
    package var isEmpty: Bool { files.isEmpty }

    /// Returns the rules of a folder within this one, before its own file is read.
    package func entering(_ name: String) -> IgnoreRules {
        var inner = self
        inner.folder.append(Array(name.utf8))
        return inner
    }

    /// Adds the patterns of this folder's file, which errors call `path`.
    package mutating func add(_ bytes: [UInt8], path: String) throws(BundleError) {
        guard bytes.count <= Self.mostFileBytes else {
            throw BundleError("\(path) is larger than 64 KiB; name folders instead of their files")
        }
        try spend(bytes.count * 32)
        // Windows writes a byte order mark, or UTF-16.
        let text = (try? TextFile.decode(bytes)).map { Array($0.utf8) } ?? bytes
        files.append((folder.count, text.split(separator: UInt8(ascii: "\n")).compactMap(IgnorePattern.init)))
    }

    /// Adds the file of a folder on disk, if it has one. It may be a link to `.gitignore`.
    package mutating func addFile(in path: String) throws(BundleError) {
        let name = "\(path)/\(Self.fileName)"
        var status = stat()
        guard stat(name, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return }
        try add(try OpenFile(name).read(0..<min(status.st_size, Self.mostFileBytes + 1)), path: name)
    }

    /// Whether an entry of this folder is left out.
    package func ignores(_ name: String, isFolder: Bool) throws(BundleError) -> Bool {
        guard !isEmpty else { return false }
        let path = folder + [Array(name.utf8)]
        for (depth, patterns) in files.reversed() {
            for pattern in patterns.reversed() {
                var steps = 0
                let isMatch = pattern.matches(path[depth...], isFolder: isFolder, steps: &steps)
                try spend(steps)
                if isMatch { return !pattern.isNegated }
            }
        }
        return false
    }

    private func spend(_ steps: Int) throws(BundleError) {
        work.steps += steps
        guard work.steps <= work.limit else {
            throw BundleError(
                "the patterns of \(Self.fileName) take too long; leave the files out of the archive instead")
        }
    }
}
