/// The cluster's offer to components that ask for no backup.
package enum BucketOffer: Sendable {
    case noBucket
    /// A component gets only the backups that its file names, and keeps those that it was given.
    case onRequest
    case automatic
}

/// The backups that no file asks for. They are part of the revision, so nothing after the launch treats them differently.
/// docs/contributing/decisions/backups.md gives the reasons.
extension AssemblySpecification {
    /// Decides the backups and archives that a file leaves to the cluster.
    ///
    /// - Parameter current: the revision that this one replaces.
    /// - Returns: a sentence for each decision that is new.
    package mutating func addBackups(_ offer: BucketOffer, after current: AssemblySpecification?) -> [String] {
        var notes: [String] = []
        let declined = components.filter { $0.declinesBackup == true }.flatMap { sharedVolumes(of: $0, $0.volumes) }
        var settled = Set(declined + components.flatMap(savedSharedVolumes))
        // A volume that several mount is saved once: best by its database, and else by a component that writes it.
        let ranks = components.map { DatabaseCopy(for: $0) != nil ? 0 : $0.writesData ? 1 : 2 }
        let written = Set(components.flatMap { sharedVolumes(of: $0, $0.volumes?.filter { $0.isReadOnly != true }) })
        for index in components.indices.sorted(by: { (ranks[$0], $0) < (ranks[$1], $1) }) {
            var component = components[index]
            let former = current?.component(component.name)
            let wasAutomatic = former?.backup?.isAutomatic == true || former?.archive?.isAutomatic == true
            let isOffered = offer == .automatic || (offer == .onRequest && wasAutomatic)
            var note: String?
            if component.backup?.isOptional == true {
                component.backup?.isOptional = nil
                if offer == .noBucket { (component.backup, note) = (nil, Self.noBucketNote) }
            } else if let archive = component.archive {
                if archive.place == nil, component.declinesBackup != true {
                    note = component.addArchive(isOffered, offer)
                }
            } else if isOffered, component.takesAutomaticBackup {
                let volumes = (component.volumes ?? []).filter { volume in
                    guard let id = sharedVolumes(of: component, [volume]).first else {
                        return volume.isReadOnly != true
                    }
                    return written.contains(id) && settled.insert(id).inserted
                }
                note = component.addBackup(of: volumes, at: nightlySchedule(of: component))
            }
            components[index] = component
            component.backup?.formerComponents = former?.backup?.formerComponents
            let isNew = former == nil || former?.backup != component.backup || former?.archive != component.archive
            if let note, isNew { notes.append("\(component.name) \(note)") }
        }
        return notes
    }

    /// The specification as its file has it, without the backups that the cluster has added.
    package var withoutAutomaticBackups: AssemblySpecification {
        var own = self
        for (index, component) in components.enumerated() {
            if component.archive?.isAutomatic == true {
                own.components[index].archive = ArchiveRule(reads: component.archive?.reads)
            }
            guard component.backup?.isAutomatic == true else { continue }
            let copies = component.backedUpVolumes.compactMap(\.copy)
            own.components[index].volumes?.removeAll { copies.contains($0.name) }
            own.components[index].backup = nil
        }
        return own
    }

    fileprivate static let noBucketNote =
        "has no backup, because the cluster has no bucket; after megam offsite set, an update gives it one"

    private func sharedVolumes(of component: ComponentSpecification, _ volumes: [VolumeSpecification]?)
        -> [VolumeRecord.ID]
    {
        let first = InstanceID(assembly: name, component: component.name, index: 0)
        return (volumes ?? []).filter(\.isShared).map { $0.id(for: first) }
    }

    private func savedSharedVolumes(of component: ComponentSpecification) -> [VolumeRecord.ID] {
        let names = Set(component.backedUpVolumes.flatMap { [$0.name, $0.copy ?? $0.name] })
        return sharedVolumes(of: component, component.volumes?.filter { names.contains($0.name) })
    }

    /// A minute between 1:00 and 4:00 UTC that follows from the names, so that not all backups begin at once.
    func nightlySchedule(of component: ComponentSpecification) -> String {
        let minute = "\(name).\(component.name)".utf8.reduce(0) { ($0 * 31 + Int($1)) % 9_973 } % 180
        return "\(minute % 60) \(1 + minute / 60) * * *"
    }
}

extension ComponentSpecification {
    /// Whether the cluster may add a backup. Jobs get none, because they have no node between runs. Components whose volumes
    /// are copies of a primary get none, because the primary can change at any time.
    fileprivate var takesAutomaticBackup: Bool {
        backup == nil && declinesBackup != true && isJob != true && schedule == nil && !hasCopies
    }

    /// Returns the rest of a sentence that begins with the component's name.
    fileprivate mutating func addArchive(_ isOffered: Bool, _ offer: BucketOffer) -> String {
        guard isOffered else {
            return offer == .noBucket
                ? AssemblySpecification.noBucketNote
                : "has no backup; after megam offsite automatic on, an update gives it an archive"
        }
        archive?.place = .offsite
        archive?.isAutomatic = true
        return "archives to the cluster's bucket; `archive: {to: none}` declines that, "
            + "and for the catalogue's PostgreSQL --input archive-url=none"
    }

    /// Adds an automatic backup of these volumes. Returns a description that follows the component's name in a sentence; nil
    /// if there is no volume to save.
    mutating func addBackup(of chosen: [VolumeSpecification], at schedule: String) -> String? {
        guard !chosen.isEmpty else { return nil }
        var added = BackupSpecification(schedule: schedule, to: BackupSpecification.offsite, password: "")
        added.isAutomatic = true
        added.volumes = chosen.map { .init(name: $0.name) }
        var manner = "of its files, for which it may be paused for up to 2 s"
        if let copy = DatabaseCopy(for: self), chosen.contains(where: { $0.name == copy.source }) {
            // Put the database's volume first, because the first volume decides which user reads all of them.
            added.volumes?.removeAll { $0.name == copy.source }
            added.volumes?.insert(.init(name: copy.source, copy: DatabaseCopy.volume.name), at: 0)
            added.before = copy.command
            volumes?.append(DatabaseCopy.volume)
            manner = "of a consistent copy in the further volume \(DatabaseCopy.volume.name)"
        }
        backup = added
        return "gets a nightly backup in the cluster's bucket, \(manner); "
            + "`backup: none` declines it (in a compose file below x-megam)"
    }
}
