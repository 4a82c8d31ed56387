import AccountModel
import LaunchModel
import Logging
import REST
import Retry
import Synchronization
import Waiting

/// Gives each assembly of a limited key its organisation. docs/contributing/decisions/accounts.md has the reasons.
extension Accounts {
    /// Sets the source of the owners of names. Call it before the first request.
    package func lookUpNames(in lookup: any NameLookup) { nameLookup.withLock { $0 = lookup } }

    private func history(ofName name: String) async throws -> NameHistory {
        guard let lookup = nameLookup.withLock({ $0 }) else {
            throw Problem.unavailable(.store, "this program cannot look up who owns \(name); ask a gateway")
        }
        return try await lookup.history(ofName: name)
    }

    /// Returns the limits of a new key, with an organisation for each assembly.
    func completeLimits(of new: NewProgramKey, for caller: Caller) async throws -> KeyLimits? {
        guard var limits = try new.checkedLimits() else { return nil }
        guard let names = limits.names else { return limits }
        // `ORGANISATION/NAME` needs no role, because it may name the provider of a binding.
        if let organisation = new.organisation { try caller.require(.viewer, in: organisation) }
        let named = limits.organisations
        let usual = try await database.read { (sql: Transaction) throws -> [String] in
            for organisation in named.values where caller.isAdmin { try sql.requireOrganisation(organisation) }
            return try sql.person(sql.personID(caller.email)).usualOrganisations
        }
        var entries: [String] = []
        for name in names {
            var choices = usual
            if let organisation = named[name] {
                choices = [organisation]
            } else if let owner = try await history(ofName: name).presentOwner, caller.may(.viewer, in: owner) {
                choices = [owner]
            }
            guard choices.count == 1, let chosen = choices.first else {
                throw Problem.invalid("organisation", "choose one of \(choices.joined(separator: ", ")) for \(name)")
            }
            entries.append("\(chosen)/\(name)")
        }
        limits.assemblies = entries
        return limits
    }

    /// Migrates all keys of release 0.4 as soon as the database and the store answer, because the evidence fades.
    package func migrateKeysAtStart() async {
        _ = try? await BackOff(first: .seconds(1), longest: .seconds(60)).retry {
            try await migrateKeys(where: "TRUE")
        } while: { error, failures in
            if failures == 5 {
                logger.warning("cannot check the limited keys yet", metadata: ["error": "\(error)"])
            }
            return true
        }
    }

    /// Infers the organisations of keys that name none. A gateway of 0.4 can make such a key until it is upgraded.
    func migrateKeys(where condition: Statement) async throws {
        let rows = try await database.read { sql in
            try sql.run(
                """
                SELECT digest, person, created_at, key_id, key_name, limits
                FROM credentials JOIN key_limits ON credential = digest WHERE \(sql: condition)
                """)
        }
        for row in rows {
            guard let limits = try row.keyLimits(), !limits.bareNames.isEmpty else { continue }
            var histories: [String: NameHistory] = [:]
            for name in limits.bareNames { histories[name] = try await history(ofName: name) }
            let change = try await changeGrants(for: nil) { [histories] sql in
                try sql.migrate(key: row, limits, by: histories)
            }
            if let change { logger.warning("a limited key has got its organisations", metadata: ["key": "\(change)"]) }
        }
    }
}

extension Transaction {
    /// Returns the change in words; nil if another gateway has migrated or revoked the key meanwhile.
    fileprivate func migrate(key row: Row, _ old: KeyLimits, by histories: [String: NameHistory]) throws -> String? {
        let digest = try row.text("digest")
        let stored = try run("SELECT limits FROM key_limits WHERE credential = \(digest)").first?.keyLimits()
        guard stored == old else { return nil }
        let owner = try person(row.integer("person"))
        let usual = owner.usualOrganisations
        var found: [String: String] = [:]
        for (name, ofStore) in histories {
            var history = ofStore
            history.launches += try auditedLaunches(of: name)
            // A person with several organisations has no default, but has chosen one by the launch.
            let standard = usual.first { $0 == history.presentOwner } ?? usual.first ?? Ownership.standard
            found[name] = try history.owner(at: row.integer("created_at")) ?? standard
        }
        var limits = old
        limits.inference = KeyLimits.Inference(organisations: found, time: now)
        let text = try limits.storedText()
        try run("UPDATE key_limits SET limits = \(text) WHERE credential = \(digest)")

        let (id, title) = (try row.text("key_id"), try row.text("key_name"))
        func words(_ names: [String]) -> String {
            "\(title), of \(owner.email), is limited to \(KeyLimits.describe(names.sorted(), in: found))"
        }
        // Each organisation reads its own entry, and learns nothing about the others.
        for organisation in Set(found.values).sorted() {
            try recordCommand(
                "upgrade", "Limits a key to an organisation.", subject: id, organisation: organisation,
                detail: words(found.filter { $0.value == organisation }.map(\.key)), by: "(upgrade)")
        }
        return words(Array(found.keys))
    }

    /// The audit reaches further back than the store's requests, but knows only the calls of REST and CAMP.
    private func auditedLaunches(of name: String) throws -> [NameHistory.Entry] {
        let own = "%/assemblies/" + name
        let rows = try run(
            """
            SELECT time, method, organisation FROM audit
            WHERE subject = \(name) AND outcome = 'done' AND organisation IS NOT NULL
                AND (method = 'POST' AND path LIKE '%/assemblies' OR method = 'DELETE' AND path LIKE \(own))
            """)
        return try rows.map { row in
            let isLaunch = try row.text("method") == "POST"
            return try NameHistory.Entry(
                isLaunch ? .launched : .destroyed, by: row.text("organisation"), at: row.integer("time"))
        }
    }
}
