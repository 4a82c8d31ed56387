import CloudModel
import ClusterPlanning
import EtcdClient
import LaunchModel
import Operations
import PoolPlanning
import Provisioners

/// A cloud as people see it.
package struct CloudSummary: Codable, Sendable {
    package var cloud: Cloud
    /// false: the engine takes the credentials from its own environment.
    package var hasCredentials: Bool
    package var pools: [String] = []
    package var machines = 0

    package init(_ cloud: Cloud, hasCredentials: Bool) {
        self.cloud = cloud
        self.hasCredentials = hasCredentials
    }
}

/// A cloud that has just accepted the credentials.
package struct CheckedCloud: Codable, Sendable {
    package var cloud: Cloud
    package var facts: CloudFacts
    package var warnings: [String]

    package init(_ cloud: Cloud, _ facts: CloudFacts, warnings: [String] = []) {
        self.cloud = cloud
        self.facts = facts
        self.warnings = (facts.warnings ?? []) + warnings
    }
}

extension CloudStore {
    private static let openWarning =
        "an open cluster stores no credentials; give megamd and megam-gateway the variables or files that the "
        + "cloud's own tools read, or run gulpctl secure and add the cloud again"

    package func clouds() async throws -> [CloudSummary] {
        let records = try await store.inventory(CloudView.ranges).cloud
        var keysOnly = GetOptions()
        keysOnly.keysOnly = true
        let stored = Set(try await client.get(.prefix(CloudKeys.credentials), options: keysOnly).kvs.map(\.keyText))
        return records.clouds.sorted { $0.key < $1.key }.map { name, cloud in
            var summary = CloudSummary(cloud, hasCredentials: stored.contains(CloudKeys.credentials(name)))
            summary.pools = records.poolNames(in: name)
            summary.machines = records.machineNames(in: name).count
            return summary
        }
    }

    package func addCloud(_ name: String, _ definition: CloudDefinition) async throws -> CheckedCloud {
        let (given, credentials) = try definition.checked(as: name)
        try given.requireKnownNames(credentials)
        let isSecure = try await storesCredentials()
        let usesEnvironment = !isSecure && credentials.values.isEmpty
        let former = try await store.inventory([.prefix(CloudKeys.clouds)]).cloud.clouds[name]
        let wanted = try credentials.explaining(name) {
            try Provisioners.replacing(former, by: given, credentials: credentials, isServer: isServer)
        }
        let connection = try await connect(to: wanted, credentials: usesEnvironment ? nil : credentials)
        let facts = try await connection.call { try await $0.check() }
        var cloud = connection.cloud
        cloud.account = facts.account
        _ = try await owner()
        while true {
            let inventory = try await store.inventory(CloudView.ranges)
            let records = inventory.cloud
            guard records.clouds[name] != nil || records.clouds.count < CloudLimits.clouds else {
                throw OperationError(
                    .refused, "a cluster has at most \(CloudLimits.clouds) clouds; remove one first",
                    cause: .init(.limitReached, .cloud, limit: CloudLimits.clouds))
            }
            let differences = records.clouds[name].map(cloud.differences) ?? []
            var watched: [KeyRange] = [.prefix(CloudKeys.clouds)]
            if !differences.isEmpty {
                try await requireSamePlace(connection, differences, records)
                // The cloud has no machine, so its account or region may change. Fail the transaction if a machine is
                // created meanwhile, because that machine would be in the former account or region.
                if records.machineNames(in: name).isEmpty { watched.append(.prefix(CloudKeys.machines)) }
            }
            var write = unchanged(watched, since: inventory).then(.put(CloudKeys.cloud(name), cloud.json))
            if isSecure { write = write.then(.put(CloudKeys.credentials(name), credentials.json)) }
            guard try await client.change(write, mayRepeat: true).succeeded else { continue }
            var warnings = isSecure || credentials.values.isEmpty ? [] : [Self.openWarning]
            let pools = records.poolNames(in: name)
            if differences.contains(where: { !["allow-from", "routes-from"].contains($0) }), !pools.isEmpty {
                warnings.append(
                    "this has changed \(some(differences)); see that the images and zones of \(some(pools)) still fit")
            }
            return CheckedCloud(cloud, facts, warnings: warnings)
        }
    }

    /// In another account or region the engine would take every machine for gone, and leave it running for ever.
    private func requireSamePlace(_ connection: CloudConnection, _ differences: [String], _ records: CloudView)
        async throws
    {
        let name = connection.cloud.name
        let machines = Set(records.machineNames(in: name))
        guard !machines.isEmpty else { return }
        let listed = try await connection.call { try await $0.list() }
        if listed.contains(where: { machines.contains($0.name) }) { return }
        throw OperationError(
            .refused,
            "\(name) has the machines \(some(machines.sorted())), and none of them is found after this change of "
                + "\(some(differences)); keep its account and settings, or add the other place under another name",
            cause: .init(.inUse, .cloud, name))
    }

    package func checkCloud(_ name: String) async throws -> CheckedCloud {
        let cloud = try await store.inventory([.prefix(CloudKeys.clouds)]).cloud.requireCloud(name)
        let facts = try await connect(to: cloud).call { try await $0.check() }
        var checked = CheckedCloud(cloud, facts)
        if let account = cloud.account, account != facts.account {
            checked.warnings.append("these credentials are of \(facts.account), but \(name) was added for \(account)")
        }
        return checked
    }

    package func removeCloud(_ name: String, skipsCloud: Bool) async throws -> CloudSummary {
        while true {
            let inventory = try await store.inventory(CloudView.ranges)
            let cloud = try inventory.cloud.requireCloud(name)
            try await requireUnused(name, inventory.cloud)
            if !skipsCloud { try await cleanUp(cloud) }
            let removal = unchanged([.key(CloudKeys.cloud(name)), .prefix(CloudKeys.pools)], since: inventory)
                .then(.delete(.key(CloudKeys.cloud(name))), .delete(.key(CloudKeys.credentials(name))))
            if try await client.change(removal).succeeded { return CloudSummary(cloud, hasCredentials: false) }
        }
    }

    private func requireUnused(_ name: String, _ records: CloudView) async throws {
        let pools = records.poolNames(in: name)
        guard pools.isEmpty else {
            throw OperationError(
                .refused, "\(name) is used by the pools \(some(pools)); megam pools rm removes them",
                cause: .init(.inUse, .pool, pools.first))
        }
        let machines = records.machineNames(in: name)
        guard machines.isEmpty else {
            throw OperationError(
                .refused, "\(name) still has the machines \(some(machines)); megam machines says why",
                cause: .init(.inUse, .machine, machines.first))
        }
        let clusters = try await client.get(.prefix(CloudKeys.clusterRecords)).kvs
            .compactMap { try? ClusterRecord(json: $0.value) }
        if let cluster = clusters.first(where: { $0.cloud.name == name && $0.step != .failed }) {
            throw OperationError(
                .refused, "\(cluster) is in \(name); megam clusters destroy --platform deletes it",
                cause: .init(.inUse, .cluster, cluster.name))
        }
    }

    /// Two names may stand for one account, so the other's machines and their firewall rules must stay.
    private func cleanUp(_ cloud: Cloud) async throws {
        let left: [String]
        do {
            let connection = try await connect(to: cloud)
            let listed = try await connection.call { try await $0.list() }.filter { $0.state != .gone }
            let known = try await store.inventory([.prefix(CloudKeys.machines)]).cloud.machines
            left = listed.map(\.name).filter { known[$0] == nil }.sorted()
            if listed.isEmpty { try await connection.call { try await $0.cleanUp() } }
        } catch var error as OperationError {
            error.description += "; --force removes it without calling the cloud"
            throw error
        }
        guard left.isEmpty else {
            throw OperationError(
                .refused,
                "\(cloud.name) still runs \(some(left)), of which this cluster has no record; delete them in the "
                    + "cloud's console, or leave them running by --force",
                cause: .init(.inUse, .machine, left.first))
        }
    }
}

extension Cloud {
    /// Names the account and the settings in which two clouds differ.
    func differences(from other: Cloud) -> [String] {
        let names = Set(settings.keys).union(other.settings.keys).filter { settings[$0] != other.settings[$0] }
        return (kind == other.kind ? [] : ["kind"]) + (account == other.account ? [] : ["account"]) + names.sorted()
    }

    /// A driver ignores unknown names, so a misspelt one would have no effect.
    fileprivate func requireKnownNames(_ credentials: CloudCredentials) throws {
        let known = CloudKindSummary(kind).settings.map(\.name)
        let names = (Array(settings.keys) + Array(credentials.values.keys)).sorted()
        guard kind != .command, let unknown = names.first(where: { !known.contains($0) }) else { return }
        let missing = OperationError.missing(
            "\(kind.rawValue) has no setting", unknown, among: known,
            otherwise: "its settings are \(known.joined(separator: ", "))")
        throw OperationError.field("settings", missing.description)
    }
}

extension CloudView {
    func poolNames(in cloud: String) -> [String] { pools.filter { $0.value.cloud == cloud }.keys.sorted() }
    func machineNames(in cloud: String) -> [String] { machines.filter { $0.value.cloud == cloud }.keys.sorted() }
}
