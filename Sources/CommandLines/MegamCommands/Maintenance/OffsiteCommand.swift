import ArgumentParser
import AssemblyFile
import CloudModel
import CloudOperations
import Foundation
import LaunchModel
import Waiting

struct OffsiteCommand: ParsableCommand {
    static let configuration = command(
        "offsite", "Back the whole cluster up to an S3-compatible bucket.",
        [Show.self, Change.self, Automatic.self, Drills.self, Run.self, Key.self, Remove.self])

    struct Show: StoreCommand {
        static let configuration = command("show", "Show the bucket, the last backup, and the volumes that it lacks.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws { try await session.show(session.upkeep.offsite()) }
    }

    struct Change: StoreCommand {
        static let configuration = command(
            "set", "Name the bucket, and make the first backup. It asks for the bucket's two keys.")

        @Argument(help: "s3:https://HOST/BUCKET/PREFIX") var to: String
        @Option(help: "The bucket's region, if the store does not name it.") var region: String?
        @Option(help: "The time between two backups (default: 1h).", transform: duration) var every: Duration?
        @OptionGroup var waiting: BackupWait
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let access = try BucketAccess(to, region: region, askingOn: session.console, session.environment)
            let order = OffsiteOrder(access, everySeconds: every.map { Int($0.components.seconds) })
            let news = try await session.upkeep.setOffsite(order)
            // The key must be seen even if the backup fails.
            if let key = news.recoveryKey {
                session.console.writeError(Welcome.lines(aboutKey: key).map { $0 + "\n" }.joined())
            }
            try await waiting.finish(news, session)
        }
    }

    struct Automatic: StoreCommand {
        enum State: String, ExpressibleByArgument, CaseIterable { case on, off }

        static let configuration = command(
            "automatic", "Say whether launches and updates get backups and archives that they do not ask for.")

        @Argument(help: "With off, those that have one keep it.") var state: State
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            try await session.show(session.upkeep.setAutomaticBackups(state == .on))
        }
    }

    struct Drills: StoreCommand {
        static let configuration = command(
            "drills", "Say whether the cluster tries its assemblies' backups and its own, and how often.")

        @Argument(help: "megam backups drill runs one at any time.") var state: Automatic.State
        @Option(help: "The time between two drills of an assembly (at first, and after off: 7d).", transform: duration)
        var every: Duration?
        @Option(help: "Skip an assembly with more data (at first: 10GiB).", transform: drillSize) var upTo: Int64?
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            if state == .off, every != nil || upTo != nil { throw ValidationError("--every and --up-to go with on") }
        }

        func run(in session: Session) async throws {
            var seconds: Int?
            if state == .on {
                let present: Int? = try await session.upkeep.offsite().status?.drillSeconds
                seconds = present ?? TrialLimits.drillSeconds
                if let every { seconds = Int(every.components.seconds) }
            }
            let news = try await session.upkeep.setDrills(DrillSchedule(everySeconds: seconds, upToBytes: upTo))
            try session.show(news)
        }
    }

    struct Run: StoreCommand {
        static let configuration = command("run", "Back the cluster up now. Volumes have megam backups run.")

        @OptionGroup var waiting: BackupWait
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws { try await waiting.finish(session.upkeep.backUpOffsite(), session) }
    }

    struct Key: StoreCommand {
        static let configuration = command(
            "key", "Print the recovery key. Keep it outside the cluster and this computer.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let key = try await session.upkeep.recoveryKey()
            try session.print(["recoveryKey": key]) { printable(key) + "\n" }
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("rm", "Make no more backups there. Nothing in the bucket is deleted.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws { try await session.show(session.upkeep.endOffsite()) }
    }

    struct BackupWait: ParsableArguments {
        @Option(help: "How long to wait for the backup (default: 1h).", transform: duration)
        var waitTimeout: Duration = .seconds(3_600)
        /// Accepted and ignored. This command waits by default, but most others need `--wait`, so people give it here too.
        @Flag(help: .hidden) var wait = false

        func finish(_ first: OffsiteReport, _ session: Session) async throws {
            let asked = first.status?.asked ?? 0
            let ended = try await within(waitTimeout) { () async throws -> OffsiteReport in
                try await pollForValue(every: .seconds(1)) {
                    let news = try await session.upkeep.offsite()
                    return news.status?.answered ?? asked >= asked ? news : nil
                }
            }
            guard var news = ended else {
                throw CommandFailure(
                    .timedOut,
                    "the backup was not done within \(Words.duration(waitTimeout)); it goes on, and megam offsite shows it"
                )
            }
            if let failure = news.status?.failure {
                throw CommandFailure(
                    .failed,
                    printable("the backup has failed on \(news.status?.node ?? "a voter"), and is repeated: \(failure)")
                )
            }
            news.recoveryKey = first.recoveryKey
            try session.show(news)
        }
    }
}

@Sendable private func drillSize(_ text: String) throws -> Int64 {
    // A limit of a few bytes would skip every assembly.
    if text.last?.isNumber == true { throw ValidationError("give the size with a unit, such as 50GiB") }
    do { return try Quantity.bytes(text) } catch { throw ValidationError(error.description) }
}

extension Session {
    fileprivate func show(_ news: OffsiteReport) throws {
        try print(news) {
            guard let status = news.status else {
                return "the cluster has no backups off site; megam offsite set gives it a bucket\n"
            }
            let last = status.time.map { "number \(status.number ?? 0), of \(Words.time($0))" }
            let drills: String = status.drillWords ?? "off: megam offsite drills on tries the backups every week"
            let lastDrill: String? = status.drill?.words(at: .now)
            return Words.fields([
                ("to", status.to), ("every", status.interval),
                ("last backup", last ?? "none yet"),
                (
                    "automatic",
                    status.isAutomatic == true
                        ? "on: each launch and update gets backups of its volumes and databases"
                        : "off: megam offsite automatic on gives each launch and update backups"
                ),
                ("drills", drills), ("last drill", lastDrill),
                ("failed", status.failure.map { "on \(status.node ?? "a voter"): \($0)" }),
            ])
        }
        if let count = news.status?.missingFiles {
            warn([
                "the backup lacks \(Words.count(count, "bundle")) of files or images that no node has; megam update FILE sends those of the present revision again"
            ])
        }
        guard news.status != nil else { return }
        if !news.waitingVolumes.isEmpty {
            warn([
                "these volumes have no backup yet: \(some(news.waitingVolumes)); megam backups run INSTANCE makes one now"
            ])
        }
        if news.lacksAccounts { warn(["people and keys are not in the store, so save the gateway's own database too"]) }
        guard !news.unsavedVolumes.isEmpty else { return }
        let fix =
            news.status?.isAutomatic == true
            ? "megam update NAME gives an assembly its backups, unless its file has other ones or declines them"
            : "give their components a `backup` without `to`, or the catalogue's PostgreSQL its archive"
        warn(["a restore would not bring these volumes back: \(some(news.unsavedVolumes)); \(fix)"])
    }
}

extension OffsiteStatus {
    fileprivate var interval: String {
        let (seconds, unit) =
            [(86_400, "d"), (3_600, "h"), (60, "m")].first { everySeconds.isMultiple(of: $0.0) } ?? (1, "s")
        return "\(everySeconds / seconds)\(unit)"
    }
}

extension BucketAccess {
    /// Takes the keys from two variables of their own, or asks. Those of AWS are not read, because they often open a whole account.
    init(_ to: String, region: String?, askingOn console: any Console, _ environment: [String: String]) throws {
        func key(_ variable: String, _ prompt: String) throws -> String {
            try (environment.setting(variable) ?? console.ask(prompt, isSecret: true)).trimmingCharacters(
                in: .whitespacesAndNewlines)
        }
        // People copy the plain URL from their store's console, or restic's form without a scheme.
        var place = to.hasPrefix("http://") || to.hasPrefix("https://") ? "s3:" + to : to
        if place.hasPrefix("s3:"), !place.contains("//") { place = "s3:https://" + place.dropFirst(3) }
        while place.hasSuffix("/") { place.removeLast() }
        self.init(to: place, region: region, accessKey: "-", secretKey: "-")
        if let mistake {
            throw CommandFailure(.usage, "\(mistake.field == "to" ? "the bucket" : "--region"): \(mistake.fix)")
        }
        accessKey = try key("MEGAM_S3_ACCESS_KEY", "Access key for the bucket")
        secretKey = try key("MEGAM_S3_SECRET_KEY", "Secret key for the bucket")
        if let mistake { throw CommandFailure(.usage, mistake.fix) }
    }
}
