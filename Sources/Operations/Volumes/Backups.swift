import AgentClient
import LaunchModel
import Timetable

/// The backups of one instance.
public struct InstanceBackups: Codable, Sendable {
    public var instance: InstanceID
    /// nil if it has no assignment.
    public var node: String?
    /// The cron expression with its zone.
    public var schedule: String
    public var to: String
    public var next: Timestamp?
    /// Their times, the newest first.
    public var backups: [Timestamp]
    /// Whether the node has read the repository. Until then `backups` may be empty. nil from release 0.3.
    public var isListed: Bool?
    public var isRunning: Bool
    public var attemptedAt: Timestamp?
    public var verifiedAt: Timestamp?
    /// Why the last attempt has failed.
    public var failure: BackupStatus.Failure?
    public var warnings: [String] = []
    /// The newest backup has no command `before`, and is not known to be of one moment; nil for false.
    public var mayBeInconsistent: Bool?
    /// No file asks for these backups; nil for false.
    public var isAutomatic: Bool?
    /// Set if the entry is about backups that the component makes itself. It then lists none, and has no schedule.
    public var own: OwnBackups?

    init(_ own: OwnBackups, of first: InstanceID) {
        self.own = own
        (instance, schedule, to, backups, isRunning) = (first, "", "own", [], false)
    }

    init(
        _ instance: InstanceID, _ component: ComponentSpecification, _ backup: BackupSpecification,
        in inventory: Inventory
    ) {
        self.instance = instance
        let node = inventory.node(of: instance)
        self.node = node
        schedule = "\(backup.schedule) (\(backup.timeZone ?? "UTC"))"
        to = backup.to
        isAutomatic = backup.isAutomatic
        mayBeInconsistent = node.flatMap { inventory.mayBeInconsistent(instance, component, on: $0) }
        if let zone = ZoneRules.installed(backup.timeZone ?? "UTC"), let cron = try? CronExpression(backup.schedule) {
            next = Timetable(cron, in: zone).next(after: .now)
        }
        backups = Set(inventory.snapshots(of: instance, component).values.joined().map(\.time)).sorted(by: >)
        let status = node.flatMap { inventory.backupStatus(of: instance, component, on: $0) }
        isListed = status?.listedAt != nil
        isRunning = status?.isRunning == true && inventory.presences[node ?? ""] != nil
        attemptedAt = status?.attemptedAt
        verifiedAt = status?.verifiedAt
        failure = status?.trouble
        if let node {
            warnings = inventory.caveats(about: instance, component, on: node)
        }
        if let node, node == backup.holder {
            warnings += ["\(instance) and its backups are both on \(node); move it, or change backup.to"]
        }
    }
}

/// A backup that has begun. It has ended when an attempt of this time or later is not running.
public struct StartedBackup: Codable, Sendable {
    public var instance: InstanceID
    public var node: String
    public var time: Timestamp
}

extension Inventory {
    /// Returns the snapshots of each volume that has any, as the volume's latest node has listed them.
    func snapshots(of instance: InstanceID, _ component: ComponentSpecification) -> [String: [BackupStatus.Snapshot]] {
        var found: [String: [BackupStatus.Snapshot]] = [:]
        for volume in component.backedUpVolumes(of: instance) {
            let statuses = places(of: component.volumeID(volume.name, of: instance)).compactMap(\.record.backups)
            let listed = statuses.first { $0.repository == component.backup?.to && $0.listedAt != nil }
            if listed?.snapshots.isEmpty == false { found[volume.name] = listed?.snapshots }
        }
        return found
    }

    fileprivate func requireBackup(of component: ComponentSpecification, in assembly: String) throws
        -> BackupSpecification
    {
        if let backup = component.backup { return backup }
        if ownBackups[InstanceID(assembly: assembly, component: component.name, index: 0)] != nil {
            throw OperationError(
                .refused,
                "\(component.name) makes its backups by itself; megam backups list \(assembly) shows how far they reach"
            )
        }
        if component.archive != nil {
            throw OperationError(.refused, "\(component.name) has no archive; see docs/reference/volumes.md")
        }
        throw OperationError(.refused, "\(component.name) has no `backup`; add it to the file, and run megam deploy")
    }
}

extension LaunchStore {
    /// Lists the backups of each instance of an assembly whose component has `backup`, and then those that components report.
    public func backups(of name: String) async throws -> [InstanceBackups] {
        let (assembly, inventory) = try await read(name, with: Self.volumeRanges)
        var reported = inventory.ownBackups.filter { $0.key.assembly == name }
        for component in assembly.specification.components where component.hasArchive {
            let first = InstanceID(assembly: name, component: component.name, index: 0)
            reported[first] = reported[first] ?? .silent(first)
        }
        let own = reported.sorted { $0.key < $1.key }
        let saved: [InstanceBackups] = assembly.steered.instances.compactMap { instance in
            guard let component = assembly.steered.component(instance.component), let backup = component.backup,
                !component.backedUpVolumes(of: instance).isEmpty
            else {
                return nil
            }
            return InstanceBackups(instance, component, backup, in: inventory)
        }
        return saved + own.map { InstanceBackups($0.value, of: $0.key) }
    }

    /// Begins a backup outside the schedule.
    public func backUp(_ instance: InstanceID) async throws -> StartedBackup { try await begin(.backUp, of: instance) }

    /// Begins a backup that sends again what the repository has lost. Earlier backups that still lack data are deleted.
    public func repairBackups(of instance: InstanceID) async throws -> StartedBackup {
        try await begin(.repair, of: instance)
    }

    private func begin(_ action: VolumeCall.Action, of instance: InstanceID) async throws -> StartedBackup {
        let (component, assembly, inventory) = try await component(of: instance)
        if let saver = assembly.steered.saver(of: component), saver.name != component.name {
            throw OperationError(
                .refused,
                "\(component.name) has no `backup`, but shares volumes with \(saver.name); run megam backups run "
                    + "\(InstanceID(assembly: instance.assembly, component: saver.name, index: 0))")
        }
        _ = try inventory.requireBackup(of: component, in: instance.assembly)
        guard let node = inventory.node(of: instance) else {
            throw OperationError(.refused, "\(instance) is on no node; megam why \(instance.assembly) says why")
        }
        try inventory.requireUp(node, with: "\(instance)")
        let answer = try await withAgent(of: node) { try await $0.send(VolumeCall(action, instance)) }
        let time = Int64(String(decoding: answer, as: UTF8.self)).map { Timestamp(milliseconds: $0) }
        return StartedBackup(instance: instance, node: node, time: time ?? .now)
    }

    /// Starts an instance again from a backup: on its node, or elsewhere if that is lost. The instances that share its
    /// volumes go with it, and get their own backups too. A component with an archive restores all its instances from that.
    ///
    /// - Parameter limit: the newest backup up to this time is taken; nil for the newest of all.
    public func restore(_ instance: InstanceID, from limit: Timestamp?, to node: String?) async throws -> Moving {
        try await restore(instance, from: limit, to: node, mayWait: true)
    }

    /// - Parameter mayWait: if no node fits, the order waits for a pool to make one.
    package func restore(_ instance: InstanceID, from limit: Timestamp?, to node: String?, mayWait: Bool)
        async throws -> Moving
    {
        try OperationError.refuseCopy(instance.assembly)
        let deferral = mayWait ? MoveOrder.Deferral(restores: true, upTo: limit) : nil
        let (component, assembly, records) = try await component(of: instance)
        if component.hasArchive { return try await replay(instance, upTo: limit, to: node) }
        let saver = assembly.steered.saver(of: component) ?? component
        let backup = try records.requireBackup(of: saver, in: instance.assembly)
        return try await reseed(
            instance, to: node, mayStay: true, avoiding: backup.holder, deferral: deferral, mayReturn: true
        ) {
            inventory, target, members in
            var sources: [VolumeRecord.ID: VolumeSeed.Source] = [:]
            var notes: [String] = []
            for member in members where !member.component.backedUpVolumes(of: member.instance).isEmpty {
                let chosen = try Self.backup(of: member, upTo: limit, on: target, in: inventory)
                notes += chosen.notes
                for source in chosen.sources {
                    sources[member.component.volumeID(source.volume, of: member.instance)] = source
                }
            }
            guard !sources.isEmpty else {
                throw OperationError(
                    .refused, "no instance that runs backs up the volumes of \(instance)",
                    cause: .init(.notFound, .volume))
            }
            let copies = Set(members.flatMap(\.component.backedUpVolumes).compactMap(\.copy))
            var seen: Set<VolumeRecord.ID> = []
            for id in members.flatMap(\.volumeIDs) where seen.insert(id).inserted {
                let places = inventory.places(of: id)
                if sources[id] != nil {
                    notes += places.prefix(1).map {
                        "the present content of \(id.name) stays on \($0.node) until megam volumes rm"
                    }
                } else if !copies.contains(id.name) {
                    let fate = places.contains { $0.node == target } ? "stays as it is on \(target)" : "begins empty"
                    notes.append("the volume \(id.name) is not in the backup, and \(fate)")
                }
            }
            return (
                { member in
                    VolumeSeed(member.volumeIDs.compactMap { sources[$0] }, backup: member.component.backup?.place)
                }, notes
            )
        }
    }

    private static func backup(of member: Member, upTo limit: Timestamp?, on target: String, in inventory: Inventory)
        throws -> (
            sources: [VolumeSeed.Source], notes: [String]
        )
    {
        let (instance, component) = (member.instance, member.component)
        let snapshots = inventory.snapshots(of: instance, component)
        let status = inventory.node(of: instance).flatMap { inventory.backupStatus(of: instance, component, on: $0) }
        let known = BackupStatus.choose(among: snapshots, upTo: limit)
        let volumes = component.backedUpVolumes(of: instance).map(\.name)
        // A lost node may have made backups that the store has not heard of, or has forgotten in its own restore.
        let isStale = inventory.node(of: instance).map { inventory.presences[$0] == nil } != false
        guard known != nil || isStale else {
            let isUnread = snapshots.isEmpty && status?.listedAt == nil
            let reach =
                isUnread
                ? " that is known, because its node has not read the repository yet"
                : limit.map { " up to \($0)" } ?? ""
            throw OperationError(
                .notFound, "\(instance) has no backup\(reach); see megam backups list \(instance.assembly)",
                cause: .init(.notFound, .volume))
        }
        if let holder = component.backup?.holder { try inventory.requireUp(holder, with: "the backup") }
        var sources = known?.sources ?? []
        let moment = known.map { "\($0.time.description.prefix(19))Z" }
        var notes = ["\(instance) goes back to \(moment ?? "its newest backup")"]
        if isStale {
            if known != nil { notes[0] += ", or to a newer backup if the repository has one" }
            sources += volumes.filter { name in !sources.contains { $0.volume == name } }.map { .init(volume: $0) }
        }
        if let status, let failure = status.failure, failure.step == "incomplete",
            status.attemptedAt.map({ $0.milliseconds / 1_000 }) == known.map({ $0.time.milliseconds / 1_000 })
        {
            notes.append("this backup lacks files, and --from chooses an earlier one: \(failure.detail)")
        }
        if let doubt = status?.doubt {
            notes.append("the repository has failed at the step \(doubt.step), so this may not work: \(doubt.detail)")
        }
        if known?.time == status?.snapshots.first?.time, let node = inventory.node(of: instance) {
            notes += inventory.caveats(about: instance, component, on: node)
        }
        // A backup that is under way may save the very damage that the restore is to undo, and must not replace the named one.
        let bound = isStale || status?.listedAt == nil ? limit : known?.time
        for index in sources.indices { sources[index].newest = .init(upTo: bound, volumes: volumes) }
        // Whichever sharer starts first fills the volume.
        for index in sources.indices where component.sharesVolumes {
            (sources[index].saver, sources[index].backup) = (instance, component.backup?.place)
        }
        return (sources, notes)
    }
}

extension BackupSpecification {
    /// The specification without the command `before`. A restore does not need that, it may have a secret input, and the
    /// restore's order is not sealed.
    fileprivate var place: BackupSpecification {
        var place = self
        place.before = nil
        return place
    }
}
