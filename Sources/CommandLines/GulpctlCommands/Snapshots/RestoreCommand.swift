import GulpdFlags
import MemberIdentity
import Replica
import Snapshots
import Trust

/// `gulpctl snapshot restore` and `import`, which read the same format.
enum RestoreCommand {
    static let restore = command("restore", "Make the data directory of a new cluster's member from a snapshot")
    static let `import` = command("import", "Make such a data directory from a snapshot of etcd 3.4 to 3.6")

    private static func command(_ word: String, _ summary: String) -> Command {
        Command(
            name: "snapshot \(word)", summary: summary, arguments: "FILE",
            details: """
                Takes all revisions, leases, users and roles, but no alarms or members. Run it once for each member, with
                the same FILE, --initial-cluster, token and --bump-revision. It overwrites nothing, and writes nothing
                if FILE is damaged. A secure cluster's snapshot needs --sealing-key, unless the data directory is one of its voters'.
                """,
            flags: [
                .string("name", "default", "the member's name"),
                .string("data-dir", "", "the directory to make; NAME.etcd if left out").path,
                .string("wal-dir", "", "where the log goes, if not in the data directory").path,
                .string("initial-cluster", "", "all members as name=URL,name=URL; this member alone if left out"),
                .string("initial-cluster-token", Discovery.defaultToken, "a word that sets the new cluster apart"),
                .string("initial-advertise-peer-urls", "http://localhost:2380", "where the others reach this member"),
                .bool("skip-hash-check", "do not demand or compare the SHA-256; for a copy of etcd's member/snap/db"),
                .int("bump-revision", "add so much to the revision, so that clients never see it go back"),
                .bool("mark-compacted", "compact at the bumped revision, so that watchers read again"),
                .bool("set-aside", "accept a stopped member in the directory, and keep its files in set-aside/ there"),
                .bool("without-auth", "leave the users and roles behind, and open the store to everybody"),
                .int("initial-memory-map-size", "accepted for etcdutl's sake; changes nothing"),
            ] + SecureRestore.flags
        ) { try run($0, path: $0.fileArgument(or: "snapshot \(word) requires exactly one argument")) }
    }

    private static func run(_ invocation: Invocation, path: String) throws {
        let settings = try settings(invocation)
        var restoration = try restoration(settings, invocation.flags)
        let secure = try SecureRestore(invocation, path: path, settings: settings)
        var trust: RestoredTrust?
        restoration.securePlace = { snapshot in
            trust = try secure.trust(for: snapshot)
            guard let trust else { return nil }
            let own = trust.stage >= .encrypted ? try settings.advertisingTLS() : settings
            let (member, founders) = founders(own)
            return .init(member: member, founders: founders) { try trust.install(hosts: own.certifiedHosts) }
        }
        let (summary, cluster, revision) = try restoration.run(
            from: SnapshotFile(path), dataDirectory: settings.dataDirectory, walDirectory: settings.logDirectory)
        // etcdutl prints nothing on standard output.
        let report = invocation.console.writeError
        let (users, roles) = (summary.auth.userNames.count, summary.auth.roleNames.count)
        if invocation.flags.bool("without-auth"), users + roles > 0 {
            let effect =
                trust == nil
                ? "everybody who reaches the store can read and write every key" : "no person has any right"
            report("WARNING: the snapshot's users (\(users)) and roles (\(roles)) were not taken: \(effect)\n")
        }
        for line in secure.remarks(on: summary.trust, trust) { invocation.remark(line) }
        if summary.alarms > 0 {
            report("WARNING: the old cluster had active alarms (\(summary.alarms)), which were not taken\n")
        }
        report(
            "Restored revision \(revision) into \(settings.dataDirectory) as member \(settings.name) of the new cluster "
                + "\(ClusterID(cluster))\n")
    }

    /// Reads the flags that gulpd has too, and checks them as it does for a founder.
    private static func settings(_ invocation: Invocation) throws -> MemberConfiguration {
        func parse<Value>(_ flag: String, by read: (String) throws -> Value) throws -> Value {
            do { return try read(invocation.flags.string(flag)) } catch {
                throw CommandFailure("--\(flag): \(error)", .error)
            }
        }
        let settings = MemberConfiguration(
            name: invocation.flags.string("name"), dataDirectory: try invocation.path("data-dir"),
            logDirectory: try invocation.path("wal-dir"),
            initialAdvertisePeerURLs: try parse("initial-advertise-peer-urls") { try MemberURL.list($0) },
            initialCluster: try parse("initial-cluster") { $0.isEmpty ? nil : try InitialCluster.parse($0) },
            initialClusterToken: invocation.flags.string("initial-cluster-token"))
        try settings.check()
        try settings.checkFounding()
        return settings
    }

    private static func restoration(_ settings: MemberConfiguration, _ flags: ParsedFlags) throws -> Restoration {
        guard (flags.int("bump-revision") != 0) == flags.bool("mark-compacted") else {
            throw CommandFailure(
                "--bump-revision and --mark-compacted go together; give both or neither", .badArguments)
        }
        let (member, founders) = founders(settings)
        var restoration = Restoration(member: member, founders: founders)
        restoration.skipsChecksum = flags.bool("skip-hash-check")
        restoration.setsMemberAside = flags.bool("set-aside")
        restoration.dropsAuth = flags.bool("without-auth")
        restoration.revisionBump = flags.int("bump-revision")
        return restoration
    }

    private static func founders(_ settings: MemberConfiguration) -> (own: MemberID, all: [MemberAttributes]) {
        let founders = settings.initialCluster.founders(token: settings.initialClusterToken)
        guard let own = founders.first(where: { $0.name == settings.name }) else {
            preconditionFailure("checkFounding has found the member's name")
        }
        let all = founders.map {
            MemberAttributes(id: $0.id, name: $0.name, peerURLs: $0.peerURLs.map(\.text), clientURLs: [])
        }
        return (own.id, all)
    }
}
