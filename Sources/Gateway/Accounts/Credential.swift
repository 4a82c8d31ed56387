import AccountModel
import Foundation
import REST

/// A new secret. The table `credentials` gets its digest.
struct Credential {
    enum Kind: String {
        case link, session, key

        /// The start of a token, by which people and scanners for secrets can tell what it is.
        var prefix: String { "megam_\(rawValue)_" }
    }

    /// A gateway of release 0.3 refuses a token with this start. It would take any other key for one without limits.
    static let limitedPrefix = "megam_limited_"

    let token: String
    var digest: String { Cryptography.digest(of: token) }

    static func token(of kind: Kind) -> String { kind.prefix + Cryptography.randomText(bytes: 32) }

    static func limitedToken() -> String { limitedPrefix + Cryptography.randomText(bytes: 32) }

    /// Creates and stores a credential of a person.
    ///
    /// - Parameter token: nil makes one.
    init(_ kind: Kind, of person: Int64, until end: Int64?, token: String? = nil, in sql: Transaction) throws {
        self.token = token ?? Self.token(of: kind)
        try sql.run(
            """
            INSERT INTO credentials (digest, person, kind, created_at, expires_at)
            VALUES (\(digest), \(person), \(kind.rawValue), \(now), \(end))
            """)
    }
}

extension KeyLimits {
    /// Returns the value of the column `limits`.
    func storedText() throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(self), as: UTF8.self)
    }
}

extension Row {
    /// Unreadable limits allow nothing.
    func keyLimits() throws -> KeyLimits? {
        try optionalText("limits").map {
            (try? JSONDecoder().decode(KeyLimits.self, from: Data($0.utf8))) ?? KeyLimits(assemblies: [], verbs: [])
        }
    }
}

extension Transaction {
    /// Returns the grants of the sessions and keys among `digests` that are valid now.
    func grants(_ digests: [String]) throws -> [String: Grant] {
        if digests.isEmpty { return [:] }
        let valid: Statement = """
            FROM credentials LEFT JOIN key_limits ON credential = digest
            WHERE digest IN \(list: digests) AND kind <> 'link' AND (expires_at IS NULL OR expires_at > \(now))
            """
        let people = try people(where: "disabled = 0 AND id IN (SELECT person \(sql: valid))")
        var grants: [String: Grant] = [:]
        let rules = try loginRules()
        for row in try run("SELECT digest, person, kind, key_name, expires_at, limits \(sql: valid)") {
            guard let person = people[try row.integer("person")] else { continue }
            var grant = try Grant(person: person, expiresAt: row.optionalTime("expires_at"), limits: row.keyLimits())
            if try row.text("kind") == Credential.Kind.session.rawValue {
                let way = try row.loginNote().way
                grant.needsSecondFactor = rules.lacksSecondFactor(person, after: way)
                grant.outlastsSuspension = way == .machine
            }
            grants[try row.text("digest")] = grant
        }
        return grants
    }

    func generation() throws -> Int64 { try integer("SELECT number FROM generation") }

    /// Returns the caller's session with the person's row. A key is refused, so that it cannot outlive its own end.
    func session(of caller: Caller, to purpose: String) throws -> Row {
        let rows = try run(
            """
            SELECT person, password, may_reset_until, key_name, expires_at FROM credentials JOIN people ON id = person
            WHERE digest = \(caller.credentialID) AND kind = 'session'
            """)
        guard let row = rows.first else {
            throw Problem.forbidden("a key cannot \(purpose); log in as a person", cause: .init(.sessionOnly))
        }
        return row
    }
}
