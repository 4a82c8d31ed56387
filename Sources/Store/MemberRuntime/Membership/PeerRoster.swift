import Replica
import Synchronization
import Transport

/// Tells the transport whom to dial: the members as applied here, addresses that peers have reported, and those of
/// members that have moved.
///
/// A member that was unreachable may not know its leader's address. The entry that holds the address comes only after
/// the member has answered that leader.
final class PeerRoster: Sendable {
    private struct State {
        var listed: [MemberID: [String]] = [:]
        var reported: [MemberID: [String]] = [:]
        var moves: [MemberID: MoveNotice] = [:]
        var removed: Set<MemberID> = []
    }
    private let state = Mutex(State())
    private let transport: PeerTransport

    init(transport: PeerTransport) { self.transport = transport }

    /// Follows the applied member list. A reported address is forgotten when that member's peer URLs change in the list.
    func update(_ members: [MemberAttributes], removed: [MemberID]) {
        transport.refuseRemoved(removed)
        state.withLock { state in
            for member in members where state.listed[member.id] != member.peerURLs { state.reported[member.id] = nil }
            state.listed = Dictionary(members.map { ($0.id, $0.peerURLs) }) { first, _ in first }
            state.removed = Set(removed)
            state.moves = state.moves.filter {
                VacatedURL.list(state.listed[$0.key] ?? [], equals: $0.value.formerURLs)
            }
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

    /// Records that a member has moved, until the list has its new URLs.
    ///
    /// The notice must name the URLs that are listed here. An older copy of the member's data names earlier ones.
    func addMove(_ notice: MoveNotice, of id: MemberID) {
        guard transport.statistics()[id]?.isConnected == false else { return }
        state.withLock { state in
            guard let listed = state.listed[id], VacatedURL.list(listed, equals: notice.formerURLs) else { return }
            state.moves[id] = notice
            dial(state)
        }
    }

    /// The moves that the list does not show yet.
    var moves: [MemberID: MoveNotice] { state.withLock { $0.moves } }

    private func dial(_ state: State) {
        var urls = state.listed.merging(state.reported, uniquingKeysWith: +).filter { !state.removed.contains($0.key) }
        for (id, move) in state.moves where move.asksToBeDialled { urls[id] = move.newURLs + (urls[id] ?? []) }
        transport.setPeers(urls.mapValues { PeerAddress.usable($0) })
    }
}

extension PeerAddress {
    /// Returns the addresses of those URLs that can be dialled.
    package static func usable(_ urls: [String]) -> [PeerAddress] { urls.compactMap { try? PeerAddress($0) } }
}
