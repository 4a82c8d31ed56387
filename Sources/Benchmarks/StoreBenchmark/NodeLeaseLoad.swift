/// Kubernetes' most frequent write: an API server renews the leases of its nodes by compare-and-swap, all on one connection.
/// Each of three API servers watches the leases' prefix on its own connection, and asks for the previous records.
final class NodeLeaseLoad {
    static let inFlight = 256
    private static let nodes = 5_000
    private static let apiServers = 3
    private static let prefix = Array("/registry/leases/kube-node-lease/".utf8)
    /// A lease object with its owner and managed fields has about this size.
    private static let valueBytes = 500

    private let set: ConnectionSet
    private let keys = (0..<nodes).map { prefix + Array("node-\($0)".utf8) }
    /// For each node, the end of its request, which never changes.
    private let branches: [[UInt8]]
    /// For each node, the revision of its last swap. A swap from 0 creates the lease.
    private var modRevisions = [UInt64](repeating: 0, count: nodes)
    /// For each watcher, the number of its events and the revision of the last.
    private var watchers = [(events: Int, revision: UInt64)](repeating: (0, 0), count: apiServers)
    private var createdWatches = 0
    private var answered = 0
    private var result = Measurement()
    private var request = ProtoMessage()
    private var compare = ProtoMessage()

    init(endpoints: [Endpoint]) throws {
        set = try ConnectionSet(endpoints: endpoints, count: Self.apiServers)
        branches = keys.map(Self.branches)
    }

    /// - Returns: the swaps, when every watcher has seen them all. Watchers that lag do not lower the rate.
    func run(_ load: Load) throws -> Measurement {
        try startWatches()
        let start = now()
        let from = start + Int64(load.warmUp * 1e9)
        let until = from + Int64(load.seconds * 1e9)
        result.span = from..<until
        for node in 0..<Self.inFlight { swap(node) }
        try set.serve(deadline: until + 60_000_000_000) {
            let finished = watchers.reduce(answered) { min($0, $1.events) }
            return result.wrong > 0 || now() >= until && finished >= result.made
        }
        result.wrong += watchers.count { $0.events > result.made }
        result.rate = Double(result.answers) / load.seconds
        return result
    }

    private func startWatches() throws {
        // WatchCreateRequest: key 1, range_end 2, prev_kv 6.
        var create = ProtoMessage()
        create.field(1, Self.prefix)
        create.field(2, Self.prefix.dropLast() + [UInt8(ascii: "0")])
        create.field(6, 1 as UInt64)
        var request = ProtoMessage()
        request.field(1, create)
        for (watcher, connection) in set.connections.enumerated() {
            let watch = try connection.open(.watch, isStreaming: true)
            connection.send(request.bytes, at: watch, ends: false)
            connection.onAnswer = { [unowned self, unowned connection] place, answer in
                guard let answer else { return recordFailure() }
                if place == watch { return recordEvents(answer, of: watcher) }
                recordSwap(answer, of: connection.calls[place].tag, startedAt: connection.calls[place].startedAt)
            }
        }
        try set.serve(deadline: now() + 60_000_000_000) { createdWatches == Self.apiServers }
    }

    /// Returns the fields of a `TxnRequest` that put the lease on success (2), and read it on failure (3).
    private static func branches(for key: [UInt8]) -> [UInt8] {
        var read = ProtoMessage()
        read.field(1, key)
        var put = read
        put.field(2, repeatElement(UInt8(ascii: "v"), count: valueBytes))
        // RequestOp: request_range 1, request_put 2.
        var success = ProtoMessage()
        success.field(2, put)
        var failure = ProtoMessage()
        failure.field(1, read)
        var transaction = ProtoMessage()
        transaction.field(2, success)
        transaction.field(3, failure)
        return transaction.bytes
    }

    private func swap(_ node: Int) {
        // Compare: result EQUAL (left out), target 2 is MOD, key 3, mod_revision 6.
        compare.bytes.removeAll(keepingCapacity: true)
        compare.field(2, 2 as UInt64)
        compare.field(3, keys[node])
        compare.field(6, modRevisions[node])
        request.bytes.removeAll(keepingCapacity: true)
        request.field(1, compare)
        request.bytes += branches[node]
        let connection = set.connections[0]
        guard let place = try? connection.open(.txn, tag: node, startedAt: now()) else {
            result.wrong += 1
            return
        }
        connection.send(request.bytes, at: place, ends: true)
        result.made += 1
    }

    private func recordFailure() { result.wrong += 1 }

    private func recordSwap(_ answer: UnsafeRawBufferPointer, of node: Int, startedAt: Int64) {
        let time = now()
        answered += 1
        // TxnResponse: succeeded 2. Nobody else writes the lease, so no swap may fail.
        if FieldSequence.number(2, in: answer) != 1 { result.wrong += 1 }
        modRevisions[node] = UInt64(FieldSequence.revision(in: answer))
        if result.span.contains(time) { result.answers += 1 }
        if result.span.contains(startedAt) { result.latencies.record(UInt64(time - startedAt)) }
        // Each call in flight goes round its own nodes, so that no lease has two swaps at a time.
        let next = node + Self.inFlight < Self.nodes ? node + Self.inFlight : node % Self.inFlight
        if time < result.span.upperBound { swap(next) }
    }

    private func recordEvents(_ answer: UnsafeRawBufferPointer, of watcher: Int) {
        // WatchResponse: created 3, events 11. Event: kv 2, prev_kv 3. KeyValue: mod_revision 3, version 4.
        if FieldSequence.number(3, in: answer) == 1 { createdWatches += 1 }
        for case (11, .bytes(let event)) in FieldSequence(answer) {
            guard let record = FieldSequence.part(2, in: event) else {
                result.wrong += 1
                return
            }
            let revision = FieldSequence.number(3, in: record)
            let previousVersion = FieldSequence.part(3, in: event).map { FieldSequence.number(4, in: $0) } ?? 0
            let isRight =
                revision > watchers[watcher].revision && FieldSequence.number(4, in: record) == previousVersion + 1
            if !isRight { result.wrong += 1 }
            watchers[watcher].events += 1
            watchers[watcher].revision = revision
        }
    }
}

extension TestCluster {
    func measureNodeLeases(_ load: Load, besideModestClients: Bool) throws -> Figures {
        let port = try leader().endpoint.port
        if besideModestClients { try grantModestLease(port: port) }
        let cpuBefore = processorSeconds
        let profile = load.isProfiled && contestant == .gulpd ? try Profile() : nil
        let swaps = BackgroundLoad { try NodeLeaseLoad(endpoints: [Endpoint(port: port)]).run(load) }
        let p99s = Result { besideModestClients ? try measureModestClients(port: port, load) : [:] }
        var result = try swaps.wait()
        let cpu = (processorSeconds - cpuBefore) * 1e6 / Double(max(1, result.made))
        if let profile { result.shares = try profile.shares(during: result.span) }
        try vouch(for: result)
        var figures = Figures((result, cpu))
        for (name, p99) in try p99s.get() { figures.details["\(name) p99"] = p99 }
        return figures
    }
}
