import CloudModel
import EtcdClient
import LaunchModel
import Operations
import PoolPlanning
import Trust

/// Reads and changes clouds, pools and machines in the store, on behalf of one admin.
package struct CloudStore: CloudAccess {
    /// A driver needs these to find programs, proxies, authorities and the metadata service. None is a credential.
    private static let harmlessVariables: Set = [
        "PATH", "LANG", "TMPDIR", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR",
        "AWS_EC2_METADATA_DISABLED", "AWS_EC2_METADATA_SERVICE_ENDPOINT",
    ]

    let store: LaunchStore
    let environment: [String: String]
    let isServer: Bool

    /// - Parameter isServer: the environment is not the caller's, so only an open cluster takes credentials from it.
    package init(_ store: LaunchStore, environment: [String: String], isServer: Bool = false) {
        self.store = store
        self.environment = environment
        self.isServer = isServer
    }

    var client: EtcdClient { store.client }

    /// Returns the cluster's id at its clouds, and stores one if it has none.
    package func owner(proposing proposal: CloudOwner? = nil) async throws -> CloudOwner {
        let identity = try await store.inventory([.key(Keys.cluster)]).cluster
        let proposal = proposal ?? CloudOwner(of: identity)
        let write = Transaction.if(.isAbsent(CloudKeys.owner))
            .then(.put(CloudKeys.owner, proposal.json)).else(.get(.key(CloudKeys.owner)))
        let result = try await client.change(write, mayRepeat: true)
        guard !result.succeeded, let stored = result.get(0)?.first else { return proposal }
        return try decode(stored)
    }

    /// Whether credentials are stored. Only a cluster that has finished `gulpctl secure` is sure to seal them.
    package func storesCredentials() async throws -> Bool { try await client.trustState()?.stage == .secure }

    /// Makes the driver of a stored cloud.
    package func connect(to cloud: Cloud) async throws -> CloudConnection {
        let stored = try await client.get(.key(CloudKeys.credentials(cloud.name))).first
        return try await connect(to: cloud, credentials: stored.map { try decode($0) })
    }

    /// - Parameter credentials: nil for those of the environment.
    func connect(to cloud: Cloud, credentials: CloudCredentials?) async throws -> CloudConnection {
        var environment = environment
        if isServer, try await storesCredentials() {
            guard credentials != nil else {
                throw OperationError(
                    .refused,
                    "\(cloud.name) was added while the cluster was open, so it has no credentials; add it again",
                    cause: .init(.conflict, .cloud, cloud.name))
            }
            environment = environment.filter { Self.harmlessVariables.contains($0.key.uppercased()) }
        }
        // A cluster without a stored owner id has nothing in the cloud. A random id matches nothing either, so it can be
        // used instead.
        let owner: CloudOwner? = try await client.get(.key(CloudKeys.owner)).first.map { try decode($0) }
        return try CloudConnection(cloud, credentials: credentials, owner: owner ?? .drawn(), environment: environment)
    }

    /// The error leaves out the decoder's words, which may quote a credential.
    func decode<Value: Record>(_ stored: KeyValue) throws -> Value {
        guard let value = try? Value(json: stored.value) else {
            throw OperationError(
                .refused, "the record \(stored.keyText) cannot be read; repair or delete it with gulpctl",
                cause: .init(.unreadable))
        }
        return value
    }

    /// Holds while nothing in these ranges was written after an inventory was read.
    func unchanged(_ ranges: [KeyRange], since inventory: Inventory) -> Transaction {
        .if(ranges.map { .modRevision($0, .less, inventory.revision + 1) })
    }
}

extension CloudView {
    func requireCloud(_ name: String) throws -> Cloud {
        if let cloud = clouds[name] { return cloud }
        let hint = clouds.isEmpty ? "megam clouds add adds one" : "there are \(some(clouds.keys.sorted()))"
        throw OperationError.missing(
            "there is no cloud", name, as: .cloud, among: clouds.keys.sorted(), otherwise: hint)
    }

    func requirePool(_ name: String) throws -> Pool {
        if let pool = pools[name] { return pool }
        throw OperationError.missing(
            "there is no pool", name, as: .pool, among: pools.keys.sorted(), otherwise: "megam pools lists them")
    }

    func requireMachine(_ name: String) throws -> PoolMachine {
        if let machine = machines[name] { return machine }
        throw OperationError.missing(
            "there is no machine", name, as: .machine, among: machines.keys.sorted(),
            otherwise: "megam machines lists those that the engine has made, and megam nodes your own")
    }
}
