import CloudModel
import EtcdClient
import LaunchModel
import Operations
import PoolPlanning

/// The result of `megam pools set`.
package struct ChangedPool: Codable, Sendable {
    package var pool: Pool
    package var isNew: Bool
    /// The machines that the engine will replace, because they differ from the pool's template.
    package var replaces: [String]
    package var warnings: [String]
}

extension CloudStore {
    package func pools() async throws -> [PoolSummary] {
        PoolSummary.all(in: try await store.inventory(CloudView.ranges).cloud)
    }

    package func pool(_ name: String) async throws -> PoolDetail { try PoolDetail(name, in: await fleet()) }

    package func setPool(_ name: String, _ change: PoolChange, isDryRun: Bool = false) async throws -> ChangedPool {
        try requireName(name, of: "pool")
        let key = CloudKeys.pool(name)
        while true {
            let (inventory, keys) = try await store.inventoryAndKeys(CloudView.ranges + Inventory.engineRanges)
            let records = inventory.cloud
            let old = records.pools[name]
            var pool = try records.draft(name, change)
            try await resolve(&pool, change, after: old, in: records.requireCloud(pool.cloud))
            let movesData = change.withData ?? (pool.template == old?.template && old?.movesData == true)
            pool.movesData = movesData ? true : nil
            if !isDryRun {
                let stored = keys.first { $0.keyText == key }
                let write = unchanged([.prefix(CloudKeys.pools), .key(CloudKeys.cloud(pool.cloud))], since: inventory)
                    .and([.exists(CloudKeys.cloud(pool.cloud))])
                    .then(.put(key, pool.json(keepingUnknownFieldsOf: stored?.value)))
                guard try await client.change(write, mayRepeat: true).succeeded else { continue }
            }
            return ChangedPool(pool, isNew: old == nil, in: inventory)
        }
    }

    /// Checks size, image and zones at the cloud. Other changes make no call, so they work while the cloud is away.
    private func resolve(_ pool: inout Pool, _ change: PoolChange, after old: Pool?, in cloud: Cloud) async throws {
        let isNewCloud = old?.cloud != cloud.name
        let isNewSize = isNewCloud || change.size ?? pool.template.size != pool.template.size
        let isNewImage = change.image ?? pool.template.image != pool.template.image
        guard isNewSize || isNewImage || pool.zones != old?.zones else { return }
        let connection = try await connect(to: cloud)
        let facts = try await connection.call { try await $0.check() }
        if let zone = pool.zones.first(where: { !facts.zones.contains($0) }) {
            let hint = facts.zones.isEmpty ? "it has no zones" : "it has \(facts.zones.joined(separator: ", "))"
            var error = OperationError.missing(
                "\(cloud.name) has no zone", String(zone.prefix(100)), among: facts.zones, otherwise: hint)
            let suggestion = error.cause.suggestion
            error.kind = .invalid
            error.cause = OperationError(CloudError(.unknownZone), of: cloud.name).cause
            error.cause.suggestion = suggestion
            throw error
        }
        guard isNewSize || isNewImage else { return }
        guard let size = change.size ?? (isNewCloud ? facts.defaultSize : pool.template.size) else {
            throw OperationError.field("size", "is missing; name one of the machine types of \(cloud.name)")
        }
        // A kept image is looked up again, because it may not suit the new size.
        var image = change.image ?? (isNewCloud ? PoolChange.standard : pool.template.image)
        pool.template.size = size
        pool.capacity = try await connection.call { try await $0.capacity(ofSize: size) }
        pool.architecture = try await connection.call { try await $0.architecture(ofSize: size) }
        if isNewCloud || isNewImage { pool.hasDefaultImage = image == PoolChange.standard ? true : nil }
        // Not every driver knows an image's architecture, so the default for another CPU must not be kept.
        if pool.hasDefaultImage == true, pool.architecture != old?.architecture { image = PoolChange.standard }
        pool.template.image = try await connection.call { [image, isDefault = pool.hasDefaultImage == true] driver in
            do {
                return try await driver.image(named: image == PoolChange.standard ? nil : image, forSize: size)
            } catch let error as CloudError where error.kind == .unknownImage && isDefault {
                return try await driver.image(named: nil, forSize: size)
            }
        }
    }

    package func removePool(_ name: String) async throws -> PoolDetail {
        let detail = try await pool(name)
        let keys = [CloudKeys.pool(name), CloudKeys.status(name)]
        _ = try await client.change(Transaction().then(keys.map { .delete(.key($0)) }))
        return detail
    }
}

extension CloudView {
    /// Returns the changed pool. Its size, image and capacity are still the old ones, or empty.
    func draft(_ name: String, _ change: PoolChange) throws -> Pool {
        let old = pools[name]
        guard old != nil || pools.count < CloudLimits.pools else {
            throw OperationError(
                .refused, "a cluster has at most \(CloudLimits.pools) pools; remove one first",
                cause: .init(.limitReached, .pool, limit: CloudLimits.pools))
        }
        guard let cloud = change.cloud ?? old?.cloud ?? (clouds.count == 1 ? clouds.keys.first : nil) else {
            let hint = clouds.isEmpty ? "megam clouds add adds one" : "there are \(some(clouds.keys.sorted()))"
            throw OperationError.field("cloud", "is missing; \(hint)")
        }
        _ = try requireCloud(cloud)
        if let other = machines.values.first(where: { $0.pool == name && $0.cloud != cloud }) {
            throw OperationError(
                .refused, "\(name) has machines in \(other.cloud); set a pool of another name for \(cloud)",
                cause: .init(.inUse, .pool, name))
        }
        // A misspelt name of an existing pool must not start machines.
        guard old != nil || change.maximum != nil else {
            let hint = "a new one needs --maximum"
            var error = OperationError.missing("there is no pool", name, among: pools.keys.sorted(), otherwise: hint)
            if error.cause.suggestion != nil { error.description += " Otherwise \(hint)" }
            throw OperationError.field("maximum", error.description)
        }
        var empty = MachineTemplate(size: "", image: "")
        empty.diskBytes = MachineTemplate.standardDiskBytes
        var pool = old ?? Pool(name: name, cloud: cloud, minimum: 0, maximum: 0, template: empty, capacity: Resources())
        pool.cloud = cloud
        if let old { pool.generation = old.generation &+ 1 }
        try change.apply(to: &pool)
        return pool
    }
}

extension ChangedPool {
    fileprivate init(_ pool: Pool, isNew: Bool, in inventory: Inventory) {
        let staying = inventory.cloud.machines.values.filter {
            $0.pool == pool.name && [.requested, .booting, .ready].contains($0.state)
        }
        let outdated = staying.filter { $0.template != pool.template && !$0.holdsAccounts }
        self.init(pool: pool, isNew: isNew, replaces: outdated.map(\.name).sorted(), warnings: [])
        if staying.count > pool.maximum {
            warnings.append(
                "\(pool.name) has \(staying.count) machines, so the engine drains and deletes "
                    + "\(staying.count - pool.maximum); a machine with a volume or with backups stays")
        }
        if pool.template.labels[NodeRecord.doorLabel] == "true", pool.template.isPublic != true {
            warnings.append(
                "the cloud's firewall opens no port on these ingress nodes; --public replaces them by public ones")
        }
        if let warning = inventory.engineWarning { warnings.append(warning) }
    }
}
