/// The user and the network access of a run, a tool or a build that works for an organisation in a secure cluster.
///
/// Its initialiser is the one place that turns permissions into these, and Tests/Layout keeps it so. Call it at each
/// start, with the permissions of that moment.
package struct Confinement: Hashable, Sendable {
    package enum Work: Sendable {
        /// A run. Its scripts, playbooks, health checks, hooks and commands run as it does.
        case run(ComponentSpecification)
        /// restic or tar on a volume.
        case tool
        /// The container engine's pull or build of an image.
        case image
    }

    package enum User: Hashable, Sendable {
        /// The assembly's own user, without any privilege.
        case assembly
        /// A user of the node, whom the component names.
        case named(String)
        case root
        /// The user that the container's image or component names, with the engine's usual capabilities.
        case image
    }

    package let user: User
    package let reachesMetadata: Bool
    /// Whether any listener of the node may be the run's own, such as a service that it starts by `systemctl`.
    package let servesByOtherUsers: Bool

    /// A component's `user` is ignored without its permission. The planner refuses such a run already, and this is a second
    /// check.
    package init(of work: Work, granted: Permissions) {
        reachesMetadata = granted.allows(.metadata)
        switch work {
        case .image: user = .root
        // Only root can read and restore the files of several owners. An organisation with either permission can already act
        // as root in its volumes, so its tools run as root.
        case .tool: user = granted.allows(.root) || granted.allows(.containerEngine) ? .root : .assembly
        case .run(let component) where component.kind == .container:
            let escapesFilter = component.needsBridgeForImageUser(granted: granted)
            user = granted.allows(.containerEngine) && !escapesFilter ? .image : .assembly
        case .run(let component):
            if let name = component.user, granted.allows(.user(name)) {
                user = .named(name)
            } else {
                // A TOSCA template names no user, and its scripts often install packages.
                user = component.runsLifecycle == true && granted.allows(.root) ? .root : .assembly
            }
        }
        var hasUserOfNode = false
        if case .run(let component) = work, user != .assembly {
            hasUserOfNode = component.container?.network != .bridge
        }
        servesByOtherUsers = hasUserOfNode || granted.allows(.root) || granted.allows(.privileged)
    }
}

extension Permissions {
    /// The permissions that a trial copy keeps: only `containerEngine`. Any other would let the copy get around its
    /// isolation.
    public var ofTrialCopy: Permissions { allows(.containerEngine) ? [.containerEngine] : [] }
}
