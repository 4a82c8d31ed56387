import AccountModel
import ArgumentParser
import AssemblySources
import Foundation
import GatewayClient
import HostPort

extension LoginPolicy.SecondFactor: ExpressibleByArgument {}
extension LoginPolicy.Passwords: ExpressibleByArgument {}
extension LoginPolicy.Lapsed: ExpressibleByArgument {}

struct SignOnCommand: ParsableCommand {
    static let configuration = command(
        "sign-on", "Set up single sign-on by OpenID Connect, and the rules of logins; for admins.",
        [Show.self, SetProvider.self, Remove.self, ChangePolicy.self, Disconnect.self])

    struct Show: AccountCommand {
        static let configuration = command("show", "Show the provider, its redirect URL, and the rules of logins.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let settings: SignOnSettings = try await gateway.get(["sign-on", "settings"])
            try session.print(settings) { settings.text }
            if settings.provider == nil { session.warn(settings.addressWarnings) }
            session.warn(settings.lapseWarnings)
        }
    }

    struct SetProvider: AccountCommand {
        static let configuration = command(
            "set", "Try a provider, and replace all its settings. It asks for the client secret.")

        /// The words by which this command knows the fields of the request.
        private static let fieldNames: [String: String] = [
            "issuer": "the issuer", "clientID": "--client-id", "clientSecret": "the client secret", "name": "--name",
            "redirectURL": "--redirect-url", "groupsClaim": "--groups-claim", "groups": "--group", "scopes": "--scope",
            "audiences": "--audience", "authority": "--authority",
        ]

        @Argument(help: "The provider's issuer URL, such as https://accounts.google.com.") var issuer: String
        @Option(name: .customLong("client-id"), help: "The client's id at the provider.") var clientID: String
        @Option(
            name: .customLong("group"),
            help: ArgumentHelp("GROUP=ORGANISATION:ROLE or GROUP=admin; repeat it for each.", valueName: "rule"))
        var rules: [String] = []
        @Option(help: "The claim that has the groups (default: groups). Entra has roles, and Google hd.")
        var groupsClaim: String?
        @Option(help: "The provider's name on the login page (default: its host).") var name: String?
        @Option(name: .customLong("redirect-url"), help: "The page's address (default: as megam sign-on show says).")
        var redirectURL: String?
        @Option(name: .customLong("scope"), help: "A further scope to ask for; repeat it for each.")
        var scopes: [String] = []
        @Flag(
            name: .customLong("no-groups-scope"),
            help: "Do not ask for the scope groups, although the provider lists it.")
        var omitsGroupsScope = false
        @Option(name: .customLong("audience"), help: "A further audience that ID tokens may name; repeat it for each.")
        var audiences: [String] = []
        @Flag(name: .customLong("insecure-http"), help: "Allow a redirect URL with plain HTTP beyond loopback.")
        var allowsHTTP = false
        @Option(help: ArgumentHelp("Trust the certificates of this PEM file for the provider.", valueName: "file"))
        var authority: String?
        @Flag(help: "Let people into the existing account of an email that the provider has verified.")
        var matchEmails = false
        @Flag(help: "The provider asks for a second factor, so ask for no code after it.")
        var checksSecondFactor = false
        @Flag(help: "Keep the stored client secret.") var keepSecret = false
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            var provider = IdentityProvider(issuer: issuer, clientID: clientID)
            provider.groups = try groupRules()
            provider.groupsClaim = groupsClaim
            provider.name = name
            provider.redirectURL = redirectURL
            provider.scopes = scopes
            // A gateway of 0.5 refuses the field.
            if omitsGroupsScope { provider.omitsGroupsScope = true }
            provider.audiences = audiences
            provider.allowsHTTP = allowsHTTP
            provider.matchesEmails = matchEmails
            provider.checksSecondFactor = checksSecondFactor
            if let authority {
                let bytes: [UInt8] = try SourceFile.contents(of: authority)
                provider.authority = String(decoding: bytes, as: UTF8.self)
            }
            if !keepSecret {
                let typed = try session.secret(prompt: "Client secret")
                provider.clientSecret = typed.trimmingCharacters(in: .whitespacesAndNewlines)
            }
            let settings = try await save(provider, at: gateway)
            try session.print(settings) { settings.text }
            session.console.writeError(
                "The provider answers. Sign on once, which alone tries the redirect URL and the groups.\n")
            session.warn([
                "a dismissal at the provider ends no key, SSH key or password here; also run megam people set EMAIL --disabled true"
            ])
            session.warn(settings.addressWarnings)
            if rules.isEmpty {
                session.warn([
                    "no group has a rule now, so no newcomer gets in and no group gives a role; add --group GROUP=ORGANISATION:ROLE"
                ])
            }
        }

        private func save(_ provider: IdentityProvider, at gateway: GatewayClient) async throws -> SignOnSettings {
            do {
                return try await gateway.send(.put, ["sign-on", "provider"], body: provider, mayRepeat: true)
            } catch let error as GatewayError where error.status == 400 {
                guard let fault = error.onlyFault else { throw error }
                let field = String(fault.field.prefix { $0 != "[" })
                guard let name = Self.fieldNames[field] else { throw error }
                throw CommandFailure(.usage, printable("\(name): \(fault.message)"))
            }
        }

        private func groupRules() throws -> [GroupRule] {
            var found: [GroupRule] = []
            for text in rules {
                guard let rule = GroupRule(text: text) else {
                    throw CommandFailure(
                        .usage,
                        "--group \(printable(text)): write GROUP=admin, or GROUP=ORGANISATION:ROLE with viewer, operator or owner"
                    )
                }
                found.append(rule)
            }
            return found
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command(
            "rm", "Remove the provider, end its sessions, and allow passwords again. People and their roles stay.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, ["sign-on", "provider"])
            session.report(["removed": true], "removed the provider")
        }
    }

    struct ChangePolicy: AccountCommand {
        static let configuration = command(
            "policy", "Require a second factor, switch passwords off, or suspend lapsed people.")

        @Option(help: "The people who must have a second factor.") var totp: LoginPolicy.SecondFactor?
        @Option(help: "The people who may log in by a password.") var passwords: LoginPolicy.Passwords?
        @Option(help: "The fate of people who have not signed on through the provider for 30 days.")
        var lapsed: LoginPolicy.Lapsed?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            guard totp != nil || passwords != nil || lapsed != nil else {
                throw CommandFailure(.usage, "give --totp, --passwords or --lapsed")
            }
            var change = LoginPolicyChange(secondFactor: totp, passwords: passwords)
            change.lapsed = lapsed
            let settings: SignOnSettings = try await gateway.send(
                .patch, ["sign-on", "policy"], body: change, mayRepeat: true)
            try session.print(settings) { settings.text }
            let login: CurrentSession? = try? await gateway.get(["session"])
            if login?.needsSecondFactor == true {
                session.warn(["you have no second factor yourself; other commands are refused until megam totp add"])
            }
        }
    }

    struct Disconnect: AccountCommand {
        static let configuration = command(
            "disconnect", "Part a person from their account at the provider, and from the roles of their groups.")

        @Argument(help: "The person.") var email: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, ["people", email, "identity"])
            session.report(["disconnected": email], "disconnected \(email)")
        }
    }
}

extension SignOnSettings {
    /// Warns if nobody has chosen what a lapsed sign-on ends.
    var lapseWarnings: [String] {
        guard provider != nil, policy.lapsed == nil else { return [] }
        return [
            "a person whom the provider dismisses keeps their keys, and the accounts that they have invited; "
                + "megam sign-on policy --lapsed suspended ends those 30 days after the last sign-on"
        ]
    }

    fileprivate var addressWarnings: [String] {
        guard let written = URLComponents(string: redirectURL)?.host else { return [] }
        let host: String = written.trimmingCharacters(in: CharacterSet(charactersIn: "[]"))
        guard IPNetwork.isAddress(host), !HostAndPort.isLoopback(host) else { return [] }
        return [
            "the redirect URL has an IP address, which some providers refuse; for the page's name, "
                + "give megam sign-on set --redirect-url https://NAME/ (megam domain shows the name)"
        ]
    }

    fileprivate var text: String {
        let secondFactor: String = policy.secondFactor.rawValue
        var lines: [String] = [
            "second factor  \(secondFactor)",
            "passwords      \(policy.passwords.rawValue)",
            "redirect URL   \(redirectURL)",
        ]
        if let provider {
            lines.append("lapsed people  \((policy.lapsed ?? .marked).rawValue)")
            lines.append("provider       \(provider.issuer)")
            if let name = provider.name { lines.append("name           \(name)") }
            lines.append("client         \(provider.clientID)")
            lines.append("groups claim   \(provider.groupsClaim ?? "groups")")
            for rule in provider.groups ?? [] { lines.append("group          \(rule.text)") }
            for scope in provider.scopes ?? [] { lines.append("scope          \(scope)") }
            if provider.authority != nil { lines.append("authority      private; -o json shows it") }
            for audience in provider.audiences ?? [] { lines.append("audience       \(audience)") }
            if provider.omitsGroupsScope == true { lines.append("scope groups   not asked for") }
            if provider.allowsHTTP == true { lines.append("plain HTTP     allowed") }
            if provider.matchesEmails == true { lines.append("emails         match existing accounts") }
            if provider.checksSecondFactor == true { lines.append("codes          left to the provider") }
        } else {
            lines.append("provider       none")
        }
        var text = ""
        for line in lines { text += printable(line) + "\n" }
        return text
    }
}
