import AccountModel
import LaunchModel
import Logging
import REST

private enum Filter {
    static let by = Parameter.text("by", "Only this person's.")
    static let subject = Parameter.text("subject", "Only about this assembly, node, person or key.")
    static let action = Parameter.text("action", "Only actions that contain this text, in any case.")
    static let outcome = Parameter.choice("outcome", "Only with this outcome.", of: AuditEntry.Outcome.self)
    static let since = Parameter.time("since", "Only from this time, day or age on.", example: "2026-01-31T12:00:00Z")
    static let until = Parameter.time(
        "until", "Only before this time, or up to the end of this day.", example: "2026-01-31T12:00:00Z")
    static let all: [any AnyParameter] = [by, organisationFilter, subject, action, outcome, since, until]
}

extension Accounts: Auditor {
    /// Records a change before it runs. If that fails, the change is refused.
    public func begin(_ call: AuditedCall) async throws -> Int64 {
        try await database.append { sql in
            try sql.spareReserve(unlessBy: call.who)
            return try sql.insert(call)
        }
    }

    /// Records what a change is about to do. If that fails, the change is refused.
    public func amend(_ call: AuditedCall, entry: Int64) async throws {
        try await database.append { try $0.describe(call, in: entry) }
    }

    /// Records the outcome. If that fails, the change stands, its entry stays `unknown`, and the log has the rest.
    public func finish(_ call: AuditedCall, entry: Int64?) async {
        do {
            try await database.append { sql in
                // Only an admin's successful call may use a full store's reserve, because anybody can fail to log in under
                // an admin's email.
                if entry == nil { try sql.spareReserve(unlessBy: call.status < 400 ? call.who : nil) }
                let id = try entry ?? sql.insert(call)
                try sql.describe(call, in: id)
            }
        } catch {
            let request = "\(call.method) \(tidy(call.path) ?? "")"
            logger.warning(
                "the audit lacks the outcome of a request",
                metadata: [
                    "by": "\(call.who)", "request": "\(request)", "status": "\(call.status)", "error": "\(error)",
                ])
        }
    }

    /// Makes a change, and names its subject in the call's entry in the same transaction. The outcome may get lost later.
    func write<T: Sendable>(for call: Call?, _ body: @escaping @Sendable (Transaction) throws -> T) async throws -> T {
        try await database.write { sql in
            let result = try body(sql)
            if let (number, notes) = call?.auditEntry { try sql.describe(notes, in: number) }
            return result
        }
    }

    var auditRoute: Route {
        .json(
            .get, "/v2/audit", "Lists who did what, newest first.", parameters: Filter.all + Paging.parameters,
            handler: listAudit)
    }

    private func listAudit(_ call: Call) async throws -> Listing<AuditEntry> {
        let (condition, limit) = (try condition(of: call), call[Paging.limit])
        let rows = try await database.read { sql in
            try sql.run(
                """
                SELECT * FROM audit LEFT JOIN audit_keys ON entry = id
                WHERE \(sql: condition) ORDER BY id DESC LIMIT \(Int64(limit + 1))
                """)
        }
        let entries = try rows.prefix(limit).map { row in
            let showsAddress = try call.caller.isAdmin || row.text("who") == call.caller.email
            var entry = try AuditEntry(
                id: row.integer("id"), time: row.time("time"), by: row.text("who"), action: row.text("action"),
                method: row.text("method"), path: row.text("path"), subject: row.optionalText("subject"),
                organisation: row.optionalText("organisation"), detail: row.optionalText("detail"),
                address: showsAddress ? row.optionalText("address") : nil, outcome: row.choice("outcome"),
                status: row.isNull("status") ? nil : Int(row.integer("status")))
            entry.key = try row.optionalText("key_id")
            entry.keyName = try row.optionalText("key_name")
            return entry
        }
        return Listing(
            items: entries, next: rows.count > limit ? entries.last.map { Paging.cursor(at: "\($0.id)") } : nil)
    }

    private func condition(of call: Call) throws -> Statement {
        let caller = call.caller
        var all: Statement =
            caller.isAdmin ? "TRUE" : "(who = \(caller.email) OR organisation IN \(list: caller.roles.keys))"
        func require(_ condition: Statement) { all = "\(sql: all) AND \(sql: condition)" }
        if let by = call[Filter.by] { require("who = \(by.lowercased())") }
        if let name = call[organisationFilter] { require("organisation = \(name)") }
        if let subject = call[Filter.subject] { require("subject = \(subject)") }
        if let text = call[Filter.action] { require("LOWER(action) LIKE \("%" + text.lowercased() + "%")") }
        if let outcome = call[Filter.outcome] { require("outcome = \(outcome.rawValue)") }
        if let since = call[Filter.since] { require("time >= \(since.lowerBound)") }
        if let until = call[Filter.until] { require("time < \(until.upperBound + (until.count > 1 ? 1 : 0))") }
        if let position = call[Paging.cursor] {
            guard let id = Int64(position) else { throw Paging.badCursor }
            require("id < \(id)")
        }
        return all
    }
}

/// The author of changes that a subcommand of megam-gateway makes without a login.
let commandLine = "(command line)"

extension Transaction {
    /// Records a subcommand or a migration of megam-gateway, in the transaction of its change.
    func recordCommand(
        _ name: String, _ action: String, subject: String, organisation: String? = nil, detail: String? = nil,
        by author: String = commandLine
    ) throws {
        try run(
            """
            INSERT INTO audit (time, who, action, method, path, subject, organisation, detail, outcome)
            VALUES (\(now), \(author), \(action), 'megam-gateway', \(name), \(subject), \(organisation),
                \(detail), 'done')
            """)
    }

    /// The outcome stays `unknown` until the call has a status.
    fileprivate func describe(_ call: AuditedCall, in entry: Int64) throws {
        let status = call.status == 0 ? nil : Int64(call.status)
        let outcome = status == nil ? AuditEntry.Outcome.unknown : .init(status: call.status)
        // A command has up to 64 KiB, and the detail has no index.
        try run(
            """
            UPDATE audit SET status = \(status), outcome = \(outcome.rawValue), subject = \(tidy(call.subject)),
                organisation = \(tidy(call.organisation)), detail = \(tidy(call.detail, length: 200_000))
            WHERE id = \(entry)
            """)
    }

    fileprivate func insert(_ call: AuditedCall) throws -> Int64 {
        let entry = try integer(
            """
            INSERT INTO audit (time, who, action, method, path, address, subject, outcome)
            VALUES (\(now), \(call.who), \(call.summary), \(call.method), \(tidy(call.path) ?? ""), \(tidy(call.peer)),
                \(tidy(call.subject)), 'unknown')
            RETURNING id
            """)
        try run(
            """
            INSERT INTO audit_keys SELECT CAST(\(entry) AS BIGINT), key_id, key_name FROM credentials
            WHERE digest = \(call.credentialID) AND kind = 'key'
            """)
        return entry
    }
}

/// Shortens a caller's text to fit an index, and hides a token that was given in place of an id.
private func tidy(_ text: String?, length: Int = 500) -> String? {
    guard let text, !text.isEmpty else { return nil }
    let short = String(text.unicodeScalars.prefix(length)) + (text.unicodeScalars.dropFirst(length).isEmpty ? "" : "…")
    return short.contains("megam_")
        ? short.replacing(#/megam_(link|session|key|limited)_[0-9a-f]+/#, with: "(secret)") : short
}
