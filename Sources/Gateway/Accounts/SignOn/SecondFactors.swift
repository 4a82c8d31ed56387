import AccountModel
import Foundation
import REST

extension Accounts {
    var secondFactorRoutes: [Route] {
        let own = "/v2/session/second-factor"
        let begin = Route.json(.post, own, "Begins to set up a second factor.", status: 201, handler: beginFactor)
        let confirm = Route.json(
            .post, own + "/confirm", "Switches a second factor on by its first code.", body: CodeEntry.self,
            handler: confirmFactor)
        return [
            begin.openWithoutSecondFactor(),
            confirm.openWithoutSecondFactor(),
            .json(
                .post, own + "/recovery-codes", "Replaces the recovery codes.", body: CodeEntry.self,
                handler: renewRecoveryCodes),
            .json(
                .post, own + "/remove", "Removes the caller's second factor.", body: CodeEntry.self,
                handler: removeFactor),
            .json(
                .delete, "/v2/people/{email}/second-factor", "Removes a lost second factor.", access: .admin,
                parameters: [emailInPath], handler: resetFactor),
        ]
    }

    /// Returns the caller's id. A key has passed no second factor, so it must not change what the logins need.
    @discardableResult func requireSession(of call: Call, to purpose: String) async throws -> Int64 {
        try await database.read { try $0.session(of: call.caller, to: purpose).integer("person") }
    }

    private func beginFactor(_ call: Call) async throws -> NewSecondFactor {
        call.audit(subject: call.caller.email)
        let person = try await requireSession(of: call, to: "set up a second factor")
        try await addSignOnTables(for: call.caller)
        let totp = TOTP()
        let id = Cryptography.randomText(bytes: 12)
        let secret = try await sealed.seal(text: totp.stored, named: SealedColumns.name(ofSecondFactor: id))
        try await write(for: call) { (sql: Transaction) throws -> Void in
            guard try sql.person(person).hasSecondFactor != true else {
                throw Problem.conflict("you have a second factor already; remove it first, by megam totp rm")
            }
            try sql.run("DELETE FROM second_factors WHERE person = \(person)")
            try sql.run("INSERT INTO second_factors VALUES (\(person), \(id), \(secret), 0, 0, 0, 0)")
        }
        let host = URLComponents(string: call.head.linkURL ?? call.head.baseURL)?.host ?? ""
        let link = totp.link(for: call.caller.email, at: host)
        return NewSecondFactor(secret: totp.typedSecret, link: link, qrCode: QRCode.rows(of: link))
    }

    private func confirmFactor(_ call: Call, _ entry: CodeEntry) async throws -> RecoveryCodes {
        let codes = RecoveryCodes.draw()
        try await changeFactor(for: call, by: entry, isActive: false) { sql, person in
            try sql.run("UPDATE second_factors SET is_active = 1 WHERE person = \(person)")
            try sql.replaceRecoveryCodes(of: person, by: codes)
            // From now on, every session of this person has passed the second factor or is exempt.
            try sql.endLogins(of: person, except: call.caller)
        }
        return codes
    }

    private func renewRecoveryCodes(_ call: Call, _ entry: CodeEntry) async throws -> RecoveryCodes {
        let codes = RecoveryCodes.draw()
        try await changeFactor(for: call, by: entry, isActive: true) { sql, person in
            try sql.replaceRecoveryCodes(of: person, by: codes)
        }
        return codes
    }

    private func removeFactor(_ call: Call, _ entry: CodeEntry) async throws -> NoContent {
        try await changeFactor(for: call, by: entry, isActive: true) { sql, person in
            _ = try sql.run("DELETE FROM second_factors WHERE person = \(person)")
        }
        return NoContent()
    }

    /// Changes the caller's second factor if the code is right.
    private func changeFactor(
        for call: Call, by entry: CodeEntry, isActive: Bool,
        _ change: @escaping @Sendable (Transaction, Int64) throws -> Void
    ) async throws {
        call.audit(subject: call.caller.email)
        let person = try await requireSession(of: call, to: "change a second factor")
        let code = try await compareCode(entry.code, withFactorOf: person)
        let isRight = try await changeGrants(for: call) { (sql: Transaction) throws -> Bool in
            guard let code, try sql.secondFactor(of: person)?.flag("is_active") == isActive else {
                let lack = isActive ? "you have no second factor" : "no second factor waits for its first code"
                throw Problem.conflict("\(lack); megam totp add sets one up")
            }
            guard try sql.spend(code, of: person) else { return false }
            try change(sql, person)
            return true
        }
        guard isRight else { throw Problem.wrongCode(code, status: 400) }
    }

    private func resetFactor(_ call: Call) async throws -> NoContent {
        let email = call[emailInPath].lowercased()
        call.audit(subject: email)
        try await requireSession(of: call, to: "remove a second factor")
        try await changeGrants(for: call) { (sql: Transaction) throws -> Void in
            let person = try sql.personID(email)
            guard try sql.secondFactor(of: person) != nil else {
                throw Problem.notFound("\(email) has no second factor")
            }
            try sql.run("DELETE FROM second_factors WHERE person = \(person)")
            // The lost device may have a session too.
            try sql.endLogins(of: person, except: call.caller)
        }
        return NoContent()
    }
}

extension Transaction {
    fileprivate func replaceRecoveryCodes(of person: Int64, by new: RecoveryCodes) throws {
        try run("DELETE FROM recovery_codes WHERE person = \(person)")
        for code in new.codes {
            let digest = RecoveryCodes.digest(of: code)
            try run("INSERT INTO recovery_codes VALUES (\(person), \(digest))")
        }
    }
}
