import LaunchModel
import LocalNode

/// The callers of this node that reach all ports of one component, and those that reach none. All others reach the
/// declared ones.
///
/// A container is known by its MAC address, which is chosen before it starts, and which its one-off commands share but for
/// the last byte. A run on the node's network is known by its user.
struct AccessGroup: Hashable {
    static let source = "ether saddr & ff:ff:ff:ff:ff:00"
    static let destination = "ether daddr & ff:ff:ff:ff:ff:00"

    /// The MAC addresses of the containers that share a network with it.
    private(set) var friends: [String] = []
    /// The users of its assembly's runs on the node's network.
    private(set) var users: [String] = []
    /// The MAC addresses of the containers that its assembly keeps from it.
    private(set) var excluded: [String] = []

    /// Returns the access groups of an assembly's components that have networks.
    static func all(of assembly: String, in state: NameState) -> [String: AccessGroup] {
        guard let record = state.records[assembly] else { return [:] }
        let networks = Dictionary(record.components.map { ($0.name, $0.networks) }) { first, _ in first }
        let members = state.members.filter { $0.key.assembly == assembly }.sorted { $0.key < $1.key }
        var circles: [String: AccessGroup] = [:]
        for component in record.components {
            guard let own = component.networks.map(Set.init) else { continue }
            var circle = AccessGroup()
            for (instance, member) in members {
                if let user = member.user { circle.users.append("\(user)") }
                guard let address = member.macAddress, let theirs = networks[instance.component] ?? nil else {
                    continue
                }
                if !own.isDisjoint(with: theirs) {
                    circle.friends.append(address)
                } else if record.separates(theirs, from: component) {
                    circle.excluded.append(address)
                }
            }
            circles[component.name] = circle
        }
        return circles
    }

    /// Returns the rules that apply an action to the packets of those who reach all ports.
    func admitting(_ action: String) -> [String] {
        rule(over: friends) { "\(Self.source) \($0) \(action)" } + rule(over: users) { "meta skuid \($0) \(action)" }
    }

    /// The same for those who reach none.
    func excluding(_ action: String) -> [String] { rule(over: excluded) { "\(Self.source) \($0) \(action)" } }
}

extension NameRecord {
    /// Whether a container of this assembly that is on these networks reaches no port of a component.
    func separates(_ networks: [String]?, from component: Component) -> Bool {
        guard crossesNetworks != true, let networks, let others = component.networks else { return false }
        return Set(networks).isDisjoint(with: others)
    }
}
