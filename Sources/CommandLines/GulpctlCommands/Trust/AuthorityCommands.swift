import Certificates
import EtcdClient
import Foundation
import TextParsing
import Trust
import Waiting

/// `authority`: shows and rotates the certificate authority of a secure cluster.
enum AuthorityCommands {
    static let command = Command.group("authority", "Show and rotate a secure cluster's authority", [status, rotate])

    /// After a machine has confirmed a step, its programs and components need a moment to get their files.
    private static let grace = Duration.seconds(3)

    private static let status = Command(
        name: "authority status", summary: "Print the authority, and the machines that it has admitted", arguments: "",
        flags: []
    ) { invocation in
        try await invocation.withClient { client in
            let status = try await AuthorityStatus(reading: client)
            try invocation.report(json: TrustJSON.bytes(of: status), lines: status.lines)
        }
    }

    private static let rotate = Command(
        name: "authority rotate", summary: "Replace the authority, without downtime", arguments: "",
        details: """
            All machines first trust both authorities, then get certificates from the new one, and then drop the old one.
            The command stops while a machine has not followed, or a user has only a certificate of the old authority.
            Run it again to go on. A machine that is off follows when it returns.
            """,
        flags: [
            CommandFlag.string(
                "authority-cert", "", "your own authority's certificate, which may be an intermediate one"
            ).path,
            CommandFlag.string("authority-key", "", "its key, in PEM and without a pass phrase").path,
            CommandFlag(
                name: "wait-timeout", defaultValue: .duration(.seconds(60)),
                help: "how long each step waits for the machines"),
            .bool("force", "go on without machines that have not followed, and without the users"),
        ]
    ) { invocation in
        let own = try ownAuthority(invocation.flags)
        try await invocation.withClient { client in
            var state = try await AuthorityStatus(reading: client).state
            let isKnown = own.map { own in state.trusted.contains { $0.publicKey == own.key.publicKey } } ?? true
            guard state.rotation == .none || isKnown else { throw TrustRefusal.rotationUnderWay }
            if state.rotation == .none {
                state = try await client.ask(ChangeKeysCall.announceAuthority(own: own))
                invocation.remark("the machines trust a second authority")
            }
            if state.rotation == .announced {
                try await checkUsers(waitForMachines(client, invocation), invocation)
                state = try await client.ask(ChangeKeysCall.switchAuthority)
                invocation.remark("the machines get certificates from it")
            }
            _ = try await waitForMachines(client, invocation)
            state = try await client.ask(ChangeKeysCall.dropFormerAuthority)
            try invocation.report(json: TrustJSON.bytes(of: state), lines: ["The authority is \(state.authority)"])
        }
    }

    private static func waitForMachines(_ client: EtcdClient, _ invocation: Invocation) async throws -> AuthorityStatus
    {
        let deadline = ContinuousClock.now + invocation.flags.duration("wait-timeout")
        let status: AuthorityStatus = try await pollForValue(every: .milliseconds(250)) {
            let found = try await AuthorityStatus(reading: client)
            return found.machinesBehind.isEmpty || ContinuousClock.now >= deadline ? found : nil
        }
        guard status.machinesBehind.isEmpty || invocation.flags.bool("force") else {
            throw CommandFailure(
                "these machines have not followed: \(status.machinesBehind.joined(separator: ", ")); run the command again when "
                    + "they are up, or with --force if they are off", .error)
        }
        try await Task.sleep(for: grace)
        return status
    }

    private static func checkUsers(_ status: AuthorityStatus, _ invocation: Invocation) throws {
        guard !status.usersBehind.isEmpty, !invocation.flags.bool("force") else { return }
        throw CommandFailure(
            "the next step ends the certificates of \(status.usersBehind.joined(separator: ", ")); give each another by "
                + "`gulpctl credentials new NAME`, and run the command again, or add --force", .error)
    }

    private static func ownAuthority(_ flags: ParsedFlags) throws -> Authority? {
        guard flags.isGiven("authority-cert") || flags.isGiven("authority-key") else { return nil }
        func read<Value>(_ flag: String, by parse: (String) throws -> Value) throws -> Value {
            guard flags.isGiven(flag) else {
                throw CommandFailure("give both --authority-cert and --authority-key", .badArguments)
            }
            guard let data = FileManager.default.contents(atPath: flags.string(flag)) else {
                throw CommandFailure("--\(flag): cannot read \(flags.string(flag))", .badArguments)
            }
            do { return try parse(TextFile.decode(Array(data))) } catch {
                throw CommandFailure("--\(flag): \(flags.string(flag)): \(error)", .badArguments)
            }
        }
        let key = try read("authority-key") { try PrivateKey(pem: $0) }
        return try read("authority-cert") { try Authority(certificate: Certificate(pem: $0), key: key, at: Date()) }
    }
}
