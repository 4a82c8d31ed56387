import Glibc
import LaunchModel
import NodeKit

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
            limits.group = try await context.walledCaller(for: organisation)?.group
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
}
