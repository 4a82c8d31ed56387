import LaunchModel

/// The powers of a run beyond those of its assembly's own user.
package enum RunPowers: Hashable, Sendable {
    case confined
    /// A process of this user; nil for the agent's own.
    case user(String?)
    /// A container with the engine's usual capabilities.
    case engine(isOnNodeNetwork: Bool)
    /// A container with power over its node.
    case privileged
    /// A container that began before the cluster was secured.
    case unchecked
}

extension InstanceRecord {
    /// Whether the assignment with this token is on this node.
    package func isAssigned(_ wanted: Int64) -> Bool { token == wanted && kept == nil && assignment != nil }

    /// The organisation's present permissions.
    package var permissions: Permissions { assignment?.permissions ?? [] }

    /// Returns a permission that a command with a run's powers needs in a secure cluster, and that is not granted now.
    ///
    /// A run keeps its powers when a permission is revoked, or when the cluster is secured. A command is a new start, so
    /// it must not inherit them.
    package func missingPermission(forCommandWith powers: RunPowers) -> Permission? {
        var needed: [Permission] =
            switch powers {
            case .confined: []
            case .user(let name): [.user(name ?? "root")]
            case .engine(isOnNodeNetwork: false): [.containerEngine]
            case .privileged: [.privileged]
            case .engine, .unchecked: [.containerEngine, .metadata]
            }
        if let assignment {
            needed += assignment.component.neededPermissions(assembly: assignment.instance.assembly).map(\.permission)
        }
        return needed.first { !permissions.allows($0) }
    }
}
