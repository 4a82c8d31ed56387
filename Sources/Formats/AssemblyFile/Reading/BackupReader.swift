import LaunchModel
import SecretHiding
import Timetable
import YAMLInput

extension FileReader {
    /// Reads a component's `backup`.
    func backup(_ field: Field) throws(AssemblyFileError) -> BackupSpecification {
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
        // A password shows that another place is meant.
        if fields["to"] != nil || fields["password"] != nil {
            backup.to = try text(required("to", "node:NAME or s3:https://HOST/BUCKET"))
        }
        // If an input chooses the place, the file has a password for the places that need one.
        let isChosen = try fields["to"].map(literalText) != backup.to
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
