import AgentClient
import BackupBucket
import Foundation
import GRPC
import LaunchModel
import LocalNode

/// Holds the repositories of other nodes' instances, in restic's own layout. It has no password for them. All methods block.
///
/// A repository is `ORGANISATION/INSTANCE`. An open cluster and release 0.3 leave the organisation out.
struct RepositoryStore: Sendable {
    private typealias Entry = RepositoryLayout.Entry

    /// A member of the store may share the disk.
    private static let reserveBytes: UInt64 = 512 << 20

    let root: String

    func answer(_ call: VolumeCall, _ payload: [UInt8]) throws -> [UInt8] {
        let repository = try repository(of: call)
        if call.action == .listFiles, RepositoryLayout.kinds.contains(call.name) {
            return try list(call.name, in: repository)
        }
        guard let place = RepositoryLayout.place(of: call.name) else {
            throw RPCError(.invalidArgument, "no such name is valid")
        }
        let path = "\(repository)/\(place)"
        switch call.action {
        case .readFile: return try read(path, call)
        case .writeFile: try write(payload, call, to: place, in: repository)
        case .deleteFile where unlink(path) == 0 || errno == ENOENT: break
        default: throw AgentError(cannot: "delete", path)
        }
        return []
    }

    /// Returns the directory of a call's repository. A repository without an organisation is moved to the first organisation
    /// that writes a lock in it, because restic can do that only with the repository's password.
    private func repository(of call: VolumeCall) throws -> String {
        func exists(_ repository: String) -> Bool { access("\(repository)/config", F_OK) == 0 }
        let unowned = "\(root)/\(call.instance)"
        guard let organisation = call.organisation else {
            // An older agent names no organisation, and the instance may have moved back to one during an upgrade. So use
            // the repository below an organisation if there is exactly one for this instance.
            let owned =
                try exists(unowned) ? [] : names(in: root).map { "\(root)/\($0)/\(call.instance)" }.filter(exists)
            return owned.count == 1 ? owned[0] : unowned
        }
        let own = "\(root)/\(organisation)/\(call.instance)"
        guard !exists(own), exists(unowned) else { return own }
        guard call.action == .writeFile, call.name.hasPrefix("locks/") else { return unowned }
        try makeDirectory("\(root)/\(organisation)", mode: 0o700)
        guard rename(unowned, own) == 0 || exists(own) else { throw AgentError(cannot: "rename", unowned) }
        for folder in ["\(root)/\(organisation)", root] { try syncFile(folder) }
        return own
    }

    private func names(in folder: String) throws -> [String] {
        access(folder, F_OK) != 0 && errno == ENOENT ? [] : try FileManager.default.contentsOfDirectory(atPath: folder)
    }

    private func list(_ kind: String, in repository: String) throws -> [UInt8] {
        let top = "\(repository)/\(kind)"
        var entries: [Entry] = []
        for folder in kind == "data" ? try names(in: top).map({ "\(top)/\($0)" }) : [top] {
            for name in try names(in: folder) {
                var status = stat()
                if stat("\(folder)/\(name)", &status) == 0 { entries.append(Entry(name: name, size: status.st_size)) }
            }
        }
        return Array(try JSONEncoder().encode(entries))
    }

    private func read(_ path: String, _ call: VolumeCall) throws -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        if file < 0, errno == ENOENT { throw RPCError(.notFound, "there is no such file") }
        guard file >= 0 else { throw AgentError(cannot: "open", path) }
        defer { close(file) }
        guard lseek(file, call.offset, SEEK_SET) >= 0,
            let bytes = readAll(file, limitBytes: min(call.length, VolumeCall.pieceBytes))
        else { throw AgentError(cannot: "read", path) }
        return bytes
    }

    /// Adds a piece to a file, which gets its name only when it is whole and durable.
    private func write(_ payload: [UInt8], _ call: VolumeCall, to place: String, in repository: String) throws {
        let (unfinished, path) = ("\(repository)/unfinished", "\(repository)/\(place)")
        let parent = String(repository[..<(repository.lastIndex(of: "/") ?? repository.endIndex)])
        for folder in [root, parent, repository, unfinished] { try makeDirectory(folder, mode: 0o700) }
        var disk = statvfs()
        // Without locks and a new index, restic could not prune a full repository.
        if place.hasPrefix("data/"), statvfs(root, &disk) == 0, disk.f_bavail * disk.f_frsize < Self.reserveBytes {
            throw RPCError(.permissionDenied, "its disk has less than 512 MiB free")
        }
        if place.hasPrefix("locks/") { try dropAbandoned(in: unfinished) }
        // A creation that was cut off has left only its key, which restic might take for that of the new one.
        if place.hasPrefix("keys/"), try Set(names(in: repository)) == ["keys", "unfinished"] {
            try removeIfPresent("\(repository)/keys")
        }
        let part = "\(unfinished)/\(call.name.replacing("/", with: "-"))"
        let file = open(part, O_WRONLY | O_CLOEXEC | (call.offset == 0 ? O_CREAT | O_TRUNC : 0), 0o600)
        guard file >= 0 else { throw AgentError(cannot: "open", part) }
        defer { close(file) }
        guard lseek(file, 0, SEEK_END) == call.offset else { throw AgentError("the piece is out of order") }
        guard Glibc.write(file, payload, payload.count) == payload.count else {
            throw AgentError(cannot: "write", part)
        }
        guard call.offset + payload.count >= call.length else { return }
        guard fsync(file) == 0 else { throw AgentError(cannot: "sync", part) }
        var folders = (parent == root ? [] : [root]) + [parent, repository]
        for name in place.split(separator: "/").dropLast() {
            folders.append("\(folders[folders.count - 1])/\(name)")
            try makeDirectory(folders[folders.count - 1], mode: 0o700)
        }
        // Other files are named by their content. A second `config` would make the repository unreadable.
        if place == "config", access(path, F_OK) == 0 { throw AgentError("the repository exists") }
        guard rename(part, path) == 0 else { throw AgentError(cannot: "rename", part) }
        for folder in folders.reversed() { try syncFile(folder) }
    }

    private func dropAbandoned(in folder: String) throws {
        for name in try names(in: folder) {
            var status = stat()
            if stat("\(folder)/\(name)", &status) == 0, status.st_mtim.tv_sec < time(nil) - 86_400 {
                unlink("\(folder)/\(name)")
            }
        }
    }
}
