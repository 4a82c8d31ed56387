import Certificates
import EtcdClient
import Foundation
import Logging
import Retry
import Synchronization
import Trust
import TrustService
import Waiting

/// Keeps a machine's certificate, keys and revocations up to date, for as long as its member or proxy runs.
///
/// It renews once at the start, which records new addresses and gives a restored store the machine's record back. After
/// that an idle cluster costs one watch and a look at the clock.
final class CredentialsController: Sendable {
    /// The member or proxy in this process.
    struct Store: Sendable {
        var endpoints: [String]
        /// Nil for a proxy.
        var authority: TrustAuthority?
        var isCutOff: @Sendable () async -> Bool
        /// The client URLs of the other voters, as far as this gulpd knows them.
        var voters: @Sendable () async -> [String]
    }

    private struct State {
        var renewedAt: ContinuousClock.Instant?
        var lastFailure: String?
        var clock = ClockOffset.Verdict.fine
    }

    /// The wall clock may jump at any time, and no timer reports that.
    private static let lookInterval = Duration.seconds(20)
    /// A new certificate does not help a cluster without a quorum, so it is not asked for more often.
    private static let shortestRenewalInterval = Duration.seconds(60)

    private let trust: MachineTrust
    private let store: Store
    private let roles: StoreRoles
    private let state = Mutex(State())
    private var logger: Logger { roles.logger }

    init(_ trust: MachineTrust, beside store: Store, in roles: StoreRoles) {
        self.trust = trust
        self.store = store
        self.roles = roles
    }

    /// Runs until it is cancelled.
    func run() async {
        await withTaskGroup { group in
            group.addTask { await self.keepFollowing() }
            group.addTask { await self.keepLooking() }
        }
    }

    // MARK: Following the store

    private func keepFollowing() async {
        var backOff = BackOff(first: .milliseconds(250), longest: .seconds(10))
        while !Task.isCancelled {
            do {
                try await roles.withClient(of: store.endpoints) { try await follow($0) { backOff.reset() } }
            } catch {
                // The certificate may be the cause: it has expired, or its authority was replaced meanwhile.
                report(error)
                let isRefused = error.isRefusalOfAccess || error is TrustRefusal || !isCertificateValid
                if isRefused || !wasRenewedLately { await renewElsewhere() }
            }
            try? await backOff.sleep()
        }
    }

    /// Throws each failure, because the next attempt may need a new certificate and a new client.
    private func follow(_ client: EtcdClient, onConfirmed: () -> Void) async throws {
        var confirmedVersion: Int?
        func confirm(_ version: Int) async throws {
            guard version != confirmedVersion else { return }
            try await store.authority?.publish()
            try await renew(at: store.authority == nil ? store.voters() : store.endpoints)
            confirmedVersion = version
            onConfirmed()
        }
        try await StoreFollower(client, of: "the authority", logger: nil).run { read in
            // A restored store may have the same version, and lack this machine's record.
            confirmedVersion = nil
            if let version = try adopt(await read.keys(in: .prefix(TrustKeys.publicPrefix), timeout: .seconds(5))) {
                try await confirm(version)
            } else if trust.membership.founding != nil {
                try await confirm(trust.membership.version)
            }
            return [.prefix(TrustKeys.publicPrefix)]
        } events: { events in
            if let version = try adopt(events.filter { $0.kind == .put }.map(\.kv)) { try await confirm(version) }
        } failure: { error in
            throw error
        }
    }

    /// Takes over revocations and the stage. Returns the keyring's version if the state is among the records.
    private func adopt(_ records: [KeyValue]) throws -> Int? {
        // One damaged record must not hide the other revocations.
        let revocations = records.filter { $0.key.starts(with: TrustKeys.revoked.utf8) }
        try trust.add(revocations.compactMap { try? $0.trustRecord(Revocation.self) })
        guard let state = try records.last(where: { $0.keyText == TrustKeys.state })?.trustRecord(TrustState.self)
        else { return nil }
        try trust.advance(to: state.stage)
        return state.version
    }

    // MARK: Renewing

    private func keepLooking() async {
        while (try? await Task.sleep(for: Self.lookInterval)) != nil {
            if trust.membership.certificate.isDue(at: Date()) {
                do { try trust.renewLocally(hosts: roles.configuration.certifiedHosts) } catch { report(error) }
                if trust.machine.role == .worker { await renewElsewhere() }
            } else if !wasRenewedLately, await store.isCutOff() {
                await renewElsewhere()
            }
        }
    }

    private var isCertificateValid: Bool { trust.membership.certificate.validity.contains(Date()) }

    private var wasRenewedLately: Bool {
        state.withLock { $0.renewedAt.map { .now - $0 < Self.shortestRenewalInterval } ?? false }
    }

    /// Renews at the voters that this gulpd knows, or else at those that its flags lead to.
    private func renewElsewhere() async {
        var failure: any Error
        do {
            try await renew(at: store.voters() + roles.joinClientURLs)
            return
        } catch { failure = error }
        if case let discovered = await roles.discoveredClientURLs(), !discovered.isEmpty {
            do {
                try await renew(at: discovered)
                return
            } catch { if error is TrustRefusal { failure = error } }
        }
        report(failure)
    }

    private func renew(at urls: [String]) async throws {
        let hosts = roles.configuration.certifiedHosts
        let time = try await AuthorityCalls.atAny(of: urls.endpoints(onlyTLS: roles.configuration.dialsOnlyTLS)) {
            try await trust.renew(hosts: hosts, at: $0)
        }
        let offset = ClockOffset(own: Date(), cluster: time)
        let earlier = state.withLock { state in
            defer { state = State(renewedAt: .now, lastFailure: nil, clock: offset.verdict) }
            return state
        }
        if offset.verdict != earlier.clock { offset.log(to: logger) }
        logger.log(
            level: earlier.lastFailure == nil ? .debug : .info, "this machine's certificate is renewed",
            metadata: ["until": "\(trust.membership.certificate.validity.upperBound.ISO8601Format())"])
    }

    /// Logs a failure once. A cluster that is starting or has no quorum is not reported while the certificate is fresh.
    private func report(_ error: any Error) {
        let refusal = error as? TrustRefusal
        let isOrdinary = refusal?.isTransient ?? (error is EtcdError || error is AuthorityCalls.NoAnswer)
        guard !Task.isCancelled, !isOrdinary || trust.membership.certificate.isDue(at: Date()) else { return }
        // The texts of failed connections differ from one attempt to the next.
        let kind = isOrdinary ? "no answer" : "\(error)"
        guard state.withLock({ exchange(&$0.lastFailure, with: kind) }) != kind else { return }
        logger.log(
            level: isOrdinary ? .warning : .error, "cannot renew this machine's certificate",
            metadata: ["reason": "\(error)"])
    }
}

extension MachineTrust {
    /// Throws once this machine has proof of its own revocation, and returns when the task is cancelled.
    func failWhenRevoked() async throws {
        for await _ in changes where isRevoked(.machine(machine)) { throw TrustRefusal.revoked }
    }
}
