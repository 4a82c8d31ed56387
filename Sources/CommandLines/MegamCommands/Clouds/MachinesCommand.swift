import ArgumentParser
import CloudModel
import CloudOperations
import LaunchModel

struct MachinesCommand: ParsableCommand {
    static let configuration = command(
        "machines", "List the machines of all pools, or your own; delete or adopt one.",
        [List.self, Show.self, Remove.self, Adopt.self])

    /// The list shows this many lines of a failed machine's console.
    private static let listedLines = 5

    static func table(_ rows: [MachineSummary]) -> Table {
        var table = Table("NAME", "POOL", "STATE", "AGE", "ZONE", "ADDRESS", "INSTANCES", "WHY")
        for row in rows {
            let machine = row.machine
            let console = (machine.failure?.console ?? []).suffix(listedLines).map { "| \($0)" }
            table.add(
                machine.name, machine.pool, row.stateText, Words.age(since: machine.created), machine.zone ?? "-",
                machine.publicAddress ?? machine.address ?? "-", "\(row.instances.count)", row.reason,
                notes: (row.note.map { [$0] } ?? []) + console)
        }
        return table
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List the machines, and why each exists, stays or has failed.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let rows = try await session.clouds.machines()
            let pools = session.format == .table ? try await session.clouds.pools() : []
            var table = MachinesCommand.table(rows)
            if session.format == .table, rows.isEmpty, pools.isEmpty {
                for node in try await session.cluster.nodes().nodes {
                    table.add(
                        node.record.name, "-", node.up ? "ready" : "down", "-", node.record.zone ?? "-",
                        node.record.address, "\(node.instances)", "your own machine; see megam nodes")
                }
            }
            try session.print(rows) { table.text(within: session.console.width) }
            // A failed machine's record is soon deleted, so only its pool can say why it is missing.
            for summary in pools {
                let last = summary.status.failures.last.flatMap { summary.isAffected(by: $0) ? $0 : nil }
                let findings = [summary.problem, last?.description].compactMap(\.self)
                session.warn(findings.map { "\(summary.pool.name): \($0)" })
                for line in last?.console?.suffix(listedLines) ?? [] {
                    session.console.writeError("    | \(printable(line))\n")
                }
            }
        }
    }

    struct Show: StoreCommand {
        static let configuration = command("show", "Show a machine, with its console output if it has failed.")

        @Argument(help: "The machine.") var name: String
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let summary = try await session.clouds.machine(name)
            try session.print(summary) { summary.text }
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("rm", "Drain and delete a machine. Its pool makes another if it needs one.")

        @Argument(help: "The machine.") var name: String
        @Flag(help: "Delete it although it has volumes. Their data is lost.") var volumes = false
        @Flag(help: "Do not ask.") var yes = false
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let summary = try await session.clouds.machine(name)
            // Without --volumes the order is refused anyway, so the question would be in vain.
            try session.console.confirm(summary.losses, isGiven: yes || (!volumes && !summary.volumes.isEmpty))
            let ordered = try await session.clouds.removeMachine(name, losing: volumes ? summary.volumes : [])
            session.report(ordered, "the engine drains and deletes \(name); megam machines shows how far it is")
            if let warning = await session.cluster.engineWarning() { session.warn([warning]) }
        }
    }

    struct Adopt: StoreCommand {
        static let configuration = command("adopt", "Count an unclaimed machine as one of its pool's.")

        @Argument(help: "The machine.") var name: String
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let ordered = try await session.clouds.adoptMachine(name)
            session.report(ordered, "the engine takes \(name) into the pool \(ordered.machine.pool)")
        }
    }
}

extension PoolSummary {
    /// Whether a failure is still current. The engine removes `neverJoined` failures once another machine joins, so a listed
    /// one is current. Any other failure matters only while the pool's brake is on.
    fileprivate func isAffected(by failure: MachineFailure) -> Bool {
        failure.kind == .neverJoined || status.brakedAt == pool.generation
    }
}

extension MachineSummary {
    fileprivate var stateText: String { machine.state.rawValue + (machine.state == .ready && !up ? ",down" : "") }

    fileprivate var text: String {
        let fields: [(String, String?)] = [
            ("name", machine.name), ("pool", machine.pool), ("cloud", machine.cloud), ("id", machine.id),
            ("state", "\(stateText) since \(Words.time(machine.since))"), ("created", Words.time(machine.created)),
            ("size", machine.template.size), ("image", machine.template.image), ("zone", machine.zone),
            ("address", machine.address), ("public address", machine.publicAddress), ("why", reason), ("note", note),
            ("instances", Words.list(instances.map(\.description))), ("volumes", Words.list(volumes)),
        ]
        return Words.fields(fields + (machine.failure?.console ?? []).map { ("", "| \($0)") })
    }
}

extension Words {
    /// Lines of a name and a value. A field without a value is left out.
    static func fields(_ fields: [(String, String?)]) -> String {
        let width = (fields.map(\.0.count).max() ?? 0) + 2
        return fields.compactMap { name, value in
            value.map { name + String(repeating: " ", count: width - name.count) + printable($0) + "\n" }
        }.joined()
    }
}
