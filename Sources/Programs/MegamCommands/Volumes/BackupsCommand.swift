import ArgumentParser
import LaunchModel
import Operations
import Waiting

struct BackupsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backups", abstract: "List the backups of volumes, make one, or restore one.",
        discussion: "A component's `backup` says when and where its volumes are backed up.\n\n\(CommandStatus.help)",
        subcommands: [BackupsListCommand.self, BackupsRunCommand.self, BackupsRestoreCommand.self],
        defaultSubcommand: BackupsListCommand.self)
}

struct BackupsListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List an assembly's backups, and how the last attempt went.",
        discussion: CommandStatus.help)

    @Argument(help: "The assembly.")
    var name: String

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let all = try await session.cluster.backups(of: name)
        try session.print(all) {
            all.isEmpty ? "no component of \(name) has `backup`\n" : all.map(Self.text).joined(separator: "\n")
        }
        session.warn(all.flatMap(\.warnings))
    }

    private static func text(_ one: InstanceBackups) -> String {
        if let own = one.own { return text(own, of: one.instance) }
        var lines = ["\(one.instance) to \(one.to) at \(one.schedule)"]
        if let next = one.next { lines.append("next      \(Words.time(next))") }
        if one.isRunning { lines.append("running   since \(one.attemptedAt.map(Words.time) ?? "-")") }
        if let failure = one.failure { lines.append("failed    \(failure.step): \(failure.detail)") }
        if let time = one.verifiedAt { lines.append("verified  \(Words.time(time))") }
        let none = one.isListed == false ? "the repository has not been read yet" : "no backup yet"
        lines += one.backups.isEmpty ? [none] : one.backups.map { "backup    \(Words.time($0))" }
        return lines.map(printable).joined(separator: "\n    ") + "\n"
    }

    private static func text(_ own: OwnBackups, of instance: InstanceID) -> String {
        var lines = ["\(instance.assembly).\(instance.component) keeps backups of its own"]
        if let fault = own.fault { lines.append("failed    \(fault)") }
        lines.append(own.until.map { "reach     up to \(Words.time($0))" } ?? "it has not said yet how far they reach")
        return lines.map(printable).joined(separator: "\n    ") + "\n"
    }
}

struct BackupsRunCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Back an instance's volumes up now.", discussion: CommandStatus.help)

    @Argument(help: "ASSEMBLY.COMPONENT.INDEX", transform: instanceID)
    var instance: InstanceID

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let earlier = waiting.wait ? try await Self.state(of: instance, session) : nil
        let started = try await session.cluster.backUp(instance)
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
            throw CommandFailure(
                .failed, printable("the backup has failed at the step \(failure.step): \(failure.detail)"))
        }
        session.progress("the backup of \(instance) is done and verified")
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

struct BackupsRestoreCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Start an instance again from a backup, also if its node is lost.",
        discussion: """
            Nothing is deleted: the present content stays on its node, as the volume NAME-replaced-N if the instance \
            stays there.

            \(CommandStatus.help)
            """)

    @Argument(help: "ASSEMBLY.COMPONENT.INDEX", transform: instanceID)
    var instance: InstanceID

    @Option(
        help: ArgumentHelp("Take the newest backup up to this time, day or age (default: now).", valueName: "time"),
        transform: timeSpan)
    var from: ClosedRange<Int64>?

    @Option(help: ArgumentHelp("The node (default: its own, or the best one if that is lost).", valueName: "node"))
    var to: String?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let limit = from.map { Timestamp(milliseconds: $0.upperBound) }
        let order = try await orderRestore(upTo: limit, in: session)
        try await session.finish(
            order, "restoring \(instance) on \(order.to)", title: "the restore of \(instance)", waiting)
    }

    /// After a launch or a move, no backup is known until the node has read the repository. `--wait` waits for that.
    private func orderRestore(upTo limit: Timestamp?, in session: Session) async throws -> Moving {
        do {
            return try await session.cluster.restore(instance, from: limit, to: to)
        } catch let error where error.isNotFound && waiting.wait {
            let assembly = instance.assembly
            let patience: Duration = min(waiting.waitTimeout, .seconds(60))
            _ = try await within(patience) { try await Self.awaitListing(of: assembly, session) }
            return try await session.cluster.restore(instance, from: limit, to: to)
        }
    }

    /// Looks at the whole assembly, because another instance may back up the volumes that this one shares.
    private static func awaitListing(of assembly: String, _ session: Session) async throws {
        var isAnnounced = false
        while true {
            let all = try await session.cluster.backups(of: assembly)
            guard all.contains(where: { $0.node != nil && $0.isListed == false && $0.failure == nil }) else { return }
            if !isAnnounced { session.progress("waiting for the node to read the repository") }
            isAnnounced = true
            try await Task.sleep(for: backupPollInterval)
        }
    }
}

private let backupPollInterval: Duration = .milliseconds(500)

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
        order.request = try await follow(order.request, waiting, title: title)
        conclude(order)
    }
}
