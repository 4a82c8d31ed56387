import AccountModel
import ArgumentParser
import GatewayClient
import LaunchModel
import Operations

struct StatusCommand: StoreCommand {
    static let configuration = command(
        "status", "Show the cluster on one screen: incidents, its address, backups, and what a lost machine would cost."
    )

    /// `-o json` has all rows.
    private static let mostRows = 5

    /// It is always refused, with better advice than the parser gives for an unexpected word.
    @Argument(help: .private)
    var name: String?

    @OptionGroup var global: GlobalOptions

    func validate() throws {
        guard let name else { return }
        throw ValidationError("status shows the whole cluster; megam show \(printable(name)) describes an assembly")
    }

    func run(in session: Session) async throws {
        let status = try await session.incidents.status()
        try session.print(status) { Words.sections(Self.sections(of: status)) }
        // People rarely list their keys. The status counts even if the gateway's database is unreachable.
        guard session.format == .table, case .gateway(let gateway) = session.destination,
            let keys: [ProgramKey] = try? await gateway.list(["keys"])
        else { return }
        session.warn(keys.compactMap(\.warning))
    }

    private static func line(for backup: ClusterStatus.Backup) -> String {
        let age = backup.time.map { "\(Words.age(since: $0)) ago" }
        guard backup.isOwn == true, let instance = backup.instance else {
            return "\(backup.instance?.description ?? "the cluster"): \(age ?? "none yet")"
                + (backup.hasFailed ? "; the last attempt has failed" : "")
                + (backup.mayBeInconsistent == true && age != nil ? " (possibly inconsistent)" : "")
        }
        return "\(instance.assembly).\(instance.component): its own, "
            + (age.map { "up to \($0)" } ?? "but it has not said yet up to when")
            + (backup.hasFailed ? "; they fail" : backup.isBehind == true ? "; they fall behind" : "")
    }

    private static func line(about drill: ClusterStatus.Drill) -> String {
        var parts: [String] = []
        if let obstacle = drill.obstacle {
            parts.append("not copied: \(obstacle.text)")
        } else if let last = drill.last, last != drill.verdict {
            parts.append(last.words(at: .now))
        }
        if let verdict = drill.verdict { parts.append(verdict.words(at: .now)) }
        let results: String = parts.isEmpty ? "none yet" : parts.joined(separator: "; before that, ")
        let running: String = drill.isRunning ? " (a drill is under way)" : ""
        let off: String = drill.isOff == true ? " (regular drills are off)" : ""
        return "\(drill.assembly ?? "the cluster"): \(results)\(running)\(off)"
    }

    private static func sections(of status: ClusterStatus) -> [(String, [String])] {
        func first(_ rows: [String], else none: String) -> [String] {
            rows.isEmpty
                ? [none] : rows.prefix(mostRows) + (rows.count > mostRows ? ["and \(rows.count - mostRows) more"] : [])
        }
        let incidents = status.incidents.map {
            "#\($0.id): \($0.title), for \(Words.age(since: $0.reopenedAt ?? $0.openedAt))"
                + ($0.recoveredAt != nil
                    ? " (recovered; it closes if that lasts)" : $0.silencedUntil == nil ? "" : " (silenced)")
        }
        let backups = status.backups.map(line(for:))
        let drilled: [String] = (status.drills ?? []).map(line(about:))
        let drills: [String] = drilled.isEmpty ? [] : first(drilled, else: "")
        let unsaved = status.withoutBackup ?? []
        let offer =
            status.backsUpAutomatically == false ? ["after megam offsite automatic on, an update gives each one"] : []
        let failing =
            status.failingChannels.isEmpty
            ? "" : "; failing: \(status.failingChannels.joined(separator: ", ")) (see megam notify)"
        let assemblies =
            "\(status.assembliesRunning) of \(status.assemblies) assembl\(status.assemblies == 1 ? "y" : "ies") running"
        let address =
            status.addresses.prefix(mostRows).joined(separator: ", ") + (status.domain.map { " (*.\($0))" } ?? "")
        var addressLines = [status.addresses.isEmpty ? "none, because no node is an ingress node" : address]
        if let notice = Words.untestedOutside(ofIngressAt: status.addresses) { addressLines.append(notice) }
        return [
            ("cluster", ["\(status.nodesUp) of \(Words.count(status.nodes, "node")) up, \(assemblies)"]),
            (
                "engine",
                status.engine == nil ? ["none leads, so nothing is healed and no incident is opened; start megamd"] : []
            ),
            ("address", addressLines),
            ("incidents", first(incidents, else: "none open")),
            ("network", status.addressProblems.map { first($0, else: "") } ?? []),
            (
                "channels",
                [
                    (status.channels == 0
                        ? "none, so nobody is told; megam notify add makes one" : "\(status.channels)") + failing
                ]
            ),
            ("backups", first(backups, else: "none are set up")),
            ("drills", drills),
            ("no backup", unsaved.isEmpty ? [] : [first(unsaved, else: "").joined(separator: ", ")] + offer),
            (
                "what if",
                [status.outlook?.summary ?? "the gateway is computing its first forecast; ask again in a minute"]
            ),
        ]
    }
}
