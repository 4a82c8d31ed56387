import ArgumentParser
import CloudModel
import CloudOperations
import Foundation
import LaunchModel

struct PoolsCommand: ParsableCommand {
    static let configuration = command(
        "pools", "Set, list and remove the pools of machines that the engine keeps.",
        [List.self, Show.self, Change.self, Remove.self])

    struct List: StoreCommand {
        static let configuration = command("list", "List the pools.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let table = Table("NAME", "CLOUD", "SIZE", "MINIMUM", "MAXIMUM", "MACHINES", "ZONES")
            try session.print(await session.clouds.pools(), in: table) { table, row in
                let pool = row.pool
                table.add(
                    pool.name, pool.cloud, pool.template.size, "\(pool.minimum)", "\(pool.maximum)", row.census,
                    Words.list(pool.zones), notes: row.problem.map { [$0] } ?? [])
            }
        }
    }

    struct Show: StoreCommand {
        static let configuration = command("show", "Show a pool, its machines, and its recent failures.")

        @Argument(help: "The pool.") var name: String
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let detail = try await session.clouds.pool(name)
            try session.print(detail) {
                let machines = MachinesCommand.table(detail.machines).text(within: session.console.width)
                return detail.summary.text + (detail.machines.isEmpty ? "" : "\n" + machines)
            }
        }
    }

    struct Change: StoreCommand {
        static let configuration = command(
            "set", "Make a pool, or change the fields that you name. It also releases the pool's brake.")

        @Argument(help: "The pool.") var name: String
        @Option(help: "The cloud (default: the only one).") var cloud: String?
        @Option(help: "The cloud's type of machine (default: the one of megam clouds check).") var size: String?
        @Option(help: "The fewest machines (default: 0).") var minimum: Int?
        @Option(help: "The most machines. A new pool needs it.") var maximum: Int?
        @Option(help: "The zones to spread over, with commas between; none: the cloud chooses.") var zones: String?
        @Option(help: "The nodes' labels, as NAME=VALUE with commas between, or none.") var labels: String?
        @Option(help: "The disk's size, such as 40GiB; default: 30GiB.") var disk: String?
        @Option(help: "The image's name or id; default: the newest Debian 13, else 12.") var image: String?
        @Flag(inversion: .prefixedNo, help: "Admit the machines as possible voters of the store.") var voters: Bool?
        @Flag(
            name: .customLong("public"), inversion: .prefixedNo,
            help: "Open the firewall for the routes of these ingress nodes.")
        var isPublic: Bool?
        @Option(help: "What voters also run: engine, gateway, analytics, or none.") var services: String?
        @Option(help: "Delete a machine without instances after this time (default: 10m).") var idleTimeout: String?
        @Option(help: "Replace a machine that has not joined after this time (default: 15m).") var joinTimeout: String?
        @Option(help: "Replace a machine whose node is lost for this time (default: 5m).") var lostTimeout: String?
        @Flag(
            inversion: .prefixedNo,
            help: "Move volumes to the new machines too, and delete each original when its instance runs on the copy.")
        var withData: Bool?
        @Flag(help: "Check it and show its effect, but store nothing.") var dryRun = false
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let set = try await session.clouds.setPool(name, change(), isDryRun: dryRun)
            let (pool, will) = (set.pool, dryRun ? "would" : "will")
            let verb = dryRun ? "would set" : set.isNew ? "made" : "changed"
            var line =
                "\(verb) \(name): \(pool.minimum) to \(pool.maximum) machines of \(pool.sizeText) in \(pool.cloud)"
            if !set.replaces.isEmpty {
                let volumes =
                    pool.movesData == true
                    ? "and move their volumes" : "except a machine with a volume (--with-data moves those)"
                line += "; the engine \(will) replace \(some(set.replaces)), \(volumes)"
            }
            session.report(set, line)
            session.warn(set.warnings)
        }

        private func change() throws -> PoolChange {
            var change = PoolChange()
            change.cloud = cloud
            change.size = size
            change.image = image
            change.disk = disk
            change.minimum = minimum
            change.maximum = maximum
            change.zones = zones.map(Self.items)
            change.labels = try labels.map { try Words.pairs(in: Self.items($0), of: "--labels") }
            change.voters = voters
            change.isPublic = isPublic
            change.services = try services.map { try Self.items($0).map(Self.service) }
            change.idleTimeout = idleTimeout
            change.joinTimeout = joinTimeout
            change.lostTimeout = lostTimeout
            change.withData = withData
            return change
        }

        private static func items(_ text: String) -> [String] {
            text == "none" ? [] : text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
        }

        private static func service(_ name: String) throws -> MachineTemplate.Service {
            if let service = MachineTemplate.Service(rawValue: name) { return service }
            throw CommandFailure(.usage, "--services: choose among engine, gateway and analytics, or give none")
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command(
            "rm", "Remove a pool. The engine drains and deletes its machines, except those with a volume.")

        @Argument(help: "The pool.") var name: String
        @Flag(help: "Do not ask.") var yes = false
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let effects = try await session.clouds.pool(name).effects
            try session.console.confirm(effects, isGiven: yes || effects.isEmpty)
            let removed = try await session.clouds.removePool(name)
            let rest = removed.machines.isEmpty ? "" : "; megam machines shows its machines until they are gone"
            session.report(removed, "removed \(name)\(rest)")
            session.warn(zip(removed.machines, removed.effects).filter { !$0.0.volumes.isEmpty }.map(\.1))
        }
    }
}

extension Pool {
    fileprivate var sizeText: String {
        "\(template.size) (\(Words.cores(capacity.millicores)) CPU, \(Words.bytes(capacity.memoryBytes)))"
    }
}

extension PoolSummary {
    fileprivate var census: String {
        Words.list(PoolMachine.State.allCases.compactMap { state in counts[state.rawValue].map { "\($0) \(state)" } })
    }

    fileprivate var text: String {
        let template = pool.template
        func time(_ seconds: Int) -> String { seconds % 60 == 0 ? "\(seconds / 60)m" : "\(seconds)s" }
        var fields: [(String, String?)] = [
            ("name", pool.name), ("cloud", pool.cloud), ("size", pool.sizeText), ("image", template.image),
            ("disk", template.diskBytes.map(Words.bytes)), ("minimum", "\(pool.minimum)"),
            ("maximum", "\(pool.maximum)"), ("zones", Words.list(pool.zones)),
            ("labels", Words.pairs(template.labels)), ("voters", template.mayVote ? "yes" : "no"),
            ("public", template.isPublic == true ? "yes" : nil),
            ("services", Words.list(template.services.map(\.rawValue))), ("idle timeout", time(pool.idleSeconds)),
            ("join timeout", time(pool.joinSeconds)), ("lost timeout", time(pool.lostSeconds)), ("problem", problem),
        ]
        for (failure, sentence) in zip(status.failures, failures) {
            fields.append(("failure", "\(Words.time(failure.time)) \(sentence)"))
            fields += (failure.console ?? []).map { ("", "| \($0)") }
        }
        return Words.fields(fields)
    }
}
