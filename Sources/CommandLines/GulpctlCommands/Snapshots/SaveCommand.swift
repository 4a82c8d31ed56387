import EtcdClient
import Glibc
import Snapshots
import Storage
import Trust
import Waiting

/// `gulpctl snapshot save` and `export`, which write the same format.
enum SaveCommand {
    static let save = Command(
        name: "snapshot save", summary: "Write one member's state into a file, while writes go on", arguments: "FILE",
        details: """
            FILE is replaced only when the new snapshot is on the disk and matches its SHA-256. The member needs no
            leader. The download has no time limit unless --command-timeout is given.
            """, flags: []
    ) { invocation in
        let path = try invocation.fileArgument(or: "snapshot save expects one argument")
        try await download(to: path, invocation)
        invocation.console.write("Snapshot saved at \(path)\n")
    }

    static let export = Command(
        name: "snapshot export", summary: "Write a running or stopped member's state into a file for etcd",
        arguments: "FILE", details: "`etcdutl snapshot restore` and `gulpctl snapshot restore` both read the file.",
        flags: [
            .string("format", "etcd", "the file's format").oneOf("etcd"),
            .string("data-dir", "", "read this stopped member, with its whole log, and ask no endpoint").path,
            .string("wal-dir", "", "where its log is, if it was given a --wal-dir").path,
        ]
    ) { invocation in
        let path = try invocation.fileArgument(
            or: "snapshot export expects one argument, the file to write; a saved snapshot is in etcd's format already")
        guard invocation.flags.string("format") == "etcd" else {
            throw CommandFailure("unknown --format \"\(invocation.flags.string("format"))\"; use etcd", .badArguments)
        }
        // People take FILE for the input, as it is for `import`.
        guard access(path, F_OK) != 0 else {
            throw CommandFailure(
                "\(path) exists; name a new file to write. A saved snapshot is in etcd's format already", .badArguments)
        }
        switch (try invocation.path("data-dir"), try invocation.path("wal-dir")) {
        case (nil, nil): try await download(to: path, invocation)
        case (nil, _): throw CommandFailure("--wal-dir needs --data-dir", .badArguments)
        case (let data?, let log):
            try copy(OfflineMember(dataDirectory: data, walDirectory: log), to: path, invocation.console)
        }
        invocation.console.write("Snapshot saved at \(path)\n")
    }

    private static func copy(_ member: OfflineMember, to path: String, _ console: any Console) throws {
        // The member holds the directory's lock.
        defer { withExtendedLifetime(member) {} }
        for notice in member.notices { console.writeError("\(notice)\n") }
        let file = try PartialSnapshot(at: path + ".part", for: path)
        try SnapshotSource(stopped: member).write(to: { part, _ in try file.append(part) })
        try file.publish { try SnapshotFile($0).checkChecksum() }
    }

    /// The reads are serializable, because a snapshot needs no leader.
    private static func remindOfKey(_ client: EtcdClient, _ invocation: Invocation) async {
        guard let state = try? await client.trustState(isSerializable: true) else { return }
        let export = try? await client.lastKeyExport(isSerializable: true)
        if let reminder = KeyExport.reminder(for: state, last: export) { invocation.remark("WARNING: \(reminder)") }
    }

    /// As in etcdctl, a failed download ends with the status `interrupted`.
    private static func download(to path: String, _ invocation: Invocation) async throws {
        let endpoints = invocation.options.endpoints
        guard endpoints.count <= 1 else {
            throw CommandFailure(
                "snapshot must be requested to one selected node, not multiple [\(endpoints.joined(separator: " "))]",
                .interrupted)
        }
        let client = try await invocation.open().1.makeClient()
        let isLimited = invocation.flags.isGiven("command-timeout") || invocation.variable("COMMAND_TIMEOUT") != nil
        @Sendable func fetch() async throws {
            let file = try PartialSnapshot(at: path + ".part", for: path)
            try await client.snapshot { try file.append($0) }
            try file.publish {
                try SnapshotFile($0, checkCancellation: { try Task.checkCancellation() }).checkChecksum()
            }
        }
        var outcome = Result<Void, any Error>.success(())
        do {
            if !isLimited {
                try await fetch()
            } else if try await within(invocation.options.commandTimeout, fetch) == nil {
                throw CommandFailure("context deadline exceeded", .interrupted)
            }
        } catch {
            outcome = .failure(error)
        }
        if case .success = outcome, client.usesTLS { await remindOfKey(client, invocation) }
        await client.close()
        if case .failure(let error) = outcome { throw CommandFailure(CommandFailure(error).text, .interrupted) }
    }
}
