import ArgumentParser
import LaunchModel
import Operations

struct SchedulesCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedules", abstract: "List the scheduled jobs of an assembly, and their latest runs.",
        discussion: "Times are in UTC. megam start NAME --again JOB runs a job now.\n\n\(CommandStatus.help)")

    @Argument(help: "The assembly.")
    var name: String

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let list = try await session.cluster.schedules(of: name)
        try session.print(list) {
            if list.items.isEmpty { return "\(name) has no job with a schedule\n" }
            var jobs = Table("JOB", "SCHEDULE", "OVERLAP", "MISSED", "NEXT")
            var runs = Table("JOB", "DUE", "STATE", "NODE", "STARTED", "ENDED")
            for job in list.items {
                jobs.add(
                    job.component, job.schedule.timing, job.schedule.overlap.rawValue, job.schedule.missed.rawValue,
                    job.paused ? "paused" : Self.time(job.next), notes: job.reason.map { ["waits: \($0)"] } ?? [])
                for run in job.runs {
                    runs.add(
                        job.component, Self.time(run.due), run.state.rawValue, run.node ?? "-",
                        Self.time(run.startedAt), Self.time(run.endedAt), notes: Self.notes(on: run))
                }
            }
            let tables = list.items.allSatisfy(\.runs.isEmpty) ? [jobs] : [jobs, runs]
            return tables.map { $0.text(within: session.console.width) }.joined(separator: "\n")
        }
    }

    private static func time(_ time: Timestamp?) -> String { time.map { Words.time($0) } ?? "-" }

    private static func notes(on run: ScheduleRecord.Run) -> [String] {
        var notes = run.isManual == true ? ["started by hand"] : []
        if let last = run.lastDue { notes.append("also the due times up to \(time(last))") }
        if let code = run.code, code != 0 { notes.append("exit code \(code)") }
        if let signal = run.signal { notes.append("signal \(signal)") }
        return notes
    }
}
