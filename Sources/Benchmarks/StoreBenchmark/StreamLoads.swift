import Histogram

/// Watchers, and puts that they are to hear of.
struct WatchLoad {
    enum Target {
        /// All watch the prefix: each put is told to each.
        case prefix
        /// Each watches a key of its own.
        case ownKey
    }

    var keys: BenchKeys
    var watchers: Int
    var target: Target
    private static let connections = 16

    /// - Returns: a measurement that counts each watch event as an answer. A latency runs from a put to its last event.
    func run(endpoints: [Endpoint], _ load: Load) throws -> Measurement {
        // One more connection writes.
        let set = try ConnectionSet(endpoints: endpoints, count: min(Self.connections, watchers) + 1)
        let watching = Array(set.connections.dropLast())
        let writer = set.connections[set.connections.count - 1]
        var created = 0
        var events = 0
        for connection in watching {
            connection.onAnswer = { _, answer in
                guard let answer else { return }
                // WatchResponse: created 3, events 11.
                for (field, value) in FieldSequence(answer) {
                    if field == 11 { events += 1 }
                    if field == 3, case .number(1) = value { created += 1 }
                }
            }
        }
        let streams = try watching.map { try $0.open(.watch, isStreaming: true) }
        for watcher in 0..<watchers {
            var create = ProtoMessage()
            create.field(1, target == .prefix ? BenchKeys.prefix : keys.key(watcher))
            if target == .prefix { create.field(2, BenchKeys.prefix.dropLast() + [UInt8(ascii: "0")]) }
            var request = ProtoMessage()
            request.field(1, create)
            watching[watcher % watching.count].send(request.bytes, at: streams[watcher % watching.count], ends: false)
        }
        try set.serve(deadline: now() + 60_000_000_000) { created == watchers }
        return try write(load, on: writer, set) { events }
    }

    private func write(
        _ load: Load, on writer: LoadConnection, _ set: ConnectionSet, events: () -> Int
    ) throws -> Measurement {
        let perPut = target == .prefix ? watchers : 1
        // So many puts may be ahead of their events: enough to keep the server busy, too few to pile up.
        let ahead = target == .prefix ? 8 : 256
        var puts = Puts(BenchKeys(count: target == .prefix ? keys.count : watchers, valueBytes: keys.valueBytes))
        var result = Measurement()
        var acknowledged = 0
        writer.onAnswer = { _, answer in
            acknowledged += 1
            if answer == nil { result.wrong += 1 }
        }
        let start = now()
        let (from, until) = (start + Int64(load.warmUp * 1e9), start + Int64((load.warmUp + load.seconds) * 1e9))
        var startedAt: [Int64] = []
        var told = 0
        var before: Int?
        var message: [UInt8] = []
        try set.serve(deadline: until + 60_000_000_000) {
            let time = now()
            let count = events()
            while told < startedAt.count, (told + 1) * perPut <= count {
                if startedAt[told] >= from { result.latencies.record(UInt64(time - startedAt[told])) }
                told += 1
            }
            if time >= from, before == nil { before = count }
            if time < until { result.answers = count - (before ?? count) }
            while time < until, startedAt.count * perPut - count < ahead * perPut {
                message.removeAll(keepingCapacity: true)
                let (method, tag) = puts.next(into: &message)
                writer.send(message, at: try writer.open(method, tag: tag), ends: true)
                startedAt.append(time)
            }
            return time >= until && acknowledged == startedAt.count && count >= startedAt.count * perPut
        }
        result.made = startedAt.count
        // Count surplus events as errors, like missing ones.
        result.wrong += abs(events() - startedAt.count * perPut)
        result.rate = Double(result.answers) / load.seconds
        return result
    }
}

/// Leases that are kept alive, each on a stream of its own, as fast as the answers come.
struct KeepAliveLoad {
    var leases: Int

    func run(endpoints: [Endpoint], _ load: Load) throws -> Measurement {
        let set = try ConnectionSet(endpoints: endpoints, count: load.connections)
        var result = Measurement()
        for number in 1...leases {
            var grant = ProtoMessage()
            grant.field(1, 600 as UInt64)
            grant.field(2, UInt64(number))
            _ = try set.connections[0].call(.leaseGrant, grant)
        }
        let start = now()
        let (from, until) = (start + Int64(load.warmUp * 1e9), start + Int64((load.warmUp + load.seconds) * 1e9))
        var answered = 0
        var request = ProtoMessage()
        func renew(_ lease: Int, at place: Int, on connection: LoadConnection) {
            request.bytes.removeAll(keepingCapacity: true)
            request.field(1, UInt64(lease))
            connection.restart(place, tag: lease, startedAt: now())
            connection.send(request.bytes, at: place, ends: false)
            result.made += 1
        }
        for connection in set.connections {
            connection.onAnswer = { [unowned connection] place, answer in
                guard let answer else { return }
                let time = now()
                answered += 1
                // LeaseKeepAliveResponse: ID 2, TTL 3.
                let lease = connection.calls[place].tag
                if FieldSequence.number(2, in: answer) != UInt64(lease) || FieldSequence.number(3, in: answer) != 600 {
                    result.wrong += 1
                }
                if time >= from, time < until {
                    result.answers += 1
                    result.latencies.record(UInt64(time - connection.calls[place].startedAt))
                }
                if time < until { renew(lease, at: place, on: connection) }
            }
        }
        for number in 1...leases {
            let connection = set.connections[number % set.connections.count]
            renew(number, at: try connection.open(.leaseKeepAlive, isStreaming: true), on: connection)
        }
        try set.serve(deadline: until + 60_000_000_000) { now() >= until && answered == result.made }
        result.rate = Double(result.answers) / load.seconds
        return result
    }
}
