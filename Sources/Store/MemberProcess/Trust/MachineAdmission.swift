import Certificates
import EtcdClient
import Foundation
import LocalCredentials
import Logging
import MemberIdentity
import Retry
import Storage
import Trust
import Waiting

import struct MemberIdentity.InitialCluster

/// Gives a gulpd its place in a secure cluster, before it listens.
///
///     DATA/trust/ ───────────────────────────────────────────► renew a voter's certificate
///     --found ───────────────────────────────────────────────► make the authority
///     a join URL ─► first of the founders at the service? ─┬─► make the authority
///                                                          └─► ask a member for admission
///
/// Only the key and the admission are written, each at once, so a gulpd may be killed at any step.
struct MachineAdmission {
    let configuration: MemberConfiguration
    let logger: Logger

    /// The pause after a refusal that only a person ends.
    private static let pauseAfterRefusal = Duration.seconds(15)

    private var directory: TrustDirectory { TrustDirectory(dataDirectory: configuration.dataDirectory) }
    private var data: DataDirectory { DataDirectory(configuration.dataDirectory, walDirectory: nil) }

    /// Returns nil for a gulpd of an open cluster. Waits without end for a cluster that is unreachable or refuses, because
    /// nothing proves that a refusal is the cluster's.
    func run() async throws -> MachineTrust? {
        // The storage explains a data directory that cannot be entered.
        let hasKey = access(directory.path, F_OK) == 0
        if hasKey, let trust = try MachineTrust.open(directory) { return try resume(trust) }
        if let size = configuration.discovery.foundedSize { return try foundAlone(growingTo: size) }
        if let url = configuration.discovery.joinURL {
            try check(url)
            return try await seekAdmission(by: url)
        }
        if case .url(let text) = configuration.discovery.source, SecureToken.find(in: text) != nil {
            throw ConfigurationError(
                "--discovery: the URL is a secure cluster's, and lacks its secret after #; copy the whole URL, in quotes"
            )
        }
        // A person has given up on a secure URL, so the programs must stop waiting for their credentials.
        if hasKey { rmdir(CredentialsDirectory(dataDirectory: configuration.dataDirectory).path) }
        return nil
    }

    private func resume(_ trust: MachineTrust) throws -> MachineTrust {
        _ = try configuration.secured(by: trust)
        if trust.machine.role == .worker { try refuseMemberData() }
        if let role = configuration.discovery.joinURL?.role, role != trust.machine.role {
            logger.warning(
                "this machine keeps the role as which it was admitted; another role needs a new data directory",
                metadata: ["role": "\(trust.machine.role)", "url": "\(role)"])
        }
        guard !trust.isRevoked(.machine(trust.machine)) else { throw TrustRefusal.revoked }
        do {
            try trust.renewLocally(hosts: configuration.certifiedHosts)
        } catch  where trust.membership.certificate.validity.contains(Date()) {
            // A full disk must not keep a voter from starting.
            logger.warning("cannot renew this machine's certificate", metadata: ["reason": "\(error)"])
        }
        return trust
    }

    private func refuseMemberData() throws {
        guard data.holdsMember else { return }
        throw ConfigurationError(
            "\(data.path) holds a member's data, which a worker must not have; use the voters' URL, or a new --data-dir"
        )
    }

    private func checkName() throws {
        guard configuration.isNamed, Machine.isValid(name: configuration.name) else {
            throw ConfigurationError(
                "a secure cluster knows each machine by its --name; give one of up to 253 letters, digits, '.', '_' and '-'"
            )
        }
    }

    /// Refuses a machine that could not start, before it takes a voter's place or a name.
    private func check(_ url: JoinURL) throws {
        try checkName()
        if case .founders(let size) = url.anchor, let token = SecureToken.find(in: url.description),
            token != SecureToken.make(secret: url.secret, size: size)
        {
            throw ConfigurationError(
                "the URL's part after # does not belong to the part before it; copy the whole URL again, in quotes")
        }
        if url.role == .worker { try refuseMemberData() }
        try AddressCheck.refuseUnusable(in: configuration)
    }

    private func seekAdmission(by url: JoinURL) async throws -> MachineTrust {
        let ownCluster = try clusterOfData()
        let keyID = try directory.key().publicKey.id
        // The programs of a machine with data go on with its open cluster until it is admitted.
        if ownCluster == nil { CredentialsWriter.announce(dataDirectory: configuration.dataDirectory) }
        let advertised = try configuration.advertisingTLS()
        var backOff = BackOff(first: .milliseconds(250), longest: .seconds(3))
        var known: [String]?
        var lastReason: String?
        while true {
            var urls = configuration.discovery.join.map { $0.text(of: $0.clientURL, isSecureByDefault: true) }
            var failure: (any Error)?
            // A machine with data never founds another cluster.
            switch try await ClusterSearch.seekAuthority(
                advertised, asFounderWith: ownCluster == nil ? keyID : nil, known: known, logger: logger)
            {
            case .make(let founders): return try makeAuthority(for: founders, by: url)
            case .ask(let found): urls += found
            case .serviceAway(let reason):
                failure = ConfigurationError("the discovery service does not answer: \(reason)")
            case .wait(let registered, let size, let unproved):
                if registered != known { logWaiting(registered, size: size, unproved: unproved) }
                known = registered
                // The pause keeps a service that ends every wait at once from being flooded.
                try await Task.sleep(for: .milliseconds(250))
                continue
            }
            do {
                if let failure, urls.isEmpty { throw failure }
                return try await join(by: url, at: urls, holdingDataOf: ownCluster)
            } catch let error as OtherCluster {
                throw error
            } catch  where !Task.isCancelled {
                let isRefused = (error as? TrustRefusal).map { !$0.isTransient && $0 != .wrongCluster } ?? false
                if lastReason != "\(error)" {
                    logger.log(
                        level: isRefused ? .error : .warning, "this machine is not admitted yet; trying again",
                        metadata: ["reason": "\(error)"])
                }
                lastReason = "\(error)"
                if isRefused { try await Task.sleep(for: Self.pauseAfterRefusal) } else { try await backOff.sleep() }
            }
        }
    }

    private func logWaiting(_ registered: [String], size: Int, unproved: Int) {
        logger.info(
            "waiting for the other founders",
            metadata: ["registered": "\(registered.joined(separator: ","))", "size": "\(size)"])
        guard unproved > 0 else { return }
        logger.warning(
            "ignoring registrations that do not prove the URL's secret; all founders need the same URL, letter for letter",
            metadata: ["count": "\(unproved)"])
    }

    private func makeAuthority(for founders: [Founder], by url: JoinURL) throws -> MachineTrust {
        var founding = MachineTrust.Founding(
            secret: url.secret, discoveryURL: url.description,
            founders: Dictionary(founders.map { ($0.keyID, $0.member.name) }) { first, _ in first })
        founding.initialCluster = try InitialCluster(founders.map(\.member)).text
        return try makeAuthority(founding)
    }

    private func foundAlone(growingTo size: Int) throws -> MachineTrust {
        try checkName()
        if let cluster = try clusterOfData() {
            throw ConfigurationError(
                "--found needs a new --data-dir, but \(data.path) belongs to cluster \(cluster); "
                    + "`gulpctl secure` converts an open cluster")
        }
        try AddressCheck.refuseUnusable(in: configuration)
        CredentialsWriter.announce(dataDirectory: configuration.dataDirectory)
        let peerURLs = try configuration.advertisingTLS().initialAdvertisePeerURLs
        var founding = MachineTrust.Founding(secret: .random(), discoveryURL: nil, founders: [:])
        founding.initialCluster = InitialCluster.single(name: configuration.name, peerURLs: peerURLs).text
        founding.wantedVoters = size
        return try makeAuthority(founding)
    }

    private func makeAuthority(_ founding: MachineTrust.Founding) throws -> MachineTrust {
        let authority = try Authority(at: Date())
        let trust = try MachineTrust.found(
            in: directory, name: configuration.name, hosts: configuration.certifiedHosts,
            keyring: Keyring(authority: authority), founding: founding)
        logger.info(
            "this machine is the first founder, and has made the cluster's authority",
            metadata: [
                "authority": "\(authority.key.publicKey.id)", "initial-cluster": "\(founding.initialCluster ?? "")",
            ])
        return trust
    }

    private func join(by url: JoinURL, at urls: [String], holdingDataOf cluster: HexID?) async throws -> MachineTrust {
        let endpoints = urls.endpoints(onlyTLS: true)
        let (trust, time) = try await AuthorityCalls.atAny(of: endpoints) {
            try await MachineTrust.join(
                in: directory, name: configuration.name, hosts: configuration.certifiedHosts, by: url, at: $0)
        }
        if let cluster {
            do { try await confirm(cluster, trust, at: endpoints) } catch {
                try directory.forgetAdmission()
                throw error
            }
        }
        logger.info("this machine is admitted", metadata: ["role": "\(trust.machine.role)"])
        let offset = ClockOffset(own: Date(), cluster: time)
        // ``CredentialsController`` reports smaller offsets, but with one this large it may never start.
        if offset.verdict == .tooFarOff { offset.log(to: logger) }
        return trust
    }

    // MARK: Data from before the admission

    private struct OtherCluster: Error, CustomStringConvertible {
        let description: String
    }

    private func clusterOfData() throws -> HexID? {
        let stored = try MemberStorage.storedIdentity(dataDirectory: data.path)
        return try stored.map { HexID($0.clusterID) } ?? data.loadNote(canSearch: true)?.cluster
    }

    /// Keeps the member of another cluster from running with this cluster's keys.
    private func confirm(_ cluster: HexID, _ trust: MachineTrust, at endpoints: [EtcdEndpoint]) async throws {
        var options = EtcdClientOptions()
        options.tls = trust.clientTLS
        let client = try EtcdClient(endpoints: endpoints, options: options)
        defer { Task { await client.close() } }
        let found = HexID(try await client.get(.key(TrustKeys.state)).header.clusterID)
        guard found != cluster else { return }
        throw OtherCluster(
            description:
                "\(data.path) belongs to cluster \(cluster), but the URL to cluster \(found); to stay, leave the URL out. "
                + "To change clusters, free the name there by `megam nodes forget \(configuration.name)`, and use a new --data-dir"
        )
    }
}
