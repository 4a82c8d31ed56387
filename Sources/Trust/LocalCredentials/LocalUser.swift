import CXattr
import Glibc

/// The users of this machine, and their access to files.
enum LocalUser {
    /// gulpd runs as this user where it has no agent.
    static let ofGulpd = "gulp"

    static func id(of name: String) -> uid_t? {
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        var buffer = [CChar](repeating: 0, count: 16 << 10)
        guard getpwnam_r(name, &entry, &buffer, buffer.count, &found) == 0, found != nil else { return nil }
        return entry.pw_uid
    }

    /// Lets one more user read a file of mode 0600. Returns false and sets `errno` if that fails.
    static func allow(_ user: uid_t, toRead path: String) -> Bool {
        if user == geteuid() { return true }
        if geteuid() == 0 { return lchown(path, user, gid_t.max) == 0 }
        // Only root can give a file away, but every owner can add a reader to its access control list.
        let list = accessList(reader: user)
        return lsetxattr(path, "system.posix_acl_access", list, list.count, 0) == 0
    }

    /// Encodes `user::rw- user:READER:r-- group::--- mask::r-- other::---`, as linux/posix_acl_xattr.h defines it.
    private static func accessList(reader: uid_t) -> [UInt8] {
        func bytes(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number.littleEndian, Array.init) }
        let version: UInt32 = 2
        let entries: [(tag: UInt16, rights: UInt16, id: UInt32)] = [
            (0x01, 6, .max), (0x02, 4, reader), (0x04, 0, .max), (0x10, 4, .max), (0x20, 0, .max),
        ]
        var list = bytes(version)
        for entry in entries { list += bytes(entry.tag) + bytes(entry.rights) + bytes(entry.id) }
        return list
    }
}
