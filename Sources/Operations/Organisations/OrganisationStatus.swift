import EtcdClient
import IngressModel
import LaunchModel
import Scheduler

/// An organisation's permissions, quota and usage.
public struct OrganisationStatus: Codable, Sendable {
    /// An assembly's part of the usage.
    public struct Share: Codable, Sendable {
        public var assembly: String
        public var usage: Usage
        /// The number of its routes; nil from release 0.3.
        public var routes: Int?
        /// The permissions that its instances need and the organisation lacks, so that they get no new run.
        public var lacks: [String]
    }

    public var name: String
    /// Whether the cluster is secure. Permissions count only then.
    public var needsPermissions: Bool
    public var permissions: [String]
    public var quota: Quota
    public var usage: Usage
    /// The number of its routes; nil from release 0.3.
    public var routes: Int?
    /// The assemblies that use a part of the quota, by name.
    public var assemblies: [Share]
    /// The usage of its trial copies, which give way to its assemblies and are no part of ``usage``; nil without any.
    public var trials: Usage?

    /// - Parameter inventory: it has all assignments, with their reports and their assemblies' organisations.
    init(_ name: String, in inventory: Inventory, _ dryRun: DryRun) {
        let rules = inventory.rules[name]?.value ?? OrganisationRules()
        self.name = name
        needsPermissions = inventory.admissions.isEnforced
        permissions = rules.permissions.all.map(\.rawValue)
        quota = rules.quota
        routes = inventory.hosts.routeCount(of: name)
        assemblies = dryRun.usage(of: name).inOrder.map { assembly, usage in
            let instances = dryRun.view.assemblies[assembly]?.assignments.keys.sorted() ?? []
            let needed = instances.flatMap(dryRun.assignedInstances).filter { !$0.isCompleted }
                .flatMap { $0.component.neededPermissions(assembly: assembly) }.map(\.permission)
            let lacking = Permissions(needed.filter { !rules.permissions.allows($0) })
            let routes = inventory.hosts.claims[assembly]?.addresses.count ?? 0
            return Share(assembly: assembly, usage: usage, routes: routes, lacks: lacking.all.map(\.rawValue))
        }
        usage = assemblies.reduce(Usage()) { $0 + $1.usage }
    }
}

extension LaunchStore {
    /// Describes an organisation. The store does not know whether it exists.
    public func organisation(_ name: String) async throws -> OrganisationStatus {
        try Self.requireOrganisationName(name)
        let inventory = try await usageInventory(of: name)
        var status = OrganisationStatus(name, in: inventory, inventory.dryRun)
        status.trials = try await trialUsage(of: name)
        return status
    }

    /// Returns the share of an organisation's quota that trial copies take now; nil if it has none.
    package func trialUsage(of organisation: String) async throws -> Usage? {
        var total: Usage?
        for key in try await client.get(.prefix(Keys.trials)).kvs {
            guard let trial = try? Trial(json: key.value), trial.holdsCapacity else { continue }
            for copy in trial.copies where copy.organisation == organisation { total = (total ?? Usage()) + copy.usage }
        }
        return total
    }

    package static func requireOrganisationName(_ name: String) throws(OperationError) {
        if let complaint = Names.complaint(about: name) { throw OperationError(.invalid, "organisation: \(complaint)") }
    }

    /// Reads an organisation's rules, and the records from which its usage follows.
    func usageInventory(of name: String) async throws -> Inventory {
        var inventory = try await inventory(
            [.key(Keys.rules(of: name)), .prefix(Keys.agents), .prefix(Keys.reports), .prefix(HostKeys.claims)])
        try await addOwnerships(to: &inventory)
        return inventory
    }

    /// Reads the organisation of each assembly that has an assignment.
    func addOwnerships(to inventory: inout Inventory) async throws {
        let names = Set(inventory.assignments.keys.map(\.instance.assembly)).subtracting(inventory.organisations.keys)
        let keys = names.sorted().map(Keys.organisation)
        // A transaction has at most 128 operations.
        for start in stride(from: 0, to: keys.count, by: 100) {
            let batch = keys[start...].prefix(100)
            let read = try await client.commit(Transaction().then(batch.map { .get(.key($0)) }))
            inventory.add((0..<batch.count).compactMap { read.get($0)?.first })
        }
    }
}
