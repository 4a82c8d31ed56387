import Certificates
import Trust

/// The sentences of `gulpctl secure`.
enum SecuringText {
    /// Says who will be admitted, and what will lose access.
    static func preview(of planner: SecuringPlanner, _ survey: ClusterSurvey, _ platform: PlatformFacts) -> [String] {
        func list(_ names: some Sequence<String>) -> String { names.sorted().joined(separator: ", ") }
        var lines = survey.stage == nil ? [] : ["An earlier run has begun to secure this cluster."]
        lines.append("Voters, which hold the cluster's keys: " + list(planner.roles.filter { $0.value == .voter }.keys))
        let workers = planner.roles.filter { $0.value == .worker }.keys
        lines.append("Workers: " + (workers.isEmpty ? "none; --workers names them" : list(workers)))
        guard survey.stage != .closed else { return lines }
        lines += [
            "", "These lose access:",
            "  etcd clients without credentials; `gulpctl credentials new NAME` makes some afterwards",
            "  engines, gateways and analytics that do not run on a voter"
                + (platform.engines.isEmpty ? "" : " (the engines are \(list(platform.engines)))"),
            "  proxies that are off, or that do not offer themselves to self-repair, until `gulp-join URL`",
        ]
        let outside = planner.leftOut.union(survey.nodes.keys).subtracting(planner.roles.keys)
            .subtracting(survey.admitted.keys)
        if !outside.isEmpty { lines.append("  these machines, until `gulp-join URL`: " + list(outside)) }
        if !survey.nodes.isEmpty {
            lines.append(
                "  components, to all keys outside /app/ASSEMBLY/, and to clients that ignore their credentials")
        }
        if !platform.componentsWithoutUser.isEmpty {
            lines.append(
                "  these components, to the rights of their agent's user: " + list(platform.componentsWithoutUser))
        }
        lines += [
            "", "Each gulpd restarts up to four times, each component restarts once, and the history is deleted.",
        ]
        if survey.members.count < 3 { lines.append("With fewer than three members, the store pauses at each restart.") }
        return lines
    }

    /// Returns nil for a step that is not worth a line.
    static func line(for step: SecuringPlanner.Step) -> String? {
        switch step {
        case .write(let order): order.turn.map(line) ?? "Calling all machines"
        case .wait(.openRuns): "Replacing the runs of the open cluster"
        case .advance(.encrypted): "Going over to TLS"
        case .advance(.closed): "Closing the ports to callers without credentials"
        case .updateMember: "Changing the members' peer URLs to https"
        case .replaceJoinURLs: "Making new join URLs"
        case .seal: "Sealing the secrets"
        case .advance, .wait, .refuse, .done: nil
        }
    }

    private static func line(for turn: Turn) -> String {
        switch turn.duty {
        case .found: "  \(turn.machine) makes the cluster's authority"
        case .join(_, let terms): "  \(turn.machine) is admitted as a \(terms.role.rawValue)"
        case .restart: "  \(turn.machine) restarts"
        case .erase: "  \(turn.machine) erases its history"
        }
    }

    static func summary(of survey: ClusterSurvey) -> [String] {
        var lines = [
            "", "The cluster is secure. The network was open while these machines were admitted, so check them:",
        ]
        lines += survey.admitted.sorted { $0.key < $1.key }.map {
            "  \($0.key): \($0.value.role.rawValue), key \($0.value.id)"
        }
        lines += [
            "", "Older snapshots and backups still hold the secrets in plain text. Delete them, or change the secrets.",
        ]
        for (name, progress) in survey.progress.sorted(by: { $0.key < $1.key }) {
            lines += progress.readableFolders.map { "  \(name): \($0)" }
        }
        return lines + ["", "`gulpctl join-url` shows the URLs for further machines."]
    }

    static func failure(_ blockers: [SecuringBlocker]) -> CommandFailure {
        // Any client can write names, and they must not steer the terminal.
        let lines = blockers.map { String("  \($0); \($0.remedy)".unicodeScalars.filter { $0.value >= 0x20 }) }
        let all = ["the cluster cannot become secure yet:"] + lines + ["The same command goes on from here."]
        return CommandFailure(all.joined(separator: "\n"), .error)
    }
}
