import Foundation
import IngressCore
import LaunchModel
import LocalNode

/// An ingress node's directory. Only gulpd's user can enter it.
///
/// ```
/// current -> a or b          the folder in use; the next layout goes into the other
/// a/, b/                     haproxy.cfg, the maps, the list of certificates, the web UI's keys, and layout.json, from which they follow
/// certificates/DIGEST.pem    a chain and its key
/// changing                   the running HAProxy may differ from the files
/// master.sock, haproxy.pid   HAProxy's own
/// ```
struct HAProxyFiles: Sendable {
    let path: String

    private static let layoutName = "layout.json"
    private var current: String { "\(path)/\(Layout.folder)" }
    private var mark: String { "\(path)/changing" }

    var exist: Bool { access(current, F_OK) == 0 }

    /// Returns the saved layout, and whether a HAProxy that runs is known to serve it with these settings.
    func load(_ settings: IngressSettings) -> (layout: Layout, isServed: Bool) {
        guard let json = try? readSmallFile("\(current)/\(Self.layoutName)", limitBytes: 256 << 20),
            let layout = try? Layout(json: json)
        else { return (Layout(), false) }
        let isSame = layout.files(settings).allSatisfy { name, text in
            (try? readSmallFile("\(current)/\(name)", limitBytes: 256 << 20)) == Array(text.utf8)
        }
        return (layout, isSame && access(mark, F_OK) != 0)
    }

    /// Replaces all files in one step that survives a power failure, and deletes the certificates that are not in use.
    func save(_ layout: Layout, _ settings: IngressSettings) throws {
        let manager = FileManager.default
        let name = (try? manager.destinationOfSymbolicLink(atPath: current)) == "a" ? "b" : "a"
        for folder in [path, "\(path)/\(name)"] { try makeDirectory(folder, mode: 0o700) }
        var files = layout.files(settings).mapValues { Array($0.utf8) }
        files[Self.layoutName] = layout.json
        for (file, bytes) in files { try replaceFile("\(path)/\(name)/\(file)", bytes, isDurable: true) }
        unlink(current + ".new")
        guard symlink(name, current + ".new") == 0, rename(current + ".new", current) == 0 else {
            throw AgentError(cannot: "replace", current)
        }
        try syncFile(path)
        let used = Set(layout.certificates.values)
        for file in (try? manager.contentsOfDirectory(atPath: "\(path)/\(CertificateFile.folder)")) ?? [] {
            let relative = "\(CertificateFile.folder)/\(file)"
            if !used.contains(relative) { unlink("\(path)/\(relative)") }
        }
    }

    func save(pem: String, at relative: String) throws {
        try makeDirectory("\(path)/\(CertificateFile.folder)", mode: 0o700)
        try replaceFile("\(path)/\(relative)", Array(pem.utf8), isDurable: true)
    }

    /// Creates or deletes the marker file `changing`. It need not be durable, because no HAProxy survives a power failure.
    func setChanging(_ isChanging: Bool) {
        if isChanging { try? replaceFile(mark, []) } else { unlink(mark) }
    }
}
