import AccountModel
import ArgumentParser
import CloudOperations
import Foundation
import GatewayClient

/// A command that changes the saved login, and so must work whatever is saved.
protocol LoginChange: ParsableCommand {
    func run(_ environment: [String: String], _ console: any Console) async throws
}

private struct Output: Printing {
    let console: any Console
    let format: OutputFormat
}

struct LoginCommand: LoginChange {
    static let configuration = CommandConfiguration(
        commandName: "login", abstract: "Log in to a gateway, so that all commands go through it.",
        discussion: """
            It asks for email and password, or reads them as lines of standard input. A login link needs neither. \
            The code of a second factor comes last. At a terminal, a gateway with single sign-on uses the browser. \
            The login is saved in $XDG_CONFIG_HOME/megam/login.json (~/.config by default). Scripts can set \
            MEGAM_GATEWAY and MEGAM_KEY instead. --endpoints and MEGAM_ENDPOINTS win over both.

            \(CommandStatus.help)
            """)

    @Argument(help: "The gateway's URL, or a login link in quotes.")
    var url: String

    @Option(help: "Your email; only the password is asked for.")
    var email: String?

    @Flag(help: "Ask for a key in place of email and password.")
    var key = false

    @Flag(help: "Log in on the page, in a browser on any device.")
    var browser = false

    @Option(help: ArgumentHelp("Trust the certificates of this PEM file for https.", valueName: "file"))
    var cacert: String?
    @Option(
        help: ArgumentHelp(
            "Fetch the cluster's own authority, and trust it if it has this fingerprint.", valueName: "fingerprint"))
    var authority: String?
    @OptionGroup var global: GlobalOptions

    private var linkToken: String? {
        url.firstRange(of: "#/login?token=").map { String(url[$0.upperBound...].prefix { $0 != "&" }) }
    }

    private var namesItsWay: Bool { linkToken != nil || email != nil || key || browser }

    func validate() throws {
        guard cacert == nil || authority == nil else { throw ValidationError("give --cacert or --authority, not both") }
        guard [linkToken != nil, email != nil, key, browser].count(where: \.self) <= 1 else {
            throw ValidationError("give only one of a login link, --email, --key and --browser")
        }
    }

    func run(_ environment: [String: String], _ console: any Console) async throws {
        try global.requireNoStoreFlags()
        let address = try GatewayAddress(url, from: "megam login")
        guard let file = LoginFile(environment) else {
            throw CommandFailure(.usage, "there is no place to save the login; set HOME or XDG_CONFIG_HOME")
        }
        if address.isExposed {
            console.complain("warning: \(address) is not encrypted; others on the network can read your credentials")
        }
        var cacert = (cacert ?? environment.setting("MEGAM_CACERT")).map { URL(fileURLWithPath: $0).path }
        if let authority { cacert = try await file.keep(authority: fetchAuthority(authority, at: address)) }
        // After a rotation only the authority is new, and the person need not prove again who they are.
        let kept = authority == nil || namesItsWay ? nil : try? file.read()
        var gateway = GatewayClient(
            address, token: nil, authorities: cacert, timeout: global.timeout, roster: file.roster(of: address))
        try await file.replace {
            if var kept, kept.gateway == address.description {
                (gateway.token, kept.cacert) = (kept.token, cacert)
                if (try? await Identity(at: gateway)) != nil { return kept }
                gateway.token = nil
            }
            let token = try await token(of: gateway, environment, console)
            gateway.token = token
            return SavedLogin(gateway: address.description, token: token, isKey: key, cacert: cacert)
        }
        let identity = try await Identity(at: gateway)
        try Output(console: console, format: global.output).print(identity) {
            "logged in to \(address) as \(printable(identity.email))\n"
        }
        if identity.needsSecondFactor == true {
            console.complain("warning: this cluster requires a second factor; set one up by megam totp add")
        }
        for name in ["MEGAM_ENDPOINTS", "MEGAM_GATEWAY", "MEGAM_KEY"] {
            guard let value = environment.setting(name), name != "MEGAM_GATEWAY" || GatewayAddress(value) != address
            else { continue }
            console.complain("warning: \(name) is set, and wins over this login; unset it")
        }
    }

    private func fetchAuthority(_ fingerprint: String, at address: GatewayAddress) async throws -> String {
        let news: AuthorityCertificates = try await GatewayClient(unverified: address, timeout: global.timeout).get([
            "authority"
        ])
        if let certificate = news.certificate(with: fingerprint.lowercased()) { return certificate }
        throw CommandFailure(
            .failed,
            "--authority: \(address) has no authority of that fingerprint; ask an admin for the line of megam store authority"
        )
    }

    private func token(of gateway: GatewayClient, _ environment: [String: String], _ console: any Console) async throws
        -> String
    {
        do {
            if key {
                var gateway = gateway
                let key = try Destination.token(console.ask("Key", isSecret: true))
                gateway.token = key
                _ = try await Identity(at: gateway)
                return key
            }
            if let token = try await tokenByBrowser(of: gateway, environment, console) { return token }
            let proof =
                try linkToken.map { Login(token: $0) }
                ?? Login(
                    email: email ?? console.ask("Email", isSecret: false),
                    password: console.ask("Password", isSecret: true))
            return try await logIn(at: gateway, by: proof, console).token
        } catch let error as GatewayError where error.status == 401 {
            // Replace the error, because the usual advice for a 401 is to run `megam login`, which is this command.
            throw CommandFailure(.failed, printable(error.description))
        }
    }

    /// Logs in through the browser; nil if another login method applies. Without a terminal only `--browser` chooses it, so
    /// a script that sends a password never waits for a browser.
    private func tokenByBrowser(of gateway: GatewayClient, _ environment: [String: String], _ console: any Console)
        async throws -> String?
    {
        let mayChoose = !namesItsWay && isatty(STDIN_FILENO) == 1
        guard browser || mayChoose else { return nil }
        let login = BrowserLogin(gateway: gateway, environment: environment, console: console)
        let found = try await login.offer()
        if let found, browser || found.provider != nil { return try await login.token(after: found) }
        if browser { throw CommandFailure(.failed, "--browser: this gateway is too old for it; leave it out") }
        return nil
    }

    private func logIn(at gateway: GatewayClient, by proof: Login, _ console: any Console) async throws -> NewSession {
        do {
            return try await gateway.send(.post, ["session"], body: proof)
        } catch let error as GatewayError where error.cause?.code == .codeNeeded {
            var completed = proof
            completed.code = try console.ask("Code of your second factor", isSecret: true)
            let session: NewSession = try await gateway.send(.post, ["session"], body: completed)
            if let left = session.recoveryCodesLeft {
                console.complain("warning: recovery codes left: \(left); megam totp codes makes new ones")
            }
            return session
        }
    }
}

struct LogoutCommand: LoginChange {
    static let configuration = CommandConfiguration(
        commandName: "logout", abstract: "End the session at the gateway, and forget the saved login.",
        discussion: "A key is forgotten here, and stays valid.\n\n\(CommandStatus.help)")

    @OptionGroup var global: GlobalOptions

    func run(_ environment: [String: String], _ console: any Console) async throws {
        let output = Output(console: console, format: global.output)
        guard let file = LoginFile(environment), file.exists else {
            return try output.print(["loggedOut": false]) { "you were not logged in\n" }
        }
        let saved = try? file.read()
        try file.remove()
        if let saved, !saved.isKey, let address = GatewayAddress(saved.gateway) {
            let gateway = GatewayClient(
                address, token: saved.token, authorities: saved.cacert, timeout: global.timeout,
                roster: file.roster(of: address))
            do { try await gateway.perform(.delete, ["session"]) } catch let error as GatewayError {
                if error.status != 401 { console.complain("warning: the session may last until it expires: \(error)") }
            }
        }
        try output.print(["loggedOut": true]) { "logged out\n" }
    }
}

struct WhoamiCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "whoami", abstract: "Show where commands go, and in whose name.", discussion: CommandStatus.help)

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        switch session.destination {
        case .store(let endpoints):
            let (user, store) = (Session.caller, (endpoints ?? []).joined(separator: ","))
            try session.print(["user": user, "endpoints": store]) { "\(user) (unverified) at the store \(store)\n" }
        case .gateway(let gateway):
            let identity = try await Identity(at: gateway)
            let lines =
                ["\(identity.email)\(identity.admin ? " (admin)" : "") at \(identity.gateway)"]
                + identity.organisations.map { "    \($0.role) of \($0.name)" }
            try session.print(identity) { lines.map { printable($0) + "\n" }.joined() }
        }
    }
}

/// The person that a gateway takes the caller for.
private struct Identity: Encodable {
    struct Membership: Codable {
        var name: String
        var role: String
    }

    private struct Answer: Decodable {
        struct Person: Decodable {
            var email: String
            var admin: Bool
            var organisations: [Membership]
        }
        var person: Person
        var expiresAt: String?
        var needsSecondFactor: Bool?
    }

    let gateway: String
    let email: String
    let admin: Bool
    let organisations: [Membership]
    let expiresAt: String?
    let needsSecondFactor: Bool?

    init(at client: GatewayClient) async throws {
        let answer: Answer = try await client.get(["session"])
        (gateway, expiresAt) = (client.address.description, answer.expiresAt)
        needsSecondFactor = answer.needsSecondFactor
        (email, admin, organisations) = (answer.person.email, answer.person.admin, answer.person.organisations)
    }
}
