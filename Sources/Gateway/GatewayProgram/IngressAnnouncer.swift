import Certificates
import Controllers
import EtcdClient
import Foundation
import HostPort
import IngressModel
import LaunchModel
import LocalCredentials
import Logging
import Synchronization
import Trust
import Waiting

/// Announces the gateway to the ingress nodes among the voters, and keeps the keys by which both sides recognise each other.
///
/// A restart takes the stored keys again, so it writes nothing and no ingress node reloads.
final class IngressAnnouncer: Sendable {
    private static let usualPort = 9_000
    private static let checkInterval = Duration.seconds(5)

    let folder: KeyFolder
    private let node: String
    private let client: EtcdClient
    private let logger: Logger
    private let state = Mutex<(keys: GatewayKeys?, certifiedName: String?)>((nil, nil))
    private let addresses = Mutex<[String]>([])

    init(_ store: StoreChoice, client: EtcdClient, logger: Logger) throws {
        guard let file = store.ownTLS?.certificateFile, store.stage.map({ $0 >= .closed }) == true,
            let machine = try Certificate(pem: String(contentsOfFile: file, encoding: .utf8)).identity?.machine
        else {
            throw Failure(
                description: "--behind-doors needs a voter of a secure cluster, and that machine's own credentials")
        }
        node = machine.name
        self.client = client
        self.logger = logger
        folder = try KeyFolder(for: "--behind-doors")
    }

    /// The web UI's host name, while it has a certificate that browsers trust.
    var certifiedName: String? { state.withLock { $0.certifiedName } }

    /// The public addresses of a person's own servers that have a gateway. A worker's is never among them: it could show
    /// a certificate of the cluster's authority for it, and would get the clients' tokens.
    var gatewayAddresses: [String] { addresses.withLock { $0 } }

    /// Tries until the gateway is announced, and returns the address at which it must listen.
    ///
    /// - Parameter named: nil for the node's address.
    func open(at named: HostAndPort?) async throws -> HostAndPort {
        var reported: String?
        return try await pollForValue(every: .seconds(1)) {
            var reason = "the agent of \(node) has not registered"
            do {
                if let stored = try await client.get(.key(Keys.node(node))).first {
                    let address = try named ?? Self.address(on: NodeRecord(json: stored.value).address)
                    try await announce(address)
                    return address
                }
            } catch  where !(error is Failure) {
                reason = "\(error)"
            }
            if exchange(&reported, with: reason) != reason {
                logger.warning(
                    "waiting to announce the gateway to the ingress nodes", metadata: ["reason": "\(reason)"])
            }
            return nil
        }
    }

    /// Follows a restored store, a rotated authority and the web UI's name, until the task is cancelled.
    func keepOpen(at address: HostAndPort, on controllers: ControllerBoard) async {
        await controllers.loop(.gatewayRecord).run {
            try await announce(address)
            let hosts = try await read(.prefix(HostKeys.gateways), .key(HostKeys.domain), .key(HostKeys.entrance))
            let found = Set(hosts.gateways.values.compactMap { hosts.entrance?.servers?[$0.node] })
            addresses.withLock { $0 = found.sorted() }
            try await findCertifiedName(hosts.pageName)
            try await removeGatewaysWithoutNodes(hosts.gateways)
            return .after(Self.checkInterval)
        }
    }

    private static func address(on host: String) throws -> HostAndPort {
        guard IPNetwork.isAddress(host) else {
            throw Failure(description: "--behind-doors: the node's address \(host) is a name; give --listen IP:PORT")
        }
        return HostAndPort(host: host, port: Self.usualPort)
    }

    private func read(_ ranges: KeyRange...) async throws -> HostState {
        let result = try await client.commit(Transaction().then(ranges.map { .get($0) }))
        var hosts = HostState()
        for kv in ranges.indices.flatMap({ result.get($0)?.kvs ?? [] }) {
            hosts.apply(kv.keyText, kv.value, at: kv.modRevision)
        }
        return hosts
    }

    private func announce(_ address: HostAndPort) async throws {
        guard let trust = try await client.trustState() else { throw TrustRefusal.notSecure }
        let recordKey = HostKeys.gateway(address.description)
        let secretKey = HostKeys.gatewayKeys(address.description)
        let hosts = try await read(.key(recordKey), .key(secretKey))
        let stored = hosts.secrets[secretKey].flatMap { try? GatewayKeys(json: $0) }
        let keys: GatewayKeys
        if let stored, stored.clusterAuthority == trust.authority, hosts.gateways[address.description]?.node == node {
            keys = stored
        } else {
            keys = try Self.makeKeys(for: address.host, clusterAuthority: trust.authority)
            let both = Transaction().then(.put(recordKey, PageGateway(node: node).json), .put(secretKey, keys.json))
            _ = try await client.commit(both, mayRepeat: true)
        }
        guard state.withLock({ $0.keys }) != keys else { return }
        try folder.write(keys.authority, to: folder.authorityFile)
        try folder.write(keys.certificate.pem, to: folder.keyPairFile)
        state.withLock { $0.keys = keys }
    }

    /// The cluster's authority would not do: it also signs for workers and components, which must pass for neither side.
    private static func makeKeys(for host: String, clusterAuthority: String) throws -> GatewayKeys {
        let now = Date()
        let authority = try Authority(named: "megam gateway", at: now)
        let key = try PrivateKey()
        // Only a certificate with an identity can be a client's. Nothing but this gateway trusts it.
        let leaf = try authority.issue(
            for: key.publicKey, identity: .person(name: "doors", id: key.publicKey.id),
            hosts: CertifiedHost.list([host]),
            lifetime: authority.certificate.validity.upperBound.timeIntervalSince(now), at: now)
        return GatewayKeys(
            authority: authority.certificate.pem, certificate: IngressCertificate(chain: leaf.pem, key: key.pem),
            clusterAuthority: clusterAuthority)
    }

    private func findCertifiedName(_ name: String?) async throws {
        var source: CertificateFacts.Source?
        if let name { source = try await read(.key(HostKeys.name(name))).hosts[name]?.served?.source }
        state.withLock { $0.certifiedName = source == .acme || source == .own ? name : nil }
    }

    private func removeGatewaysWithoutNodes(_ gateways: [String: PageGateway]) async throws {
        for (address, gateway) in gateways where gateway.node != node {
            guard try await client.get(.key(Keys.node(gateway.node))).first == nil else { continue }
            let keys = [HostKeys.gateway(address), HostKeys.gatewayKeys(address)]
            _ = try await client.commit(Transaction().then(keys.map { .delete(.key($0)) }), mayRepeat: true)
        }
    }
}
