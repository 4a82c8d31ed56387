import EtcdClient
import Trust

/// `gulpctl secure`: lists what will change, asks, and then takes the planner's steps.
enum SecureCommand {
    static let command = Command(
        name: "secure", summary: "Make an open cluster secure while it runs", arguments: "",
        details: """
            Run it as root on a member. It lists what will lose access, and asks. Each gulpd then restarts a few times,
            one after the other, and the components roll to their own users and credentials. There is no way back.
            After an interruption the same command goes on.
            """,
        flags: [
            .bool("dry-run", "only list what would change, and what is in the way"),
            .bool("yes", "do not ask"),
            CommandFlag(name: "workers", defaultValue: .list([]), help: "the proxies that may never vote"),
            CommandFlag(
                name: "without", defaultValue: .list([]), help: "the machines that are off, and will join later"),
            CommandFlag(
                name: "wait-timeout", defaultValue: .duration(.seconds(300)), help: "how long one step may take"),
        ]
    ) { invocation in
        guard invocation.flags.arguments.isEmpty else {
            throw CommandFailure("secure takes no arguments", .badArguments)
        }
        guard try invocation.options.outputFormat() is SimpleFormat else {
            throw CommandFailure("this command writes only the format simple", .badFeature)
        }
        var surveyor = Surveyor(invocation)
        defer { surveyor.close() }
        let survey = try await surveyor.survey().cluster
        guard survey.stage != .secure else { return invocation.print(["The cluster is secure."]) }

        func names(_ flag: String) -> Set<String> {
            if case .list(let names)? = invocation.flags[flag] { Set(names) } else { [] }
        }
        let planner = SecuringPlanner(for: survey, workers: names("workers"), leavingOut: names("without"))
        invocation.print(SecuringText.preview(of: planner, survey, surveyor.platform))
        var blockers = planner.refusals(survey)
        let down = survey.members.filter { !$0.answers }.map(\.name)
        if survey.stage == nil, !down.isEmpty { blockers.append(.membersDown(down)) }
        guard blockers.isEmpty else { throw SecuringText.failure(blockers) }
        guard !invocation.flags.bool("dry-run") else { return }
        if !invocation.flags.bool("yes") { try await askForConsent(invocation.console) }

        var run = SecuringRun(planner, invocation)
        invocation.print(SecuringText.summary(of: try await run.finish(with: &surveyor)))
    }

    private static func askForConsent(_ console: any Console) async throws {
        console.writeError("There is no way back. Type yes to go on: ")
        guard await console.lines().first(where: { _ in true }) == Array("yes".utf8) else {
            throw CommandFailure("nothing was changed; type yes, or give --yes", .error)
        }
    }
}

extension Invocation {
    /// Prints lines of a command that has only the format `simple`.
    func print(_ lines: [String]) { try? report(json: [], lines: lines) }
}
