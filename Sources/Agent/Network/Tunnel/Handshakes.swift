/// Finds the peers that do not answer, from WireGuard's counters.
///
/// The time of the last handshake would show a closed port only after three minutes. But a peer answers all data within
/// ten seconds, so bytes that stay unanswered for longer show it too.
struct Handshakes {
    private struct Peer {
        var received, sent: Int64
        /// The time since which more than keepalives have been sent in vain.
        var unansweredSince: ContinuousClock.Instant?
    }

    /// The keepalives between two handshakes have fewer bytes, and four attempts at a handshake have more.
    private static let keepaliveBytes: Int64 = 400
    private static let patience = Duration.seconds(15)

    private var peers: [String: Peer] = [:]

    /// Returns the keys of the peers that answer.
    ///
    /// - Parameter dump: the output of `wg show INTERFACE dump`.
    mutating func answering(in dump: String, at now: ContinuousClock.Instant) -> Set<String> {
        var present: [String: Peer] = [:]
        for line in dump.split(separator: "\n").dropFirst() {
            let words = line.split(separator: "\t")
            guard words.count >= 7, words[4] != "0", let received = Int64(words[5]), let sent = Int64(words[6])
            else { continue }
            let key = String(words[0])
            var peer = peers[key].flatMap { $0.received == received ? $0 : nil } ?? Peer(received: received, sent: sent)
            if sent > peer.sent + Self.keepaliveBytes { peer.unansweredSince = peer.unansweredSince ?? now }
            present[key] = peer
        }
        peers = present
        return Set(peers.filter { now - ($0.value.unansweredSince ?? now) < Self.patience }.keys)
    }
}
