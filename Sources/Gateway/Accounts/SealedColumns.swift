import Controllers
import EtcdClient
import Foundation
import REST
import Trust
import Waiting

/// In a secure cluster, seals the columns that can hold secrets: the catalogue's files, the pieces of uploads, the
/// signing keys, the second factors and the provider's client secret. Passwords and all other tokens are stored as
/// hashes. Plain rows are still read.
struct SealedColumns: Sendable {
    private static let scope = Scope(.catalogue)
    /// A column of text cannot hold the bytes of a sealed value. No token begins like this.
    private static let textMark = "sealed:"
    private static let patience = Duration.seconds(3)

    /// Nil if the store is reached without TLS, so that its cluster is open.
    private let store: (client: EtcdClient, sealer: Sealer)?

    init(_ client: EtcdClient?) {
        store = client.flatMap { client in client.usesTLS ? client.sealer.map { (client, $0) } : nil }
    }

    static func name(ofEntry name: String, in organisation: String) -> String { "catalogue \(organisation)/\(name)" }
    static func name(ofSigningKey id: String) -> String { "signing key \(id)" }
    static func name(ofSecondFactor id: String) -> String { "second factor \(id)" }
    static let nameOfClientSecret = "client secret"
    static func name(ofPiece start: Int64, upload id: String, by who: String) -> String {
        "upload \(who) \(start) \(id)"
    }

    /// The id of the key that seals; nil in an open cluster. It asks the store only if it does not know yet, or is to refresh.
    func keyID(refreshing: Bool) async throws -> String? {
        guard let store else { return nil }
        return try await store.sealer.keyID(
            for: Self.scope, by: store.client, refreshing: refreshing, timeout: Self.patience)
    }

    func seal(_ plain: [UInt8], named name: String) async throws -> [UInt8] {
        guard let store else { return plain }
        return try await reachingStore {
            try await store.sealer.seal(plain, named: name, in: Self.scope, by: store.client, timeout: Self.patience)
        }
    }

    /// Returns nil if the value is damaged, or was sealed by another cluster.
    func open(_ stored: [UInt8], named name: String) async throws -> [UInt8]? {
        guard let store else { return SealedValue(stored) == nil ? stored : nil }
        return try await reachingStore {
            try await store.sealer.open(stored, named: name, in: Self.scope, by: store.client, timeout: Self.patience)
        }
    }

    func seal(text: String, named name: String) async throws -> String {
        let sealed = try await seal(Array(text.utf8), named: name)
        return SealedValue(sealed) == nil ? text : Self.textMark + Data(sealed).base64EncodedString()
    }

    func open(text: String, named name: String) async throws -> String? {
        try await open(Self.bytes(ofText: text), named: name).map { String(decoding: $0, as: UTF8.self) }
    }

    static func bytes(ofText text: String) -> [UInt8] {
        let sealed = text.hasPrefix(textMark) ? Data(base64Encoded: String(text.dropFirst(textMark.count))) : nil
        return sealed.map(Array.init) ?? Array(text.utf8)
    }

    private func reachingStore<Value>(_ body: () async throws -> Value) async throws -> Value {
        do { return try await body() } catch let error as EtcdError {
            throw Problem.unavailable(.store, "the gateway cannot get the sealing key from the store: \(error.message)")
        }
    }
}

extension Accounts {
    /// Keeps all rows sealed by the cluster's current key, also after a migration or a rotation, until the task is cancelled.
    package func keepSealed(on controllers: ControllerBoard) async {
        var done: String?
        var round = 0
        await controllers.loop(.sealing, retries: .seconds(1) ... .seconds(5)).run {
            // The gateway's watch shows a new key within moments, unless the store has no sealed value.
            let refreshes = round.isMultiple(of: 60)
            if let id = try await sealed.keyID(refreshing: refreshes), id != done || refreshes {
                try await resealEntries(by: id)
                try await resealSecrets(by: id)
                done = id
            }
            round += 1
            return .after(.seconds(1))
        }
    }

    /// A row that does not open stays as it is, because its key may come back with a restore.
    private func resealEntries(by id: String) async throws {
        let rows = try await database.read {
            try $0.run("SELECT organisation, name, substr(content, 1, 64) AS start FROM catalogue")
        }
        for row in rows where try SealedValue(row.bytes("start"))?.keyID != id {
            let (organisation, entry) = (try row.text("organisation"), try row.text("name"))
            let name = SealedColumns.name(ofEntry: entry, in: organisation)
            let condition: Statement = "organisation = \(organisation) AND name = \(entry)"
            let found = try await database.read { try $0.run("SELECT content FROM catalogue WHERE \(sql: condition)") }
            guard let old = try found.first?.bytes("content"), let plain = try await sealed.open(old, named: name)
            else {
                continue
            }
            let new = try await sealed.seal(plain, named: name)
            try await database.write { sql in
                // The old content stays out of the statement that a shared database logs.
                guard try sql.finds("SELECT 1 FROM catalogue WHERE \(sql: condition) AND content = \(old)") else {
                    return
                }
                try sql.run("UPDATE catalogue SET content = \(new) WHERE \(sql: condition)")
            }
        }
    }

    private func resealSecrets(by id: String) async throws {
        try await reseal("signing_secret", of: "credentials", key: "key_id", by: id) {
            SealedColumns.name(ofSigningKey: $0)
        }
        guard try await database.read({ try $0.hasSignOnTables() }) else { return }
        try await reseal("secret", of: "second_factors", key: "factor_id", by: id) {
            SealedColumns.name(ofSecondFactor: $0)
        }
        try await reseal("secret", of: "sign_on", key: "name", by: id) { _ in SealedColumns.nameOfClientSecret }
    }

    /// Reseals a column of text. `sealedName` gets a row's value of the column `key`.
    private func reseal(
        _ column: Statement, of table: Statement, key: Statement, by id: String, sealedName: (String) -> String
    ) async throws {
        let selection: Statement = """
            SELECT \(sql: key) AS row_key, \(sql: column) AS row_secret FROM \(sql: table)
            WHERE \(sql: column) IS NOT NULL
            """
        for row in try await database.read({ try $0.run(selection) }) {
            let (rowKey, old) = (try row.text("row_key"), try row.text("row_secret"))
            let name = sealedName(rowKey)
            guard SealedValue(SealedColumns.bytes(ofText: old))?.keyID != id,
                let plain = try await sealed.open(text: old, named: name)
            else { continue }
            let new = try await sealed.seal(text: plain, named: name)
            let isRow: Statement = "\(sql: key) = \(rowKey)"
            try await database.write { (sql: Transaction) throws -> Void in
                // An admin may have set another secret meanwhile.
                guard try sql.finds("SELECT 1 FROM \(sql: table) WHERE \(sql: isRow) AND \(sql: column) = \(old)")
                else { return }
                try sql.run("UPDATE \(sql: table) SET \(sql: column) = \(new) WHERE \(sql: isRow)")
            }
        }
    }
}
