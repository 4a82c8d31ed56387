import ComponentFiles
import Foundation
import LaunchModel
import LocalNode

/// Finds the node's files for a container's `mounts`.
enum FileMounts {
    /// A mount with its file on the node.
    typealias Source = (path: String, mount: MountSpecification)

    /// Returns the sources. It moves each mounted variable from the run's environment to a file in `folder`.
    static func resolve(_ run: inout PreparedRun, in folder: String, engine: String) throws(AgentError) -> [Source] {
        let mounts = run.component.container?.mounts ?? []
        guard !mounts.isEmpty else { return [] }
        do { try removeIfPresent(folder) } catch { throw AgentError("\(error)") }
        var sources: [Source] = []
        for (index, mount) in mounts.enumerated() {
            if let path = mount.nodePath {
                if let source = try source(of: mount, onNode: path, engine: engine) { sources.append((source, mount)) }
                continue
            }
            if let volume = mount.volume.flatMap({ run.volumes[$0] }) {
                do {
                    try ComponentFile.makeFolders(mount.file ?? "", below: volume)
                    sources.append((try ComponentFile.realPath(volume) + (mount.file.map { "/" + $0 } ?? ""), mount))
                } catch { throw AgentError("mounts.\(mount.path): \(error)") }
                continue
            }
            guard let variable = mount.variable else {
                sources.append((try source(of: mount, among: run.files ?? run.work), mount))
                continue
            }
            // The container's user is not known here, so the folder alone keeps other users of the node out.
            try makeDirectory(folder, mode: 0o700)
            let path = "\(folder)/\(index)"
            try replaceFile(path, Array(run.variables[variable, default: ""].utf8))
            try setRights(of: path, as: mount, confinedTo: run.limits?.isConfined == true ? run.owner : nil)
            sources.append((path, mount))
        }
        for case let variable? in mounts.map(\.variable) { run.variables[variable] = nil }
        return sources
    }

    /// A confined container has only one user, so that one owns the file whatever the mount says.
    private static func setRights(of path: String, as mount: MountSpecification, confinedTo owner: ComponentUser?)
        throws(AgentError)
    {
        var mode = mode_t(truncatingIfNeeded: mount.mode ?? 0o444) & 0o777
        if (mount.mode ?? mount.uid ?? mount.gid) != nil {
            let uid = owner?.uid ?? uid_t(truncatingIfNeeded: mount.uid ?? 0)
            let gid = owner?.gid ?? gid_t(truncatingIfNeeded: mount.gid ?? 0)
            // A gulpd that cannot give the file away must not lock the container out of it.
            if lchown(path, uid, gid) != 0 { mode |= 0o444 }
        }
        guard chmod(path, mode) == 0 else { throw AgentError(cannot: "set the rights of", path) }
    }

    /// Returns nil for a time zone that the node lacks. Any other missing path becomes a folder, as it does with Docker.
    private static func source(of mount: MountSpecification, onNode path: String, engine: String) throws(AgentError)
        -> String?
    {
        if MountSpecification.engineSockets.contains(path) {
            guard engine.hasPrefix("unix://") else {
                throw AgentError(
                    "mounts.\(mount.path): this node's container engine has no socket; give it a unix:// address")
            }
            return String(engine.dropFirst("unix://".count))
        }
        if access(path, F_OK) == 0 { return path }
        if mount.isTimeZone { return nil }
        do { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) } catch {
            throw AgentError("mounts.\(mount.path): the node has no \(path), and gulpd cannot make it")
        }
        return path
    }

    /// Returns the file's path without links. The component can still change it, so the attendant pins it (``MountPins``).
    static func source(of mount: MountSpecification, among files: String) throws(AgentError) -> String {
        let file = mount.file ?? "."
        let (root, entry): (String, String?)
        do {
            root = try ComponentFile.realPath(files)
            entry = try ComponentFile.resolve(file, below: files)
        } catch {
            throw AgentError("mounts.\(mount.path): there is no \(file) among the component's `files`; add it there")
        }
        guard let entry else {
            throw AgentError("mounts.\(mount.path): \(file) is a link that leaves the component's `files`; replace it")
        }
        return entry.isEmpty ? root : "\(root)/\(entry)"
    }
}
