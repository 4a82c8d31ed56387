import AnalyticsModel
import EtcdClient
import LaunchModel
import Waiting

/// Makes this analytics the cluster's one. A second waits until the first one's lease ends. A restart on the same data
/// directory has the same token, and takes over at once.
struct Announcement {
    let store: EtcdClient
    let record: AnalyticsRecord
    let status: Status
    /// How long this analytics waits before it replaces another that has stopped. The other's archive has the earlier lines
    /// and samples, so it gets time to restart.
    let takeOverDelay: Duration

    /// Runs `work` while no other analytics is known to be announced, also through an outage of the store. It starts
    /// the work again with each lease, because the store may be a restored one.
    func hold(while work: @escaping @Sendable () async -> Void) async {
        var working: Task<Void, Never>?
        var vacantSince: ContinuousClock.Instant?
        func stopWork() async {
            working?.cancel()
            await working.take()?.value
        }
        while !Task.isCancelled {
            do {
                let keeper = try await announce(vacantSince: &vacantSince)
                await stopWork()
                if let keeper {
                    status.setTrouble(nil, of: .announcement)
                    working = Task { await work() }
                    _ = try? await keeper.waitUntilLost()
                    // Revoke the lease in a separate task, so that the call is made even if the current task is cancelled.
                    _ = await Task { try await keeper.revoke(timeout: .seconds(1)) }.result
                    continue
                }
                status.setTrouble(
                    "another megam-analytics serves this cluster; waiting until it stops", of: .announcement,
                    level: takeOverDelay == .zero ? .warning : .info)
                if vacantSince == nil { try await waitForChangeOfHolder() }
            } catch {
                vacantSince = nil
                if Task.isCancelled { break }
                status.setTrouble("waiting for the store: \(error)", of: .announcement, level: .warning)
            }
            try? await Task.sleep(for: .seconds(1))
        }
        await stopWork()
    }

    /// Waits until the key of the running analytics changes or is deleted. A watch does not report an outage of the store,
    /// so this also returns after 30 seconds.
    private func waitForChangeOfHolder() async throws {
        let follower = StoreFollower(store, of: "the analytics' lease", logger: nil)
        let holder = KeyRange.key(AnalyticsRecord.aliveKey)
        _ = try await within(.seconds(30)) {
            try await follower.run { read in
                if try await read.keys(in: holder).isEmpty { throw StoreFollower.Signal.stop }
                return [holder]
            } events: { _ in
                throw StoreFollower.Signal.stop
            } failure: {
                throw $0
            }
        }
    }

    /// Returns nil if another analytics is announced.
    private func announce(vacantSince: inout ContinuousClock.Instant?) async throws -> LeaseKeeper? {
        let key = AnalyticsRecord.aliveKey
        let alive = try await store.get(.key(key)).first
        vacantSince = alive == nil ? vacantSince ?? .now : nil
        if let alive, alive.valueText != record.token { return nil }
        if let vacantSince, .now - vacantSince < takeOverDelay,
            let last = try await store.get(.key(AnalyticsRecord.key)).first,
            (try? AnalyticsRecord(json: last.value))?.token != record.token
        {
            return nil
        }
        let keeper = try await store.keepLease(timeToLive: .seconds(10))
        var isAnnounced = false
        defer { if !isAnnounced { keeper.stop() } }
        let claim = Transaction.if(.modRevision(.key(key), .equal, alive?.modRevision ?? 0))
            .then(.put(key, record.token, lease: keeper.lease), .put(AnalyticsRecord.key, record.json))
        isAnnounced = try await store.commit(claim).succeeded
        return isAnnounced ? keeper : nil
    }
}
