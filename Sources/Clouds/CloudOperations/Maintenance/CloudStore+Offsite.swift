import BackupBucket
import Certificates
import CloudModel
import EtcdClient
import LaunchModel
import Operations

extension CloudStore {
    package func offsite() async throws -> OffsiteReport {
        var news = OffsiteReport(status: try await client.get(.key(OffsiteStatus.key)).first.map { try decode($0) })
        var waiting: Set<VolumeRecord.ID> = []
        let inventory = try await store.inventory([Keys.agents, Keys.volumes, Keys.reports].map { .prefix($0) })
        for (slot, stored) in inventory.assignments {
            let component = stored.value.component
            guard component.backup?.holder == nil else { continue }
            let ids = component.backedUpVolumes(of: slot.instance).map {
                component.volumeID($0.name, of: slot.instance)
            }
            waiting.formUnion(ids.filter { inventory.volumes[slot.node]?[$0]?.backups?.seenSnapshots.isEmpty != false })
        }
        news.waitingVolumes = waiting.sorted().map(\.description)
        news.lacksAccounts = try await client.get(.key(OffsiteStatus.accountsKey)).first == nil
        news.unsavedVolumes = inventory.unsavedVolumes { $0.holder == nil }.map(\.description)
        return news
    }

    package func setOffsite(_ order: OffsiteOrder) async throws -> OffsiteReport {
        let given = BucketAccess(
            to: order.to, region: order.region, accessKey: order.accessKey, secretKey: order.secretKey)
        if let (field, fix) = given.mistake { throw OperationError.field(field, fix) }
        guard (60...7 * 86_400).contains(order.everySeconds ?? 60) else {
            throw OperationError.field("everySeconds", "give from a minute to a week")
        }
        let former = try await client.recoveryKit()
        let draft = former ?? RecoveryKit(recoveryKey: SecretKey.random().text)
        try await requireSealing()
        let access = try await Self.tried(given, key: draft.secret())
        let status = try await offsite().status
        var next = status.flatMap { $0.to == order.to ? $0 : nil } ?? OffsiteStatus(to: order.to, everySeconds: 0)
        next.everySeconds = order.everySeconds ?? status?.everySeconds ?? 3_600
        next.isAutomatic = status == nil ? true : status?.isAutomatic
        next.drillSeconds = status == nil ? TrialLimits.drillSeconds : status?.drillSeconds
        next.drillBytes = status?.drillBytes
        // Carry the request counters over, because a caller may still be waiting for the answer to an earlier request
        // number.
        next.drillsAsked = status?.drillsAsked
        next.drillsAnswered = status?.drillsAnswered
        next.asked = (status?.asked ?? 0) + 1
        let kit = try await changeKit(draft: draft, with: [.put(OffsiteStatus.key, next.json)]) { $0.bucket = access }
        var news = try await offsiteWithNewBackups()
        if former == nil { news.recoveryKey = kit.recoveryKey }
        return news
    }

    /// Returns the access with its region, if the keys can write there and no other cluster does.
    private static func tried(_ given: BucketAccess, key: SecretKey) async throws -> BucketAccess {
        do {
            let access = try await Bucket(given).located()
            try await Bucket(access).test(key: key)
            return access
        } catch let error as OffsiteError { throw OperationError(.refused, "\(given.to) cannot be used: \(error)") }
    }

    package func backUpOffsite() async throws -> OffsiteReport {
        OffsiteReport(status: try await changeStatus { $0.asked += 1 })
    }

    package func setAutomaticBackups(_ isOn: Bool) async throws -> OffsiteReport {
        try await changeStatus { $0.isAutomatic = isOn }
        return try await offsiteWithNewBackups()
    }

    /// The engine may not have passed the new backups on to the nodes yet.
    private func offsiteWithNewBackups() async throws -> OffsiteReport {
        // Ignore a failure, because this report may be the only chance to show the recovery key. The report still lists the
        // volumes that have no backup.
        let added = Set(((try? await store.addBackupsWithoutRestarts()) ?? []).map(\.description))
        var news = try await offsite()
        news.unsavedVolumes.removeAll(where: added.contains)
        news.waitingVolumes = added.union(news.waitingVolumes).sorted()
        return news
    }

    package func drillOffsite() async throws -> OffsiteReport {
        let status = try await changeStatus { $0.drillsAsked = ($0.drillsAsked ?? 0) + 1 }
        return OffsiteReport(status: status)
    }

    package func setDrills(_ schedule: DrillSchedule) async throws -> OffsiteReport {
        if let seconds = schedule.everySeconds, seconds < 60 || seconds > 365 * 86_400 {
            throw OperationError.field("everySeconds", "give from a minute to a year")
        }
        if let bytes = schedule.upToBytes, bytes < 1 || bytes > 1 << 50 {
            throw OperationError.field("upToBytes", "give from a byte to 1024 TiB")
        }
        try await changeStatus { status in
            status.drillSeconds = schedule.everySeconds
            if let bytes = schedule.upToBytes { status.drillBytes = bytes }
        }
        return try await offsite()
    }

    @discardableResult
    private func changeStatus(_ change: (inout OffsiteStatus) -> Void) async throws -> OffsiteStatus {
        if let status = try await client.changeOffsiteStatus(change) { return status }
        throw OperationError(.refused, "the cluster has no bucket; megam offsite set gives it one")
    }

    package func endOffsite() async throws -> OffsiteReport {
        let users = try await store.inventory([.prefix(Keys.agents)]).assignments.filter {
            $0.value.value.component.fieldInBucket != nil
        }
        if let instance = users.keys.map(\.instance).min() {
            throw OperationError(
                .refused, "\(instance) backs up there; give its `backup` or `archive` another `to` first, or none",
                cause: .init(.inUse, .instance, "\(instance)"))
        }
        if try await client.recoveryKit() != nil {
            try await changeKit(with: [.delete(.key(OffsiteStatus.key))]) { $0.bucket = nil }
        }
        return try await offsite()
    }

    package func recoveryKey() async throws -> String { try await changeKit { _ in }.recoveryKey }

    private func requireSealing() async throws {
        guard try await storesCredentials() else {
            throw OperationError(
                .refused, "an open cluster cannot keep a recovery key secret; convert it by gulpctl secure")
        }
    }

    /// Changes the kit, and makes it first if the cluster has none.
    @discardableResult
    func changeKit(
        draft: RecoveryKit? = nil, with others: [Transaction.Operation] = [], _ change: (inout RecoveryKit) -> Void
    )
        async throws -> RecoveryKit
    {
        try await requireSealing()
        while true {
            let stored = try await client.get(.key(RecoveryKit.key)).first
            let former: RecoveryKit? = try stored.map { try decode($0) }
            var kit = former ?? draft ?? RecoveryKit(recoveryKey: SecretKey.random().text)
            change(&kit)
            if kit == former, others.isEmpty { return kit }
            let write = Transaction.if(.modRevision(.key(RecoveryKit.key), .equal, stored?.modRevision ?? 0))
                .then([.put(RecoveryKit.key, kit.json(keepingUnknownFieldsOf: stored?.value))] + others)
            if try await client.change(write, mayRepeat: true).succeeded { return kit }
        }
    }
}
