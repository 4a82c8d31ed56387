import Certificates
import EtcdClient
import Foundation
import Trust

/// `sealing-key`: shows, exports and rotates the key that seals a secure cluster's secrets.
enum SealingKeyCommands {
    static let command = Command.group(
        "sealing-key", "Show, export and rotate the key that seals a secure cluster's secrets",
        [status, export, rotate, reseal])

    /// The JSON of all four commands.
    private struct Status: Encodable {
        var key: String
        var exportedKey: String?
        var exported: Date?
        var current: Int
        var former: Int
        var plain: Int
        var damaged: [String]
        var rewritten: Int
    }

    private static let status = Command(
        name: "sealing-key status", summary: "Print the key's id, its last export, and how the values are stored",
        arguments: "", flags: []
    ) { invocation in
        try await withSecureCluster(invocation) { try await report($0.sealingCensus(), $0, invocation) }
    }

    private static let export = Command(
        name: "sealing-key export", summary: "Write the keys that a restore needs into a file", arguments: "FILE",
        details: """
            Only its owner can read FILE. Keep it apart from the backups: together they give away every secret and the
            cluster's authority. Export again after a rotation.
            """, flags: []
    ) { invocation in
        let path = try invocation.fileArgument(or: "sealing-key export expects one argument, the file to write")
        try await invocation.withClient { client in
            let keys = try await client.ask(ExportKeysCall())
            guard let current = keys.last else { throw TrustRefusal.notReady }
            let revocations = try await client.trustRecords(Revocation.self, in: .prefix(TrustKeys.revoked))
            let note = KeyExport(keyID: current.id, time: Date())
            try SealingKeyFile(sealingKeys: keys, exported: note.time, revocations: revocations).write(to: path)
            try await client.put(KeyExport.key, TrustJSON.bytes(of: note))
            try invocation.report(
                json: TrustJSON.bytes(of: ["key": current.id, "file": path]),
                lines: ["Wrote the sealing key \(current.id) to \(path); keep it apart from the backups"])
        }
    }

    private static let rotate = Command(
        name: "sealing-key rotate", summary: "Make a new key, and seal all values with it", arguments: "",
        details: """
            No component restarts. If the command is interrupted, the cluster works on, and `sealing-key reseal` finishes
            the work. The store's history keeps the old values until it is compacted.
            """, flags: []
    ) { invocation in
        try await withSecureCluster(invocation) { client in
            let state = try await client.ask(ChangeKeysCall.rotateSealingKey)
            invocation.remark("the sealing key is \(state.sealingKeyID); sealing all values with it")
            try await report(client.reseal(), client, invocation)
        }
    }

    private static let reseal = Command(
        name: "sealing-key reseal", summary: "Seal the values that are plain or have a former key", arguments: "",
        flags: []
    ) { invocation in
        try await withSecureCluster(invocation) { try await report($0.reseal(), $0, invocation) }
    }

    private static func withSecureCluster(_ invocation: Invocation, _ body: (EtcdClient) async throws -> Void)
        async throws
    {
        guard invocation.flags.arguments.isEmpty else {
            throw CommandFailure("this command takes no argument", .badArguments)
        }
        try await invocation.withClient { client in
            guard let state = try await client.trustState() else { throw TrustRefusal.notSecure }
            guard state.stage.sealsValues else {
                throw CommandFailure("the cluster does not seal values yet; `gulpctl secure` goes on with that", .error)
            }
            try await body(client)
        }
    }

    private static func report(_ census: SealingCensus, _ client: EtcdClient, _ invocation: Invocation) async throws {
        guard let state = try await client.trustState() else { throw TrustRefusal.notSecure }
        let export = try await client.lastKeyExport()
        let status = Status(
            key: state.sealingKeyID, exportedKey: export?.keyID, exported: export?.time, current: census.current,
            former: census.former, plain: census.plain, damaged: census.damaged, rewritten: census.rewritten)
        var lines = [
            "key:      \(status.key)",
            "exported: \(export.map { "\($0.keyID) at \($0.time.ISO8601Format())" } ?? "never")",
            "values:   \(census.current) sealed by this key, \(census.former) by a former one, \(census.plain) plain",
        ]
        lines += census.damaged.prefix(20).map { "damaged:  \($0)" }
        if census.damaged.count > 20 { lines.append("damaged:  \(census.damaged.count - 20) more; -w json lists all") }
        try invocation.report(json: TrustJSON.bytes(of: status), lines: lines)
        if census.outstanding > 0 {
            invocation.remark("`gulpctl sealing-key reseal` seals the other values with this key")
        }
        if let reminder = KeyExport.reminder(for: state, last: export) { invocation.remark("WARNING: \(reminder)") }
    }
}
