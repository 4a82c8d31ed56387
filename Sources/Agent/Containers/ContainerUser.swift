import Foundation

/// The numbers of the user under whom a container runs.
struct ContainerUser: Hashable {
    var uid: uid_t
    var gid: gid_t
}

extension ContainerUser {
    /// Looks `USER[:GROUP]` up in the image's /etc/passwd and /etc/group; nil for an unknown name. Either file may be
    /// inside a tar archive, whose headers end with NUL and do not look like entries.
    init?(_ text: String, passwd: Data, groups: Data) {
        let parts = text.split(separator: ":")
        guard let user = parts.first else { return nil }
        let entry = Self.entry(for: user, in: passwd)
        let group = parts.count > 1 ? Self.entry(for: parts[1], in: groups)?[2] ?? parts[1] : entry?[3] ?? "0"
        guard let uid = uid_t(entry?[2] ?? user), let gid = gid_t(group) else { return nil }
        self.init(uid: uid, gid: gid)
    }

    /// Returns at least four fields.
    private static func entry(for nameOrNumber: Substring, in file: Data) -> [Substring]? {
        file.split { $0 == 0 || $0 == UInt8(ascii: "\n") }.lazy
            .map { String(decoding: $0, as: UTF8.self).split(separator: ":", omittingEmptySubsequences: false) }
            .first { $0.count >= 4 && ($0[0] == nameOrNumber || $0[2] == nameOrNumber) }
    }
}
