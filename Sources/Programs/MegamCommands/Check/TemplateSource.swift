import Archives
import Bundles
import Foundation
import TOSCA
import TOSCAModel

/// A TOSCA template as a user names it: a YAML file, a CSAR, or the folder of an unpacked one.
struct TemplateSource {
    /// The most that is read of a CSAR, or of one file beside a template.
    static let maximumBytes = 64 << 20

    /// The folder or the archive that the template's paths start from; empty for the working directory.
    let root: String
    /// The template within `root`; nil if a CSAR names it.
    let entry: String?
    let files: TemplateFiles

    /// The bytes of a FILE argument, which is read only once because it may be a pipe. A folder has none.
    static func contents(of path: String, limit: Int = TOSCA.maximumFileBytes) throws -> [UInt8] {
        if isFolder(path) { return [] }
        let descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        defer { if descriptor > STDIN_FILENO { close(descriptor) } }
        do {
            return try readAll(descriptor) { Archive.isArchive($0) ? maximumBytes : limit }
        } catch { throw CommandFailure(.usage, "\(path) cannot be read: \(error)") }
    }

    /// Gives nil for an assembly file of our own form. `bytes` are the ``contents(of:)`` of the path.
    init?(path: String, bytes: [UInt8]) throws {
        let shownPath = path == "-" ? "standard input" : path
        if Self.isFolder(path) {
            (root, entry, files) = (path, nil, Self.files(in: path))
        } else if Archive.isArchive(bytes) || [".csar", ".zip"].contains(where: path.lowercased().hasSuffix) {
            guard bytes.count <= Self.maximumBytes else {
                throw CommandFailure(.usage, "\(shownPath) is larger than 64 MiB; unpack it and name its folder")
            }
            do { files = Self.files(of: try Archive.entries(of: bytes)) } catch {
                throw CommandFailure(.usage, "\(shownPath) cannot be read as a CSAR: \(error)")
            }
            (root, entry) = (shownPath, nil)
        } else if TOSCA.isTemplate(bytes) {
            let start = shownPath.lastIndex(of: "/").map(shownPath.index(after:)) ?? shownPath.startIndex
            let (folder, name) = (String(shownPath[..<start]), String(shownPath[start...]))
            let disk = Self.files(in: folder.isEmpty ? "." : folder)
            files = TemplateFiles(
                read: { $0 == name ? bytes : try disk.read($0) }, exists: disk.exists, list: disk.list)
            (root, entry) = (folder, name)
        } else {
            return nil
        }
    }

    func read(inputs: [String: String], requiresInputs: Bool) -> Reading {
        TOSCA.read(entry: entry, in: files, inputs: inputs, requiresInputs: requiresInputs)
    }

    /// The finding with paths that lead from the user's working directory.
    func shown(_ finding: Finding) -> Finding {
        func shown(_ position: SourcePosition) -> SourcePosition {
            var position = position
            position.file =
                root + (root.isEmpty || root.hasSuffix("/") || position.file.isEmpty ? "" : "/") + position.file
            return position
        }
        return Finding(at: shown(finding.position), finding.text, related: finding.related.map(shown))
    }

    // MARK: Archives

    private static func files(of entries: [BundleEntry]) -> TemplateFiles {
        var contents: [String: [UInt8]] = [:]
        for entry in entries {
            if case .file(let bytes, _) = entry.content { contents[entry.path] = bytes }
        }
        for entry in entries {
            if case .link(let target) = entry.content {
                contents[entry.path] = contents[TemplateFiles.path(target, from: entry.path)]
            }
        }
        // People often pack the folder rather than its content.
        let whole = TemplateFiles(contents)
        let tops = whole.list("").filter { !$0.hasPrefix(".") }
        guard tops.count == 1, let top = tops.first, contents[top] == nil, top != "TOSCA-Metadata" else { return whole }
        return TemplateFiles(
            read: { try whole.read("\(top)/\($0)") }, exists: { whole.exists("\(top)/\($0)") },
            list: { whole.list($0.isEmpty ? top : "\(top)/\($0)") })
    }

    // MARK: Folders

    private struct ReadError: Error, CustomStringConvertible {
        var description = String(cString: strerror(errno))
    }

    private static func isFolder(_ path: String) -> Bool { path != "-" && kind(of: path) == S_IFDIR }

    private static func kind(of path: String) -> mode_t? {
        var status = stat()
        return !path.utf8.contains(0) && stat(path, &status) == 0 ? status.st_mode & S_IFMT : nil
    }

    private static func files(in folder: String) -> TemplateFiles {
        TemplateFiles(
            read: { path in
                guard let kind = kind(of: "\(folder)/\(path)") else { return nil }
                // A pipe or a device could keep the command waiting for ever.
                guard kind == S_IFREG else { throw ReadError(description: "it is not a regular file") }
                let descriptor = open("\(folder)/\(path)", O_RDONLY | O_CLOEXEC)
                defer { if descriptor >= 0 { close(descriptor) } }
                let bytes = try readAll(descriptor) { _ in maximumBytes }
                guard bytes.count <= maximumBytes else { throw ReadError(description: "it is larger than 64 MiB") }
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
