import AccountModel
import LaunchModel
import REST
import Retry
import Waiting

/// Marks a link that a gateway has printed at its start. A link has no other use for the column of a key's name.
private let firstRunMark = "first run"

extension Accounts {
    /// Returns a link that logs in once within a day. Without an email it is for the oldest admin.
    public func loginLink(email: String?, baseURL: String) async throws -> String {
        try await database.write { sql in
            let person = try email.map(sql.personID) ?? sql.oldestAdmin()
            let invitation = try sql.invite(person, days: 1, baseURL: baseURL)
            try sql.recordCommand("login-link", "Makes a link that logs in once.", subject: invitation.person.email)
            return invitation.link
        }
    }

    /// Waits for the database, and returns a link if nobody has ever logged in. The first login ends all such links.
    public func firstLink(baseURL: String) async -> String? {
        try? await BackOff(first: .milliseconds(250), longest: .seconds(1)).retry { () async throws -> String? in
            try await database.write { sql -> String? in
                if try sql.finds("SELECT 1 FROM people WHERE last_login_at IS NOT NULL LIMIT 1") { return nil }
                let invitation = try sql.invite(sql.oldestAdmin(), days: 1, baseURL: baseURL)
                let digest = Cryptography.digest(of: invitation.token)
                try sql.run("UPDATE credentials SET key_name = \(firstRunMark) WHERE digest = \(digest)")
                return invitation.link
            }
        }
    }
}

extension Transaction {
    func invite(_ id: Int64, days: Int64 = 7, baseURL: String) throws -> Invitation {
        let person = try person(id)
        if person.disabled {
            throw Problem.conflict(
                "\(person.email) is disabled; enable them first", cause: .init(.conflict, .person, person.email))
        }
        let end = now + days * day
        let token = try Credential(.link, of: id, until: end, in: self).token
        // Browsers send no fragment, so the token stays out of proxies' logs, and a preview of the link does not spend it.
        return Invitation(
            person: person, link: "\(baseURL)/#/login?token=\(token)", token: token,
            expiresAt: Timestamp(milliseconds: end))
    }

    /// Returns the person of a valid link.
    func requireLink(_ token: String) throws -> Int64 {
        let digest = Cryptography.digest(of: token)
        let rows = try run(
            "SELECT person FROM credentials WHERE digest = \(digest) AND kind = 'link' AND expires_at > \(now)")
        guard let row = rows.first else {
            throw Problem.unauthorized(
                "this link was used or has expired; ask an admin for a new one, or run megam-gateway login-link",
                cause: .init(.credentialEnded))
        }
        return try row.integer("person")
    }

    /// Deletes a link and returns its person.
    func spendLink(_ token: String) throws -> Int64 {
        let person = try requireLink(token)
        try run("DELETE FROM credentials WHERE digest = \(Cryptography.digest(of: token))")
        return person
    }

    /// Each start of each gateway has printed a link into a log, where it must not stay valid.
    func endFirstRunLinks() throws {
        try run("DELETE FROM credentials WHERE kind = 'link' AND key_name = \(firstRunMark)")
    }

    fileprivate func oldestAdmin() throws -> Int64 {
        try integer("SELECT MIN(id) FROM people WHERE admin = 1 AND disabled = 0")
    }
}
