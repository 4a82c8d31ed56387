import ArgumentParser
import Incidents

struct IncidentsCommand: ParsableCommand {
    static let configuration = command(
        "incidents", "List the faults that have lasted, and silence one for a time.",
        [List.self, Show.self, Silence.self])

    struct List: StoreCommand {
        static let configuration = command("list", "List the open incidents, the newest first.")
        @Flag(help: "Also list the closed ones.") var all = false
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let rows = try await session.incidents.incidents(all: all)
            try session.print(rows) {
                guard !rows.isEmpty else { return all ? "there has been no incident\n" : "no incident is open\n" }
                var table = Table("ID", "STATE", "OPENED", "INCIDENT")
                for row in rows {
                    table.add(
                        "\(row.id)", row.state, "\(Words.age(since: row.openedAt)) ago", row.title,
                        notes: row.closedAt == nil && row.recoveredAt == nil ? row.lines : [])
                }
                return table.text(within: session.console.width)
            }
            if await session.cluster.engineWarning() != nil {
                session.warn(["no megamd leads, so no incident is opened or closed"])
            }
        }
    }

    struct Show: StoreCommand {
        static let configuration = command("show", "Show an incident with its cause and the next step.")
        @Argument(help: "The incident's number.") var id: Int
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let incident = try await session.incidents.incident(id)
            try session.print(incident) {
                Words.fields([
                    ("incident", incident.title), ("state", incident.state), ("opened", Words.time(incident.openedAt)),
                    ("recovered", incident.recoveredAt.map(Words.time)), ("closed", incident.closedAt.map(Words.time)),
                    ("came back", incident.relapses == 0 ? nil : Words.count(incident.relapses, "time")),
                    (
                        "silenced",
                        incident.silencedUntil.map {
                            "until \(Words.time($0)), by \(incident.silencedBy ?? "somebody")"
                        }
                    ),
                ]) + "\n" + incident.lines.map { printable($0) + "\n" }.joined()
            }
        }
    }

    struct Silence: StoreCommand {
        static let configuration = command(
            "silence", "Send no message about an incident for a time, apart from its end.")
        @Argument(help: "The incident's number.") var id: Int
        @Option(name: .customLong("for"), help: "How long, such as 2h or 7d (default: 1d).", transform: duration)
        var time: Duration?
        @Flag(help: "End the silence now.") var cancel = false
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            if cancel, time != nil { throw ValidationError("--cancel contradicts --for; give one of them") }
            if let time, time > .seconds(30 * 86_400) { throw ValidationError("--for: a silence lasts at most 30d") }
        }

        func run(in session: Session) async throws {
            let seconds = cancel ? 0 : max(1, Int(time?.components.seconds ?? 86_400))
            let incident = try await session.incidents.silence(id, seconds: seconds)
            session.report(
                incident,
                incident.silencedUntil.map { "incident \(id) is silenced until \(Words.time($0))" }
                    ?? "incident \(id) is not silenced")
        }
    }
}

extension IncidentReport {
    var state: String {
        closedAt != nil ? "closed" : recoveredAt != nil ? "recovered" : silencedUntil != nil ? "silenced" : "open"
    }

    /// The cause, the end of the log and the next steps.
    fileprivate var lines: [String] {
        [text] + lastLines.map { "| \($0)" } + (next.isEmpty ? [] : ["next: \(next)"])
            + affected.flatMap { ["\($0.assembly): \($0.text)", "next: \($0.next)"] }
    }
}
