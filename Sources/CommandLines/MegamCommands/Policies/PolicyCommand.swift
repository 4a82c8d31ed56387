import ArgumentParser
import AssemblySources
import LaunchModel
import Operations
import PolicyPlanning

struct PolicyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "policy", abstract: "List, set, remove and test the policies of an assembly.",
        subcommands: [PolicyListCommand.self, PolicySetCommand.self, PolicyRemoveCommand.self, PolicyTestCommand.self])
}

struct PolicySetCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Add policies, or replace those of the same names.",
        discussion: """
            It writes a new revision. Instances that break a new `together` or `apart` move afterwards. \
            The next update takes the policies of its file again.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly.")
    var name: String

    @Argument(help: "A file with only `policies:`, as in an assembly's file; - reads standard input.")
    var file: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let bytes = try SourceFile.contents(of: file)
        let outcome = try await session.cluster.setPolicies(of: name, bytes, file: Words.file(file))
        try await session.finish(outcome, waiting)
    }
}

struct PolicyRemoveCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Remove policies.",
        discussion: "It writes a new revision. A scaled component returns to its own count.\n\n\(CommandStatus.help)")

    @Argument(help: "The assembly.")
    var name: String

    @Argument(help: "The policies' names.")
    var policies: [String]

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let outcome = try await session.cluster.removePolicies(of: name, policies)
        try await session.finish(outcome, waiting)
    }
}

struct PolicyListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show policies, their last decisions, and what holds them back.")

    @Argument(help: "The assembly.")
    var name: String

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let entries = try await session.cluster.policies(of: name)
        let specification = try await session.cluster.specification(of: name)
        var table = Table("POLICY", "COMPONENTS", "RULE")
        for entry in entries {
            let policy = entry.policy
            var scaled = policy.components.first.flatMap(specification.component)
            if let count = entry.count { scaled?.count = count }
            let last = entry.hindrance ?? entry.lastDecision.map { "\(Words.age(since: $0.time)) ago: \($0.text)" }
            table.add(
                policy.name, policy.components.joined(separator: ","), words(policy, scaled),
                notes: (policy.scale?.schedules ?? []).map(words) + (last.map { [$0] } ?? []))
        }
        try session.print(entries) { table.text() }
    }

    private func words(_ policy: Policy, _ scaled: ComponentSpecification?) -> String {
        if let rule = policy.scale, let scaled {
            let aim = rule.metric.map { ", to keep \($0) at \(Figures.target(of: rule, for: scaled))" }
            return "scale from \(rule.minimum) to \(rule.maximum), now \(scaled.count)\(aim ?? "")"
        }
        guard let rule = policy.heal else { return "\(policy.kindName) by \(policy.place?.by ?? "node")" }
        return "heal after \(Figures.duration(rule.afterMilliseconds)): restarts \(rule.restarts), "
            + "replacements \(rule.replacements), brake \(rule.brakePercent)%"
    }

    private func words(_ schedule: ScaleRule.Schedule) -> String {
        let details = [schedule.timeZone, schedule.days?.joined(separator: ",")].compactMap { $0.map { " \($0)" } }
        return "from \(schedule.from) until \(schedule.until)\(details.joined()): at least \(schedule.minimum)"
            + (schedule.maximum.map { ", at most \($0)" } ?? "")
    }
}
