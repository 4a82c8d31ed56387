import Replica

/// Judges reads by the state that answers them, and tells the event loops of changed rights.
extension ApplyDriver {
    /// Returns nil if the caller may make this read now.
    func refusal(of item: ReadItem) -> AuthError? {
        guard loginsAreOn, let request = item.operation.accessRequest else { return nil }
        return machine.refusal(of: request, by: item.caller)
    }

    /// Call this before any answer leaves, so that a client's next call meets its own change on every loop.
    func publishAccess() {
        let state = machine.store.auth
        if state.isEnabled, !loginsAreOn { warnOfPeerPort() }
        loginsAreOn = state.isEnabled
        access.publish(state)
    }

    func warnOfPeerPort() {
        if let peerPortWarning { logger.warning("\(peerPortWarning)") }
    }

    /// Tells the clients of watches whose right was revoked. The machine has cancelled the watches.
    func report(_ ended: [EndedWatch]) {
        for end in ended {
            guard let place = watchPlaces[end.watch] else { continue }
            forget(end.watch)
            outbound[place.loop].watches.append(.ended(end, revision: machine.store.revision))
        }
        if !ended.isEmpty { answerProgress() }
    }
}

extension ReadOperation {
    /// The request that the access function judges; nil for a read that reveals nothing.
    fileprivate var accessRequest: AccessRequest? {
        switch self {
        case .range(let query): .range(query)
        case .rangePart(let cursor): .range(cursor.query)
        case .transaction(let transaction, _): .command(.transaction(transaction))
        case .hash, .hashKV: .hash
        case .defragment: .defragment
        case .leases: .leaseList
        case .memberList: .memberList
        case .alarms: .alarmList
        case .leaseTimeToLive(let lease, let withKeys): .leaseTimeToLive(lease, withKeys: withKeys)
        case .leaseKeepAlive(let lease): .leaseKeepAlive(lease)
        case .authState(let request): request
        case .health, .compacted: nil
        }
    }
}
