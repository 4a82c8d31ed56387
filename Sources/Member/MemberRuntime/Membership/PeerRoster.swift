import Replica
import Synchronization
import Transport

/// Tells the transport whom to dial: the members as applied here, and addresses that peers have reported.
///
/// A member that was away may not know its leader's address. The entry that holds the address comes only after the
/// member has answered that leader.
final class PeerRoster: Sendable {
    private struct State {
        var listed: [MemberID: [String]] = [:]
        var reported: [MemberID: [String]] = [:]
        var removed: Set<MemberID> = []
    }
    private let state = Mutex(State())
    private let transport: PeerTransport

    init(transport: PeerTransport) { self.transport = transport }

    /// Follows the applied list. A reported address is forgotten when the list has news of that member.
    func update(_ members: [MemberAttributes], removed: [MemberID]) {
        transport.refuseRemoved(removed)
        state.withLock { state in
            for member in members where state.listed[member.id] != member.peerURLs { state.reported[member.id] = nil }
            state.listed = Dictionary(members.map { ($0.id, $0.peerURLs) }) { first, _ in first }
            state.removed = Set(removed)
            dial(state)
        }
    }

    /// Adds the reported addresses of members that are out of reach.
    func addReported(_ members: [ClusterReport.Member]) {
        let links = transport.statistics()
        state.withLock { state in
            for (id, reports) in Dictionary(grouping: members, by: \.id) where links[id]?.isConnected != true {
                state.reported[id] = Set(reports.flatMap(\.peerURLs)).subtracting(state.listed[id] ?? []).sorted()
            }
            dial(state)
        }
    }

    private func dial(_ state: State) {
        let urls = state.listed.merging(state.reported, uniquingKeysWith: +).filter { !state.removed.contains($0.key) }
        transport.setPeers(urls.mapValues { PeerAddress.usable($0) })
    }
}

extension PeerAddress {
    /// Returns the addresses of those URLs that can be dialled.
    static func usable(_ urls: [String]) -> [PeerAddress] { urls.compactMap { try? PeerAddress($0) } }
}
