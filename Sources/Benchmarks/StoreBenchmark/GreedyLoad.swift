import Foundation
import Synchronization

/// A client that asks for as much as it can get over one connection.
enum GreedyClient: String, CaseIterable, Sendable {
    case puts, reads, values, ranges

    /// The keys that the servers must hold.
    static let keys = BenchKeys(count: 2_000, valueBytes: 256)

    var title: String {
        switch self {
        case .puts: "4,000 puts in flight"
        case .reads: "4,000 reads in flight"
        case .values: "16 puts of 256 KiB in flight"
        case .ranges: "64 ranges of 2,000 keys in flight"
        }
    }

    fileprivate func run(port: Int, _ load: Load) throws -> Measurement {
        func run(_ work: some RequestSource, inFlight: Int) throws -> Measurement {
            var load = load
            load.perConnection = inFlight
            return try LoadGenerator(work, endpoints: [Endpoint(port: port)], connections: 1).run(load)
        }
        return switch self {
        case .puts: try run(Puts(Self.keys), inFlight: 4_000)
        case .reads: try run(Reads(Self.keys), inFlight: 4_000)
        case .values: try run(LargePuts(), inFlight: 16)
        case .ranges: try run(Reads(Self.keys, count: Self.keys.count), inFlight: 64)
        }
    }
}

/// Puts of 256 KiB to a key that nobody reads.
private struct LargePuts: RequestSource {
    func next(into message: inout [UInt8]) -> (method: Method, tag: Int) {
        Puts.write(GreedyClient.keys.count, BenchKeys(count: 1, valueBytes: 256 << 10), into: &message)
        return (.put, 0)
    }

    func check(_ tag: Int, _ answer: UnsafeRawBufferPointer) -> Bool { FieldSequence.part(1, in: answer) != nil }
}

/// Renewals of one lease at a fixed rate. They share one open stream, because etcd may not answer on a half-closed one.
enum Renewals {
    static let lease: UInt64 = 1
    static let seconds: UInt64 = 3_600

    static func run(port: Int, rate: Double, _ load: Load) throws -> Measurement {
        let set = try ConnectionSet(endpoints: [Endpoint(port: port)], count: 1)
        let connection = set.connections[0]
        let place = try connection.open(.leaseKeepAlive, isStreaming: true)
        var request = ProtoMessage()
        request.field(1, lease)
        let start = now()
        let total = Int((load.warmUp + load.seconds) * rate)
        func due(_ number: Int) -> Int64 { start + Int64(Double(number) / rate * 1e9) }
        var result = Measurement()
        var answered = 0
        connection.onAnswer = { _, answer in
            // LeaseKeepAliveResponse: TTL 3.
            if (answer.map { FieldSequence.number(3, in: $0) } ?? 0) == 0 { result.wrong += 1 }
            if Double(answered) >= load.warmUp * rate {
                result.answers += 1
                result.latencies.record(UInt64(clamping: now() - due(answered)))
            }
            answered += 1
        }
        func pause() -> Int64 { result.made < total ? max(0, due(result.made) - now()) : 100_000_000 }
        try set.serve(deadline: due(total) + 60_000_000_000, pause: pause) {
            while result.made < total, due(result.made) <= now() {
                connection.send(request.bytes, at: place, ends: false)
                result.made += 1
            }
            return answered >= total
        }
        return result
    }
}

/// A load that runs on a thread of its own.
final class BackgroundLoad: Sendable {
    private let result = Mutex<Result<Measurement, any Error>>(.failure(BenchError("the load has not ended")))
    private let done = DispatchSemaphore(value: 0)

    /// - Parameter niceness: on Linux it belongs to the thread.
    init(niceness: Int32 = 0, _ load: @escaping @Sendable () throws -> Measurement) {
        Thread.detachNewThread { [self] in
            if niceness != 0 { setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, niceness) }
            let measured = Result { try load() }
            result.withLock { $0 = measured }
            done.signal()
        }
    }

    func wait() throws -> Measurement {
        done.wait()
        return try result.withLock { $0 }.get()
    }
}

extension TestCluster {
    /// Measures three modest clients alone and beside each kind of greedy client, in turn.
    ///
    /// - Returns: for each `GreedyClient`, the largest factor by which a modest client's p99 has grown.
    func measureGreed(_ load: Load) throws -> [Figures] {
        let port = try leader().endpoint.port
        try grantModestLease(port: port)
        var alone = try measureModestClients(port: port, load)
        let runs = try GreedyClient.allCases.map { greed in
            // The disk often stalls for a while after a start, and a baseline with a stall in it would hide any growth. So
            // measure the baseline again before each greedy client, and keep the lowest p99.
            alone.merge(try measureModestClients(port: port, load), uniquingKeysWith: min)
            // A real client has a machine of its own, so this one must not take the CPU from the others.
            let greedy = BackgroundLoad(niceness: 19) { try greed.run(port: port, load) }
            let beside = Result { try measureModestClients(port: port, load) }
            let taken = try greedy.wait()
            try vouch(for: taken)
            return (rate: taken.rate, p99s: try beside.get())
        }
        return runs.map { run in
            var figures = Figures(value: 0, details: ["greedy/s": run.rate])
            for (name, p99) in run.p99s {
                guard let before = alone[name] else { continue }
                figures.value = max(figures.value, p99 / before)
                figures.details["\(name) p99"] = p99
                figures.details["\(name) p99 alone"] = before
            }
            return figures
        }
    }

    /// Grants the lease that `Renewals` renews.
    func grantModestLease(port: Int) throws {
        var grant = ProtoMessage()
        grant.field(1, Renewals.seconds)
        grant.field(2, Renewals.lease)
        _ = try LoadConnection(to: Endpoint(port: port)).call(.leaseGrant, grant)
    }

    /// Returns the p99 in milliseconds of a client that puts, one that reads and one that renews, at fixed rates.
    func measureModestClients(port: Int, _ load: Load) throws -> [String: Double] {
        func start(_ work: some RequestSource & Sendable, rate: Double) -> BackgroundLoad {
            let load = Load(rate: rate, warmUp: load.warmUp, seconds: load.seconds)
            return BackgroundLoad {
                try LoadGenerator(work, endpoints: [Endpoint(port: port)], connections: 1).run(load)
            }
        }
        // The rates differ, so that the clients do not keep in step.
        let clients = [
            "put": start(Puts(GreedyClient.keys), rate: 199), "read": start(Reads(GreedyClient.keys), rate: 211),
            "renewal": BackgroundLoad { try Renewals.run(port: port, rate: 223, load) },
        ]
        return try clients.mapValues { client in Result { try client.wait() } }.mapValues { result in
            try vouch(for: result.get())
            return try result.get().milliseconds(99)
        }
    }
}
