import LaunchModel
import Scheduler

extension Inventory {
    /// Returns a node's status of an instance's backups to the component's present repository.
    package func backupStatus(of instance: InstanceID, _ component: ComponentSpecification, on node: String)
        -> BackupStatus?
    {
        component.backedUpVolumes(of: instance).first.flatMap {
            backupStatuses(of: instance, component, on: node)[component.volumeID($0.name, of: instance)]
        }
    }

    /// Returns true if the newest backup may be inconsistent: no command `before` has prepared it, and its files are not
    /// known to be from a single point in time. Otherwise it returns nil.
    package func mayBeInconsistent(_ instance: InstanceID, _ component: ComponentSpecification, on node: String)
        -> Bool?
    {
        let statuses = backupStatuses(of: instance, component, on: node).values
        let isUnproven = statuses.contains { !$0.snapshots.isEmpty && $0.newestMeasure?.isOneMoment != true }
        return component.backup?.before == nil && isUnproven ? true : nil
    }

    /// Returns a sentence for each volume whose newest backup is not from a single point in time. It says which files are
    /// affected.
    func caveats(about instance: InstanceID, _ component: ComponentSpecification, on node: String) -> [String] {
        backupStatuses(of: instance, component, on: node).sorted { $0.key < $1.key }.compactMap { id, status in
            status.newestMeasure?.caveat.map { "the newest backup of \(id) is not of one moment: \($0)" }
        }
    }

    private func backupStatuses(of instance: InstanceID, _ component: ComponentSpecification, on node: String)
        -> [VolumeRecord.ID: BackupStatus]
    {
        var found: [VolumeRecord.ID: BackupStatus] = [:]
        for volume in component.backedUpVolumes(of: instance) {
            let id = component.volumeID(volume.name, of: instance)
            if let status = volumes[node]?[id]?.backups, status.repository == component.backup?.to {
                found[id] = status
            }
        }
        return found
    }

    /// The backups that components report, and the archives about which nobody does, by their first instances.
    package var ownBackups: [InstanceID: OwnBackups] {
        var own = OwnBackups.among(
            reports.lazy.filter { assignments[$0.key] != nil }.map { ($0.key.instance, $0.value) })
        var isServed: [InstanceID: Bool] = [:]
        for (slot, stored) in assignments where stored.value.component.hasArchive {
            let report = reports[slot]
            let serves =
                report?.state == .running && (stored.value.component.primary == nil || report?.isPrimary == true)
            isServed[slot.instance.first] = serves || isServed[slot.instance.first] == true
        }
        for (first, serves) in isServed { own[first, default: .silent(first)].isSilent = serves ? nil : true }
        return own
    }

    /// Returns the volumes in use that are in no backup. A copy on another node does not count as a backup.
    ///
    /// - Parameter counts: chooses the backups that count. An archive counts unless an instance serves and reports no
    /// restorable time.
    package func unsavedVolumes(counting counts: (BackupSpecification) -> Bool = { _ in true }) -> [VolumeRecord.ID] {
        var (used, saved) = (Set<VolumeRecord.ID>(), Set<VolumeRecord.ID>())
        let own = ownBackups
        for (slot, stored) in assignments where slot.instance.trial == nil {
            let component = stored.value.component
            let ids = component.volumeIDs(of: slot.instance)
            used.formUnion(ids)
            if let own = own[slot.instance.first], own.until != nil || own.isSilent == true { saved.formUnion(ids) }
            guard component.backup.map(counts) == true else { continue }
            let names = component.backedUpVolumes(of: slot.instance).flatMap { [$0.name, $0.copy ?? $0.name] }
            saved.formUnion(names.map { component.volumeID($0, of: slot.instance) })
        }
        return used.subtracting(saved).sorted()
    }
}

extension Inventory {
    /// Finds the volumes that a restore on another node has left behind, once their own node is back.
    func laterWrites(beside assigned: AssignedInstance) -> [Cause] {
        assigned.component.volumeIDs(of: assigned.instance).compactMap { id in
            let all = places(of: id).filter { $0.state != .deleting && $0.record.isMissing != true }
            guard let present = all.first, present.node == assigned.node, let time = present.record.filling?.backupTime,
                let left = all.dropFirst().first, presences[left.node] != nil
            else { return nil }
            // A volume that the restore has displaced on its own node may be the later one.
            let displaced = present.record.filling?.displaced.flatMap {
                volumes[present.node]?[VolumeRecord.ID(id.instance, name: $0)]
            }
            let isLast =
                present.record.filling?.displaced == nil || displaced.map { $0.token < left.record.token } == true
            return isLast ? Cause.keepsLaterWrites(id, node: left.node, time: time) : nil
        }
    }
}
