import LaunchModel
import Timetable
import YAMLInput

extension FileReader {
    /// Reads a job's `schedule`: a cron expression, or a mapping that has one.
    func jobSchedule(_ field: Field?) throws(AssemblyFileError) -> JobSchedule? {
        guard let field, !field.isNull else { return nil }
        guard case .mapping = field.node else { return JobSchedule(cron: try cron(field)) }
        let fields = try fields(
            of: field.node, path: field.path, known: ["cron", "time-zone", "overlap", "missed", "timeout"])
        guard let expression = fields["cron"] else {
            throw complaint(at: field.mark, "\(field.path).cron", "is missing; write one such as \"30 2 * * *\"")
        }
        var schedule = JobSchedule(cron: try cron(expression))
        schedule.timeZone = try optionalText(fields["time-zone"])
        // On a machine without tzdata, the engine is left to report a wrong name.
        if let zone = fields["time-zone"], let name = schedule.timeZone, ZoneRules.installed(name) == nil,
            ZoneRules.installed("Etc/UTC") != nil
        {
            throw complaint(about: zone, "\"\(name)\" is no zone such as Europe/Berlin or UTC")
        }
        schedule.overlap = try choice(fields["overlap"]) ?? schedule.overlap
        schedule.missed = try choice(fields["missed"]) ?? schedule.missed
        schedule.timeoutMilliseconds = try quantity(fields["timeout"], Quantity.duration)
        return schedule
    }

    private func cron(_ field: Field) throws(AssemblyFileError) -> String {
        let expression = try text(field).split(whereSeparator: \.isWhitespace).joined(separator: " ")
        do { _ = try CronExpression(expression) } catch { throw complaint(about: field, error.text) }
        return expression
    }
}
