import AccountModel
import ArgumentParser
import GatewayClient

struct TOTPCommand: ParsableCommand {
    static let configuration = command(
        "totp", "Set up or remove a second factor: the codes of an authenticator app.",
        [Show.self, Add.self, Codes.self, Remove.self, Reset.self])

    struct Show: AccountCommand {
        static let configuration = command("show", "Say whether you have a second factor.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let login: CurrentSession = try await gateway.get(["session"])
            let isOn = login.person.hasSecondFactor == true
            let state = isOn ? "has a second factor" : "has no second factor; megam totp add sets one up"
            session.report(["hasSecondFactor": isOn], "\(login.person.email) \(state)")
        }
    }

    struct Add: AccountCommand {
        static let configuration = command(
            "add", "Show a QR code for your app, ask for its first code, and print your recovery codes.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let new: NewSecondFactor = try await gateway.send(.post, ["session", "second-factor"])
            if session.console.isTerminal { session.console.writeError(QRCodeText.text(of: new.qrCode)) }
            session.console.writeError("Scan the QR code with your app, or type this secret into it:\n")
            session.console.writeError("    \(printable(new.secret))\n")
            let codes: RecoveryCodes
            do {
                codes = try await confirm(at: gateway, session)
            } catch {
                session.warn(["the next megam totp add shows a new secret, which replaces this one in your app"])
                throw error
            }
            session.console.writeError("Your second factor is on, and your other sessions have ended.\n")
            try session.printRecoveryCodes(codes)
        }

        /// Asks until a code is right, the input ends, or the gateway blocks further codes.
        private func confirm(at gateway: GatewayClient, _ session: Session) async throws -> RecoveryCodes {
            while true {
                let entry = CodeEntry(code: try session.console.ask("Code of your app", isSecret: false))
                do {
                    return try await gateway.send(.post, ["session", "second-factor", "confirm"], body: entry)
                } catch let error as GatewayError where error.cause?.code == .wrongCode {
                    session.console.complain(printable(error.description))
                }
            }
        }
    }

    struct Codes: AccountCommand {
        static let configuration = command("codes", "Replace your recovery codes. It asks for a code.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let entry = CodeEntry(code: try session.secret(prompt: "Code of your second factor"))
            let path = ["session", "second-factor", "recovery-codes"]
            let codes: RecoveryCodes = try await gateway.send(.post, path, body: entry)
            try session.printRecoveryCodes(codes)
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command("rm", "Remove your second factor. It asks for a code.")

        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let entry = CodeEntry(code: try session.secret(prompt: "Code of your second factor"))
            try await gateway.perform(.post, ["session", "second-factor", "remove"], body: entry)
            session.report(["hasSecondFactor": false], "removed your second factor")
        }
    }

    struct Reset: AccountCommand {
        static let configuration = command(
            "reset", "Remove the second factor of a person who has lost it, and end their sessions; for admins.")

        @Argument(help: "The person.") var email: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, ["people", email, "second-factor"])
            session.report(["reset": email], "removed the second factor of \(email)")
        }
    }
}

extension Session {
    fileprivate func printRecoveryCodes(_ new: RecoveryCodes) throws {
        console.writeError(
            "Keep these recovery codes. Each stands in for your app once, and they are not shown again:\n")
        var lines = ""
        for code in new.codes { lines += printable(code) + "\n" }
        try print(new) { lines }
    }
}
