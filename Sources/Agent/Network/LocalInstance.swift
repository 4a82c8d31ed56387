import AgentCore
import Containers
import Guard
import LaunchModel
import LocalNode

/// An instance of this node, as the packet filter knows it.
struct LocalInstance: Hashable, Sendable {
    var tag: IsolationTag
    /// The id of its assembly's user.
    var user: UInt32
    /// The ports at the node's address whose numbers its file names.
    var published: Set<NetworkPort> = []
    /// The ports whose numbers the agent has chosen.
    var unpublished: Set<NetworkPort> = []
    var isOnBridge = false
    /// nil on the node's network, and for a container of an earlier release.
    var macPrefix: MACPrefix?

    /// Whether it listens on the node's network as its assembly's user.
    var listensAsUser = false
    /// The numbers of its TCP ports at the node's address, by name.
    var numbers: [String: Int] = [:]
    /// The organisations that may call some of these.
    var guests: Guests?

    var ports: Set<NetworkPort> { published.union(unpublished) }

    /// The ports whose owner the isolation rules know by number. A file may name somebody else's port, so wherever possible
    /// the rules go by the user of the answering socket instead.
    var isolatedPorts: Set<NetworkPort> { unpublished.union(published.filter { $0.isUDP || !listensAsUser }) }

    mutating func giveUp(_ ports: Set<NetworkPort>) {
        numbers = numbers.filter { !ports.contains(NetworkPort($0.value)) }
        published.subtract(ports)
        unpublished.subtract(ports)
    }
}

extension LocalInstance {
    /// - Parameter numbers: the ports at the node's address, by name. An exposed port is named by its description.
    private init(_ component: ComponentSpecification, numbers: [String: Int], organisation: String, user: UInt32) {
        self.init(tag: IsolationTag(organisation: organisation), user: user)
        isOnBridge = component.container?.network == .bridge
        for (name, number) in numbers where (1...65_535).contains(number) {
            let declared = component.ports?.first { $0.name == name }
            let port = NetworkPort(number, isUDP: declared?.isUDP ?? NetworkPort(name)?.isUDP ?? false)
            if !port.isUDP { self.numbers[name] = number }
            if (declared?.number ?? declared?.lowest) == nil {
                unpublished.insert(port)
            } else {
                published.insert(port)
            }
        }
    }

    init(_ run: PreparedRun, organisation: String, user: UInt32) {
        self.init(run.component, numbers: run.ports, organisation: organisation, user: user)
        listensAsUser = !isOnBridge && run.limits?.isConfined == true
        if isOnBridge { macPrefix = run.macPrefix }
    }

    /// Describes an instance that an earlier agent has started. It blocks.
    init?(
        _ instance: InstanceID, in data: DataDirectory, user: (_ organisation: String) throws -> UInt32
    ) rethrows {
        guard let record = data.record(at: data.state(of: instance)), let assignment = record.assignment,
            let key = data.runs(of: instance).last
        else { return nil }
        let organisation = assignment.organisation ?? Ownership.standard
        self.init(
            assignment.component, numbers: record.ports ?? [:], organisation: organisation,
            user: try user(organisation))
        let confinement = Confinement(of: .run(assignment.component), granted: assignment.permissions ?? [])
        listensAsUser = !isOnBridge && confinement.user == .assembly
        guard isOnBridge else { return }
        macPrefix = try? Containers.macPrefix(of: RunDirectory(adopting: data.run(key)).specification)
    }
}
