import CloudModel
import ClusterPlanning
import EtcdClient
import IngressModel
import LaunchModel
import MachineBoot
import Operations
import Provisioners
import Trust

/// The store of a new cluster, as its creator reaches it through `megam` on the first machine.
package struct NewCluster: Sendable {
    let client: EtcdClient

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
        if let bucket = handover.bucket { try await use(bucket) }
        let isRestore = handover.isRestore == true
        let pools = isRestore ? try await restoredPools(of: handover) : handover.pools
        let settings = try await settings(of: handover.order, by: handover.caller, isRestore: isRestore)
        let change = Transaction.if(.isAbsent(isRestore ? CloudKeys.cloud(cloud) : CloudKeys.owner))
            .then(.put(CloudKeys.owner, handover.owner.json), .put(CloudKeys.cloud(cloud), handover.cloud.json))
            .then(.put(CloudKeys.credentials(cloud), handover.credentials.json))
            .then(.put(CloudKeys.machine(founder.name), founder.json))
            .then(pools.map { .put(CloudKeys.pool($0.name), $0.json) })
            .then(settings)
            .then(handover.address.map { [.put(CloudKeys.address, $0.json)] } ?? [])
            .then(handover.creatorKey.map { [.put(CloudKeys.creatorKey, AuthorizedKeys(lines: [$0]).json)] } ?? [])
            .else(.get(.key(CloudKeys.owner)))
        let answer = try await client.commit(change)
        if !answer.succeeded, try answer.get(0)?.first.map({ try CloudOwner(json: $0.value) }) != handover.owner {
            throw OperationError(.refused, "this cluster has another creator")
        }
        return try await report()
    }

    func settings(of order: ClusterOrder?, by caller: String?, isRestore: Bool) async throws -> [Transaction.Operation]
    {
        // The creator is root on every machine anyway. Without `metadata`, no application reaches the cloud's role.
        let rules = (Keys.rules(of: Ownership.standard), OrganisationRules(permissions: [.containerEngine]).json)
        var values = isRestore ? [] : [rules]
        // Network isolation is off by default in a restored cluster, because its applications may depend on each other's
        // ports.
        var network =
            try await client.get(.key(Keys.network)).first.map { try NetworkSettings(json: $0.value) }
            ?? NetworkSettings(walls: isRestore ? .off : .on)
        if order?.privateNetwork == true { network.privateNetwork = .on }
        values.append((Keys.network, network.json))
        // A restore, like an upgrade, opens nothing that was closed.
        var names =
            try await client.get(.key(HostKeys.domain)).first.map { try DomainSettings(json: $0.value) }
            ?? DomainSettings()
        let ipv6 = names.ipv6 ?? (isRestore ? nil : true)
        if let domain = order?.domain { names = DomainSettings(domain: domain) }
        names.ipv6 = ipv6
        if names != DomainSettings() { values.append((HostKeys.domain, names.json)) }
        if var acme = try order?.acmeSettings() {
            acme.agreedBy = caller
            values.append((HostKeys.acme, acme.json))
        }
        // A restored cluster keeps the key that it knew.
        if let key = order?.releaseKey, try await client.get(.key(ReleaseKey.key)).first == nil {
            values.append((ReleaseKey.key, ReleaseKey(fingerprint: key).json))
        }
        return values.map { .put($0, $1) }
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
        report.domain = try await client.get(.key(HostKeys.domain)).first.flatMap {
            try DomainSettings(json: $0.value).domain
        }
        report.hasAcme = try await client.get(.key(HostKeys.acme)).first != nil
        let entrance = try await entrance()
        report.machines = entrance?.servers == nil ? try await describe(machines) : try await liveServers()
        report.addresses = entrance?.addresses
        if entrance?.servers != nil {
            report.tunnelProblems = try await LaunchStore(client: client).network().tunnelProblems
            let further = try await LaunchStore(client: client).inventory(Inventory.ingressRanges).outerIPv6Addresses
            report.ipv6Addresses = further.isEmpty ? nil : further
        }
        return report
    }

    private func describe(_ machines: [PoolMachine]) async throws -> [KnownMachine] {
        let stored = try await client.get(.prefix(Keys.nodes)).kvs
        let nodes = Dictionary(stored.map { ($0.keyText, $0.value) }) { first, _ in first }
        return machines.compactMap { machine in
            guard let address = machine.address else { return nil }
            let node = nodes[Keys.node(machine.name)].flatMap { try? NodeRecord(json: $0) }
            var known = KnownMachine(name: machine.name, address: address, isVoter: machine.template.mayVote)
            // A worker writes its own record, and must not be able to swell the report.
            known.hostKey = node?.sshHostKey?.printable(limit: 100)
            known.runsContainers = node.map { $0.features?.contains(Feature.containers.rawValue) == true }
            return known
        }
    }

    /// Keeps the engines from making machines, while the creator deletes them.
    ///
    /// - Returns: the id under which the cluster has made its machines.
    package func standDown() async throws -> CloudOwner? {
        // Stop the offsite backups first. A backup of the half-deleted cluster would become the newest one in the bucket.
        try await client.delete(.key(OffsiteStatus.key))
        let prefixes = [CloudKeys.pools, CloudKeys.clouds, CloudKeys.credentials]
        _ = try await client.commit(Transaction().then(prefixes.map { .delete(.prefix($0)) }))
        return try await client.get(.key(CloudKeys.owner)).first.map { try CloudOwner(json: $0.value) }
    }
}
