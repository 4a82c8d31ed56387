import CloudModel
import ClusterPlanning
import EtcdClient
import LaunchModel
import MachineBoot
import Operations
import Provisioners
import Refusals
import Trust

/// # ClusterOperations: the clusters that a platform creates, as its admins order and read them
///
/// These calls only write records. The leading engine carries them out.
package struct ClusterRegister: Sendable {
    private let client: EtcdClient

    package init(client: EtcdClient) { self.client = client }

    package func list() async throws -> [ClusterRecord] {
        try await client.get(.prefix(CloudKeys.clusterRecords)).kvs.map { try ClusterRecord(json: $0.value) }
    }

    package func read(_ name: String) async throws -> ClusterRecord { try await require(name).record }

    /// Asks the cloud for a cluster's machines.
    package func machines(of name: String, environment: [String: String]) async throws -> [CloudMachine] {
        let record = try await read(name)
        if record.plan == nil || record.step == .failed { return [] }
        let credentials = try await client.get(.key(CloudKeys.credentials(record.cloud.name))).first
            .map { try CloudCredentials(json: $0.value) }
        do {
            return try await Provisioners.provisioner(
                for: record.cloud, credentials: credentials ?? CloudCredentials(), owner: record.owner,
                environment: environment
            ).list().filter { $0.state != .gone }
        } catch { throw OperationError(.refused, error.description) }
    }

    /// Orders a cluster. The same order again changes nothing, unless the first has failed.
    package func create(_ given: ClusterOrder, caller: String) async throws -> ClusterRecord {
        guard try await client.trustState()?.stage.sealsValues == true else {
            throw OperationError(
                .refused,
                "an open platform cannot keep the keys of a cluster; run megam clusters create without --platform, "
                    + "or convert the platform by gulpctl secure")
        }
        var order = given
        // Named packages must by default be signed by the platform's release key. The engine's own packages are exempt: they
        // have no signature file, but the platform runs them already.
        if order.packages != nil, order.releaseKey == nil, order.allowUntrusted != true,
            let stored = try await client.get(.key(ReleaseKey.key)).first
        {
            order.releaseKey = try ReleaseKey(json: stored.value).fingerprint
        }
        // This throws if the settings for ACME are invalid.
        _ = try order.acmeSettings()
        let (key, cloudKey) = (CloudKeys.clusterRecords + order.name, CloudKeys.cloud(order.cloud))
        while true {
            let former = try await find(order.name)
            if let record = former?.record, record.step != .failed {
                if let refusal = record.refusal(of: order) {
                    throw OperationError(.refused, refusal, cause: .init(.nameTaken, .cluster, order.name))
                }
                return record
            }
            guard let cloud = try await client.get(.key(cloudKey)).first else {
                throw OperationError(
                    .notFound, "there is no cloud \(order.cloud); megam clouds lists them",
                    cause: .init(.notFound, .cloud, order.cloud))
            }
            let record = ClusterRecord(
                order, in: try Cloud(json: cloud.value), caller: caller, at: .now,
                random: (.random(in: 0 ... .max), .random(in: 0 ... .max)))
            let unchanged = Transaction.if(
                .modRevision(.key(key), .equal, former?.revision ?? 0),
                .modRevision(.key(cloudKey), .equal, cloud.modRevision))
            // Rewrite the cloud's key unchanged. A concurrent removal of the cloud, which has just found no cluster in it,
            // then fails its comparison of revisions.
            let change = unchanged.then(.put(key, record.json), .put(cloudKey, cloud.value))
            if try await client.commit(change).succeeded { return record }
        }
    }

    /// Orders the destruction.
    ///
    /// - Parameter forgetting: deletes only the record, and leaves the machines alone.
    package func destroy(_ name: String, forgetting: Bool) async throws -> ClusterRecord {
        let key = CloudKeys.clusterRecords + name
        while true {
            var (record, revision) = try await require(name)
            record.orderDestruction()
            if forgetting { record.step = .destroyed }
            let change = Transaction.if(.modRevision(.key(key), .equal, revision))
                .then(record.step == .destroyed ? .delete(.key(key)) : .put(key, record.json))
            if try await client.commit(change).succeeded { return record }
        }
    }

    private func find(_ name: String) async throws -> (record: ClusterRecord, revision: Int64)? {
        let stored = try await client.get(.key(CloudKeys.clusterRecords + name)).first
        return try stored.map { (try ClusterRecord(json: $0.value), $0.modRevision) }
    }

    private func require(_ name: String) async throws -> (record: ClusterRecord, revision: Int64) {
        if let found = try await find(name) { return found }
        throw OperationError(
            .notFound, "there is no cluster \(name); megam clusters list --platform shows them",
            cause: .init(.notFound, .cluster, name))
    }
}
