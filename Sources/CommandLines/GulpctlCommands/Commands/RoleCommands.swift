import EtcdClient
import Voters

/// The `member` commands that etcdctl lacks: `demote`, `voters`, and `promote` for a name.
enum RoleCommands {
    static let waitTimeoutFlag = CommandFlag(
        name: "wait-timeout", defaultValue: .duration(.seconds(300)), help: "how long a proxy may take to catch up")

    static let demote = Command(
        name: "member demote", summary: "Make a member a proxy", arguments: "MEMBER",
        details: """
            MEMBER is its name or its id. Its gulpd goes on as a proxy, with its agent and its components.
            Self-repair does not choose it again; member promote NAME does.
            """,
        flags: []
    ) { invocation in
        guard invocation.flags.arguments.count == 1 else {
            throw CommandFailure("member demote needs one member's name or id", .badArguments)
        }
        try await invocation.withClient { client in
            let change = try await RoleChanges(client).demote(invocation.argument(0))
            let text =
                change.member.map { "Member \($0) demoted; \(change.name) goes on as a proxy" }
                ?? "\(change.name) is a proxy, and self-repair does not choose it"
            try print(change, lines: [text], change.status, invocation)
        }
    }

    static let voters = Command(
        name: "member voters", summary: "Print or set the wanted number of voters", arguments: "[NUMBER|auto]",
        details: """
            With a NUMBER, the leader promotes proxies until the cluster has that many voters. It demotes no living
            voter. With auto, which is the default, it replaces dead voters and leaves their number to you.
            """,
        flags: []
    ) { invocation in
        let words = invocation.flags.arguments.indices.map(invocation.argument)
        let range = RepairRecords.wantedRange
        let count = words.first.flatMap { Int($0) }
        guard words.isEmpty || words == ["auto"] || (words.count == 1 && count.map(range.contains) == true) else {
            throw CommandFailure(
                "member voters takes one number from \(range.lowerBound) to \(range.upperBound), or auto", .badArguments
            )
        }
        try await invocation.withClient { client in
            if !words.isEmpty { try await RepairRecords(client).setWantedVoters(count) }
            let status = try await VoterStatus(reading: client)
            try print(status, lines: lines(of: status), status, invocation)
            guard let count, count.isMultiple(of: 2) else { return }
            invocation.console.writeError("WARNING: \(count) voters survive no more failures than \(count - 1)\n")
        }
    }

    /// Promotes the machine that the argument names.
    ///
    /// - Parameter failure: etcdctl's answer to that argument. It stands if no machine has the name.
    static func promote(_ invocation: Invocation, orFailWith failure: CommandFailure) async throws {
        guard invocation.hasReportFormat else { throw failure }
        do {
            try await invocation.withClient { client in
                let limit = invocation.flags.duration(waitTimeoutFlag.name)
                let change = try await RoleChanges(client).promote(invocation.argument(0), within: limit)
                let text = "Member \(change.member?.description ?? "") promoted; \(change.name) is a voter"
                try print(change, lines: [text], change.status, invocation)
            }
        } catch RoleChanges.Failure.unknown(_, _, let proxies) {
            guard !proxies.isEmpty else { throw failure }
            let hint = "; no proxy has that name either, only \(proxies.joined(separator: ", "))"
            throw CommandFailure(failure.text + hint, failure.status)
        }
    }

    private static func lines(of status: VoterStatus) -> [String] {
        var lines = [
            "wanted: \(status.wanted)\(status.isWantedSet ? "" : " (auto)")", "voters: \(counted(status.voters))",
        ]
        if !status.learners.isEmpty { lines.append("learners: \(counted(status.learners))") }
        lines.append("idle proxies: \(counted(status.idleProxies))")
        if !status.demoted.isEmpty { lines.append("demoted: \(counted(status.demoted))") }
        if let repair = status.repair { lines.append("repair: \(repair)") }
        if let blocker = status.blocker { lines.append("blocked: \(blocker)") }
        return lines
    }

    private static func print(
        _ document: some Encodable, lines: [String], _ status: VoterStatus, _ invocation: Invocation
    ) throws {
        try invocation.report(json: RepairRecords.encode(document), lines: lines)
        if let warning = status.warningText { invocation.remark("WARNING: \(warning)") }
    }
}

/// Returns a number of names, and the names: `2 (m1, m2)`.
func counted(_ names: [String]) -> String {
    names.isEmpty ? "0" : "\(names.count) (\(names.joined(separator: ", ")))"
}
