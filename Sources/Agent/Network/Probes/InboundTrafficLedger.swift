import LaunchModel

/// Remembers at which ports an ingress node has had callers although the packet filter is not open, as from a load balancer.
struct InboundTrafficLedger: Sendable {
    struct Key: Record {
        var port: Int
        /// Whether the firewall closes the port or only limits its callers. Callers seen in one state prove nothing about
        /// the other.
        var isClosed: Bool

        /// A guarded site may have no visitor for days. The caller of a closed port may be only an admin, who must not
        /// keep an incident away for long.
        fileprivate var longestPause: Int64 { isClosed ? 3_600_000 : 7 * 86_400_000 }
    }

    /// A port counts as in use once callers were seen over this many milliseconds. The kernel lists a closed connection for
    /// another minute, so a shorter time would let a person's single test count.
    private static let shortestUse: Int64 = 120_000
    /// A busy ingress node has a long list of connections, so the list is read rarely once the port is known to be in use.
    private static let pauseBetweenLooks: Int64 = 600_000

    /// The first and the last time with a caller, in milliseconds.
    private var uses: [Key: (first: Int64, last: Int64)] = [:]

    /// - Parameter used: the ``used`` that the previous agent has saved.
    init(used: Set<Key> = [], at now: Int64 = 0) {
        for key in used { uses[key] = (first: now - Self.shortestUse, last: now) }
    }

    /// The ports that count as served also while they have no caller.
    var used: Set<Key> { Set(uses.filter { $0.value.last - $0.value.first >= Self.shortestUse }.keys) }

    func needsLook(at key: Key, now: Int64) -> Bool {
        guard used.contains(key), let last = uses[key]?.last else { return true }
        return now - last >= Self.pauseBetweenLooks
    }

    /// Takes the outcome of a look, and returns whether the port is served.
    mutating func note(hasCaller: Bool, at key: Key, now: Int64) -> Bool {
        uses = uses.filter { now - $0.value.last < $0.key.longestPause }
        if hasCaller {
            let first = uses[key]?.first ?? now
            uses[key] = (first: first, last: now)
        }
        return hasCaller || used.contains(key)
    }

    /// The callers of an open port say nothing about the next time that it is closed.
    mutating func forget(port: Int) { uses = uses.filter { $0.key.port != port } }
}
