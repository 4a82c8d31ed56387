import Dispatch
import Glibc
import LaunchModel
import LocalNode
import Waiting

/// The limits under which restic or tar works on a volume. The default is the agent's own user and view.
package struct ToolLimits: Sendable {
    package fileprivate(set) var user: ComponentUser?
    /// Replaces the primary group. The user stays a member of its own.
    package fileprivate(set) var group: gid_t?
    /// The command that gives the tool a component's view of the machine.
    fileprivate var enclosing: [String] = []

    package init() {}

    /// The words that go before the tool's own. They also make it end with the agent.
    package var prefix: [String] {
        var words = enclosing + ["setpriv", "--pdeathsig", "KILL"]
        if let user { words += ["--reuid=\(user.uid)", "--no-new-privs"] }
        if let group { words += ["--regid=\(group)", "--groups=\(user?.gid ?? getegid())"] }
        return words
    }

    /// Returns the limits for a tool that makes the paths below its folder absolute, and so must be able to pass.
    package func passing(to folder: String) -> ToolLimits {
        var limits = self
        guard !enclosing.isEmpty else { return limits }
        let above = "/" + folder.split(separator: "/").dropLast().joined(separator: "/")
        limits.enclosing.insert(contentsOf: Isolation.closedFolders(above: above), at: enclosing.count - 1)
        return limits
    }
}

extension Isolation {
    /// The primary group of a tool that may reach the metadata addresses. No run has it.
    private static let openToolGroup = MetadataFilter.closedGroup + 1

    /// Returns the limits of a tool.
    ///
    /// A tool has its component's user, so that no link or made-up archive leads it to more than that user may use. It has
    /// another primary group, and so the kernel lets the component neither trace it nor read its entries in /proc.
    ///
    /// - Parameters:
    ///   - owner: the user of the volume; nil for root, whom the enclosure alone keeps from following links.
    ///   - callsOut: the organisation has chosen an address that the tool connects to.
    package func confineTool(for owner: ComponentUser?, of organisation: String?, granted: Permissions, callsOut: Bool)
        async throws -> ToolLimits
    {
        let confinement = Confinement(of: .tool, granted: granted)
        var limits = ToolLimits()
        let reach = Reach.transfer(confinement)
        if callsOut, !reach.allows(.otherOrganisation) {
            limits.group = try await context.isolatedCaller(for: organisation)?.group
        }
        let closedGroup = limits.group ?? MetadataFilter.closedGroup
        if callsOut, !reach.allows(.metadata), try await filter.confirm() == nil {
            limits.group = closedGroup
        }
        if encloses {
            limits.enclosing = [context.configuration.guardExecutable, "--enclose"] + hiddenFolders + ["--"]
        }
        guard changesUsers, confinement.user != .root, let owner else { return limits }
        limits.user = owner
        limits.group = reach.allows(.metadata) ? Self.openToolGroup : closedGroup
        return limits
    }

    /// Returns the limits of git and its helpers. They run as the organisation's own user, whatever is granted to it.
    ///
    /// - Parameters:
    ///   - folder: a real path that only the agent can write. The programs work in a folder below it.
    ///   - usesSSH: ssh refuses to run as a user without a name.
    package func confineGit(of organisation: String, in folder: String, usesSSH: Bool) async throws -> ToolLimits {
        var user: ComponentUser?
        if changesUsers, usesSSH, !encloses {
            user = ComponentUser("nobody")
            guard user != nil else { throw AgentError("ssh needs the user nobody; add it") }
        } else if changesUsers {
            let number: UInt32 = try await DispatchQueue.global().result { () throws -> UInt32 in
                let own = try self.userID(of: "", organisation: organisation)
                let entry = "gulp-git:x:\(own):\(own)::/nonexistent:/bin/sh\n"
                try replaceFile("\(folder)/passwd", Array(entry.utf8), mode: 0o644)
                return own
            }
            user = ComponentUser(uid: number, gid: number)
        }
        var limits = try await confineTool(for: user, of: organisation, granted: [], callsOut: true)
        guard context.configuration.closedAddresses.isEmpty || filter.isInstalled else {
            throw AgentError("it cannot close the metadata addresses; run gulpd as root, and install nftables")
        }
        if encloses {
            let words: [String] = ["--passwd=\(folder)/passwd"] + Self.closedFolders(above: folder)
            limits.enclosing.insert(contentsOf: words, at: limits.enclosing.count - 1)
        } else if changesUsers {
            context.data.letOthersPass()
        }
        return limits
    }

    /// git works with absolute paths, so its user must be able to pass. A folder that is hidden lets everybody pass.
    fileprivate static func closedFolders(above path: String) -> [String] {
        var folders: [String] = []
        var place = ""
        for name in path.split(separator: "/") {
            place += "/\(name)"
            var status = stat()
            if stat(place, &status) == 0, status.st_mode & S_IXOTH == 0 { folders.append(place) }
        }
        return folders
    }
}
