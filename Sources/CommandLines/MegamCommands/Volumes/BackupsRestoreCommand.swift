import ArgumentParser
import CloudOperations
import Foundation
import LaunchModel
import Operations
import Waiting

struct BackupsRestoreCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Start an instance or a database again from a backup, also if its node is lost.",
        discussion: """
            A component with an archive, such as the catalogue's PostgreSQL, is restored as a whole, to the moment of --from.

            Nothing is deleted: the present content stays on its node, as the volume NAME-replaced-N if the instance \
            stays there. A healthy instance returns to it if the restore fails.

            \(CommandStatus.help)
            """)

    /// How long to wait for the archive to reach the wanted moment. An archive that lags more than this has an incident, so
    /// a longer wait would not help.
    private static let archivePatience: Duration = .milliseconds(OwnBackups.mostLagMilliseconds)

    @Argument(help: "An instance, or an assembly or a component in which only one thing has backups.")
    var name: String

    @Option(
        help: ArgumentHelp(
            "Take the newest backup up to this time, day or age; days are UTC's (default: now).", valueName: "time"),
        transform: { (try timeSpan($0), $0) })
    var from: (span: ClosedRange<Int64>, text: String)?

    @Option(help: ArgumentHelp("The node (default: its own, or the best one if that is lost).", valueName: "node"))
    var to: String?

    @Flag(help: "Go back to the data from before the last restore or import. The present data is kept.")
    var undo = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    private var assembly: String { BackupOwner.assembly(of: name) }

    func validate() throws {
        if undo, from != nil || to != nil { throw ValidationError("--undo takes neither --from nor --to") }
        try BackupOwner.validate(name)
    }

    func run(in session: Session) async throws {
        let all = try await session.cluster.backups(of: assembly)
        let instance = try BackupOwner.choose(name, among: all)
        if undo {
            let order = try await session.cluster.undoRestore(of: instance)
            return try await session.finish(
                order, "undoing the restore of \(instance)", title: "the return of \(instance)", waiting)
        }
        if all.contains(where: { $0.instance == instance && $0.own != nil }) {
            return try await replay(instance, in: session)
        }
        let order = try await orderRestore(of: instance, in: session)
        try await session.finish(
            order, "restoring \(instance) on \(order.to)", title: "the restore of \(instance)", waiting)
    }

    /// After a launch or a move, no backup is known until the node has read the repository. `--wait` waits for that.
    private func orderRestore(of instance: InstanceID, in session: Session) async throws -> Moving {
        let limit = from.map { Timestamp(milliseconds: $0.span.upperBound) }
        do {
            return try await session.cluster.restore(instance, from: limit, to: to)
        } catch let error where error.isNotFound && waiting.wait {
            // Another instance may back up the volumes that this one shares.
            try await wait("the node to read the repository", atMost: .seconds(60), session) {
                $0.node != nil && $0.isListed == false && $0.failure == nil
            }
            return try await session.cluster.restore(instance, from: limit, to: to)
        }
    }

    private func replay(_ first: InstanceID, in session: Session) async throws {
        try requireZone()
        // A day means its end. A minute means its start, because the mistake to undo may lie within it.
        let now = Timestamp.now.milliseconds
        let limit = from.flatMap { span, _ -> Timestamp? in
            guard span.upperBound - span.lowerBound > 3_600_000 else { return Timestamp(milliseconds: span.lowerBound) }
            return span.contains(now) ? nil : Timestamp(milliseconds: span.upperBound)
        }
        let moment = limit.flatMap { $0.milliseconds <= now ? $0 : nil }
        try await wait("the archive to reach that moment", atMost: Self.archivePatience, session) { entry in
            guard entry.instance == first, let own = entry.own, own.isSilent != true, own.fault == nil else {
                return false
            }
            return own.until.map { $0 < moment ?? $0 } ?? true
        }
        let order = try await session.cluster.restore(first, from: limit, to: to)
        let title = "\(first.assembly).\(first.component)"
        try await session.finish(
            order, "restoring \(title) from its archive", title: "the restore of \(title)", waiting)
    }

    /// West of UTC, a local time would be taken for an earlier one, and the database would lose hours.
    private func requireZone() throws {
        var (now, local) = (time(nil), tm())
        localtime_r(&now, &local)
        guard local.tm_gmtoff != 0, let text = from?.text.trimmingCharacters(in: .whitespaces),
            let colon = text.firstIndex(of: ":"), text[colon...].allSatisfy({ $0.isNumber || ":.,".contains($0) })
        else { return }
        throw CommandFailure(
            .usage, "--from: add the zone, as in \(printable(text))Z for UTC, or \(printable(text))+01:00")
    }

    /// Waits while any of the assembly's entries is not ready. The order that follows says what is missing after the limit.
    private func wait(
        _ subject: String, atMost limit: Duration, _ session: Session, while isEarly: (InstanceBackups) -> Bool
    ) async throws {
        var isAnnounced = false
        _ = try await poll(every: backupPollInterval, atMost: min(waiting.waitTimeout, limit)) {
            guard try await session.cluster.backups(of: assembly).contains(where: isEarly) else { return true }
            if !exchange(&isAnnounced, with: true) { session.progress("waiting for \(subject)") }
            return false
        }
    }
}
