import LaunchModel
import RunModel

/// An order to do the slow work before a run: secrets, volumes, ports, files, an image.
package struct Preparation: Hashable, Sendable {
    package var key: RunKey
    package var component: ComponentSpecification
    /// The ports of the instance's last run, which it should get again.
    package var ports: [String: Int]
    package var volumes: [VolumeKey]
    /// The volumes that may be created. Any other must be on the disk.
    package var newVolumes: [VolumeKey]
    /// The organisation and the permissions that the assignment carries.
    package var organisation: String?
    package var permissions: Permissions?
    package var seed: VolumeSeed?
}

extension ComponentSpecification {
    /// In an open cluster a plain process starts without a preparation.
    package var needsPreparation: Bool { newerField != nil }
}

extension InstanceMachine {
    /// Orders the preparation of the next run, unless its volumes are about to be deleted.
    mutating func prepare(_ key: RunKey, _ component: ComponentSpecification, _ volumes: Volumes, _ now: Now)
        -> [Effect]
    {
        let keys = volumeKeys(of: component)
        // Wait for the store before using a volume for the first time: the volume may be lost, or about to be deleted.
        guard store.isConfirmed || hasUsed(keys), !keys.contains(where: { volumes.isHeld($0, from: key.token) }) else {
            return []
        }
        // A retry keeps the report of the failure, so that a lasting failure causes no further writes to the store.
        if record?.failedPreparations == nil { record?.enter(.starting, now) }
        record?.isPreparing = true
        let preparation = Preparation(
            key: key, component: component, ports: record?.ports ?? [:], volumes: keys,
            newVolumes: store.isConfirmed ? keys.filter(volumes.isUnknown) : [],
            organisation: record?.assignment?.organisation, permissions: record?.assignment?.permissions,
            seed: record?.assignment?.seed)
        // A volume that is made again must reach the store again before a run uses it.
        if !preparation.newVolumes.isEmpty { record?.volumes = [] }
        return [state.prepare(preparation)]
    }

    /// Returns why a run of the assignment may not start in a secure cluster; nothing if it may.
    func refusals(of assignment: Assignment) -> [LaunchModel.Cause] {
        assignment.component.missingPermissions(
            assembly: instance.assembly, organisation: assignment.organisation, granted: assignment.permissions ?? [])
    }

    /// Whether the store has the records of a prepared run's volumes, by which the engine keeps the instance here.
    func hasPinned(_ preparation: Preparation, _ volumes: Volumes) -> Bool {
        hasUsed(preparation.volumes)
            || preparation.volumes.allSatisfy { volumes.stored[$0.id]?.isOpened(under: preparation.key.token) == true }
    }

    /// Whether the assignment still wants the run that is being prepared.
    func isWanted(_ preparation: Preparation) -> Bool {
        guard isWanted(token: preparation.key.token), case .assigned(_, let assignment) = store.wish else {
            return false
        }
        return assignment.component.runsLike(preparation.component)
            && assignment.organisation == preparation.organisation && assignment.permissions == preparation.permissions
    }

    private func volumeKeys(of component: ComponentSpecification) -> [VolumeKey] {
        component.volumeIDs(of: instance).map { VolumeKey(cluster: record?.cluster ?? "", $0) }
    }

    private func hasUsed(_ keys: [VolumeKey]) -> Bool {
        keys.allSatisfy { record?.volumes?.contains(label(of: $0.id)) == true }
    }

    mutating func preparing(_ key: RunKey, _ step: String, _ now: Now) {
        guard case .preparing(let preparation) = state, preparation.key == key, record?.failedPreparations == nil else {
            return
        }
        record?.enter(.starting, now, reason: step)
    }

    mutating func prepared(ports: [String: Int], address: String?, _ image: ImageTraits?, _ now: Now) {
        guard state.endPreparation(succeeded: true) else { return }
        record?.image = image
        record?.address = address
        record?.ports = ports.isEmpty ? nil : ports
        record?.failedPreparations = nil
        record?.enter(.starting, now)
    }

    /// Schedules another try. The component has not run, so its restart policy does not limit the tries.
    mutating func preparationFailed(_ reason: String, _ now: Now) {
        guard state.endPreparation(succeeded: false) else { return }
        // The cause may be a failed save, so save the record again.
        disk = .directory(saved: nil)
        let failures = record?.failedPreparations ?? 0
        let first = min(1_000, record?.assignment?.component.restart.backoffMilliseconds ?? 1_000)
        record?.failedPreparations = failures + 1
        record?.enter(.waiting, now, reason: reason)
        state.wait(until: now.boot + RestartRules.backoff(RestartPolicy(backoffMilliseconds: first), after: failures))
    }
}
