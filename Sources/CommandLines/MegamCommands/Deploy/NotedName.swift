import AtomicFiles
import Digests
import Foundation
import LaunchModel

/// The name that `megam deploy --name` last gave to a folder's project.
///
/// It is a file beside the saved login. In the project it would be committed, and redirect a colleague's deployments.
struct NotedName {
    private let directory: String
    private let path: String

    /// Returns nil if the environment names no place for it.
    init?(ofFolder folder: String, _ environment: [String: String]) {
        guard let login = LoginFile(environment) else { return nil }
        let project = URL(fileURLWithPath: folder).standardizedFileURL.resolvingSymlinksInPath().path
        directory = "\(login.folder)/projects"
        path = "\(directory)/\(Digest.sha256(Array(project.utf8)).prefix(16).hexadecimal)"
    }

    /// A damaged file is an error, because the command would otherwise go to another assembly.
    func read() throws -> String? {
        guard access(path, F_OK) == 0 else { return nil }
        let content = FileManager.default.contents(atPath: path) ?? Data()
        let name = String(decoding: content, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
        guard Names.complaint(about: name) == nil else {
            throw CommandFailure(.usage, "\(path) must hold the name of this folder's assembly; delete it")
        }
        return name
    }

    /// - Parameter name: nil to let the file's own name count again.
    func write(_ name: String?) throws(CommandFailure) {
        guard let name else {
            if unlink(path) == 0 || errno == ENOENT || errno == ENOTDIR { return }
            throw CommandFailure(.failed, "\(path) cannot be deleted: \(String(cString: strerror(errno)))")
        }
        try? FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let suffix = ".\(UInt64.random(in: 0 ... .max))"
        do { try AtomicFile.replace(path, with: Array("\(name)\n".utf8), isDurable: true, draftSuffix: suffix) } catch {
            throw CommandFailure(.failed, "\(path) cannot be written: \(error.reason)")
        }
    }
}
