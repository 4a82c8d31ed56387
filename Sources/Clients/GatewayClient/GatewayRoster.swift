import HostPort
import Synchronization

/// The hosts at which one cluster's gateways answer. A client that cannot reach one goes on with the next.
///
/// Use a roster only with a client that trusts nothing but a private certificate authority. A remembered address may pass to
/// a stranger, who could get a certificate for it from a public authority.
public final class GatewayRoster: Sendable {
    /// The response header in which a gateway behind a cluster's ingress lists the IP addresses of all gateways.
    static let header = "megam-gateways"
    private static let mostHosts = 16

    private let usual: GatewayAddress
    /// The one to try first comes first.
    private let hosts: Mutex<[String]>
    private let save: @Sendable ([String]) -> Void

    /// - Parameters:
    ///   - known: what `save` has got in an earlier run.
    ///   - save: gets the hosts whenever they or their order change.
    public init(of usual: GatewayAddress, known: [String], save: @escaping @Sendable ([String]) -> Void) {
        self.usual = usual
        self.save = save
        let sound = known.filter { $0 == usual.host || IPNetwork.isAddress($0) }.prefix(Self.mostHosts)
        hosts = Mutex(sound.isEmpty ? [usual.host] : Array(sound))
    }

    var hasOthers: Bool { hosts.withLock { $0.count > 1 } }

    /// The gateway for the next attempt.
    var present: GatewayAddress { hosts.withLock { $0.first }.flatMap(usual.replacingHost) ?? usual }

    /// Puts a gateway last, unless another call has already done so.
    func noteFailure(of address: GatewayAddress) {
        change { if $0.first == address.host { $0.append($0.removeFirst()) } }
    }

    /// Takes the value of ``header``. The login's own host always stays, and so does the one that has answered.
    func learn(_ header: String, from address: GatewayAddress) {
        let listed = header.split(separator: " ").map(String.init).filter(IPNetwork.isAddress)
        let wanted: [String] = [address.host, usual.host] + listed
        change { hosts in
            var seen: Set<String> = []
            let all = (hosts.filter(wanted.contains) + wanted).filter { seen.insert($0).inserted }
            hosts = Array(all.prefix(Self.mostHosts))
        }
    }

    private func change(_ edit: (inout [String]) -> Void) {
        let changed: [String]? = hosts.withLock { hosts in
            let former = hosts
            edit(&hosts)
            return hosts == former ? nil : hosts
        }
        if let changed { save(changed) }
    }
}
