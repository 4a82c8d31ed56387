import APIHandlers
import Accounts
import AnalyticsClient
import CAMP
import Controllers
import EtcdClient
import Foundation
import LaunchModel
import LocalCredentials
import Logging
import REST
import Trust
import WebUI

/// The reason why the gateway cannot run, for the person who started it.
struct Failure: Error, CustomStringConvertible {
    let description: String
}

/// Serves until the task is cancelled.
func serve(_ settings: Settings, _ store: StoreChoice, _ logger: Logger) async throws {
    var options = EtcdClientOptions.followingMembers
    options.onStoreReplaced = { logger.warning("\($0); reading everything again") }
    store.access.apply(to: &options, endpoints: store.endpoints)
    options.sealSecrets()
    let client = try EtcdClient(endpoints: store.endpoints, options: options)
    if settings.isBehindIngress { return try await serveBehindIngress(settings, store, client, logger) }
    guard !settings.certifiedHosts.isEmpty else {
        return try await assemble(settings, client, logger).serve(settings, logger)
    }
    let certificate = try ClusterCertificate(hosts: settings.certifiedHosts, store: client, logger: logger)
    defer { certificate.folder.remove() }
    let first = try await certificate.waitForFirst()
    var secured = settings
    secured.server.identity = (certificate.folder.keyPairFile, certificate.folder.keyPairFile)
    var parts = try await assemble(secured, client, logger)
    let controllers = parts.controllers
    parts.tasks.append { await certificate.keepRenewing(first, on: controllers) }
    try await parts.serve(secured, logger)
}

private func serveBehindIngress(_ settings: Settings, _ store: StoreChoice, _ client: EtcdClient, _ logger: Logger)
    async throws
{
    let link = try IngressAnnouncer(store, client: client, logger: logger)
    defer { link.folder.remove() }
    try await settings.waitForSharedAccounts(logger, store: client)
    var secured = settings
    let address = try await link.open(at: settings.namesListener ? settings.server.listen : nil)
    secured.server.listen = address
    secured.server.identity = (link.folder.keyPairFile, link.folder.keyPairFile)
    secured.server.doors = .init(authorityFile: link.folder.authorityFile) { link.certifiedName }
    secured.server.doors?.gatewayAddresses = { link.gatewayAddresses }
    var parts = try await assemble(secured, client, logger)
    let controllers = parts.controllers
    parts.tasks.append { await link.keepOpen(at: address, on: controllers) }
    try await parts.serve(secured, logger)
}

/// Puts the gateway together. It starts also while the store or the database is unreachable.
private func assemble(_ settings: Settings, _ client: EtcdClient, _ logger: Logger) async throws -> Parts {
    let controllers = ControllerBoard(logger: logger)
    var parts = Parts(controllers: controllers)
    parts.tasks.append { await controllers.publish(as: ProcessInfo.processInfo.hostName, to: client) }

    // People and their credentials.
    let accounts = try await settings.openAccounts(logger, store: client)
    if let age = settings.auditRetentionMilliseconds {
        parts.tasks.append { await accounts.expireAudit(after: age, on: controllers) }
    }
    parts.add(accounts, printsLink: !settings.isBehindIngress || settings.server.publicURL != nil)

    // Assemblies and nodes.
    let launches = Launches(client: client, logger: logger, organisationExists: accounts.organisationExists)
    parts.routes += launches.routes
    parts.probes[.store] = { PartHealth((try? await client.get(.key(Keys.cluster))) == nil ? .away : .ok) }

    accounts.lookUpNames(in: launches)
    parts.tasks.append { await accounts.migrateKeysAtStart() }
    parts.tasks.append { await accounts.copySSHKeys(to: client, on: controllers) { await launches.hasClouds } }

    if let own = OwnHosts(settings, client: client, logger: logger) {
        parts.tasks.append { await own.keep(on: controllers) }
    }

    // CAMP.
    let camp = CAMP(launches: launches, client: client)
    parts.routes += camp.routes

    // An organisation stays while it owns something, which a later one of its name would inherit.
    parts.routes += accounts.routes { organisation in
        try await camp.requireNoPlans(of: organisation)
        try await launches.requireNoLeftData(of: organisation)
        try await launches.requireNoLeftSecrets(of: organisation)
        try await launches.requireNoCertificates(of: organisation)
        return try await launches.assemblyNames(of: organisation)
    } afterRemoval: { organisation in
        try await launches.removeRegistries(of: organisation)
        try await launches.removeDeployments(of: organisation)
        try await launches.forgetIncidents(of: organisation)
    } afterRevocation: { credentialID, caller in
        // A key must be revocable while the store is unreachable.
        do { try await launches.cancelDeployments(ofKey: credentialID, as: caller) } catch {
            logger.warning(
                "cannot cancel the deployments of a revoked key; see megam deployments", metadata: ["error": "\(error)"]
            )
        }
    }

    parts.routes = parts.routes.map(Launches.sharingReadingThreads)

    // The search in the analytics.
    let search = SearchRoutes(AnalyticsClient(store: client))
    parts.routes += search.routes
    parts.probes[.analytics] = { await search.health() }

    // The web UI.
    parts.routes += try Page.routes(directory: settings.pageDirectory)

    // This comes last, because the streams tell what all probes find.
    parts.tasks.append { [probes = parts.probes] in
        await launches.run { part in
            await HealthReport(probes.filter { $0.key == part }).parts[part.rawValue]?.state ?? .none
        }
    }
    return parts
}
