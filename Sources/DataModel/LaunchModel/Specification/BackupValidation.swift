extension ComponentSpecification {
    /// The volumes that ``backup`` covers.
    public var backedUpVolumes: [BackupSpecification.Volume] {
        backup == nil ? [] : backup?.volumes ?? (volumes ?? []).map { .init(name: $0.name) }
    }

    /// Returns the volumes that one instance backs up. Only the first one saves those that all share.
    public func backedUpVolumes(of instance: InstanceID) -> [BackupSpecification.Volume] {
        backedUpVolumes.filter { instance.index == 0 || volumeID($0.name, of: instance).instance == instance }
    }

    func checkBackup() throws(SpecificationComplaint) {
        guard let backup else { return }
        try require(hasVolumes, "backup", "only volumes are backed up; add `volumes: [data]`")
        try require(
            schedule == nil, "backup", "a scheduled job has no node between its runs; remove backup or schedule")
        do { _ = try CronExpression(backup.schedule) } catch { try require(false, "backup.schedule", error.text) }
        try require(
            JobSchedule.isZoneName(backup.timeZone ?? "UTC"), "backup.time-zone", "is no zone such as Europe/Berlin")
        let former: [String] = backup.formerComponents ?? []
        try require(
            former.count <= BackupSpecification.mostFormerComponents
                && former.allSatisfy { Names.complaint(about: $0) == nil },
            "backup", "names invalid former components; launch with megam")
        // The text is not quoted, because people write keys into URLs.
        try require(
            backup.holder.map { Names.complaint(aboutNode: $0) == nil }
                ?? (backup.isOffsite || BackupSpecification.isBucket(backup.to)),
            "backup.to", "write offsite, node:NAME, or s3:https://HOST/BUCKET with an optional /PREFIX and without keys"
        )
        for (field, value) in [("backup.access-key", backup.accessKey), ("backup.secret-key", backup.secretKey)] {
            try require(value != nil || !backup.callsOut, field, "is missing; S3 needs `{secret: NAME}` here")
            try require(value == nil || backup.callsOut, field, "belongs to `to: s3:…`; remove it")
        }
        try require(
            !backup.isOffsite || backup.password.isEmpty, "backup.password",
            "the recovery key opens the cluster's own bucket; remove this")
        try require(
            backup.region?.consists(ofLettersDigitsAnd: "-_") ?? true, "backup.region", "is no name such as eu-west-1")
        try require(
            backup.before.map { $0.first?.isEmpty == false && !$0.contains(where: \.hasNul) } ?? true, "backup.before",
            "needs a program to run, without the character NUL")
        try require(
            (1_000...Self.longestMilliseconds).contains(backup.timeoutMilliseconds), "backup.timeout",
            "must be between 1s and a day")
        try require(
            backup.keep.allSatisfy { BackupSpecification.periods.contains($0) && (0...1_000).contains($1) }
                && backup.keep.values.contains { $0 > 0 }, "backup.keep",
            "each count must be between 0 and 1000, and one above 0, as in {daily: 7}")
        try require((0...100).contains(backup.verify), "backup.verify", "must be between 0% and 100%")
        let (names, chosen) = (volumes?.map(\.name) ?? [], backedUpVolumes)
        try require(!chosen.isEmpty, "backup.volumes", "names no volume; leave it out for all")
        try requireDistinct(chosen.map(\.name), "backup.volumes")
        for name in chosen.map(\.name) + chosen.compactMap(\.copy) {
            try require(
                names.contains(name), "backup.volumes",
                "\(name.shortened) is none of the volumes \(names.joined(separator: ", "))")
        }
        try require(
            backup.before != nil || chosen.allSatisfy { $0.copy == nil }, "backup.before",
            "is missing; a command must write the copy that `backup.volumes` names")
    }
}

extension AssemblySpecification {
    /// Returns the component if it has a `backup`, or else one with a `backup` that shares volumes with it.
    package func saver(of component: ComponentSpecification) -> ComponentSpecification? {
        ([component] + volumeGroup(of: component)).first { $0.backup != nil }
    }
}
