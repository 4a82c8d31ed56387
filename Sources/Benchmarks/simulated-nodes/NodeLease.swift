import EtcdAPI
import EtcdClient
import Foundation
import NIOCore

/// Keeps a node's lease as `LeaseKeeper` does: a renewal in each third of its time, at a phase of the node's own. Like
/// that of `RenewalGrid`, the phase is a whole number of thirds of a second of the wall clock.
final class NodeLease {
    private let store: NodeStore
    private let seconds: Int64
    private let phase: Int64
    /// When the request was sent that has last granted or renewed the lease.
    private(set) var renewedAt = NIODeadline.distantPast
    private var leastTimeLeft: TimeAmount?

    init(_ store: NodeStore, seconds: Int64) {
        self.store = store
        self.seconds = seconds
        let wallClockLead = Int64(Date().timeIntervalSince1970 * 1e9) - Int64(NIODeadline.now().uptimeNanoseconds)
        phase = wallClockLead % (seconds * 1_000_000_000) + .random(in: 0..<seconds) * 1_000_000_000 / 3
    }

    func keep(granted: @escaping (LeaseID) -> Void) {
        let request = Etcdserverpb_LeaseGrantRequest.with { $0.ttl = seconds }
        store.call("/etcdserverpb.Lease/LeaseGrant", request) {
            [self] (lease: Etcdserverpb_LeaseGrantResponse, sentAt) in
            renewedAt = sentAt
            let first = min(nextRenewal, sentAt + TimeAmount(LeaseKeeper.firstRenewalWithin))
            store.schedule(at: first) { self.renew(lease.id) }
            granted(LeaseID(rawValue: lease.id))
        }
    }

    /// Returns the least time that the lease was certain for since the last call; nil before its grant.
    func takeLeastTimeLeft(at now: NIODeadline) -> TimeAmount? {
        guard renewedAt != .distantPast else { return nil }
        recordTimeLeft(at: now)
        return leastTimeLeft.take()
    }

    private func recordTimeLeft(at now: NIODeadline) {
        let left = renewedAt + .seconds(seconds) - now
        leastTimeLeft = min(leastTimeLeft ?? left, left)
    }

    private var nextRenewal: NIODeadline {
        let period = TimeAmount.seconds(seconds).nanoseconds / 3
        let sincePhase = (Int64(renewedAt.uptimeNanoseconds) + phase) % period
        return renewedAt + .nanoseconds(period - sincePhase)
    }

    private func renew(_ lease: Int64) {
        let request = Etcdserverpb_LeaseKeepAliveRequest.with { $0.id = lease }
        store.call("/etcdserverpb.Lease/LeaseKeepAlive", request) {
            [self] (answer: Etcdserverpb_LeaseKeepAliveResponse, sentAt) in
            guard answer.ttl > 0 else { return store.fail("the store has ended its lease") }
            recordTimeLeft(at: .now())
            renewedAt = sentAt
            store.schedule(at: nextRenewal) { self.renew(lease) }
        }
    }
}
