import Foundation
import LaunchModel
import LocalNode

/// The agent's lease, saved so that the next agent can resume it.
struct LeaseNote: Record {
    var lease: Int64
    /// The value of ``NodePresence/since``.
    var since: Timestamp
    /// The node that owns the lease. The directory may have been copied to another machine, or the node renamed.
    var node: String?
    /// The kernel's boot ID at the time of writing; nil if it is unknown.
    var boot: String?
    /// The node's address and the inode of the data directory; nil in the notes of releases 0.1 and 0.2.
    var address: String?
    var inode: UInt64?

    /// The kernel's current boot ID.
    static let presentBoot = (try? readSmallFile("/proc/sys/kernel/random/boot_id")).flatMap { bytes in
        bytes.map { String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines) }
    }

    /// Whether the next agent of that node may resume the lease.
    func isFor(_ node: String) -> Bool { self.node == node && boot != nil && boot == Self.presentBoot }

    /// Whether the note was copied from another machine. Containers on one kernel may all show the same boot ID.
    func isCopy(in data: DataDirectory, at address: String) -> Bool {
        guard let noted = self.address, let inode else { return false }
        return noted != address && inode != data.inode
    }
}

extension DataDirectory {
    /// The number of the directory's inode, which a copy does not keep; nil if it cannot be read.
    var inode: UInt64? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt64(status.st_ino) : nil
    }

    /// Returns nil if the file is missing or unreadable. The agent then gets a new lease.
    func readLease() -> LeaseNote? {
        guard let bytes = try? readSmallFile("\(path)/lease") else { return nil }
        return try? LeaseNote(json: bytes)
    }

    /// Saves the lease. A failed write removes the file, so that no stale lease remains.
    func write(_ note: LeaseNote) throws(AgentError) {
        do { try replaceFile("\(path)/lease", note.json) } catch {
            dropLease()
            throw error
        }
    }

    func dropLease() { unlink("\(path)/lease") }
}
