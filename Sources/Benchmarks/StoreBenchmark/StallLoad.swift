/// Clients of the healthy followers, while the leader's disk stalls under a load of puts.
///
/// On each follower one client puts, one reads and one renews a lease. Each tries every 20 ms without waiting for its
/// earlier attempts, and an attempt counts only if it succeeds within half a second.
final class StallLoad {
    /// The stall ends after this time, so no gap is much longer.
    static let limitSeconds: Int64 = 10
    private static let attemptNanoseconds: Int64 = 20_000_000
    private static let timeoutNanoseconds: Int64 = 500_000_000
    /// The load runs for this time before the stall, and after a new leader has served every client.
    private static let marginNanoseconds: Int64 = 1_000_000_000
    /// Of the background load, through each follower. An idle leader makes no sync, and so does not stall.
    private static let putsPerSecond: Int64 = 125

    private enum Service: String, CaseIterable {
        case put, read, renewal
    }

    private final class Client {
        let service: Service
        let connection: LoadConnection
        var servedAt: Int64?
        var longestGap: Int64 = 0
        /// The Raft term in the last answer.
        var term: UInt64 = 0
        /// A server answers the renewals of a stream in order, so an attempt needs a stream on which none waits.
        private var idleStreams: [Int] = []
        private var request = ProtoMessage()

        init(_ service: Service, on connection: LoadConnection) {
            self.service = service
            self.connection = connection
            switch service {
            case .put: Puts.write(0, BenchKeys(count: 1, valueBytes: 16), into: &request.bytes)
            case .read: request.field(1, Array("ready?".utf8))
            case .renewal: request.field(1, Renewals.lease)
            }
            connection.onAnswer = { [unowned self] in record($1, at: $0) }
        }

        func attempt() throws {
            let place =
                switch service {
                case .put: try connection.open(.put)
                case .read: try connection.open(.range)
                case .renewal: try idleStreams.popLast() ?? connection.open(.leaseKeepAlive, isStreaming: true)
                }
            connection.restart(place, tag: 0, startedAt: now())
            connection.send(request.bytes, at: place, ends: service != .renewal)
        }

        private func record(_ answer: UnsafeRawBufferPointer?, at place: Int) {
            guard let answer else { return idleStreams.removeAll { $0 == place } }
            if service == .renewal {
                idleStreams.append(place)
                // LeaseKeepAliveResponse: TTL 3, which is 0 for a lease that has ended.
                guard FieldSequence.number(3, in: answer) > 0 else { return }
            }
            let time = now()
            guard time - connection.calls[place].startedAt <= timeoutNanoseconds else { return }
            longestGap = max(longestGap, time - (servedAt ?? time))
            servedAt = time
            // ResponseHeader: raft_term 4.
            term = FieldSequence.part(1, in: answer).map { FieldSequence.number(4, in: $0) } ?? 0
        }
    }

    private let set: ConnectionSet
    private let clients: [Client]
    private let writers: ArraySlice<LoadConnection>
    private var puts = Puts(BenchKeys(count: 1_000, valueBytes: 256))
    private var nextAttemptAt = now()
    private var nextPutAt = now()

    /// The lease of `Renewals` must exist.
    init(followers: [Endpoint]) throws {
        // The connections go to the followers in turn.
        set = try ConnectionSet(endpoints: followers, count: (Service.allCases.count + 1) * followers.count)
        let services = Service.allCases.flatMap { repeatElement($0, count: followers.count) }
        clients = zip(services, set.connections).map { Client($0, on: $1) }
        writers = set.connections.suffix(followers.count)
    }

    /// - Returns: the longest gap between two successes of one client, in seconds. The details have it for each service.
    ///   `unserved` counts the clients that were still waiting at the limit, whose true gap is longer.
    func run(stalling stall: () throws -> StalledSyncs) throws -> Figures {
        try serve(for: 60_000_000_000) { clients.allSatisfy { $0.servedAt != nil } }
        guard clients.allSatisfy({ $0.servedAt != nil }) else { throw BenchError("there were no answers") }
        try serve(for: Self.marginNanoseconds)
        let oldTerm = clients.reduce(0) { max($0, $1.term) }
        for client in clients { client.longestGap = 0 }

        let syncs = try stall()
        defer { syncs.end() }
        let limit = now() + Self.limitSeconds * 1_000_000_000
        try serve(for: limit - now()) { clients.allSatisfy { $0.term > oldTerm } }
        try serve(for: min(Self.marginNanoseconds, limit - now()))
        // A gap that has begun meanwhile is measured to its end.
        let settledAt = now()
        try serve(for: limit - now()) { clients.allSatisfy { ($0.servedAt ?? 0) > settledAt } }
        let end = now()
        try syncs.requireStall()

        var figures = Figures(value: 0, details: ["unserved": 0])
        for client in clients {
            let waiting = end - (client.servedAt ?? end)
            let seconds = Double(max(client.longestGap, waiting)) / 1e9
            figures.value = max(figures.value, seconds)
            figures.details.merge([client.service.rawValue: seconds], uniquingKeysWith: max)
            if waiting > Self.timeoutNanoseconds { figures.details["unserved", default: 0] += 1 }
        }
        return figures
    }

    /// Makes the calls that fall due, until the time is over or the condition holds.
    private func serve(for nanoseconds: Int64, until condition: () -> Bool = { false }) throws {
        let end = now() + nanoseconds
        func step() throws -> Bool {
            let time = now()
            if time >= nextAttemptAt {
                for client in clients { try client.attempt() }
                nextAttemptAt = time + Self.attemptNanoseconds
            }
            while time >= nextPutAt {
                var message: [UInt8] = []
                let method = puts.next(into: &message).method
                for writer in writers { writer.send(message, at: try writer.open(method), ends: true) }
                nextPutAt += 1_000_000_000 / Self.putsPerSecond
            }
            return time >= end || condition()
        }
        try set.serve(deadline: .max, pause: { max(0, min(nextAttemptAt, nextPutAt) - now()) }, until: step)
    }
}

extension Bench {
    /// Stalls the leaders of several fresh clusters, because elections begin at random times. Returns the median stall.
    func measureStalledLeader(_ contestant: Contestant, times: Int) throws -> Figures {
        let strace = try StalledSyncs.findProgram()
        var stalls: [Figures] = []
        for _ in 0..<times {
            let cluster = try cluster(contestant, members: 3)
            defer { cluster.stop() }
            let leader = try cluster.leader()
            guard let process = leader.process?.processIdentifier else { throw BenchError("the leader has ended") }
            try cluster.grantModestLease(port: leader.endpoint.port)
            let load = try StallLoad(followers: cluster.members.filter { $0 !== leader }.map(\.endpoint))
            stalls.append(
                try load.run {
                    guard try cluster.leader() === leader else { throw BenchError("the leader changed too early") }
                    return try StalledSyncs(of: process, program: strace)
                })
        }
        stalls.sort { $0.value < $1.value }
        var figures = stalls[times / 2]
        figures.details["most"] = stalls[times - 1].value
        return figures
    }
}
