import ArgumentParser
import LaunchModel
import Operations
import Waiting

struct BackupsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backups", abstract: "List the backups of volumes, make one, try one, or restore one.",
        discussion: "A component's `backup` says when and where its volumes are backed up.\n\n\(CommandStatus.help)",
        subcommands: [
            BackupsListCommand.self, BackupsRunCommand.self, BackupsDrillCommand.self, BackupsRestoreCommand.self,
        ],
        defaultSubcommand: BackupsListCommand.self)
}

struct BackupsListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List an assembly's backups, and how the last attempt went.",
        discussion: CommandStatus.help)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.assembly(named: self.name)
        let all = try await session.cluster.backups(of: name)
        var parts: [String] = all.isEmpty ? ["no component of \(name) has `backup`\n"] : all.map(Self.text)
        if session.format == .table, let drills = await drillText(of: name, in: session) { parts.append(drills) }
        try session.print(all) { parts.joined(separator: "\n") }
        session.warn(all.flatMap(\.warnings))
    }

    /// A backup that was verified may fail its drill later. An older gateway, or a limited key, gives no drills.
    private func drillText(of name: String, in session: Session) async -> String? {
        var lines: [String] = []
        if let status = try? await session.cluster.drillStatus(of: name) {
            lines.append("last      \(status.last.words(at: .now))")
            if let verdict = status.verdict, verdict != status.last {
                lines.append("earlier   \(verdict.words(at: .now))")
            }
        }
        if let command = await session.savedDrillCommand(of: name) { lines.append("command   \(command.summary)") }
        guard !lines.isEmpty else { return nil }
        lines.insert("drills of \(name)", at: 0)
        return lines.map(printable).joined(separator: "\n    ") + "\n"
    }

    private static func text(_ one: InstanceBackups) -> String {
        if let own = one.own { return text(own, of: one.instance) }
        var lines = ["\(one.instance) to \(one.to) at \(one.schedule)\(one.isAutomatic == true ? ", automatic" : "")"]
        if one.mayBeInconsistent == true {
            lines.append("possibly inconsistent: the newest backup is not known to be of one moment")
        }
        if let next = one.next { lines.append("next      \(Words.time(next))") }
        if one.isRunning { lines.append("running   since \(one.attemptedAt.map(Words.time) ?? "-")") }
        if let failure = one.failure { lines.append("failed    \(failure.step): \(failure.detail)") }
        if let time = one.verifiedAt { lines.append("verified  \(Words.time(time))") }
        let soon = one.isAutomatic == true && one.attemptedAt == nil ? "; the first comes soon after its start" : ""
        let none = one.isListed == false ? "the repository has not been read yet" : "no backup yet" + soon
        lines += one.backups.isEmpty ? [none] : one.backups.map { "backup    \(Words.time($0))" }
        return lines.map(printable).joined(separator: "\n    ") + "\n"
    }

    private static func text(_ own: OwnBackups, of instance: InstanceID) -> String {
        var lines = ["\(instance.assembly).\(instance.component) keeps backups of its own"]
        if let fault = own.fault { lines.append("failed    \(fault)") }
        let since = own.since.map { "from \(Words.time($0)) " } ?? ""
        let unknown =
            own.isSilent == true ? "no instance says how far they reach" : "it has not said yet how far they reach"
        lines.append(own.until.map { "reach     \(since)up to \(Words.time($0))" } ?? unknown)
        lines += (own.gaps ?? []).map { "except    \(Words.time($0.from)) to \(Words.time($0.until))" }
        return lines.map(printable).joined(separator: "\n    ") + "\n"
    }
}

struct BackupsRunCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Back an instance's volumes up now.", discussion: CommandStatus.help)

    @Argument(
        help:
            "An instance, or an assembly or a component in which only one thing has backups (default: the project in this folder)."
    )
    var name: String?

    @Flag(help: "Send again what a damaged repository has lost, and delete the backups that still lack data.")
    var repair = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        try ProjectFolder.validate(given: name)
        if let name { try BackupOwner.validate(name) }
    }

    func run(in session: Session) async throws {
        let instance = try await BackupOwner.find(session.subject(named: name, announcing: true), in: session)
        let earlier = waiting.wait ? try await Self.state(of: instance, session) : nil
        let started = try await repair ? session.cluster.repairBackups(of: instance) : session.cluster.backUp(instance)
        if session.format == .table { session.progress("backing \(instance) up on \(started.node)") }
        guard waiting.wait else { return session.conclude(started) }
        let ended = try await within(waiting.waitTimeout) { try await Self.end(of: started, after: earlier, session) }
        guard let ended else {
            throw CommandFailure(
                .timedOut,
                "the backup was not done within \(Words.duration(waiting.waitTimeout)); it goes on, and "
                    + "megam backups list \(instance.assembly) shows it")
        }
        if let failure = ended.failure {
            let cure =
                repair
                ? "docs/operate/backups.md says how to replace it" : NextStep(.repairBackups, instance: instance).text
            let advice = failure.isOfCheck ? "; \(cure)" : ""
            throw CommandFailure(
                .failed, printable("the backup has failed at the step \(failure.step): \(failure.detail)\(advice)"))
        }
        session.progress("the backup of \(instance) is done and verified")
        if repair, let earlier {
            let kept = Set(earlier.backups).intersection(ended.backups).count
            session.progress("\(kept) of its \(earlier.backups.count) earlier backups remain, and are whole")
        }
        session.warn(ended.warnings)
        session.conclude(ended)
    }

    private static func state(of instance: InstanceID, _ session: Session) async throws -> InstanceBackups? {
        try await session.cluster.backups(of: instance.assembly).first { $0.instance == instance }
    }

    /// - Parameter earlier: its times may lie in the future, if the node's clock was wrong. So only new ones count.
    private static func end(of started: StartedBackup, after earlier: InstanceBackups?, _ session: Session)
        async throws -> InstanceBackups
    {
        func isNew(_ time: Timestamp?, _ former: Timestamp?) -> Bool {
            time.map { $0 >= started.time && $0 != former } ?? false
        }
        while true {
            guard let now = try await state(of: started.instance, session), now.node == started.node else {
                throw CommandFailure(
                    .failed, "\(started.instance) has left \(started.node), or has no `backup` any more")
            }
            let isOver = now.failure != nil || isNew(now.verifiedAt, earlier?.verifiedAt)
            if isNew(now.attemptedAt, earlier?.attemptedAt), !now.isRunning, isOver { return now }
            try await Task.sleep(for: backupPollInterval)
        }
    }
}

let backupPollInterval: Duration = .milliseconds(500)

@Sendable func instanceID(_ text: String) throws -> InstanceID {
    if let instance = InstanceID(text) { return instance }
    throw ValidationError("write an instance such as shop.db.0 (ASSEMBLY.COMPONENT.INDEX)")
}

extension Session {
    /// Ends a command that has ordered other content for an instance's volumes.
    func finish(_ order: Moving, _ words: String, title: String? = nil, _ waiting: WaitOptions) async throws {
        var order = order
        let notes = order.warnings.map { "    \(printable($0))\n" }.joined()
        await announce("\(words) (request \(order.request.id))\n" + notes)
        guard order.awaitsStart != true || !waiting.wait else {
            let name = order.instance.assembly
            throw CommandFailure(
                .timedOut,
                "\(name) is stopped, so nothing happens yet; after megam start \(name), "
                    + "megam requests \(order.request.id) --wait follows it")
        }
        order.request = try await follow(order.request, waiting, title: title)
        conclude(order)
    }
}
