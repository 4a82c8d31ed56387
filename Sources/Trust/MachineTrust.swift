import Certificates
import EtcdClient
import Foundation
import Synchronization
import TLS

/// One gulpd's place in a secure cluster. Its member or proxy and its agent share one instance.
///
/// Every change is durable before anybody hears of it. This class makes no call by itself.
package final class MachineTrust: Sendable {
    /// All that the machine was given.
    package struct Membership: Sendable, Codable {
        package var machine: Machine
        package var certificate: Certificate
        package var trusted: [Certificate]
        package var labels: [String: String]
        /// Nil on a machine that has made the authority, until it renews.
        package var labelsProof: Signed<RecordedLabels>?
        /// The keyring's version, which a worker has too.
        package var version: Int
        package var stage: Stage
        /// Nil on a worker.
        package var keyring: Keyring?
        /// Kept by the machine that has made the authority, until the store has the cluster's first records.
        package var founding: Founding?
    }

    /// The data with which the first machine admits the other founders. It is kept here because the store has no quorum
    /// without them.
    package struct Founding: Sendable, Codable {
        /// The secret of the voters' first join URL.
        package var secret: SecretKey
        package var discoveryURL: String?
        /// The name of each founder, by the fingerprint of its key.
        package var founders: [String: String]
        /// The founders with their peer URLs, as `--initial-cluster` lists them.
        package var initialCluster: String?
        /// The number of voters to which a cluster with a single founder grows.
        package var wantedVoters: Int?

        package init(secret: SecretKey, discoveryURL: String?, founders: [String: String]) {
            self.secret = secret
            self.discoveryURL = discoveryURL
            self.founders = founders
        }
    }

    private struct State {
        var membership: Membership
        var revocations: [String: Revocation]
        var observers: [UUID: AsyncStream<Void>.Continuation] = [:]
    }

    package let directory: TrustDirectory
    package let key: PrivateKey
    package let machine: Machine
    private let state: Mutex<State>
    /// Orders the writers, so that readers of `state` never wait for the disk.
    private let writing = Mutex(())
    private let changeCount = Atomic(0)

    /// Opens the directory of a machine that was admitted. Returns nil for any other.
    package static func open(_ directory: TrustDirectory) throws -> MachineTrust? {
        try directory.value(Membership.self, in: directory.membershipFile).map { try MachineTrust(directory, $0) }
    }

    init(_ directory: TrustDirectory, _ membership: Membership) throws {
        self.directory = directory
        key = try directory.key()
        machine = membership.machine
        guard machine.id == key.publicKey.id else { throw TrustDirectory.Damaged(path: directory.keyFile) }
        let revocations = try directory.value([String: Revocation].self, in: directory.revocationsFile) ?? [:]
        state = Mutex(State(membership: membership, revocations: revocations))
        try save(membership)
    }

    package var membership: Membership { state.withLock { $0.membership } }
    package var keyring: Keyring? { state.withLock { $0.membership.keyring } }
    package var stage: Stage { state.withLock { $0.membership.stage } }
    package var revocations: [String: Revocation] { state.withLock { $0.revocations } }

    /// Grows with every change, so that a hot path can keep its own copy at the cost of one atomic read.
    package var generation: Int { changeCount.load(ordering: .acquiring) }

    package func isRevoked(_ identity: Identity) -> Bool {
        state.withLock { $0.revocations[identity.revocationID] != nil }
    }

    /// Yields at once, and then after changes of the membership or the revocations. Changes may be merged.
    package var changes: AsyncStream<Void> {
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let id = UUID()
        state.withLock { $0.observers[id] = continuation }
        continuation.onTermination = { [weak self] _ in
            _ = self?.state.withLock { $0.observers.removeValue(forKey: id) }
        }
        continuation.yield()
        return stream
    }

    /// Adds revocations. None is ever removed, so a restored store readmits nobody to this machine.
    package func add(_ revocations: [Revocation]) throws {
        try writing.withLock { _ in
            let known = self.revocations
            let all = known.merging(revocations.map { ($0.id, $0) }) { first, _ in first }
            guard all.count > known.count else { return }
            // Update the memory first, so that a revoked machine is refused even if the disk is full.
            state.withLock { $0.revocations = all }
            notify()
            try directory.write(TrustJSON.bytes(of: all), to: directory.revocationsFile)
        }
    }

    /// Moves on to a later stage. There is no way back.
    package func advance(to stage: Stage) throws {
        guard stage > self.stage else { return }
        try change { $0.stage = max($0.stage, stage) }
    }

    /// Forgets the founding secret.
    package func endFounding() throws { try change { $0.founding = nil } }

    func change(_ update: (inout Membership) throws -> Void) throws {
        try writing.withLock { _ in
            var changed = membership
            try update(&changed)
            try save(changed)
            state.withLock { $0.membership = changed }
            notify()
        }
    }

    private func save(_ membership: Membership) throws {
        try directory.write(TrustJSON.bytes(of: membership), to: directory.membershipFile)
        try directory.write(Array(membership.trusted.pem.utf8), to: directory.authoritiesFile)
        try directory.write(Array(membership.certificate.pem.utf8), to: directory.certificateFile)
    }

    private func notify() {
        changeCount.add(1, ordering: .releasing)
        IdentityRule.reviewOpenConnections()
        for observer in state.withLock({ Array($0.observers.values) }) { observer.yield() }
    }
}

extension MachineTrust: Hashable {
    package static func == (a: MachineTrust, b: MachineTrust) -> Bool { a === b }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
