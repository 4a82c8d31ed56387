import ArgumentParser
import IngressModel
import LaunchModel
import Operations

struct AcmeCommand: ParsableCommand {
    static let configuration = command(
        "acme", "Show, choose or drop the ACME service, such as Let's Encrypt.", [Show.self, Choose.self, Remove.self])

    struct Show: StoreCommand {
        static let configuration = command("show", "Show the ACME service and the cluster's account there.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await session.routing.acme()
            try session.print(status) { status.text }
        }
    }

    struct Choose: StoreCommand {
        static let configuration = command("set", "Choose the ACME service. The cluster contacts none before this.")

        @Argument(help: "letsencrypt, letsencrypt-staging, or the URL of a directory.") var directory: String
        @Flag(help: "Agree to the service's terms.") var agree = false
        @Option(help: "An email address for the service. Let's Encrypt sends no mail; megam notify add does.")
        var contact: String?
        @Option(help: "The PEM file of the authority that signs a private service's own certificate.") var trust:
            String?
        @Option(name: .customLong("external-id"), help: "The key id of an external account.") var externalID: String?
        @Option(help: "The file with that account's key; - is standard input.") var externalKeyFile: String?
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            var choice = AcmeChoice(directory: directory, agree: agree)
            choice.contact = contact
            choice.trusted = try trust.map(CertificatesCommand.text(in:))
            choice.externalID = externalID
            choice.externalKey = try externalKeyFile.map(CertificatesCommand.text(in:))
            let status = try await session.routing.setAcme(choice)
            let address = status.settings?.directory ?? directory
            session.report(status, "the engine registers at \(address); megam certificates acme shows the result")
            session.warn(status.warnings ?? [])
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("rm", "Stop the use of ACME, and delete the account's key.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            session.report(
                try await session.routing.removeAcme(), "ACME is off; its certificates serve until they expire")
        }
    }
}

extension AcmeStatus {
    fileprivate var text: String {
        guard let settings else { return Cause.acmeNotSetUp.sentence + "\n" }
        let agreed = Words.time(settings.agreedAt) + (settings.agreedBy.map { " by \($0)" } ?? "")
        let fields: [(String, String?)] = [
            ("directory", settings.directory), ("contact", settings.contact), ("external id", settings.externalID),
            ("terms", terms), ("agreed", agreed), ("account", account ?? "not registered yet"), ("problem", message),
            ("next try", retryAt.map { Words.time($0) }),
        ]
        return Words.fields(fields)
    }
}
