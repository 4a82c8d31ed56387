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
    @Flag(help: "Take the packages from the place from which install.sh has installed this megam.") var latest = false
    @OptionGroup var trustFlags: TrustFlags
    @Flag(help: "Accept packages that raise a stored format. Only a restore then leads back.") var raiseFormats = false
    @Flag(help: "End the upgrade or the round of reboots after the machine that is at work.") var cancel = false
    @OptionGroup var following: MaintenanceFollower
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        guard packages == nil || !cancel else { throw ValidationError("give --packages or --cancel, not both") }
        guard !latest || (packages == nil && !cancel) else {
            throw ValidationError("--latest goes neither with --packages nor with --cancel")
        }
        guard packages == nil, !latest else { return }
        guard !raiseFormats else { throw ValidationError("--raise-formats needs --packages or --latest") }
        guard !trustFlags.isGiven else {
            throw ValidationError("--release-key and --allow-untrusted need --packages or --latest")
        }
    }

    func run(in session: Session) async throws {
        if let packages { return try await upgrade(from: packages, session) }
        if latest {
            guard let place = PackageOffer.placeOfInstallation else {
                throw CommandFailure(.usage, "--latest: install.sh has not installed this megam; give --packages")
            }
            return try await upgrade(from: place, session)
        }
        let news = try await cancel ? session.upkeep.cancelRollout() : session.upkeep.rollout()
        var text = news.message
        if news.rollout?.isCancelled == true, news.rollout?.state == .running { text += "; it ends after this machine" }
        if let key = news.releaseKey { text += "; the cluster's release key is \(printable(key))" }
        session.report(news, text)
    }

    private func upgrade(from place: String, _ session: Session) async throws {
        let wish = try trustFlags.trust()
        // A caller without the right must not send a hundred megabytes first.
        let cluster = try await session.upkeep.rollout()
        let isURL = place.contains("://")
        let offer: PackageOffer?
        if isURL, !latest {
            // The cluster may reach a server that this computer does not.
            offer = try? await PackageOffer.read(at: place, environment: session.environment)
        } else {
            offer = try await PackageOffer.read(at: place, environment: session.environment)
        }
        let files: [PackageFile] = offer?.files ?? []
        guard isURL || !files.isEmpty else {
            throw CommandFailure(
                .usage,
                "--packages: \(place) has no file such as gulpd_VERSION_ARCHITECTURE.deb; name a release, or the folder that make deb fills"
            )
        }
        if latest, let version = files.first?.version { try await refuseGoingBack(to: version, at: place, session) }
        let pinned = PinnedKey(session.environment, session.console)
        let key = try pinned.check(offer, at: place, wish: wish, clusterKey: cluster.releaseKey, replacesPin: false)
        let checksItself = cluster.checksSignatures == true
        guard checksItself || key == nil || offer != nil else {
            throw CommandFailure(
                .failed,
                "this computer cannot read \(place), and a gateway of 0.4 checks no signature; download the release, and name its folder"
            )
        }

        var order = UpgradeOrder()
        order.raiseFormats = raiseFormats ? true : nil
        if isURL { order.url = place } else { order.files = try await send(files, in: place, session) }
        if checksItself {
            order.signed = isURL ? nil : offer?.signed
            order.releaseKey = key == cluster.releaseKey ? wish.key : key
            order.allowUntrusted = wish.allowsUntrusted ? true : nil
        }
        var news = try await session.upkeep.upgrade(order)
        if wish.key != nil { _ = try pinned.check(offer, at: place, wish: wish, clusterKey: cluster.releaseKey) }
        if !checksItself, key != nil {
            try await cancelUnlessSigned(news, files: files, session)
            news.warnings.append("a cluster of 0.4 keeps no release key; repeat this command afterwards to pin it")
        } else if !checksItself, offer != nil {
            news.warnings.append(wish.notice)
        }
        try await following.follow(news, session)
    }

    /// The place may be a stale copy, and an old release has a right signature too.
    private func refuseGoingBack(to version: String, at place: String, _ session: Session) async throws {
        for node in try await session.cluster.nodes().nodes {
            guard let build = node.record.system?.build, PackageFile.isVersion(version, olderThan: build) else {
                continue
            }
            let finding = "--latest: \(place) has \(version), but \(node.record.name) runs \(build)"
            throw CommandFailure(.failed, printable("\(finding); to go back, name the place by --packages"))
        }
    }

    /// Cancels the upgrade if its digests differ from the signed ones. A gateway of 0.4 fetches the sums itself, and may
    /// have got different ones. Cancelling is in time, because an upgrade's first step installs nothing.
    private func cancelUnlessSigned(_ news: MaintenanceStatus, files: [PackageFile], _ session: Session) async throws {
        let ordered: [PackageSet.File] = news.rollout?.packages?.files ?? []
        for file in ordered where !files.contains(where: { $0.name == file.name && $0.sha256 == file.sha256 }) {
            _ = try await session.upkeep.cancelRollout()
            throw CommandFailure(
                .failed,
                printable("the cluster was given another \(file.name) than the signed one, so the upgrade is cancelled")
            )
        }
    }

    private func send(_ found: [PackageFile], in folder: String, _ session: Session) async throws -> [PackageSet.File] {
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
    @OptionGroup var following: MaintenanceFollower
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

/// Follows an upgrade or a round of reboots to its end.
struct MaintenanceFollower: ParsableArguments {
    /// How long the command tolerates an unreachable cluster. The machine with the cluster's address, or with its only
    /// gateway, may be the one that is upgrading or rebooting.
    private static let longestOutage = Duration.seconds(900)

    @Flag(help: "Return at once; megam upgrade shows how far it is.") var detach = false
    /// Accepted and ignored. This command waits by default, but most others need `--wait`, so people give it here too.
    @Flag(help: .hidden) var wait = false

    func follow(_ first: MaintenanceStatus, _ session: Session) async throws {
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
