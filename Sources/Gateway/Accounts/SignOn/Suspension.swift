import AccountModel
import LaunchModel
import REST

/// The gateway does not hear of a dismissal: the person just stops signing on. After this many days their sign-on has lapsed.
let daysUntilLapse: Int64 = 30

/// The accounts that an admin of the provider has invited or made a link for. They last only while that admin does, because
/// the admin could have used the link themselves.
struct Sponsors: Record {
    /// No person has this id. It stands for a removed sponsor, whose id SQLite may give to the next person.
    static let removed: Int64 = -1

    /// The id of each account's sponsor, by the account's id.
    private var ids: [String: Int64] = [:]

    subscript(person: Int64) -> Int64? {
        get { ids[String(person)] }
        set { ids[String(person)] = newValue }
    }

    mutating func remove(_ person: Int64) {
        self[person] = nil
        ids = ids.mapValues { $0 == person ? Self.removed : $0 }
    }
}

extension Transaction {
    /// Records the caller, or the caller's own sponsor, as the sponsor of an account for which the caller makes a link.
    /// A link from an admin who does not depend on the provider leaves the account without a sponsor.
    ///
    /// A suspended account loses its logins, because its former sponsor may have made them.
    func noteSponsor(of id: Int64, linkedBy caller: Caller) throws {
        let rules = try loginRules()
        let account = try person(id)
        if account.isSuspended(at: .now), !account.signsOn { try deleteLogins(of: id) }
        var sponsors = rules.sponsors
        sponsors[id] = try sponsor(standingBehind: caller, rules)
        if sponsors != rules.sponsors { try saveSponsors(sponsors) }
    }

    private func deleteLogins(of id: Int64) throws {
        try run("UPDATE people SET password = NULL WHERE id = \(id)")
        try run("DELETE FROM credentials WHERE person = \(id)")
        try run("DELETE FROM ssh_keys WHERE person = \(id)")
        try run("DELETE FROM recovery_codes WHERE person = \(id)")
        try run("DELETE FROM second_factors WHERE person = \(id)")
    }

    /// Disables suspended people before a change of their provider or identity, which would end their suspension.
    func disableSuspendedPeople(where condition: Statement, sparing caller: Caller) throws {
        for (id, person) in try people(where: condition)
        where person.isSuspended(at: .now) && person.email != caller.email {
            try run("UPDATE people SET disabled = 1 WHERE id = \(id)")
        }
    }

    /// Must precede the removal of a person.
    func forgetSponsorships(of id: Int64) throws {
        let before = try loginRules().sponsors
        var sponsors = before
        sponsors.remove(id)
        if sponsors != before { try saveSponsors(sponsors) }
    }

    /// A sponsored admin passes their own sponsor on.
    private func sponsor(standingBehind caller: Caller, _ rules: LoginRules) throws -> Int64? {
        guard rules.provider != nil, let grant = try grants([caller.credentialID])[caller.credentialID],
            !grant.outlastsSuspension
        else { return nil }
        let id = try personID(caller.email)
        return grant.person.signsOn ? id : rules.sponsors[id]
    }

    /// Adds a person's sponsor, and the time of their suspension. Their identity must be filled in already.
    func noteSuspension(of person: inout Person, id: Int64, by rules: LoginRules) throws {
        guard rules.provider != nil else { return }
        var end: Int64?
        if person.signsOn {
            end = person.lastSignOnAt.map { $0.milliseconds + daysUntilLapse * day }
        } else if let sponsor = rules.sponsors[id] {
            let row: Row? = try run(
                "SELECT email, disabled, confirmed_at FROM people LEFT JOIN identities ON person = id WHERE id = \(sponsor)"
            ).first
            person.sponsor = try row?.text("email")
            if let row, try !row.flag("disabled"), let lastSignOn = try row.optionalTime("confirmed_at") {
                end = lastSignOn.milliseconds + daysUntilLapse * day
            } else {
                end = person.createdAt.milliseconds
            }
        }
        if rules.policy.lapsed == .suspended { person.suspendedFrom = end.map { Timestamp(milliseconds: $0) } }
    }
}

extension Person {
    /// Whether they are connected to an account at the present provider.
    fileprivate var signsOn: Bool { hasIdentity == true && hasFormerProvider != true }
}

extension Grant {
    var isSuspended: Bool { !outlastsSuspension && person.isSuspended(at: .now) }
}

extension Problem {
    static func suspended(_ person: Person) -> Problem {
        let reason: String =
            person.signsOn
            ? "they have not signed on for \(daysUntilLapse) days; one sign-on through the provider ends that"
            : "the admin who has let them in is gone, or has not signed on for \(daysUntilLapse) days; "
                + "another admin gives them a new login by megam people link \(person.email)"
        return .unauthorized("\(person.email) is suspended, because \(reason)", cause: .init(.credentialEnded))
    }
}
