import CGuard
import Foundation

/// A second path of a component's file, which the component cannot change.
///
/// A container engine takes only paths, and follows links in them as root. So the file is mounted, by its descriptor, in a
/// folder of the agent. The container has a mount of its own once it has started, and this one can go.
package struct PinnedMount: Sendable {
    package let path: String

    /// - Parameters:
    ///   - folder: it holds nothing but the places of these mounts.
    ///   - viewer: the process that must see the mount, which may have a mount namespace of its own; nil for this one.
    package init(_ top: String, _ entry: String, in folder: String, for viewer: pid_t?) async throws {
        let isFolder = try ComponentFile(top, entry).status.isFolder
        let path = "\(folder)/\(getpid())-\(UInt64.random(in: 0 ... .max))"
        self.path = path
        guard mkdir(folder, 0o700) == 0 || errno == EEXIST,
            (isFolder ? mkdir(path, 0o700) : mknod(path, S_IFREG | 0o600, 0)) == 0
        else { throw FileFailure(cannot: "make", path) }
        do {
            try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
                // The mount may enter the viewer's mount namespace, which a thread cannot leave again. So it gets a thread
                // of its own.
                Thread.detachNewThread {
                    continuation.resume(with: Result { try Self.mount(top, entry, at: path, for: viewer) })
                }
            }
        } catch {
            remove()
            throw error
        }
    }

    private static func mount(_ top: String, _ entry: String, at path: String, for viewer: pid_t?) throws {
        var (empty, seen) = (stat(), stat())
        guard lstat(path, &empty) == 0 else { throw FileFailure(cannot: "find", path) }
        try mount(top, entry, at: path)
        // The mount has usually propagated to the viewer's namespace.
        guard let viewer, lstat("/proc/\(viewer)/root\(path)", &seen) == 0,
            (seen.st_dev, seen.st_ino) == (empty.st_dev, empty.st_ino)
        else { return }
        let namespace = open("/proc/\(viewer)/ns/mnt", O_RDONLY | O_CLOEXEC)
        defer { close(namespace) }
        guard namespace >= 0, cguard_enter_mounts(namespace) == 0 else {
            throw FileFailure(cannot: "enter the mounts of process", "\(viewer)")
        }
        // A descriptor can be mounted only in the namespace in which it was opened.
        try mount(top, entry, at: path)
    }

    private static func mount(_ top: String, _ entry: String, at path: String) throws {
        let file = try ComponentFile(top, entry)
        defer { withExtendedLifetime(file) {} }
        guard cguard_bind(file.descriptor, path) == 0 else { throw FileFailure(cannot: "mount", file.name) }
    }

    /// Ends the mount. The file stays.
    package func remove() { Self.remove(path) }

    /// Ends the mounts of processes that were killed.
    package static func removeAbandoned(in folder: String) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] {
            guard let pid = pid_t(name.prefix { $0 != "-" }), pid > 0, kill(pid, 0) != 0, errno == ESRCH else {
                continue
            }
            remove("\(folder)/\(name)")
        }
    }

    /// Unmounts `path` and deletes the mount point, which also ends the mounts on it in other namespaces. The mounted file
    /// itself is never deleted.
    private static func remove(_ path: String) {
        _ = cguard_unbind(path)
        if unlink(path) != 0 { rmdir(path) }
    }
}
