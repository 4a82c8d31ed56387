import LaunchModel
import SecretRedaction
import Timetable
import YAMLInput

extension FileReader {
    /// The two words that leave a backup to the cluster, and that decline one.
    static let (automatic, declined) = ("auto", "none")

    /// Reads a component's `backup`: a mapping, or one of the two words.
    func readBackup(_ field: Field, into component: inout ComponentSpecification) throws(AssemblyFileError) {
        guard case .scalar = field.node else {
            let written = try backup(field)
            if written.to == Self.declined { component.declinesBackup = true } else { component.backup = written }
            return
        }
        switch try text(field) {
        case Self.automatic: break
        case Self.declined: component.declinesBackup = true
        default: throw complaint(at: field.mark, field.path, "write none, auto, or a mapping with `schedule`")
        }
    }

    /// Reads a component's `archive`. An empty value is a missing one, so inputs can stand for both.
    func archive(_ field: Field) throws(AssemblyFileError) -> ArchiveRule {
        let fields = try fields(of: field.node, path: field.path, known: ["to", "reads"])
        var rule = ArchiveRule()
        if let to = fields["to"], let word = try optionalText(to), !["", Self.automatic].contains(word) {
            guard let place = word.contains("://") ? .elsewhere : ArchiveRule.Place(rawValue: word) else {
                throw complaint(
                    at: to.mark, to.path, "write auto, offsite, none, or the archive's own URL: https://HOST/BUCKET")
            }
            rule.place = place
        }
        // The text may go on with a folder of that archive.
        let source = try optionalText(fields["reads"])?.prefix { $0 != "/" } ?? ""
        if !source.isEmpty, rule.place ?? .offsite == .offsite { rule.reads = String(source) }
        return rule
    }

    private func backup(_ field: Field) throws(AssemblyFileError) -> BackupSpecification {
        let known = [
            "schedule", "time-zone", "to", "password", "access-key", "secret-key", "region", "before", "timeout",
            "keep", "verify", "volumes",
        ]
        let fields = try fields(of: field.node, path: field.path, known: known).filter { !$0.value.isNull }
        func required(_ name: String, _ example: String) throws(AssemblyFileError) -> Field {
            if let found = fields[name] { return found }
            throw complaint(at: field.mark, "\(field.path).\(name)", "is missing; write for example \(example)")
        }
        let schedule = try text(required("schedule", "\"30 2 * * *\""))
        var backup = BackupSpecification(schedule: schedule, to: BackupSpecification.offsite, password: "")
        // `to` defaults to the cluster's bucket, which needs no password. With a `password`, another destination is meant,
        // so `to` is required.
        if fields["to"] != nil || fields["password"] != nil {
            backup.to = try text(required("to", "node:NAME or s3:https://HOST/BUCKET"))
        }
        // If `to` comes from an input, the file may have a `password` for the input's other values. That password is ignored
        // when the input chooses the cluster's bucket.
        let isChosen = try fields["to"].map(literalText) != backup.to
        if backup.to == Self.declined { return backup }
        if backup.to == Self.automatic { (backup.to, backup.isOptional) = (BackupSpecification.offsite, true) }
        if !backup.isOffsite || (fields["password"] != nil && !isChosen) {
            backup.password = try secretName(required("password", "{secret: backup-password}"))
        }
        backup.timeZone = try optionalText(fields["time-zone"])
        if let zone = fields["time-zone"], let name = backup.timeZone, ZoneRules.installed(name) == nil,
            ZoneRules.installed("Etc/UTC") != nil
        {
            throw complaint(about: zone, "\"\(name)\" is no zone such as Europe/Berlin or UTC")
        }
        backup.accessKey = try fields["access-key"].map(secretName)
        backup.secretKey = try fields["secret-key"].map(secretName)
        backup.region = try optionalText(fields["region"])
        if let command = fields["before"] { backup.before = try words(of: command) }
        backup.timeoutMilliseconds = try quantity(fields["timeout"], Quantity.duration) ?? backup.timeoutMilliseconds
        if let keep = fields["keep"] {
            backup.keep = [:]
            for (period, count) in try self.fields(of: keep.node, path: keep.path, known: BackupSpecification.periods) {
                backup.keep[period] = try quantity(count, Quantity.wholeNumber)
            }
        }
        if let share = fields["verify"] {
            let written = try text(share)
            guard written.hasSuffix("%"), let percent = Int(written.dropLast()) else {
                throw complaint(about: share, "write the share of the data to read back, such as 10%")
            }
            backup.verify = percent
        }
        if fields["volumes"] != nil { backup.volumes = try named(fields["volumes"], backedUpVolume) ?? [] }
        return backup
    }

    private func backedUpVolume(_ name: String, _ field: Field) throws(AssemblyFileError) -> BackupSpecification.Volume
    {
        BackupSpecification.Volume(name: name, copy: try optionalText(field))
    }

    /// No message quotes the value, which may be the secret itself.
    private func secretName(_ field: Field) throws(AssemblyFileError) -> String {
        guard case .mapping = field.node,
            let stored = try fields(of: field.node, path: field.path, known: ["secret"])["secret"]
        else {
            throw complaint(
                at: field.mark, field.path,
                "a secret is never written here; store it by megam secrets set and write `{secret: NAME}`")
        }
        guard let id = SecretID(assembly: assemblyName, name: try text(stored)) else {
            throw complaint(at: stored.mark, stored.path, SecretID.nameRule)
        }
        return id.name
    }
}
