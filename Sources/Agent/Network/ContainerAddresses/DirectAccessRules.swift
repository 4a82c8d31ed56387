import LaunchModel
import LocalNode

/// The rules for callers that use a container's address, or its node's, in place of its name.
struct DirectAccessRules: Hashable {
    /// Let callers of this node into the overlay.
    private(set) var leaving: [String] = []
    /// Keep routed packets from the containers that share no network with their sender.
    private(set) var routed: [String] = []
    /// The same for the frames within a bridge, which need not pass the other table.
    private(set) var bridged: [String] = []

    mutating func add(
        _ component: NameRecord.Component, of assembly: String, circle: AccessGroup, in state: NameState,
        on node: NameRules.Node
    ) {
        let places = (component.places ?? []).filter { $0.node != node.name }
        let remote = places.compactMap { node.overlay?.address($0.address, on: $0.node)?.description }
        leaving += rules(over: remote) { circle.admitting("ip daddr \($0) accept") }
        guard !circle.excluded.isEmpty else { return }
        let members = state.members.filter { $0.key.assembly == assembly && $0.key.component == component.name }
        let local = members.compactMap { ($1.seat?.address ?? node.containers[$0])?.description }
        // A published port is open to everybody.
        routed += rules(over: local) { circle.excluding("ip daddr \($0) ct status & dnat == 0 drop") }
        let exposed = places.flatMap { place -> [String] in
            guard let host = (state.records[assembly]?.nodes?[place.node]).flatMap(state.address) else { return [] }
            return (place.exposed ?? []).compactMap { NetworkPort($0) }.map { "\(host) . \($0.element)" }
        }
        routed += rules(over: exposed) {
            circle.excluding("ip daddr . meta l4proto . th dport \($0) drop")
        }
        bridged += rules(over: members.values.compactMap(\.macAddress)) {
            circle.excluding("\(AccessGroup.destination) \($0) drop")
        }
    }
}
