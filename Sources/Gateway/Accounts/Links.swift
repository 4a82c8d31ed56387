import AccountModel
import LaunchModel
import REST
import Retry
import Waiting

/// Marks a link that a gateway has printed at its start. It stands in place of a ``LoginNote``.
private let firstRunMark = "first run"

extension Accounts {
    /// Returns a link that logs in once within a day. Without an email it is for the oldest admin.
    ///
    /// The link needs no second factor, so an owner who has lost theirs can regain access.
    public func loginLink(email: String?, baseURL: String) async throws -> String {
        try await database.write { sql in
            let person = try email.map(sql.personID) ?? sql.oldestAdmin()
            let invitation = try sql.invite(person, days: 1, baseURL: baseURL)
            try sql.attach(LoginNote(way: .machine), to: Cryptography.digest(of: invitation.token))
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

    /// Returns the person and the note of a valid link.
    func link(withDigest digest: String) throws -> Row? {
        try run(
            """
            SELECT person, email, key_name FROM credentials JOIN people ON id = person
            WHERE digest = \(digest) AND kind = 'link' AND expires_at > \(now) AND disabled = 0
            """
        ).first
    }

    /// Each start of each gateway has printed a link into a log, where it must not stay valid.
    func endFirstRunLinks() throws {
        try run("DELETE FROM credentials WHERE kind = 'link' AND key_name = \(firstRunMark)")
    }

    fileprivate func oldestAdmin() throws -> Int64 {
        try integer("SELECT MIN(id) FROM people WHERE admin = 1 AND disabled = 0")
    }
}
