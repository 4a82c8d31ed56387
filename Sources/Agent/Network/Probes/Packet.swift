import LaunchModel

/// A packet of TCP or UDP on its way through one machine.
struct Packet {
    /// Empty if it is not known.
    var source, destination: AddressSet
    var sourcePort, destinationPort: Int
    /// The interface at which it arrives; nil if the machine sends it.
    var input: String?
    /// The interface by which it leaves; nil if it is for the machine.
    var output: String?
    var isUDP = false
    /// Whether the machine has translated the destination of its connection.
    var isTranslated = false
    /// Whether it belongs to a connection that the filter knows.
    var isAnswer = false
    /// Whether its connection comes from outside, and so lacks the mark of containers and nodes.
    var isVisitors = false
    var isSix = false

    var isForwarded: Bool { input != nil && output != nil }

    /// The packet that comes back.
    var answer: Packet {
        Packet(
            source: destination, destination: source, sourcePort: destinationPort, destinationPort: sourcePort,
            input: output, output: input, isUDP: isUDP, isTranslated: isTranslated, isAnswer: true,
            isVisitors: isVisitors, isSix: isSix)
    }

    /// The hooks of netfilter that see it with these addresses.
    private var hooks: [Ruleset.Hook] {
        var hooks: [Ruleset.Hook] = []
        if input == nil { hooks.append(.output) } else if !isTranslated { hooks.append(.prerouting) }
        if isForwarded { hooks.append(.forward) }
        hooks.append(output == nil ? .input : .postrouting)
        return hooks
    }

    /// Returns the rule that is certain to drop it. It must pass every chain of its hooks, also the container engine's.
    func drop(in ruleset: Ruleset) -> FirewallRule? {
        var traced = TracedPacket(
            sources: source.isEmpty ? AddressSet.everybody(isSix: isSix) : source, destination: destination,
            port: NetworkPort(destinationPort, isUDP: isUDP), isSix: isSix)
        traced.arrivesAt = input ?? ""
        traced.leavesBy = output ?? ""
        traced.isForMachine = output == nil || output == "lo"
        traced.isTranslated = isTranslated
        traced.sourcePort = sourcePort
        traced.isAnswer = isAnswer
        traced.isInner = !isVisitors
        for hook in hooks {
            for table in ruleset.tables where !table.isGulps {
                for chain in table.chains where chain.hook == hook && !chain.translates {
                    if let rule = Trace(traced, through: chain, of: table).certainDrop { return rule }
                }
            }
        }
        return nil
    }
}
