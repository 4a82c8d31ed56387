import CloudModel
import ClusterPlanning
import EtcdClient
import LaunchModel
import Operations
import Provisioners
import Sealing
import Trust

/// The store of a new cluster, as its creator reaches it through `megam` on the first machine.
package struct NewCluster: Sendable {
    private let client: EtcdClient

    package init(client: EtcdClient) { self.client = client }

    /// Stores all records in one transaction, and only once. If this machine cannot use the cloud, the report says why.
    package func takeOver(_ handover: Handover, environment: [String: String]) async throws -> GrowthReport {
        guard try await client.trustState()?.stage.sealsValues == true else {
            throw OperationError(.refused, "an open cluster stores no credentials of a cloud")
        }
        do throws(CloudError) {
            _ = try await Provisioners.provisioner(
                for: handover.cloud, credentials: handover.credentials, owner: handover.owner, environment: environment
            ).check()
        } catch {
            var report = GrowthReport()
            report.status.problem = error
            return report
        }
        var founder = handover.founder
        founder.since = .now
        let cloud = handover.cloud.name
        let change = Transaction.if(.isAbsent(CloudKeys.owner))
            .then(.put(CloudKeys.owner, handover.owner.json), .put(CloudKeys.cloud(cloud), handover.cloud.json))
            .then(.put(CloudKeys.credentials(cloud), handover.credentials.json))
            .then(.put(CloudKeys.machine(founder.name), founder.json))
            .then(handover.pools.map { .put(CloudKeys.pool($0.name), $0.json) })
            .else(.get(.key(CloudKeys.owner)))
        let answer = try await client.commit(change)
        if !answer.succeeded, try answer.get(0)?.first.map({ try CloudOwner(json: $0.value) }) != handover.owner {
            throw OperationError(.refused, "this cluster has another creator")
        }
        return try await report()
    }

    package func report() async throws -> GrowthReport {
        var counting = GetOptions()
        counting.countOnly = true
        var report = GrowthReport()
        let machines = try await client.get(.prefix(CloudKeys.machines)).kvs.map { try PoolMachine(json: $0.value) }
        report.readyMachines = machines.count { $0.pool == Handover.voters && $0.state == .ready }
        report.voters = try await client.members().count { !$0.isLearner }
        report.hasAssemblies = try await client.get(.prefix(Keys.assemblies), options: counting).count > 0
        if let status = try await client.get(.key(CloudKeys.status(Handover.voters))).first {
            report.status = try PoolStatus(json: status.value)
        }
        return report
    }

    /// Keeps the engines from making machines, while the creator deletes them.
    package func standDown() async throws {
        let prefixes = [CloudKeys.pools, CloudKeys.clouds, CloudKeys.credentials]
        _ = try await client.commit(Transaction().then(prefixes.map { .delete(.prefix($0)) }))
    }
}
