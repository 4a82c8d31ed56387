import LaunchModel
import LocalNode

/// The instances of trial copies on this node. They are saved, so that the isolation rules return after a reboot without the
/// store.
struct TrialMembers: Record {
    /// The addresses and ports by which the packet filter knows a copy's instance.
    struct Member: Record {
        /// Its one-off commands have the same first five bytes.
        var macAddress: String
        /// Its ports at the node's address.
        var ports: Set<NetworkPort> = []
        /// Its container's address; nil if the container engine chooses it.
        var address: IPAddress?
        /// The addresses of its trial's names.
        var names: Set<IPAddress> = []
        /// The store's endpoints. Only a component with a primary that expects to be copied has any.
        var store: Set<Endpoint> = []
        /// The instance whose network it shares. Its packets have that one's MAC address.
        var networkOwner: InstanceID?
        var hasImageCheck = false
        /// Whether the isolation rules have refused a call from its network.
        var wasRefused = false
        /// Whether the isolation rules were gone for a moment while it was a member.
        var hasLostWalls = false
        /// Whether it is a preview's, whose TCP ports the ingress nodes may call; nil for false.
        var isServed: Bool?
        /// Whether it is a preview's that may call the internet; nil for false.
        var hasInternet: Bool?
    }

    struct Endpoint: Record {
        var address: IPAddress
        var port: Int
    }

    private(set) var all: [InstanceID: Member] = [:]
    /// The boot ID of the kernel that was last given their isolation rules.
    var boot: String?
    /// nil unless a member is a preview's.
    var bounds: InternetBounds?

    var hasPreview: Bool { all.values.contains { $0.isServed == true } }

    /// The trials that have members, in the order of their ids.
    var trials: [TrialID] { Set(all.keys.compactMap(\.trial)).sorted() }

    func members(of trial: TrialID) -> [InstanceID: Member] { all.filter { $0.key.trial == trial } }

    /// Returns the MAC address that the packets of an instance have; nil if it is no member, or its network's owner is none.
    func source(of instance: InstanceID) -> String? {
        guard let member = all[instance] else { return nil }
        return all[member.networkOwner ?? instance]?.macAddress
    }

    /// Returns an instance's last MAC address, or else one that no member has.
    func macAddress(for instance: InstanceID, in trial: TrialID, using random: inout some RandomNumberGenerator)
        -> String
    {
        if let last = all[instance]?.macAddress { return last }
        let taken = Set(all.values.map(\.macAddress))
        let prefix = MACPrefix(trial: trial)
        let start = UInt16.random(in: .min ... .max, using: &random)
        for offset in 0...UInt16.max {
            let address = prefix.address(ofSeat: start &+ offset)
            if !taken.contains(address) { return address }
        }
        return prefix.address(ofSeat: start)
    }

    /// Adds an instance's next run in place of its last one.
    ///
    /// - Throws: if the packet filter could not tell its trial from another one.
    mutating func add(_ member: Member, as instance: InstanceID) throws(AgentError) {
        guard let trial = instance.trial else { throw AgentError("\(instance) is no instance of a trial copy") }
        if let other = trials.first(where: { $0 != trial && $0.tag == trial.tag }) {
            throw AgentError("the trial \(other) on this node has the same MAC addresses; start a new trial")
        }
        var next = member
        next.wasRefused = all[instance]?.wasRefused == true
        next.hasLostWalls = all[instance]?.hasLostWalls == true
        giveUp(member.ports, member.address)
        all[instance] = next
    }

    /// Takes ports and an address from the members that have had them, because another run gets them now.
    mutating func giveUp(_ ports: Set<NetworkPort>, _ address: IPAddress?) {
        for (instance, member) in all {
            all[instance]?.ports.subtract(ports)
            if member.address == address { all[instance]?.address = nil }
        }
    }

    mutating func remove(_ instances: some Sequence<InstanceID>) {
        for instance in instances { all[instance] = nil }
    }

    /// Notes the MAC addresses of which the isolation rules have refused a call.
    mutating func noteRefusals(of sources: [String]) {
        let refused = Set(sources.map(Self.firstFiveBytes))
        for (instance, member) in all where refused.contains(Self.firstFiveBytes(of: member.macAddress)) {
            all[instance]?.wasRefused = true
        }
    }

    /// Notes for all members that another program has removed their isolation rules.
    mutating func noteLossOfIsolation() {
        for instance in Array(all.keys) { all[instance]?.hasLostWalls = true }
    }

    private static func firstFiveBytes(of macAddress: String) -> String { String(macAddress.dropLast(3)) }

    /// Returns the observations for the node's record, by the trials' ids. A trial without any is left out.
    func sightings(restoreFaults: [InstanceID: TrialObservation.RestoreFault]) -> [String: TrialObservation] {
        var found: [String: TrialObservation] = [:]
        for trial in Set(restoreFaults.keys.compactMap(\.trial)).union(trials) {
            var refused: [InstanceID] = []
            var checked: [InstanceID] = []
            for (instance, member) in members(of: trial) {
                if all[member.networkOwner ?? instance]?.wasRefused == true { refused.append(instance) }
                if member.hasImageCheck { checked.append(instance) }
            }
            var faults: [String: TrialObservation.RestoreFault] = [:]
            for (instance, fault) in restoreFaults where instance.trial == trial { faults["\(instance)"] = fault }
            var observation = TrialObservation()
            observation.refusedCallers = refused.isEmpty ? nil : refused.sorted()
            observation.imageChecks = checked.isEmpty ? nil : checked.sorted()
            observation.restoreFaults = faults.isEmpty ? nil : faults
            if members(of: trial).values.contains(where: \.hasLostWalls) { observation.hasLostWalls = true }
            if observation != TrialObservation() { found["\(trial)"] = observation }
        }
        return found
    }
}

extension TrialMembers.Member {
    /// Describes a copy's run. It blocks, because an endpoint of the store may be a host name.
    init(_ run: PreparedRun, macAddress: String) {
        let instance = run.key.instance
        self.init(macAddress: macAddress)
        ports = run.portsOfNode
        address = run.seat?.address
        // An engine of release 0.4 shows a copy the names of its whole organisation.
        for (name, text) in run.hostNames where TrialID(ofAssembly: name) == instance.trial {
            if let virtual = IPAddress(text), virtual.isVirtual { names.insert(virtual) }
        }
        for endpoint in run.endpoints where run.component.reachesStoreInCopies {
            guard let host = IPAddress(endpoint.host) ?? IPAddress(resolving: endpoint.host) else { continue }
            store.insert(TrialMembers.Endpoint(address: host, port: endpoint.port))
        }
        if let owner = run.component.container?.networkOwner { networkOwner = instance.sibling(in: owner) }
        hasImageCheck = run.image?.check != nil
        if run.isPreview { isServed = true }
        if run.isPreviewWithInternet { hasInternet = true }
    }
}

extension PreparedRun {
    /// Its ports at the node's address.
    var portsOfNode: Set<NetworkPort> {
        RunSurvey.Run(component, token: key.token, numbers: ports).ports
    }
}
