import AccountModel
import Accounts
import ArgumentParser
import EtcdClient
import Foundation
import IngressModel
import LaunchModel
import LocalCredentials
import StandardLog
import Trust

struct LoginLink: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Prints a link that logs in once, within a day.",
        discussion: """
            Where the package is installed, run it as root, and it takes the service's settings. Elsewhere give it the \
            gateway's --database, and its --listen or --public-url. No gateway has to run.
            """)

    @Option(help: "The person. (default: the oldest admin)")
    var email: String?

    /// Set by ``InstalledService`` when it runs this command again.
    @Flag(help: .private) var asService = false

    @OptionGroup(visibility: .hidden) var flags: Flags

    func run() async throws {
        let settings = try Settings(flags)
        if asService {
            let location = try settings.databaseLocation()
            if location.isFile { try await InstalledService.requireDatabase(at: location.description) }
        } else if !settings.namesDatabase, let program = InstalledService.program {
            if FileManager.default.fileExists(atPath: Settings.defaultDatabase) {
                StandardLog.print(
                    "megam-gateway: this link is for ./\(Settings.defaultDatabase); for the service's, run it in another folder"
                )
            } else {
                try InstalledService.repeatLoginLink(by: program)
            }
        }
        try await printResult(flags) { try await $0.loginLink(email: email, baseURL: $1.url) + "\n" }
    }
}

struct CatalogueAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Puts files into the catalogue, in place of entries with the same names.",
        discussion: "Give it the gateway's --database. If a file has an error, none is added.")

    @Argument(help: "Assembly files, TOSCA templates, or archives with one of them at their root.")
    var files: [String]

    @Option(help: "The organisation. (default: default)")
    var organisation: String?

    @Option(help: "The name of a single entry. (default: that of its assembly)")
    var name: String?

    @Option(help: "A line that says what the entry is for.")
    var description: String?

    @OptionGroup(visibility: .hidden) var flags: Flags

    func run() async throws {
        guard name == nil || files.count == 1 else { throw ValidationError("--name takes a single file") }
        let entries = try files.map {
            try NewCatalogueEntry(
                path: $0, entry: nil, name: name, organisation: organisation, description: description, replace: true)
        }
        try await printResult(flags, sealing: true) { accounts, _ in
            try await accounts.addToCatalogue(entries).map { "added \($0.organisation)/\($0.name)\n" }.joined()
        }
    }
}

/// Returns a client if this machine belongs to a secure cluster. Elsewhere the command needs only the database, and a
/// gateway of a secure cluster seals the entries within a minute.
private func sealingClient(_ settings: Settings) async throws -> EtcdClient? {
    guard let choice = try await (try? settings.storeSearch())?.choose(), choice.isLocal else { return nil }
    return try client(of: choice)
}

private func client(of choice: StoreChoice) throws -> EtcdClient {
    var options = EtcdClientOptions()
    options.sealSecrets()
    choice.access.apply(to: &options, endpoints: choice.endpoints)
    return try EtcdClient(endpoints: choice.endpoints, options: options)
}

private func printResult(_ flags: Flags, sealing: Bool = false, of work: (Accounts, Settings) async throws -> String)
    async throws
{
    var settings = try Settings(flags)
    let location = try settings.databaseLocation()
    if location.isFile, !FileManager.default.fileExists(atPath: location.description) {
        StandardLog.print("megam-gateway: creating \(location); give --database if the gateway uses another")
    }
    var store: EtcdClient?
    if try await settings.sharing() != nil {
        store = try client(of: await settings.storeSearch().choose())
    } else if sealing {
        store = try await sealingClient(settings)
    }
    let accounts = try await settings.openAccounts(
        StandardLog.logger(label: "megam-gateway", level: .error), store: store, mustAnswer: true)
    if settings.isBehindIngress, settings.server.publicURL == nil {
        settings.server.publicURL = try await store?.urlOfIngress()
    }
    let status = ServiceProcess.show(try await work(accounts, settings))
    if status != 0 { Foundation.exit(status) }
}

extension EtcdClient {
    fileprivate func urlOfIngress() async throws -> String? {
        let address = try await get(.key(HostKeys.entrance)).first.flatMap {
            try PublicAddress(json: $0.value).addresses.first
        }
        return address.map { $0.contains(":") ? "https://[\($0)]" : "https://\($0)" }
    }
}
