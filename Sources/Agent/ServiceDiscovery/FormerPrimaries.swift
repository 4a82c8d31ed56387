import ChildProcess
import HostPort
import LaunchModel

/// Ends the connections to a name whose primary has changed. The packet filter resets one only at its next packet, and a
/// client that waits for an answer from a dead machine sends none.
struct FormerPrimaries: Sendable {
    /// The last destination of each name. It stays while the name has none, because the same primary may return.
    private var last: [IPAddress: NameService.Primary] = [:]
    private var changed: Set<IPAddress> = []
    /// The first processes of the containers that have a network of their own.
    private var containers: Set<Int32> = []

    /// Takes the rules that the kernel has got.
    mutating func note(_ rules: NameRules, among addresses: Set<IPAddress>, containers: Set<Int32>) {
        last = last.filter { addresses.contains($0.key) }
        for (address, primary) in rules.exclusive {
            // The same primary may gain or lose an address, as when its container's address becomes known.
            guard let former = last.updateValue(primary, forKey: address),
                former.addresses.isDisjoint(with: primary.addresses),
                former.ports.isDisjoint(with: primary.ports)
            else { continue }
            changed.insert(address)
        }
        self.containers = containers
    }

    /// Returns the commands that close those sockets, in the node's network and in each container's.
    mutating func takeCommands() -> [[String]] {
        let filter = exchange(&changed, with: []).sorted().map { "dst \($0)" }.joined(separator: " or ")
        guard !filter.isEmpty else { return [] }
        let closing = ["ss", "--kill", "--tcp", "--numeric", filter]
        return [closing] + containers.sorted().map { ["nsenter", "--net=/proc/\($0)/ns/net"] + closing }
    }

    /// A failure leaves the connections to the packet filter.
    static func run(_ commands: [[String]]) async {
        for words in commands {
            guard let program = words.first else { continue }
            _ = await ChildProcess(
                program, Array(words.dropFirst()), environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"]
            ).run()
        }
    }
}
