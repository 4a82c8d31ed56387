import Accounts
import EtcdClient
import LaunchModel
import Logging
import Page
import REST

/// Puts the gateway together. It starts also while the store or the database is away.
func assemble(_ settings: Settings, _ logger: Logger) async throws -> Parts {
    var parts = Parts()
    let client = try EtcdClient(endpoints: settings.endpoints)

    // People and their credentials.
    let accounts = try await settings.openAccounts(logger)
    parts.add(accounts)
    parts.routes += accounts.routes { _ in [] }

    // Assemblies and nodes.
    parts.probes[.store] = { PartHealth((try? await client.get(.key(Keys.cluster))) == nil ? .away : .ok) }

    // CAMP.

    // The search in the analytics.

    // The page.
    parts.routes += try Page.routes(directory: settings.pageDirectory)

    return parts
}
