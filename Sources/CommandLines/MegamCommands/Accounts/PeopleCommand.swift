import AccountModel
import ArgumentParser
import CloudOperations
import Foundation
import GatewayClient
import REST

struct PeopleCommand: ParsableCommand {
    static let configuration = command(
        "people", "List, invite, change and remove people, or set your password.",
        [List.self, Invite.self, Link.self, Change.self, Password.self, Remove.self])

    struct List: AccountCommand {
        static let configuration = command("list", "List the people.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [Person] = try await gateway.list(["people"])
            // A gateway of release 0.4 has no such settings.
            let settings: SignOnSettings? = try? await gateway.get(["sign-on", "settings"])
            let policy: LoginPolicy = settings?.policy ?? LoginPolicy()
            try session.print(rows, in: Table("EMAIL", "NAME", "ROLES", "LAST LOGIN", "LOGS IN BY")) { table, row in
                let proofs: String = row.proofs(under: policy)
                table.add(row.email, row.name, row.roles, Words.time(row.lastLoginAt, or: "never"), proofs)
            }
            session.warn(rows.compactMap { (row: Person) -> String? in row.lapseWarning })
            session.warn(settings?.lapseWarnings ?? [])
            if rows.contains(where: { (row: Person) -> Bool in row.hasFormerProvider == true && !row.disabled }) {
                session.warn([
                    "people of a former provider keep the roles of its groups until megam sign-on disconnect EMAIL"
                ])
            }
        }
    }

    struct Invite: AccountCommand {
        static let configuration = command("invite", "Add a person, and print a link that logs them in once.")

        @Argument(help: "The person.") var email: String
        @Option(help: "Their name.") var name: String?
        @Flag(help: "Let them do everything.") var admin = false
        @Option(help: "An organisation that they join.") var organisation: String = "default"
        @Option(help: "Their role in it.") var role: Role = .operator
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let new = NewPerson(email: email, name: name, admin: admin, organisation: organisation, role: role)
            let invitation: Invitation = try await gateway.send(.post, ["people"], body: new)
            await session.hand(invitation, of: gateway)
        }
    }

    struct Link: AccountCommand {
        static let configuration = command("link", "Print a new link for a person who has forgotten their password.")

        @Argument(help: "The person.") var email: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let invitation: Invitation = try await gateway.send(.post, ["people", email, "link"])
            await session.hand(invitation, of: gateway)
        }
    }

    struct Change: AccountCommand {
        static let configuration = command("set", "Change a person.")

        @Argument(help: "Their present email.") var person: String
        @Option(help: "A new email.") var email: String?
        @Option(help: "A new name.") var name: String?
        @Option(help: "true or false.") var admin: Bool?
        @Option(help: "true ends their sessions and suspends their keys; false lets them in again.") var disabled: Bool?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            guard (email ?? name) != nil || (admin ?? disabled) != nil else {
                throw CommandFailure(.usage, "give --email, --name, --admin or --disabled")
            }
            let change = PersonChange(email: email, name: name, admin: admin, disabled: disabled)
            let changed: Person = try await gateway.send(.patch, ["people", person], body: change)
            session.report(changed, "changed \(changed.email)")
            guard disabled == true, let all: [Person] = try? await gateway.list(["people"]) else { return }
            session.warn(all.filter { $0.sponsor == changed.email && !$0.disabled }.map(\.warningAboutSponsor))
        }
    }

    struct Password: AccountCommand {
        static let configuration = command("password", "Set your password. A change ends your other sessions.")

        @Flag(help: "Do not ask for the current one; this works for an hour after a login by link.") var forgotten =
            false
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let login: CurrentSession = try await gateway.get(["session"])
            let current = login.person.hasPassword && !forgotten ? try session.secret(prompt: "Current password") : nil
            let password = try session.secret(prompt: "New password")
            if isatty(STDIN_FILENO) == 1, try session.secret(prompt: "New password again") != password {
                throw CommandFailure(.usage, "the two passwords differ; nothing was changed")
            }
            let change = PasswordChange(password: password, currentPassword: current)
            try await gateway.perform(.put, ["session", "password"], body: change)
            session.report(["email": login.person.email], "set the password of \(login.person.email)")
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command("rm", "Remove a person with their keys. Their assemblies stay.")

        @Argument(help: "The person.") var email: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let before: [Person] = (try? await gateway.list(["people"])) ?? []
            try await gateway.perform(.delete, ["people", email])
            session.report(["removed": email], "removed \(email)")
            for sponsored in before where sponsored.sponsor == email.lowercased() && !sponsored.disabled {
                let present: Person = (try? await gateway.get(["people", sponsored.email])) ?? sponsored
                session.warn([present.warningAboutSponsor])
            }
        }
    }
}

extension Person {
    fileprivate func proofs(under policy: LoginPolicy) -> String {
        var words: [String] = []
        if hasPassword, policy.allowsPassword(of: self) { words.append("password") }
        if hasIdentity == true, hasFormerProvider != true {
            words.append(signOnHasLapsed == true ? "provider (lapsed)" : "provider")
        }
        if words.isEmpty { words.append("link") }
        let first: String = words.joined(separator: " or ") + (hasFormerProvider == true ? " (former provider)" : "")
        return hasSecondFactor == true ? first + ", and code" : first
    }

    fileprivate var lapseWarning: String? {
        let last: String = Words.time(lastSignOnAt, or: "never")
        if isSuspended(at: .now), !disabled {
            guard hasIdentity == true, hasFormerProvider != true else { return warningAboutSponsor }
            return "\(email) is suspended until they sign on through the provider again (last sign-on: \(last))"
        }
        guard signOnHasLapsed == true else { return nil }
        return "the provider may no longer admit \(email) (last sign-on: \(last)), but any keys, SSH keys and password "
            + "still work; end that by megam people set \(email) --disabled true"
    }

    /// Describes an account whose sponsor is disabled, removed or suspended.
    fileprivate var warningAboutSponsor: String {
        let origin = "\(email) was let in by \(sponsor ?? "a removed admin")"
        return isSuspended(at: .now)
            ? "\(origin), and so is suspended; megam people link \(email) replaces its password and keys by a new login"
            : "\(origin), who may know its login; end it by megam people set \(email) --disabled true"
    }

    fileprivate var roles: String {
        if disabled { return "disabled" }
        let memberships = organisations.map { "\($0.role.rawValue) of \($0.name)" }
        return ((admin ? ["admin"] : []) + memberships).joined(separator: ", ")
    }
}

extension Session {
    /// Prints a link. If the gateway is trusted by the cluster's own authority, the person also needs its fingerprint.
    fileprivate func hand(_ invitation: Invitation, of gateway: GatewayClient) async {
        report(invitation, invitation.link)
        guard let file = environment.setting("MEGAM_CACERT") ?? (try? LoginFile(environment)?.read())?.cacert,
            let trusted = try? String(contentsOfFile: file, encoding: .utf8),
            let start = invitation.link.firstIndex(of: "#"),
            let news: AuthorityCertificates = try? await gateway.get(["authority"]),
            news.certificate(with: news.fingerprint).map({ trusted.contains($0) }) == true
        else { return }
        let command = "megam login '\(gateway.address)/\(invitation.link[start...])' --authority \(news.fingerprint)"
        console.writeError("Send them this command, which needs nothing else:\n    \(printable(command))\n")
    }
}
