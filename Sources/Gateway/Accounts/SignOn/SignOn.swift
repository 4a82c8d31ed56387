// SignOn has what a login can need beside a password or a link: a second factor, and an OpenID Connect provider.
//
//     password ───────────────────────────────┐
//     link ───────────────────────────────────┤
//     provider ─► ID token ─► a brief link ───┼─► Logins.swift ─► the code, if one is due ─► a session
//     a session approves a terminal ──────────┘
//
// Only Logins.swift makes sessions. docs/security.md lists the login methods, and
// docs/contributing/decisions/accounts.md has the reasons.

import EtcdClient
import LaunchModel
import REST

extension DeferredStep {
    /// A gateway of release 0.4 would ask nobody for a code, so it must refuse a database that has these tables.
    static let signOn = DeferredStep(
        version: 3,
        tables: [
            Table(name: "sign_on", columns: "name TEXT PRIMARY KEY, settings TEXT NOT NULL, secret TEXT"),
            Table(
                name: "second_factors",
                columns: """
                    person BIGINT PRIMARY KEY REFERENCES people ON DELETE CASCADE, factor_id TEXT NOT NULL,
                    secret TEXT NOT NULL, is_active BIGINT NOT NULL, last_step BIGINT NOT NULL,
                    failures BIGINT NOT NULL, blocked_until BIGINT NOT NULL
                    """),
            Table(
                name: "recovery_codes",
                columns: """
                    person BIGINT NOT NULL REFERENCES second_factors ON DELETE CASCADE, digest TEXT NOT NULL,
                    PRIMARY KEY (person, digest)
                    """),
            Table(
                name: "identities",
                columns: """
                    person BIGINT PRIMARY KEY REFERENCES people ON DELETE CASCADE, issuer TEXT NOT NULL,
                    subject TEXT NOT NULL, rights TEXT NOT NULL, confirmed_at BIGINT NOT NULL, UNIQUE (issuer, subject)
                    """),
            Table(name: "spent_sign_ons", columns: "state TEXT PRIMARY KEY, expires_at BIGINT NOT NULL"),
        ])
}

extension Accounts {
    private static let firstWithSignOn = OldestRelease("0.5")

    /// Adds the tables unless they exist. A gateway of release 0.4 refuses the database from then on.
    func addSignOnTables(for caller: Caller) async throws {
        if try await database.read({ try $0.hasSignOnTables() }) { return }
        do {
            try await requireNoUpgrade()
            try await requireNoOlderGateway()
            // The record comes first, so that a crash leaves no tables without it.
            _ = try await store?.put(Keys.oldestRelease, Self.firstWithSignOn.json)
        } catch let error as EtcdError {
            throw Problem.unavailable(.store, "the gateway cannot see whether an upgrade runs: \(error.message)")
        }
        try await database.write { (sql: Transaction) throws -> Void in
            if try sql.hasSignOnTables() { return }
            try DeferredStep.signOn.apply(in: sql)
            try sql.recordCommand(
                "upgrade", "Adds the tables for second factors and sign-on.", subject: "accounts", by: caller.email)
        }
    }

    /// An upgrade that fails puts a machine back to its former release, whose gateway must still work then.
    private func requireNoUpgrade() async throws {
        let stored: [UInt8]? = try await store?.get(.key(Keys.rollout)).first?.value
        guard let stored, let rollout = try? RollingMaintenance(json: stored) else { return }
        guard rollout.state == .running, rollout.packages != nil else { return }
        throw Problem.conflict(
            "an upgrade is under way, and older gateways would stop working; try again when it is done",
            cause: .init(.upgradeNeeded))
    }

    /// An upgrade may have stopped midway. A node that is down is upgraded when it returns.
    private func requireNoOlderGateway() async throws {
        guard let store else { return }
        for stored in try await store.get(.prefix(Keys.nodes)).kvs {
            guard let node = try? NodeRecord(json: stored.value), let version = node.system?.services["megam-gateway"],
                !Self.firstWithSignOn.admits(version)
            else { continue }
            guard try await store.get(.key(Keys.alive(node.name))).first != nil else { continue }
            throw Problem.conflict(
                "\(node.name) has a gateway of \(version), which would stop working; run megam upgrade first",
                cause: .init(.upgradeNeeded))
        }
    }

    /// Writes the record for `megam upgrade` again, because a restore of the store can lose it while the tables stay.
    func keepOldestRelease() async throws {
        guard let store, try await database.read({ try $0.hasSignOnTables() }) else { return }
        if try await store.get(.key(Keys.oldestRelease), timeout: .seconds(1)).first != nil { return }
        try await store.put(Keys.oldestRelease, Self.firstWithSignOn.json, timeout: .seconds(1))
    }
}

extension Transaction {
    func hasSignOnTables() throws -> Bool { try DeferredStep.signOn.isApplied(in: self) }
}
