import AgentCore
import LaunchModel

/// The launch and the organisation to which an instance on this node belongs.
package struct Tenant: Sendable {
    /// The store's revision at which the assembly was launched. Anything older belongs to a former launch of the name.
    package let launch: Int64
    /// nil in an open cluster.
    package let organisation: String?
    package let guests: Guests?
    /// The listeners that ingress nodes and checks may call at its ports.
    package let reach: Reach

    package init(_ assignment: Assignment) {
        launch = assignment.launch
        organisation = assignment.organisation
        guests = assignment.guests
        reach = .port(Confinement(of: .run(assignment.component), granted: assignment.permissions ?? []))
    }
}

extension NodeContext {
    /// Takes the assignments that have changed, or all of them.
    package func noteTenants(_ wishes: [InstanceID: DesiredInstance], areAll: Bool) {
        var known = areAll ? [:] : tenants
        for (instance, wish) in wishes {
            if case .assigned(_, let new) = wish { known[instance] = Tenant(new) } else { known[instance] = nil }
        }
        tenants = known
    }

    /// Returns the first revision of the present launch of an instance's name; nil if this node has no instance of it.
    package func launch(of instance: InstanceID) -> Int64? {
        let known = tenants
        return (known[instance] ?? known.first { $0.key.assembly == instance.assembly }?.value)?.launch
    }

    /// Returns who pays for an instance's use of the node's pools: its organisation, or in an open cluster its assembly.
    package func shareholder(of instance: InstanceID) -> String {
        guard configuration.trust != nil else { return "assembly \(instance.assembly)" }
        return tenants[instance]?.organisation ?? data.record(at: data.state(of: instance))?.assignment?.organisation
            ?? "former instances"
    }
}
