import Glibc

/// A user of this machine, under whom a component runs.
package struct ComponentUser: Hashable, Sendable {
    package var name: String
    package var uid: uid_t
    package var gid: gid_t
    package var home: String
    /// Whether it is an assembly's own user, which the machine does not know.
    package var isOfAssembly = false

    /// A user whose name and home do not matter.
    package init(uid: uid_t, gid: gid_t) {
        name = "\(uid)"
        self.uid = uid
        self.gid = gid
        home = ""
    }

    /// An assembly's own user. It has a group of the same number, and its home is the working directory.
    package init(ofAssembly assembly: String, number: UInt32) {
        self.init(uid: number, gid: number)
        name = String("gulp-\(assembly)".prefix(32))
        isOfAssembly = true
    }

    /// Whether this process may start others as other users: it has CAP_SETUID and CAP_SETGID, which root in a container
    /// may lack.
    package static var canBeChanged: Bool {
        guard let status = try? readSmallFile("/proc/self/status") else { return geteuid() == 0 }
        let lines = String(decoding: status, as: UTF8.self).split(separator: "\n")
        guard let line = lines.first(where: { $0.hasPrefix("CapEff:") }),
            let capabilities = UInt64(line.dropFirst(7).drop { $0 == "\t" || $0 == " " }, radix: 16)
        else { return geteuid() == 0 }
        let needed: UInt64 = 1 << 6 | 1 << 7
        return capabilities & needed == needed
    }

    /// The name and number by which the agent's own user may be asked for.
    package static var ownNames: [String] { [own?.name, "\(geteuid())"].compactMap { $0 } }

    /// Looks a user up by name or number, as the guard does. Returns nil for an unknown user, which the guard then
    /// reports.
    package init?(_ text: String) {
        guard
            let user = Self.find({ getpwnam_r(text, $0, $1, $2, $3) })
                ?? uid_t(text).flatMap({ number in Self.find { getpwuid_r(number, $0, $1, $2, $3) } })
        else { return nil }
        self = user
    }

    /// The agent's own user; nil if the machine has no entry for it.
    package static var own: ComponentUser? { find { getpwuid_r(geteuid(), $0, $1, $2, $3) } }

    private typealias LookUp = (
        UnsafeMutablePointer<passwd>, UnsafeMutablePointer<CChar>, Int,
        UnsafeMutablePointer<UnsafeMutablePointer<passwd>?>
    ) -> CInt

    private init(_ entry: passwd, name: UnsafePointer<CChar>, home: UnsafePointer<CChar>) {
        self.name = String(cString: name)
        self.home = String(cString: home)
        uid = entry.pw_uid
        gid = entry.pw_gid
    }

    private static func find(_ lookUp: LookUp) -> ComponentUser? {
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 64 << 10) { buffer in
            guard let base = buffer.baseAddress, lookUp(&entry, base, buffer.count, &found) == 0, found != nil,
                let name = entry.pw_name, let home = entry.pw_dir
            else { return nil }
            return ComponentUser(entry, name: name, home: home)
        }
    }

    /// HOME, USER and LOGNAME of a component.
    ///
    /// - Parameters:
    ///   - user: nil: the agent's own.
    ///   - workingDirectory: the component's home if its user has none, as is common for service users.
    package static func variables(of user: ComponentUser?, workingDirectory: String) -> [String: String] {
        guard let user = user ?? own else { return ["HOME": workingDirectory] }
        var status = stat()
        let hasHome = user.home.hasPrefix("/") && stat(user.home, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
        return ["HOME": hasHome ? user.home : workingDirectory, "USER": user.name, "LOGNAME": user.name]
    }
}

extension DataDirectory {
    /// Lets other users pass through the member's data directory, which by default contains this one (`DATA-DIR/agent`)
    /// and has mode 0700. The member's data is all in `member` and a machine's keys are in `trust`, which stay closed.
    /// With any other layout this does nothing, and the guard reports which directory is closed.
    package func letOthersPass() {
        let parent = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
        var outer = stat()
        let modes = ["member", "trust"].compactMap { name in
            var inner = stat()
            return lstat("\(parent)/\(name)", &inner) == 0 ? inner.st_mode : nil
        }
        guard !parent.isEmpty, lstat(String(parent), &outer) == 0, !modes.isEmpty,
            modes.allSatisfy({ $0 & S_IFMT == S_IFDIR && $0 & 0o077 == 0 }), outer.st_uid == geteuid(),
            outer.st_mode & 0o011 != 0o011
        else { return }
        chmod(String(parent), outer.st_mode & 0o7777 | 0o011)
    }
}
