import EtcdClient
import IngressModel
import LaunchModel

extension LaunchStore {
    /// Puts a server's address among those for DNS and the page, or takes it out for nil.
    ///
    /// Only a cluster of servers is changed, because in a cloud the engine keeps the addresses.
    package func advertise(_ address: String?, of node: String) async throws {
        while let stored = try await client.get(.key(HostKeys.entrance)).first {
            guard var entrance = try? Entrance(json: stored.value), let servers = entrance.servers,
                servers[node] != address
            else { return }
            entrance.servers?[node] = address
            let present = Set(entrance.servers.map { Array($0.values) } ?? [])
            entrance.addresses.removeAll { !present.contains($0) }
            if let address, !entrance.addresses.contains(address) { entrance.addresses.append(address) }
            let write = Transaction.if(.modRevision(.key(HostKeys.entrance), .equal, stored.modRevision))
                .then(.put(HostKeys.entrance, entrance.json(keepingUnknownFieldsOf: stored.value)))
            if try await client.change(write, mayRepeat: true).succeeded { return }
        }
    }
}
