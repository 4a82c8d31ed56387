import EtcdClient
import IngressModel
import LaunchModel

extension LaunchStore {
    /// Puts a server's address among those for DNS and the web UI, or takes it out for nil.
    ///
    /// Only a cluster of servers is changed, because in a cloud the engine keeps the addresses.
    package func advertise(_ address: String?, of node: String) async throws {
        while let stored = try await client.get(.key(HostKeys.entrance)).first {
            guard var publicAddress = try? PublicAddress(json: stored.value), let servers = publicAddress.servers,
                servers[node] != address
            else { return }
            publicAddress.servers?[node] = address
            let present = Set(publicAddress.servers.map { Array($0.values) } ?? [])
            publicAddress.addresses.removeAll { !present.contains($0) }
            if let address, !publicAddress.addresses.contains(address) { publicAddress.addresses.append(address) }
            let write = Transaction.if(.modRevision(.key(HostKeys.entrance), .equal, stored.modRevision))
                .then(.put(HostKeys.entrance, publicAddress.json(keepingUnknownFieldsOf: stored.value)))
            if try await client.change(write, mayRepeat: true).succeeded { return }
        }
    }
}
