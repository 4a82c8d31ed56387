import ArgumentParser
import AssemblySources
import IngressModel
import LaunchModel
import Operations
import TextParsing

struct CertificatesCommand: ParsableCommand {
    static let configuration = command(
        "certificates", "List, add and renew the certificates of routes; set up ACME.",
        [List.self, Add.self, Remove.self, Renew.self, Authority.self, AcmeCommand.self])

    /// Reads a file of PEM. The decoder's errors quote bytes, which may be those of a key.
    static func text(in path: String) throws -> String {
        let bytes = try SourceFile.contents(of: path)
        guard let text = try? TextFile.decode(bytes) else {
            throw CommandFailure(
                .usage,
                "\(Words.file(path)) is not text in PEM; convert it by openssl x509 -inform der, or openssl pkcs12 -noenc"
            )
        }
        return text
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List each host's certificate, and your own that no host uses.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let titles = Table("HOST", "SOURCE", "EXPIRES", "RENEWS", "ISSUER", "ORGANISATION")
            try session.print(await session.routing.certificates(), in: titles) { table, row in
                let facts = row.certificate
                let unused = row.host == nil ? "no route uses it; it covers \(Words.list(facts?.hosts ?? []))" : nil
                table.add(
                    row.host ?? "-", facts?.sourceText ?? "-", Words.time(facts?.notAfter, or: "-"),
                    Words.time(row.renewsAt, or: "-"), facts?.issuer ?? "-", row.organisation,
                    notes: [row.message, unused].compactMap(\.self))
            }
        }
    }

    struct Add: StoreCommand {
        static let configuration = command("add", "Add or replace a certificate of your own.")

        @Argument(help: "The certificate, its chain and its private key, in PEM and in any order; - is standard input.")
        var files: [String]
        @Option(help: "Its name (default: from its first host name).") var name: String?
        @Option(
            help:
                "The organisation whose routes use it, or @admins for the web UI (default: \"default\", or else your only one)."
        )
        var organisation: String?
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let pem = try files.map(text(in:)).joined(separator: "\n")
            let added = try await session.routing.addCertificate(
                CertificateUpload(pem: pem, name: name, organisation: organisation))
            let facts = added.certificate
            let hosts = Words.list(facts?.hosts ?? [])
            session.report(
                added, "added \(facts?.name ?? "") for \(hosts), until \(Words.time(facts?.notAfter, or: "-"))")
            session.warn(added.warnings ?? [])
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("rm", "Remove a certificate of your own, and its key.")

        @Argument(help: "Its name.") var name: String
        @Option(help: "Its organisation (default: \"default\", or else your only one).") var organisation: String?
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            session.report(
                try await session.routing.removeCertificate(name, organisation: organisation), "removed \(name)")
        }
    }

    struct Renew: StoreCommand {
        static let configuration = command(
            "renew", "Get a new certificate and key for a host, or retry a failed order.")

        @Argument(help: "The host name.") var host: String
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let asked = try await session.routing.renew(host.lowercased())
            session.report(asked, "the engine renews \(host) as soon as the limits allow; megam certificates shows it")
        }
    }

    struct Authority: StoreCommand {
        static let configuration = command("authority", "Print the certificate of the authority that signs routes.")

        @Flag(help: "Replace the authority and all its certificates. Clients then need the new one.") var rotate = false
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            guard rotate else {
                let authority = try await session.routing.authority()
                return try session.print(authority) { authority.certificate }
            }
            let old = try await session.routing.rotateAuthority()
            session.report(old, "the engine replaces the authority; megam certificates authority prints the new one")
        }
    }
}
