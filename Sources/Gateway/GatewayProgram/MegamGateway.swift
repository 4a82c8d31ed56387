import ArgumentParser
import LocalCredentials
import RESTServer
import Release
import StandardLog

/// The gateway as a process, until SIGTERM or SIGINT. Its exit code is 0 after a signal, 1 when it could not go on, and 2
/// for flags that cannot be used.
struct MegamGateway: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "megam-gateway",
        abstract: "Serves the web UI and the REST API of the platform.",
        discussion: """
            A flag that is not given is read from the environment: --public-url from MEGAM_GATEWAY_PUBLIC_URL, and so \
            on. The log goes to standard error, one JSON object a line.
            """,
        version: "megam-gateway \(Release.version)",
        subcommands: [LoginLink.self, CatalogueAdd.self])

    @OptionGroup var flags: Flags

    func run() async throws {
        let settings = try Settings(flags)
        try settings.requireProtectedPasswords()
        let logger = StandardLog.logger(label: "megam-gateway", level: settings.logLevel)
        let search = try settings.storeSearch()
        try await runUntilSignal(logger: logger) {
            try await search.serve(logger: logger) { try await serve(settings, $0, logger) }
        }
    }
}
