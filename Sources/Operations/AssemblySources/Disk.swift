import Foundation
import TOSCA

/// Reads the files of the user who runs megam. Uploads never come here.
enum Disk {
    static func contents(of path: String, limit: Int) throws(SourceError) -> [UInt8] {
        if isFolder(path) { return [] }
        let descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        defer { if descriptor > STDIN_FILENO { close(descriptor) } }
        do {
            return try readAll(descriptor) { Archive.isArchive($0) ? SourceFile.maximumBytes : limit }
        } catch { throw SourceError(file: shownName(of: path), "\(path) cannot be read: \(error)") }
    }

    /// Reads a regular file; nil if there is nothing at the path.
    static func contents(ofFile path: String) throws -> [UInt8]? {
        try files(in: path.hasPrefix("/") ? "" : ".").read(path)
    }

    /// Returns a variable of the user's shell.
    static func variable(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

    static func shownName(of path: String) -> String { path == "-" ? "standard input" : path }

    private struct ReadError: Error, CustomStringConvertible {
        var description = String(cString: strerror(errno))
    }

    static func isFolder(_ path: String) -> Bool { path != "-" && kind(of: path) == S_IFDIR }

    private static func kind(of path: String) -> mode_t? {
        var status = stat()
        return !path.utf8.contains(0) && stat(path, &status) == 0 ? status.st_mode & S_IFMT : nil
    }

    static func files(in folder: String) -> TemplateFiles {
        TemplateFiles(
            read: { path in
                guard let kind = kind(of: "\(folder)/\(path)") else { return nil }
                // A pipe or a device could keep the command waiting for ever.
                guard kind == S_IFREG else { throw ReadError(description: "it is not a regular file") }
                let descriptor = open("\(folder)/\(path)", O_RDONLY | O_CLOEXEC)
                defer { if descriptor >= 0 { close(descriptor) } }
                let bytes = try readAll(descriptor) { _ in SourceFile.maximumBytes }
                guard bytes.count <= SourceFile.maximumBytes else {
                    throw ReadError(description: "it is larger than 64 MiB")
                }
                return bytes
            },
            exists: { kind(of: "\(folder)/\($0)") != nil },
            list: { (try? FileManager.default.contentsOfDirectory(atPath: "\(folder)/\($0)")) ?? [] })
    }

    /// Stops soon after the limit, which may depend on the first bytes: the file may be a device without an end.
    private static func readAll(_ descriptor: Int32, limit: ([UInt8]) -> Int) throws(ReadError) -> [UInt8] {
        guard descriptor >= 0 else { throw ReadError() }
        var contents: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while contents.count <= limit(contents) {
            let count = chunk.withUnsafeMutableBytes { Glibc.read(descriptor, $0.baseAddress, $0.count) }
            if count == 0 { break }
            if count > 0 { contents += chunk[..<count] } else if errno != EINTR { throw ReadError() }
        }
        return contents
    }
}
