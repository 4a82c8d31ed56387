import GulpdFlags
import HostPort
import Waiting

/// Notices that the machine has changed its address while gulpd runs, as at the end of a DHCP lease.
struct AddressWatch {
    /// The addresses on which gulpd listens, in the kernel's spelling.
    private let listened: Set<String>
    private let atStart = Self.machineAddresses()

    init(_ configuration: MemberConfiguration) {
        let urls = configuration.runsMember ? configuration.listenPeerURLs + configuration.allClientURLs : []
        let hosts = urls.map(\.host) + [configuration.agent?.listen?.host].compactMap(\.self)
        listened = atStart.intersection(hosts)
    }

    /// Returns once an address on which gulpd listens is gone and the machine has a new one. A network that is only
    /// down does not count: the agent must go on restarting its components.
    /// - Returns: the address that is gone; nil if there is none to watch, or the task is cancelled.
    func waitForChange() async -> String? {
        if listened.isEmpty { return nil }
        for await _ in Ticks(every: .seconds(2)) {
            let now = Self.machineAddresses()
            if let lost = listened.subtracting(now).min(), !now.isSubset(of: atStart) { return lost }
        }
        return nil
    }

    /// Leaves out loopback and link-local addresses, at which no other machine is told to connect.
    private static func machineAddresses() -> Set<String> {
        Set(HostAddresses.ofThisMachine()).filter { host in
            host != "::1" && !["127.", "169.254.", "fe80:"].contains(where: host.hasPrefix)
        }
    }
}
