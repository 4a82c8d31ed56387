import Dispatch
import HostPort
import LaunchModel
import LocalNode
import Waiting
import WebClient

extension IsolatedEngine {
    /// The ranges in which a name, a container or a node may be.
    private static let innerRanges =
        (Reach.privateRanges + ["0.0.0.0/8", "127.0.0.0/8", "\(NameRecord.network).0.0.0/8", "::/127"])
        .compactMap(IPNetwork.init)

    /// Throws unless the isolation rules let an organisation connect to an image's registry.
    ///
    /// It is for an engine without a second service, such as Docker, whose own calls bypass those rules. A public registry
    /// at the usual port is not tried, because the engine may reach it only by its mirror or its proxy.
    func requireReach(ofRegistryOf image: ImageName, for organisation: String?) async throws {
        guard let caller = try await context.isolatedCaller(for: organisation) else { return }
        let parts = HostAndPort.Parts(image.registry)
        if parts.port == nil {
            let addresses = try await DispatchQueue.global().result { HostAddresses.resolve(parts.host) ?? [] }
            guard addresses.contains(where: { address in Self.innerRanges.contains { $0.contains(address) } }) else {
                return
            }
        }
        var client = WebClient(connectTimeout: .seconds(10))
        client.packetMark = caller.packetMark
        guard await client.canConnect(toHost: parts.host, port: parts.port ?? 443) else {
            throw AgentError(
                "cannot pull image \(image): \(image.registry) takes no connection from this organisation; check its "
                    + "address, and reach a registry of another organisation by its route")
        }
    }
}
