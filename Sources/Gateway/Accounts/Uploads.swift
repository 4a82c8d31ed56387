import Foundation
import REST

/// A part of a large body.
struct UploadPiece: Decodable, Exemplified {
    static let examples = [#"{"offset": 0, "data": "e30="}"#]

    var offset: Int64
    var data: Data
}

private let uploadInPath = Parameter.path("id", "A random name that the client chooses.", example: "5f3a9c1e")
/// The limit of all uploads together. It also bounds the memory of the calls that have taken them.
private let budgetBytes = Int64(UploadBudget.totalBytes)
/// Offsets are multiples of this, and each upload counts this much more. So the budget bounds the rows too.
private let unitBytes: Int64 = 64 << 10

/// Uploads are stored in the database, because a balancer may give each piece to another gateway. They are too large
/// for the store, so the ingress nodes keep a client at one gateway.
extension Accounts: UploadStore {
    var uploadRoute: Route {
        Route.json(
            .put, "/v2/uploads/{id}", "Stores a piece of a large body.", parameters: [uploadInPath],
            body: UploadPiece.self, handler: addPiece
        )
        .unaudited()
        .openToKeys(with: [.update, .launch, .preview])
        .described(
            """
            For a proxy that refuses large requests. Send the JSON in order, in pieces of 512 KiB; a piece may be \
            repeated. Then make the call with `?upload=ID` and no body. An upload serves one call, and is deleted two \
            minutes after its last piece.
            """)
    }

    private func addPiece(_ call: Call, _ piece: UploadPiece) async throws -> NoContent {
        let id = call[uploadInPath]
        let who = call.caller.email
        let size = Int64(piece.data.count)
        guard id.utf8.count <= 64 else { throw Problem.invalid("id", "may have at most 64 bytes") }
        guard size > 0 else { throw Problem.invalid("data", "must not be empty") }
        guard (0...budgetBytes).contains(piece.offset), piece.offset.isMultiple(of: unitBytes) else {
            throw Problem.invalid("offset", "must be a multiple of \(unitBytes), from 0 to \(budgetBytes)")
        }
        let name = SealedColumns.name(ofPiece: piece.offset, upload: id, by: who)
        let stored = try await sealed.seal(Array(piece.data), named: name)
        try await database.writeOwn { sql in
            if piece.offset == 0 {
                try sql.run(
                    """
                    INSERT INTO uploads (who, id, bytes, taken, expires_at) VALUES (\(who), \(id), 0, 0, \(now + minute))
                    ON CONFLICT DO NOTHING
                    """)
            }
            let (number, bytes) = try sql.openUpload(id, of: who)
            // The client has repeated a piece whose answer was lost.
            if piece.offset + size <= bytes { return }
            guard piece.offset == bytes else {
                throw Problem.invalid("offset", "must be \(bytes), because the upload has this many bytes")
            }
            let held: Statement =
                "SELECT CAST(COALESCE(SUM(bytes + \(unitBytes)), 0) AS BIGINT) FROM uploads WHERE expires_at > \(now)"
            let all = try sql.integer(held)
            let colleagues: Statement = """
                SELECT email FROM people JOIN members ON id = person
                WHERE admin = 0 AND organisation IN \(list: call.caller.roles.keys)
                """
            let own = try sql.integer("\(sql: held) AND (who = \(who) OR who IN (\(sql: colleagues)))")
            guard UploadBudget.Sender(call.caller).mayHold(Int(own + size), of: Int(all + size)) else {
                throw Problem.tooMany("uploads are in progress", seconds: 60)
            }
            try sql.run("INSERT INTO upload_pieces VALUES (\(number), \(bytes), \(stored))")
            try sql.run(
                "UPDATE uploads SET bytes = \(bytes + size), expires_at = \(now + 2 * minute) WHERE number = \(number)")
        }
        return NoContent()
    }

    public func takeUpload(_ id: String, of caller: Caller, limitBytes: Int) async throws -> [UInt8] {
        let (number, size) = try await database.writeOwn { sql in
            let upload = try sql.openUpload(id, of: caller.email)
            try sql.run(
                "UPDATE uploads SET taken = 1, expires_at = \(now + 10 * minute) WHERE number = \(upload.number)")
            return upload
        }
        do {
            guard size <= limitBytes else { throw Problem.tooLarge(limitBytes: limitBytes) }
            var bytes: [UInt8] = []
            // Each piece has a transaction of its own, so that logins need not wait for the whole.
            while bytes.count < size {
                let rows = try await database.read { [start = Int64(bytes.count)] sql in
                    try sql.run("SELECT data FROM upload_pieces WHERE upload = \(number) AND start = \(start)")
                }
                guard let row = rows.first else { throw Problem.noUpload(id) }
                let name = SealedColumns.name(ofPiece: Int64(bytes.count), upload: id, by: caller.email)
                guard let piece = try await sealed.open(row.bytes("data"), named: name), !piece.isEmpty else {
                    throw Problem.noUpload(id)
                }
                bytes += piece
            }
            return bytes
        } catch {
            await releaseUpload(id, of: caller, keep: error is SQLError)
            throw error
        }
    }

    public func releaseUpload(_ id: String, of caller: Caller, keep: Bool) async {
        // If this fails, the upload expires by itself.
        _ = try? await database.writeOwn { sql in
            try sql.run(
                """
                UPDATE uploads SET taken = 0, expires_at = \(keep ? now + 2 * minute : 0)
                WHERE who = \(caller.email) AND id = \(id)
                """)
        }
        // The body may hold secret inputs, so it does not wait for the next round of deletions.
        if !keep { try? await deleteExpiredUploads() }
    }

    /// Deletes a few pieces in each transaction, because SQLite overwrites their bytes and blocks others meanwhile.
    func deleteExpiredUploads() async throws {
        var hasMore = true
        while hasMore {
            hasMore = try await database.writeOwn { sql in
                let expired: Statement = "SELECT number FROM uploads WHERE expires_at < \(now)"
                let hadPieces = try sql.finds(
                    """
                    DELETE FROM upload_pieces WHERE (upload, start) IN (
                        SELECT upload, start FROM upload_pieces WHERE upload IN (\(sql: expired)) LIMIT 8)
                    RETURNING start
                    """)
                if !hadPieces { try sql.run("DELETE FROM uploads WHERE number IN (\(sql: expired))") }
                return hadPieces
            }
        }
    }
}

extension Transaction {
    fileprivate func openUpload(_ id: String, of who: String) throws -> (number: Int64, bytes: Int64) {
        let rows = try run(
            "SELECT number, bytes FROM uploads WHERE who = \(who) AND id = \(id) AND taken = 0 AND expires_at > \(now)")
        guard let row = rows.first else { throw Problem.noUpload(id) }
        return (try row.integer("number"), try row.integer("bytes"))
    }
}

extension Problem {
    fileprivate static func noUpload(_ id: String) -> Problem {
        .missing(.upload, id, "the upload \(id) has expired or was used; send it again under another id")
    }
}
