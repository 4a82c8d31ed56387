import ArgumentParser
import Bundles
import CloudModel
import CloudOperations
import Foundation
import LaunchModel
import MachineBoot
import Waiting

struct UpgradeCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade", abstract: "Upgrade all machines, one at a time, or show how the last upgrade stands.",
        discussion: """
            It checks the packages, takes a backup, and waits after each machine until the store and the applications are \
            well. It stops at the first failure, and puts that machine back. The engine does the work, so it goes on if \
            this command is interrupted. Older packages take the cluster back.

            \(CommandStatus.help)
            """)

    @Option(help: "The folder of the Debian packages, or the URL of one with a file SHA256SUMS.") var packages: String?
    @Flag(help: "Accept packages that raise a stored format. Only a restore then leads back.") var raiseFormats = false
    @Flag(help: "End the upgrade or the round of reboots after the machine that is at work.") var cancel = false
    @OptionGroup var following: RolloutFollowing
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        guard packages == nil || !cancel else { throw ValidationError("give --packages or --cancel, not both") }
        guard packages != nil || !raiseFormats else { throw ValidationError("--raise-formats needs --packages") }
    }

    func run(in session: Session) async throws {
        guard let packages else {
            let news = try await cancel ? session.upkeep.cancelRollout() : session.upkeep.rollout()
            let isEnding = news.rollout?.isCancelled == true && news.rollout?.state == .running
            return session.report(news, news.message + (isEnding ? "; it ends after this machine" : ""))
        }
        // A caller without the right must not send a hundred megabytes first.
        _ = try await session.upkeep.rollout()
        var order = UpgradeOrder()
        order.raiseFormats = raiseFormats ? true : nil
        if packages.contains("://") {
            order.url = packages
        } else {
            order.files = try await send(folder: packages, session)
        }
        try await following.follow(session.upkeep.upgrade(order), session)
    }

    private func send(folder: String, _ session: Session) async throws -> [PackageSet.File] {
        let found: [PackageFile]
        do { found = try PackageFolder(folder).newestBuild() } catch {
            throw CommandFailure(.usage, "--packages: \(error.detail)")
        }
        guard !found.isEmpty else {
            throw CommandFailure(
                .usage,
                "--packages: \(folder) has no file such as gulpd_VERSION_amd64.deb; name the folder that make deb fills"
            )
        }
        var files: [PackageSet.File] = []
        for file in found {
            if session.format == .table { session.progress("sending \(file.name)") }
            var draft = BundleDraft()
            try draft.add("\(folder)/\(file.name)", at: file.name, ignoring: IgnoreRules())
            let packed = try PackedBundle(file: draft.pack())
            session.warn(try await session.send(packed))
            files.append(PackageSet.File(name: file.name, sha256: file.sha256, bundle: packed.bundle))
        }
        return files
    }
}

struct NodesRebootCommand: StoreCommand {
    static let configuration = command(
        "reboot", "Drain and reboot machines, one at a time. An instance with a volume is down meanwhile.")

    @Argument(help: "The nodes.") var names: [String] = []
    @Flag(help: "All nodes that are up.") var all = false
    @Flag(help: "The nodes that megam nodes shows as waiting for a reboot.") var waiting = false
    @OptionGroup var following: RolloutFollowing
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        guard [!names.isEmpty, all, waiting].count(where: \.self) == 1 else {
            throw ValidationError("name nodes, or give --all or --waiting")
        }
    }

    func run(in session: Session) async throws {
        var order = RebootOrder()
        (order.nodes, order.all, order.waiting) = (names, all, waiting)
        let news = try await session.upkeep.reboot(order)
        guard news.rollout?.reboots.isEmpty == false else {
            return session.report(news, "no machine waits for a reboot")
        }
        try await following.follow(news, session)
    }
}

/// Follows a rollout to its end.
struct RolloutFollowing: ParsableArguments {
    /// The machine with the cluster's address, or its only gateway, may be at work.
    private static let longestOutage = Duration.seconds(900)

    @Flag(help: "Return at once; megam upgrade shows how far it is.") var detach = false
    /// The other changes wait only with this flag, so people will give it here too.
    @Flag(help: .hidden) var wait = false

    func follow(_ first: RolloutNews, _ session: Session) async throws {
        session.warn(first.warnings)
        var (news, told, heardAt) = (first, "", ContinuousClock.now)
        /// Returns whether there is more to wait for.
        func showProgress() -> Bool {
            guard !detach, news.rollout?.state == .running, news.rollout?.id == first.rollout?.id else { return false }
            if news.message != told { session.progress(printable(news.message)) }
            told = news.message
            return true
        }
        if showProgress() {
            try await poll(every: .seconds(1), pausingFirst: true) {
                do {
                    news = try await session.upkeep.rollout()
                    heardAt = .now
                } catch
                    where CommandFailure(known: error)?.status == .storeUnreachable
                    && .now - heardAt < Self.longestOutage
                {}
                return !showProgress()
            }
        }
        switch news.rollout?.state {
        case .failed: throw CommandFailure(.assemblyError, printable(news.message))
        case .cancelled: throw CommandFailure(.failed, printable(news.message))
        default: session.report(news, news.message)
        }
    }
}
