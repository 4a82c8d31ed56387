import EtcdClient
import Waiting

/// `gulpctl make-mirror`.
enum MirrorCommand {
    static let command = Command(
        name: "make-mirror", summary: "Copy keys to another cluster, and every change of them as it happens",
        arguments: "DESTINATION",
        details: """
            DESTINATION is an address of the other cluster. Goes on until a signal, and prints every 30 seconds how many
            changes it has copied. Leases are not copied. What only the destination has stays there.
            """,
        flags: [
            .string("prefix", "", "copy the keys that begin with this"),
            .string("dest-prefix", "", "what they begin with in the destination instead"),
            .bool("no-dest-prefix", "leave the prefix out in the destination"),
            .int("rev", "begin with the changes of this revision; 0: copy what is there first"),
            CommandFlag(
                name: "max-txn-ops", defaultValue: .int(128),
                help: "how many writes the destination takes in one transaction"),
            .string("dest-user", "", "name[:password] to log in with there; asked for if left out"),
            .string("dest-password", "", "password of --dest-user"),
            .string("dest-password-file", "", "a file whose first line is that password").path,
            CommandFlag(
                name: "dest-insecure-transport", defaultValue: .bool(true),
                help: "false: use TLS there, also without --dest-cacert or --dest-cert"),
            .string("dest-cacert", "", "the authorities that sign the destination's certificates (PEM)").path,
            .string("dest-cert", "", "the certificate to show there (PEM)").path,
            .string("dest-key", "", "the key of that certificate (PEM)").path,
        ],
        run: run)

    private static func run(_ invocation: Invocation) async throws {
        let flags = invocation.flags
        guard flags.arguments.count == 1 else {
            throw CommandFailure("make-mirror takes one destination argument", .badArguments)
        }
        let (prefix, newPrefix) = (flags.string("prefix"), flags.string("dest-prefix"))
        guard newPrefix.isEmpty || !flags.bool("no-dest-prefix") else {
            throw CommandFailure(
                "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one", .badArguments)
        }
        let (_, connection) = try invocation.open()
        let source = try await connection.makeClient()
        let options = invocation.options.forOtherCluster(at: invocation.argument(0), flags, prefix: "dest-")
        let destination = try await invocation.connect(options, invocation.console).makeClient()
        let mirror = Mirror(
            from: source, Array(prefix.utf8), to: destination,
            Array((newPrefix.isEmpty && !flags.bool("no-dest-prefix") ? prefix : newPrefix).utf8),
            maxOperations: Int(clamping: flags.int("max-txn-ops"))
        ) { invocation.console.writeError("WARNING: \($0)\n") }
        let revision = flags.int("rev") > 1 ? flags.int("rev") : nil
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await mirror.run(from: revision) }
            group.addTask {
                for await _ in Ticks(every: .seconds(30)) {
                    invocation.console.write("\(mirror.count)\n")
                }
                throw CancellationError()
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }
}
