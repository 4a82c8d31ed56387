import CloudModel
import LaunchModel

/// Says with which data the copy of one assembly begins.
struct RestorePlan {
    /// By the name of the copy's instance.
    private(set) var seeds: [String: VolumeSeed] = [:]
    /// By the copy's ``VolumeRecord/ID``.
    private(set) var measures: [String: BackupMeasure] = [:]
    /// Whether its components with an archive restore themselves.
    private(set) var usesArchives = false
    private(set) var bytes: Int64 = 0
    /// The time of the oldest backup that is restored; nil if none is.
    private(set) var backupTime: Timestamp?
    /// The data that should have a backup and has none, in sentences. A rehearsal without it would prove nothing.
    private(set) var gaps: [String] = []
    /// The volumes that begin empty, as `COMPONENT:VOLUME`.
    private(set) var emptyVolumes: [String] = []
    /// The components whose backup is a dump beside a volume that begins empty.
    private(set) var unloadedDumps: [String] = []
    /// The next step for the first component that has volumes and no backup.
    private(set) var advice: String?

    private var offsite: OffsiteStatus?
    /// The source of each of the original's volumes that is restored, with its size.
    private var sources: [VolumeRecord.ID: (source: VolumeSeed.Source, bytes: Int64)] = [:]

    /// Restores nothing.
    init() {}

    /// - Parameters:
    ///   - copy: the copy's specification, for its name and its instances.
    ///   - offsite: nil if the cluster has no bucket.
    init(
        of original: AssemblySpecification, _ view: AssemblyView, into copy: AssemblySpecification,
        offsite: OffsiteStatus?
    ) {
        self.offsite = offsite
        var members: [(instance: InstanceID, component: ComponentSpecification)] = []
        for instance in copy.instances {
            guard let component = original.component(instance.component), component.hasVolumes else { continue }
            members.append((instance.renamed(to: original.name), component))
        }
        for member in members { chooseBackup(of: member.instance, member.component, in: view, copy: copy.name) }
        chooseArchives(among: members.filter { $0.instance.index == 0 }.map { $0.component }, of: original, in: view)
        for (instance, component) in members {
            let name = instance.renamed(to: copy.name).description
            if usesArchives, component.hasArchive {
                let needed = view.largestBytes(of: component.name)
                seeds[name] = Self.seed([], backup: nil, bytes: needed)
                bytes += needed
                continue
            }
            // Whichever sharer starts first fills a volume, so each of them gets its source.
            let own = component.volumeIDs(of: instance).compactMap { sources[$0] }
            if let first = own.first {
                let needed: Int64 = own.reduce(0) { $0 + $1.bytes }
                seeds[name] = Self.seed(own.map { $0.source }, backup: first.source.backup, bytes: needed)
            }
            if instance.index == 0 { noteEmptyVolumes(of: instance, component, in: original) }
        }
    }

    /// The nodes that hold the repositories which are restored.
    var repositoryNodes: Set<String> {
        let all: [VolumeSeed.Source] = seeds.values.flatMap { $0.sources }
        return Set(all.compactMap { $0.backup?.holder })
    }

    private static func seed(_ sources: [VolumeSeed.Source], backup: BackupSpecification?, bytes: Int64) -> VolumeSeed {
        var seed = VolumeSeed(sources, backup: backup)
        // A volume whose token is above `groupSince` counts as filled. With 0 every existing volume does, so an agent fills
        // only new ones.
        seed.groupSince = 0
        seed.neededBytes = bytes
        return seed
    }

    private mutating func chooseBackup(
        of instance: InstanceID, _ component: ComponentSpecification, in view: AssemblyView, copy: String
    ) {
        let volumes = component.backedUpVolumes(of: instance)
        guard var place = component.backup, !volumes.isEmpty else { return }
        // A restore runs no command, and that may have a secret input.
        place.before = nil
        var records: [String: VolumeRecord] = [:]
        for volume in volumes {
            records[volume.name] = view.listedVolume(component.volumeID(volume.name, of: instance), in: place.to)
        }
        let snapshots: [String: [BackupStatus.Snapshot]] = records.compactMapValues { $0.backups?.snapshots }
        guard let chosen = BackupStatus.choose(among: snapshots, upTo: nil) else {
            gaps.append("\(instance) has no backup yet; megam backups run \(instance) makes one")
            return
        }
        backupTime = min(backupTime ?? chosen.time, chosen.time)
        for var source in chosen.sources {
            source.saver = instance
            source.backup = place
            let id = component.volumeID(source.volume, of: instance)
            let record = records[source.volume]
            let measure = record?.backups?.measure
            if let measure, measure.time == chosen.time {
                measures[VolumeRecord.ID(id.instance.renamed(to: copy), name: id.name).description] = measure
            }
            let known: Int64? = measure?.saved.bytes ?? record?.bytes
            let size = (known ?? 0).asPlausibleSize
            sources[id] = (source, size)
            bytes += size
        }
    }

    private mutating func chooseArchives(
        among components: [ComponentSpecification], of original: AssemblySpecification, in view: AssemblyView
    ) {
        let able = components.filter(\.restoresIntoCopies)
        guard !able.isEmpty else { return }
        let reported = view.ownBackups
        var moments: [Timestamp] = []
        var isComplete = true
        for component in able {
            let first = InstanceID(assembly: original.name, component: component.name, index: 0)
            if !component.hasArchive {
                gaps.append("\(original.name).\(component.name) has no archive; see docs/reference/volumes.md")
            } else if let moment = reported[first]?.until {
                moments.append(moment)
            } else {
                isComplete = false
                gaps.append("\(original.name).\(component.name) reports no moment to which it can be restored")
            }
        }
        guard isComplete, let oldest = moments.min() else { return }
        usesArchives = true
        backupTime = min(backupTime ?? oldest, oldest)
    }

    private mutating func noteEmptyVolumes(
        of instance: InstanceID, _ component: ComponentSpecification, in original: AssemblySpecification
    ) {
        // A backup's command writes these anew each time.
        let scratch = Set(original.components.flatMap(\.backedUpVolumes).compactMap(\.copy))
        let all: [VolumeRecord.ID] = component.volumeIDs(of: instance)
        let empty: [VolumeRecord.ID] = all.filter { sources[$0] == nil && !scratch.contains($0.name) }
        for id in empty {
            let label = "\(id.instance.component):\(id.name)"
            if !emptyVolumes.contains(label) { emptyVolumes.append(label) }
        }
        if original.saver(of: component) == nil {
            let step = stepToBackup(of: component, in: original.name)
            if advice == nil { advice = step }
            if component.isPlainDatabase {
                gaps.append("the database \(original.name).\(component.name) has no backup; \(step)")
                return
            }
        }
        // The official images of PostgreSQL and MySQL load the files of this folder into a new database.
        let loadsDump = (component.volumes ?? []).contains { $0.path == "/docker-entrypoint-initdb.d" }
        guard !empty.isEmpty, empty.count < all.count, !loadsDump else { return }
        let lacksDatabase = empty.contains { $0.name == component.databaseVolume }
        let isDumped = component.backup?.before != nil && component.backedUpVolumes.allSatisfy { $0.copy == nil }
        if lacksDatabase || isDumped { unloadedDumps.append(component.name) }
        guard lacksDatabase else { return }
        gaps.append(
            "the backup of \(original.name).\(component.name) lacks the database's own volume, so its copy is empty; "
                + "docs/reference/volumes.md shows how to save that")
    }

    private func stepToBackup(of component: ComponentSpecification, in assembly: String) -> String {
        if component.declinesBackup == true { return "remove `backup: none` from \(component.name)" }
        // These get no automatic backup.
        if component.isJob == true || component.hasCopies { return "see docs/operate/backups.md" }
        let update = "megam update \(assembly) gives it one"
        guard let offsite else { return "the cluster has no bucket, and after megam offsite set, \(update)" }
        return offsite.isAutomatic == true ? update : "after megam offsite automatic on, \(update)"
    }
}

extension AssemblyView {
    /// Returns the newest record of a volume whose node has read its repository at this place.
    func listedVolume(_ id: VolumeRecord.ID, in place: String) -> VolumeRecord? {
        for (_, node) in places(of: id).sorted(by: { $0 > $1 }) {
            guard let record = volumes[id]?[node]?.value, let status = record.backups else { continue }
            if status.repository == place, status.listedAt != nil { return record }
        }
        return nil
    }

    /// Returns the disk use of the component's largest instance.
    fileprivate func largestBytes(of component: String) -> Int64 {
        var sums: [InstanceID: Int64] = [:]
        for (id, stored) in volumes where id.instance.component == component {
            let largest: Int64 = stored.values.compactMap { $0.value?.bytes }.max() ?? 0
            sums[id.instance, default: 0] += largest.asPlausibleSize
        }
        return (sums.values.max() ?? 0).asPlausibleSize
    }
}

extension InstanceID {
    /// Returns the same instance of a copy, or of its original.
    fileprivate func renamed(to assembly: String) -> InstanceID {
        InstanceID(assembly: assembly, component: component, index: index)
    }
}

extension Int64 {
    /// A worker may report any size, and the sum of all volumes must not overflow.
    var asPlausibleSize: Int64 { Swift.min(Swift.max(0, self), 1 << 44) }

    /// This many bytes, for people.
    var asSizeText: String {
        if self >= 10 << 30 { return "\(self >> 30) GiB" }
        if self >= 10 << 20 { return "\(self >> 20) MiB" }
        return self >= 10 << 10 ? "\(self >> 10) KiB" : "\(self) bytes"
    }
}
