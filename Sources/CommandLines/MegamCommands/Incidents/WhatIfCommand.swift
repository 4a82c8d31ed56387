import ArgumentParser
import Incidents

struct WhatIfCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "what-if",
        abstract: "Foresee what would happen, with the engine's own planner. Nothing is changed.",
        subcommands: [Lose.self])

    struct Lose: StoreCommand {
        static let configuration = command(
            "lose", "Foresee the loss of nodes or zones. It ends with 0 whatever it finds.")
        @Argument(help: "Nodes or zones that are lost at once.") var names: [String]
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let forecast = try await session.incidents.forecast(lossOf: names)
            try session.print(forecast) {
                printable(
                    "if \(forecast.nodes.joined(separator: ", ")) \(forecast.nodes.count == 1 ? "was" : "were") lost now:"
                ) + "\n"
                    + Words.sections(forecast.sections)
            }
        }
    }
}

extension LossForecast {
    fileprivate var sections: [(String, [String])] {
        let remain = "\(votersLeft) of \(Words.count(voters, "voter")) remain\(votersLeft == 1 ? "s" : "")"
        let routeLines = routes.map {
            "\($0.address) of \($0.assembly) "
                + ($0.staysDark ? "stays dark" : "is dark until its instances have moved")
        }
        let ingressLines =
            (keepsDoor ? [] : ["no ingress node is left"])
            + deadAddresses.map { "\($0) is in DNS, and leads nowhere until you take it out" }
        let data =
            volumes.map { volume in
                "\(volume.volume) loses "
                    + (volume.lastBackup.map { "the \(Words.age(since: $0)) since its backup of \(Words.time($0))" }
                        ?? "everything: it has no backup elsewhere")
            } + backups.map { "\($0) loses its backups" }
        func lines(_ all: [String], else none: String) -> [String] { all.isEmpty ? [none] : all }
        return [
            ("store", [keepsQuorum ? "keeps its quorum: \(remain)" : "loses its quorum: \(remain)"]),
            ("engine", keepsEngine ? [] : ["none is left, so nothing moves"]),
            ("moves", lines(moves.map { "\($0.instance) from \($0.from) to \($0.to)" }, else: "nothing")),
            (
                "stays down",
                stranded.map { "\($0.instance)\($0.getsMachine ? ", until a new machine has joined" : ""): \($0.text)" }
            ),
            ("buys", machines.map { "\(Words.count($0.count, "machine")) of size \($0.size) for the pool \($0.pool)" }),
            ("routes", lines(ingressLines + routeLines, else: "none goes dark")),
            (
                "data",
                lines(data, else: "none is lost")
                    + (copies ?? []).map { "the volumes of \($0) have copies on other nodes" }
            ),
        ]
    }
}

extension Words {
    /// Prints each title beside the first of its lines. A title without lines is left out.
    static func sections(_ all: [(String, [String])]) -> String {
        let shown = all.filter { !$0.1.isEmpty }
        let width = (shown.map(\.0.count).max() ?? 0) + 2
        return shown.flatMap { title, lines in
            lines.enumerated().map { index, line in
                let head = index == 0 ? title : ""
                return head + String(repeating: " ", count: width - head.count) + printable(line) + "\n"
            }
        }.joined()
    }
}
