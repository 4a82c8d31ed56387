import AccountModel
import REST

/// A code that a person has typed. Only ``Transaction/spend(_:of:)`` says whether it counts.
///
/// The comparison comes before that transaction, because opening a sealed secret may need the store.
enum TypedCode: Sendable {
    /// The step is nil if the code fits none.
    case app(factorID: String, step: Int64?)
    case recovery(digest: String)

    var auditWords: String {
        switch self {
        case .app: "a code"
        case .recovery: "a recovery code"
        }
    }
}

extension Accounts {
    /// Returns nil if there is no code, or if the person has no second factor, not even an unconfirmed one.
    func compareCode(_ typed: String?, withFactorOf person: Int64) async throws -> TypedCode? {
        guard let typed, let factor = try await database.read({ try $0.secondFactor(of: person) }) else { return nil }
        let plain = Base32.plain(typed)
        guard TOTP.isCode(plain) else { return .recovery(digest: RecoveryCodes.digest(of: plain)) }
        let id = try factor.text("factor_id")
        let stored = try await sealed.open(text: factor.text("secret"), named: SealedColumns.name(ofSecondFactor: id))
        guard let stored, let totp = TOTP(stored: stored) else {
            throw Problem.conflict(
                "the secret of this second factor cannot be read; use a recovery code, or ask an admin for megam totp reset",
                cause: .init(.unreadable))
        }
        return .app(factorID: id, step: totp.step(of: plain, now: now))
    }
}

extension Transaction {
    func secondFactor(of person: Int64) throws -> Row? {
        guard try hasSignOnTables() else { return nil }
        return try run("SELECT * FROM second_factors WHERE person = \(person)").first
    }

    /// Uses a code up, or counts it as wrong and returns false. The caller must commit in both cases.
    ///
    /// The count is in a shared table, so it holds at all gateways. Only somebody who has passed the first proof gets here.
    func spend(_ code: TypedCode, of id: Int64) throws -> Bool {
        guard let factor = try secondFactor(of: id) else { return false }
        // A full store cannot count wrong codes, so it must refuse a right code too. Otherwise guesses would be unlimited.
        try spareReserve(unlessBy: person(id).email)
        switch code {
        case .recovery(let digest):
            // Nobody can guess these, so they also work while a thief of the password keeps the app's codes blocked.
            guard try finds("DELETE FROM recovery_codes WHERE person = \(id) AND digest = \(digest) RETURNING person")
            else { return false }
        case .app(let factorID, let step):
            let waitMilliseconds = try factor.integer("blocked_until") - now
            if waitMilliseconds > 0 { throw Problem.tooMany("wrong codes", seconds: Int(waitMilliseconds / 1_000) + 1) }
            let lastStep = try factor.integer("last_step")
            guard try factor.text("factor_id") == factorID, let step, step > lastStep else {
                try countWrongCode(of: id, after: factor.integer("failures"))
                return false
            }
            try run("UPDATE second_factors SET last_step = \(step) WHERE person = \(id)")
        }
        try run("UPDATE second_factors SET failures = 0, blocked_until = 0 WHERE person = \(id)")
        return true
    }

    /// The fifth wrong code in a row blocks for a minute. Each further one doubles that, up to a day.
    private func countWrongCode(of person: Int64, after earlier: Int64) throws {
        let failures = earlier + 1
        var blockedUntil: Int64 = 0
        if failures >= 5 {
            let doublings: Int64 = min(failures - 5, 11)
            blockedUntil = now + min(minute << doublings, day)
        }
        try run(
            "UPDATE second_factors SET failures = \(failures), blocked_until = \(blockedUntil) WHERE person = \(person)"
        )
    }
}

extension Problem {
    static func wrongCode(_ code: TypedCode?, status: Int) -> Problem {
        var advice = "wait for the next one, and check your device's clock"
        if case .recovery? = code { advice = "an app's code has six digits, and each recovery code works once" }
        let message = "the code is wrong or was used already; \(advice)"
        return Problem(status, message, cause: .init(.wrongCode), errors: [Detail(field: "code", message: message)])
    }
}
