import ArgumentParser
import AssemblySources
import CloudModel
import CloudOperations
import GatewayClient
import LaunchModel
import Operations
import Waiting

struct BackupsDrillCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "drill",
        abstract: "Restore an assembly's backups into an isolated copy, check it, and discard it.",
        discussion: """
            The copy counts as checked when a health check has passed, or the command after --:

                megam backups drill shop --component web -- python manage.py check_orders

            Exit codes:
              0  restored, whether checked or not
              1  no drill has run: no backup, no room, not copied, cancelled
              2  the command line is wrong
              3  the drill has failed
              4  not ended within --wait-timeout
              5  the store or the gateway cannot be reached
            """)

    private static let pollInterval: Duration = .seconds(1)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @Argument(parsing: .postTerminator, help: "After --, a program that runs in the copy and must end with 0.")
    var words: [String] = []

    @Option(help: "The component in which the command runs, if there are several.")
    var component: String?

    @Flag(help: "Leave a failed copy for megam logs and megam exec, for four hours.")
    var keep = false

    @Flag(help: "Do not wait for the end.")
    var detach = false

    @Flag(help: "Run no drill, and keep the command for all later ones. Without a command, remove the kept one.")
    var save = false

    @Flag(help: "Include the assembly in the cluster's weekly drills again.")
    var on = false

    @Flag(help: "Leave the assembly out of the cluster's weekly drills.")
    var off = false

    @Flag(help: "End the assembly's drills, and remove their copies.")
    var cancel = false

    @Flag(help: "Open and check the cluster's own backup.")
    var cluster = false

    @Option(help: "How long to wait for the end (default: 3h).", transform: duration)
    var waitTimeout: Duration = .seconds(3 * 3_600)

    /// Accepted and ignored. This command waits by default, but most others need `--wait`, so people give it here too.
    @Flag(help: .hidden) var wait = false

    @OptionGroup var global: GlobalOptions

    private var given: DrillCommand? { words.isEmpty ? nil : DrillCommand(component: component, words: words) }

    func validate() throws {
        let modes: [Bool] = [save, on, off, cancel, cluster]
        let chosen: Int = modes.filter { $0 }.count
        guard chosen <= 1 else { throw ValidationError("give only one of --save, --on, --off, --cancel and --cluster") }
        let hasSubject: Bool = cluster ? name == nil : (name != nil || ProjectFolder.exists)
        guard hasSubject else { throw ValidationError("name an assembly, or give --cluster") }
        if component != nil, words.isEmpty { throw ValidationError("--component needs a command after --") }
        if chosen == 1, !save, !words.isEmpty { throw ValidationError("a command goes only with a drill or --save") }
        if chosen == 1, keep { throw ValidationError("--keep goes only with a drill of an assembly") }
    }

    func run(in session: Session) async throws {
        if cluster { return try await drillCluster(in: session) }
        let name = try await session.assembly(named: self.name)
        if cancel { return try await cancelDrills(of: name, in: session) }
        if save || on || off { return try await changeSetting(of: name, in: session) }
        let ordered = try await session.cluster.orderDrill(of: name, command: given, keepsFailed: keep)
        if detach {
            await session.announce("the drill \(ordered.id) of \(name) is stored; megam status shows its result\n")
            return session.conclude(ordered)
        }
        let goesOn = "megam status shows its result, and megam backups drill \(name) --cancel ends it"
        let note = InterruptNote("\nmegam: the drill goes on; \(goesOn)\n")
        defer { note.withdraw() }
        let earlier: String = ordered.startedAt == nil ? "" : ", which is under way already"
        await session.announce("drilling \(name) as \(ordered.copyName)\(earlier)\n")
        if given == nil, let saved = await session.savedDrillCommand(of: name) {
            session.progress(printable("with the saved command: \(saved.summary)"))
        }
        let ended: Trial? = try await within(waitTimeout) { try await Self.follow(ordered, in: session) }
        guard let ended, let result = ended.result else { throw timeout }
        session.conclude(ended)
        if result.outcome == .failed || result.problem?.kind == .isolation, ended.keepsFailed == true {
            let copy = ended.copyName
            session.progress("the copy stays for a while: see megam logs \(copy), and megam exec \(copy).COMPONENT")
            session.progress("megam backups drill \(name) --cancel removes it")
        }
        try Self.show(result, of: name, in: session)
    }

    private var timeout: CommandFailure {
        CommandFailure(
            .timedOut, "the drill has not ended within \(Words.duration(waitTimeout)); it goes on, see megam status")
    }

    private static func follow(_ ordered: Trial, in session: Session) async throws -> Trial {
        var shown = Trial.Phase.queued
        return try await pollForValue(every: pollInterval) { () async throws -> Trial? in
            let all: [Trial]
            do {
                all = try await session.cluster.trials(of: ordered.assembly)
            } catch let error as GatewayError where error.isOutage {
                // The drill goes on without a gateway.
                return nil
            }
            guard let trial = all.first(where: { $0.id == ordered.id }) else {
                throw CommandFailure(.failed, "the drill is gone, because \(ordered.assembly) was launched anew")
            }
            if trial.result != nil { return trial }
            if trial.phase != shown, let node = trial.node {
                shown = trial.phase
                let step: String = trial.phase == .checking ? "running the command" : "restoring and starting it"
                session.progress(printable("\(step) on \(node)"))
            }
            return nil
        }
    }

    /// Prints a result, and throws unless the data was restored.
    private static func show(_ result: TrialSummary, of subject: String, in session: Session) throws {
        for note in result.notes ?? [] { session.progress(printable("note: \(note)")) }
        let line = printable("\(subject): \(result.wordsAtEnd)")
        if result.outcome == .checked || result.outcome == .restored { return session.progress(line) }
        var failure = CommandFailure(result.outcome == .failed ? .assemblyError : .failed, line)
        let lines: [String] = result.problem?.lastLines ?? []
        failure.details = lines.map { "| \(printable($0))" }
        throw failure
    }

    private func drillCluster(in session: Session) async throws {
        let first = try await session.upkeep.drillOffsite()
        if detach {
            session.progress("the drill of the cluster's backup has begun; megam offsite shows its result")
            return session.conclude(first)
        }
        let asked: Int = first.status?.drillsAsked ?? 0
        let ended: OffsiteReport? = try await within(waitTimeout) { () async throws -> OffsiteReport in
            try await pollForValue(every: Self.pollInterval) { () async throws -> OffsiteReport? in
                let news = try await session.upkeep.offsite()
                guard let status = news.status else { return news }
                return (status.drillsAnswered ?? 0) >= asked ? news : nil
            }
        }
        guard let ended else { throw timeout }
        guard let result = ended.status?.drill else {
            throw CommandFailure(.failed, "the cluster's bucket was changed or removed meanwhile; see megam offsite")
        }
        session.conclude(ended)
        try Self.show(result, of: "the cluster", in: session)
    }

    private func cancelDrills(of name: String, in session: Session) async throws {
        var cancelled: [Trial] = []
        for trial in try await session.cluster.trials(of: name) where trial.purpose == .drill {
            guard trial.removedAt == nil, trial.result == nil || trial.keepsFailed == true else { continue }
            cancelled.append(try await session.cluster.cancelTrial(trial.id, of: name))
        }
        let ending = "ending \(Words.count(cancelled.count, "drill")) of \(name); the copies are removed"
        session.report(cancelled, cancelled.isEmpty ? "\(name) has no open drill, and no kept copy" : ending)
    }

    private func changeSetting(of name: String, in session: Session) async throws {
        let present = try await session.cluster.settings(of: name, organisation: nil)
        var setting: DrillSetting = present.drill ?? DrillSetting()
        if save { setting.command = given } else { setting.isEnabled = on }
        var changes = SettingChanges()
        changes.drill = setting
        try await session.apply(changes.resolved(), to: name, organisation: nil, detaches: detach)
        session.progress(printable(effectOfSetting(on: name)))
    }

    private func effectOfSetting(on name: String) -> String {
        guard save else { return "the cluster's weekly drills \(on ? "include" : "leave out") \(name)" }
        guard let given else { return "later drills of \(name) run no command" }
        return "no drill has run now; later drills of \(name) run: \(given.summary)"
    }
}

extension Session {
    /// Returns the command of an assembly's drills; nil if it has none, or the caller may not read it.
    func savedDrillCommand(of name: String) async -> DrillCommand? {
        let settings = try? await cluster.settings(of: name, organisation: nil)
        return settings?.drill?.command
    }
}
