import LaunchModel

/// An IPv4 packet of TCP or UDP, as one machine's packet filter sees it.
struct Packet: Hashable {
    /// nil for any address on the internet.
    var source, destination: IPAddress?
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

    var isForwarded: Bool { input != nil && output != nil }

    /// The packet that comes back.
    var answer: Packet {
        Packet(
            source: destination, destination: source, sourcePort: destinationPort, destinationPort: sourcePort,
            input: output, output: input, isUDP: isUDP, isTranslated: isTranslated, isAnswer: true,
            isVisitors: isVisitors)
    }

    /// The hooks of netfilter that see it with these addresses.
    var hooks: [Substring] {
        let first: [Substring] = input == nil ? ["output"] : isTranslated ? [] : ["prerouting"]
        return first + (isForwarded ? ["forward"] : []) + [output == nil ? "input" : "postrouting"]
    }
}
