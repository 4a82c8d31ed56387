import Glibc

/// The result of one measurement.
public struct Figures: Codable, Sendable {
    /// In the row's unit.
    public var value: Double
    /// Further figures: latencies in ms (`p50`, `p99`, `p99.9`), CPU time in µs for each request (`cpu`).
    public var details: [String: Double] = [:]
}

/// One line of the table.
public struct Row: Codable, Sendable {
    public var name: String
    public var title: String
    public var unit: String
    public var isLessBetter = false
}

/// How thoroughly to measure.
public struct BenchSettings: Codable, Sendable {
    public var seconds = 5.0
    public var warmUp = 2.0
    public var rounds = 3
    /// How often a measurement that the machine's host has disturbed is made again.
    public var retries = 0
    /// The number of keys in the large data set.
    public var keys = 1_000_000
    /// Whether gulpd's figures come with the shares of the CPUs that its parts took.
    public var isProfiled = false
    public init() {}
}

/// The programs and settings that a stage measures with.
struct Bench: Sendable {
    var programs: Programs
    var settings: BenchSettings
    /// The rate at which etcd was saturated by puts, once that was measured.
    var saturation: Double?

    func load(connections: Int = 16, perConnection: Int = 16, rate: Double? = nil) -> Load {
        Load(
            connections: connections, perConnection: perConnection, rate: rate, warmUp: settings.warmUp,
            seconds: settings.seconds, isProfiled: settings.isProfiled)
    }

    func cluster(_ contestant: Contestant, members: Int = 1, quotaBytes: Int? = nil, isSecure: Bool = false) throws
        -> TestCluster
    {
        try TestCluster(contestant, programs, members: members, quotaBytes: quotaBytes, isSecure: isSecure)
    }
}

/// Rows that are measured on the same servers, one after the other.
struct Stage: Sendable {
    var rows: [Row]
    /// Part of the short table.
    var isShort = false
    var run: @Sendable (inout Bench, Contestant) throws -> [Figures]
}

extension TestCluster {
    /// Puts every key once.
    func fill(_ keys: BenchKeys) throws {
        let perConnection = 16
        let endpoints = [try leader().endpoint]
        var left = keys.count
        let set = try ConnectionSet(endpoints: endpoints, count: 16)
        var puts = Puts(keys, isSequential: true)
        var answered = 0
        var failed = 0
        var message: [UInt8] = []
        func ask(_ connection: LoadConnection) {
            guard left > 0 else { return }
            left -= 1
            message.removeAll(keepingCapacity: true)
            let (method, tag) = puts.next(into: &message)
            guard let place = try? connection.open(method, tag: tag) else {
                failed += 1
                return
            }
            connection.send(message, at: place, ends: true)
        }
        for connection in set.connections {
            connection.onAnswer = { [unowned connection] _, answer in
                answered += 1
                if answer == nil { failed += 1 }
                ask(connection)
            }
            for _ in 0..<perConnection { ask(connection) }
        }
        try set.serve(deadline: now() + 1_200_000_000_000) { answered == keys.count }
        if failed > 0 { throw BenchError("\(failed) of \(keys.count) keys could not be put") }
    }

    /// Measures a load, and makes sure that it was served as it should be.
    /// - Parameter changes: whether each request makes a revision.
    func measure<Work: RequestSource>(
        _ work: Work, _ load: Load, endpoints: [Endpoint]? = nil, changes: Bool = false
    ) throws -> (Measurement, cpu: Double) {
        let before = changes ? try revision() : 0
        let cpuBefore = processorSeconds
        let profile = load.isProfiled && contestant == .gulpd ? try Profile() : nil
        var result = try LoadGenerator(work, endpoints: endpoints ?? self.endpoints, connections: load.connections).run(
            load)
        let cpu = (processorSeconds - cpuBefore) * 1e6 / Double(max(1, result.made))
        if let profile { result.shares = try profile.shares(during: result.span) }
        if changes {
            let made = try revision() - before
            guard made == result.made else {
                throw BenchError("\(result.made) requests were answered, and the revision has grown by \(made)")
            }
        }
        try vouch(for: result)
        return (result, cpu)
    }

    func vouch(for result: Measurement) throws {
        guard result.wrong == 0 else { throw BenchError("\(result.wrong) of \(result.made) answers were wrong") }
        guard result.answers > 0 else { throw BenchError("there were no answers") }
        try requireNoAlarm()
    }
}

extension Figures {
    /// A rate, or a percentile of the latency in milliseconds.
    init(_ measured: (Measurement, cpu: Double), percentile: Double? = nil) {
        self.init(measured.0, percentile: percentile)
        details["cpu"] = measured.cpu
    }

    init(_ result: Measurement, percentile: Double? = nil) {
        value = percentile.map(result.milliseconds) ?? result.rate
        details = ["p50": result.milliseconds(50), "p99": result.milliseconds(99), "p99.9": result.milliseconds(99.9)]
        details.merge(result.shares) { $1 }
    }
}

extension Stage {
    private static let small = BenchKeys(count: 1_000, valueBytes: 256)

    private static func row(_ name: String, _ title: String, _ unit: String = "/s") -> Row {
        Row(name: name, title: title, unit: unit, isLessBetter: unit != "/s")
    }

    /// One row on fresh servers that hold a thousand keys.
    private static func single(
        _ row: Row, members: Int = 1, keys: BenchKeys = small, isSecure: Bool = false, isShort: Bool = false,
        _ measure: @escaping @Sendable (inout Bench, TestCluster) throws -> Figures
    ) -> Stage {
        Stage(rows: [row], isShort: isShort) { bench, contestant in
            let cluster = try bench.cluster(contestant, members: members, isSecure: isSecure)
            defer { cluster.stop() }
            try cluster.fill(keys)
            return [try measure(&bench, cluster)]
        }
    }

    static let all: [Stage] = oneMember + [largeData] + threeMembers + streams + kubernetes + [greedy] + secure

    private static let oneMember: [Stage] =
        [
            single(row("range", "Range of one key, 128 in flight"), isShort: true) { bench, cluster in
                Figures(try cluster.measure(Reads(small), bench.load(perConnection: 8)))
            },
            single(row("put", "Put of 256 B, 1,000 keys, 256 in flight"), isShort: true) { bench, cluster in
                let figures = Figures(try cluster.measure(Puts(small), bench.load(), changes: true))
                if cluster.contestant == .etcd { bench.saturation = figures.value }
                return figures
            },
            single(row("put-open", "Put at the rate that saturates etcd: p99", "ms")) { bench, cluster in
                if cluster.contestant == .etcd {
                    // etcd is measured in a closed loop, which runs at its saturation rate. In an open loop at that rate it
                    // refuses many requests.
                    let result = try cluster.measure(Puts(small), bench.load(), changes: true)
                    bench.saturation = result.0.rate
                    return Figures(result, percentile: 99)
                }
                if bench.saturation == nil {
                    let etcd = try bench.cluster(.etcd)
                    defer { etcd.stop() }
                    bench.saturation = try etcd.measure(Puts(small), bench.load(), changes: true).0.rate
                }
                return Figures(
                    try cluster.measure(Puts(small), bench.load(rate: bench.saturation), changes: true), percentile: 99)
            },
            single(row("put-alone", "Put, one at a time: median", "ms"), isShort: true) { bench, cluster in
                Figures(
                    try cluster.measure(Puts(small), bench.load(connections: 1, perConnection: 1), changes: true),
                    percentile: 50)
            },
            single(row("range-alone", "Range of one key, one at a time: median", "ms")) { bench, cluster in
                Figures(try cluster.measure(Reads(small), bench.load(connections: 1, perConnection: 1)), percentile: 50)
            },
            single(row("txn", "Txn of a compare and two puts, 256 in flight")) { bench, cluster in
                Figures(try cluster.measure(Transactions(small), bench.load(), changes: true))
            },
            single(row("mixed", "nine reads for each write, 256 in flight")) { bench, cluster in
                Figures(try cluster.measure(Mixed(small), bench.load()))
            },
        ]
        + [(16, 16, "16 B"), (16_384, 4, "16 KiB"), (1 << 20, 1, "1 MiB")].map { bytes, perConnection, text in
            let keys = BenchKeys(count: bytes > 100_000 ? 20 : 1_000, valueBytes: bytes)
            return single(
                row("put-\(text.filter { $0 != " " })", "Put of \(text), \(16 * perConnection) in flight"), keys: keys
            ) {
                bench, cluster in
                // The history of large values must not reach the quota.
                var load = bench.load(perConnection: perConnection)
                if bytes > 100_000 { (load.warmUp, load.seconds) = (0.5, 2) }
                return Figures(try cluster.measure(Puts(keys), load, changes: true))
            }
        }

    /// All on one data set, which takes longer to make than to measure.
    private static let largeData = Stage(
        rows: [
            row("fill", "filling the data set, in order"),
            row("memory", "resident memory with it", "MiB"),
            row("disk", "what it takes on the disk", "MiB"),
            row("data-range", "Range of one of its keys, 128 in flight"),
            row("page", "a page of 500 keys (`limit`), 16 in flight"),
            row("exact", "a range of exactly 100 keys, 64 in flight"),
            row("data-put", "Put of 256 B to a random key of it, 256 in flight"),
            row("restart", "restart with it, until a Range is answered", "s"),
        ], isShort: true
    ) { bench, contestant in
        let keys = BenchKeys(count: bench.settings.keys, valueBytes: 256)
        let cluster = try bench.cluster(contestant)
        defer { cluster.stop() }
        let start = now()
        try cluster.fill(keys)
        let fill = Figures(value: Double(keys.count) * 1e9 / Double(now() - start))
        // gulpd and etcd both release memory when they are idle, so wait before measuring it.
        sleep(4)
        let memory = cluster.residentMebibytes
        let disk = cluster.diskMebibytes
        let range = try cluster.measure(Reads(keys), bench.load(perConnection: 8))
        // etcd takes seconds to answer one page, so measure for at least eight seconds.
        var pages = bench.load(perConnection: 1)
        pages.seconds = max(pages.seconds, 8)
        let page = try cluster.measure(Reads(keys, count: 500, .page), pages)
        let exact = try cluster.measure(Reads(keys, count: 100), bench.load(perConnection: 4))
        let put = try cluster.measure(Puts(keys), bench.load(), changes: true)
        let peak = cluster.residentMebibytes.peak
        cluster.stop(cluster.members[0])
        try cluster.start(cluster.members[0])
        let restart = try cluster.awaitService(cluster.members[0])
        return [
            fill, Figures(value: memory.now, details: ["peak": peak]), Figures(value: disk), Figures(range),
            Figures(page),
            Figures(exact), Figures(put), Figures(value: restart),
        ]
    }

    private static let threeMembers: [Stage] = [
        single(row("three-put", "three members: Put of 256 B, 256 in flight"), members: 3, isShort: true) {
            bench, cluster in
            let leader = try cluster.leader().endpoint
            return Figures(try cluster.measure(Puts(small), bench.load(), endpoints: [leader], changes: true))
        },
        single(
            row("three-put-alone", "three members: Put, one at a time: median", "ms"), members: 3,
            isShort: true
        ) { bench, cluster in
            let leader = try cluster.leader().endpoint
            let load = bench.load(connections: 1, perConnection: 1)
            return Figures(try cluster.measure(Puts(small), load, endpoints: [leader], changes: true), percentile: 50)
        },
        single(row("three-range", "three members: Range of one key, 128 in flight"), members: 3) { bench, cluster in
            let leader = try cluster.leader().endpoint
            return Figures(try cluster.measure(Reads(small), bench.load(perConnection: 8), endpoints: [leader]))
        },
        single(row("follower-put", "three members: Put through a follower, 256 in flight"), members: 3) {
            bench, cluster in
            Figures(
                try cluster.measure(
                    Puts(small), bench.load(), endpoints: [try cluster.follower().endpoint], changes: true))
        },
        single(row("follower-range", "three members: Range through a follower, 128 in flight"), members: 3) {
            bench, cluster in
            Figures(
                try cluster.measure(
                    Reads(small), bench.load(perConnection: 8), endpoints: [try cluster.follower().endpoint]))
        },
        single(
            row("failover", "time without service after kill -9 of the leader", "s"), members: 3,
            isShort: true
        ) { _, cluster in try cluster.measureFailover(times: 5) },
        Stage(
            rows: [
                row(
                    "stall",
                    "time without service while strace stalls the leader's syncs for up to \(StallLoad.limitSeconds) s",
                    "s")
            ], isShort: true
        ) { bench, contestant in [try bench.measureStalledLeader(contestant, times: 3)] },
        single(row("catch-up", "a member that missed 150,000 puts, until it has them", "s"), members: 3, isShort: true)
        { bench, cluster in
            try cluster.measureCatchUp(puts: 150_000, isProfiled: bench.settings.isProfiled)
        },
    ]

    private static let secure: [Stage] = [
        single(
            row("secure-range", "mutual TLS and logins: Range of one key, 128 in flight"), isSecure: true,
            isShort: true
        ) { bench, cluster in
            Figures(try cluster.measure(Reads(small), bench.load(perConnection: 8)))
        },
        single(
            row("secure-put", "mutual TLS and logins: Put of 256 B, 256 in flight"), isSecure: true,
            isShort: true
        ) { bench, cluster in
            Figures(try cluster.measure(Puts(small), bench.load(), changes: true))
        },
        single(
            row("secure-three-put", "mutual TLS and logins, three members: Put of 256 B, 256 in flight"),
            members: 3, isSecure: true
        ) { bench, cluster in
            let leader = try cluster.leader().endpoint
            return Figures(try cluster.measure(Puts(small), bench.load(), endpoints: [leader], changes: true))
        },
        single(
            row("login-burst", "three members: 200 puts a second beside 1,000 logins at once: p99", "ms"),
            members: 3, isSecure: true
        ) { bench, cluster in
            var load = bench.load(connections: 4, rate: 200)
            load.warmUp = 0
            return try cluster.measureLoginBurst(logins: 1_000, keys: small, load)
        },
    ]

    private static let kubernetes: [Stage] = [
        single(
            row(
                "kube",
                "Kubernetes: swaps of node leases, \(NodeLeaseLoad.inFlight) in flight on one connection, watched"),
            isShort: true
        ) { bench, cluster in try cluster.measureNodeLeases(bench.load(), besideModestClients: false) },
        single(
            row("kube-shared", "Kubernetes: those swaps beside three modest clients"), keys: GreedyClient.keys,
            isShort: true
        ) { bench, cluster in try cluster.measureNodeLeases(bench.load(), besideModestClients: true) },
    ]

    private static let greedy = Stage(
        rows: GreedyClient.allCases.map {
            row("greedy-\($0.rawValue)", "others' p99 beside one client with \($0.title), over that alone", "×")
        }
    ) { bench, contestant in
        // The large values of a few seconds may pass the default quota.
        let cluster = try bench.cluster(contestant, quotaBytes: 8 << 30)
        defer { cluster.stop() }
        try cluster.fill(GreedyClient.keys)
        return try cluster.measureGreed(bench.load())
    }

    /// 10 MB.
    private static let crowd = BenchKeys(count: 40, valueBytes: 250_000)

    private static let streams: [Stage] = [
        single(row("watch-prefix", "events to 1,000 watchers of one prefix"), isShort: true) {
            bench, cluster in
            let result = try WatchLoad(keys: small, watchers: 1_000, target: .prefix).run(
                endpoints: cluster.endpoints, bench.load())
            try cluster.vouch(for: result)
            return Figures(result)
        },
        single(row("watch-keys", "events to 10,000 watchers of one key each")) { bench, cluster in
            let result = try WatchLoad(keys: small, watchers: 10_000, target: .ownKey).run(
                endpoints: cluster.endpoints, bench.load())
            try cluster.vouch(for: result)
            return Figures(result)
        },
        single(
            row("crowded", "Put beside ten readers of 10 MB on its connection: median", "ms"),
            keys: crowd, isShort: true
        ) { bench, cluster in
            let result = try CrowdedLoad(keys: crowd, readers: 10).run(endpoints: cluster.endpoints, bench.load())
            try cluster.vouch(for: result)
            return Figures(result, percentile: 50)
        },
        single(row("keep-alive", "lease renewals, 256 leases at a time")) { bench, cluster in
            let result = try KeepAliveLoad(leases: 256).run(endpoints: cluster.endpoints, bench.load())
            try cluster.vouch(for: result)
            return Figures(result)
        },
    ]
}

extension TestCluster {
    func follower() throws -> Member {
        let leader = try leader()
        guard let follower = members.first(where: { $0 !== leader }) else { throw BenchError("there is no follower") }
        return follower
    }

    /// Kills the leader again and again. The time is from the kill to the first write that another member takes.
    fileprivate func measureFailover(times: Int) throws -> Figures {
        var seconds: [Double] = []
        for _ in 0..<times {
            let leader = try leader()
            let endpoints = members.filter { $0 !== leader }.map(\.endpoint)
            let set = try ConnectionSet(endpoints: endpoints, count: endpoints.count)
            var request = ProtoMessage()
            Puts.write(0, BenchKeys(count: 1, valueBytes: 16), into: &request.bytes)
            let killed = now()
            stop(leader, signal: SIGKILL)
            try set.awaitFirst(.put, request)
            seconds.append(Double(now() - killed) / 1e9)
            try start(leader)
            try awaitService(leader)
        }
        let sorted = seconds.sorted()
        return Figures(value: sorted[sorted.count / 2], details: ["most": sorted[sorted.count - 1]])
    }

    /// Stops a follower, writes more than the others keep for it, and lets it come back.
    fileprivate func measureCatchUp(puts: Int, isProfiled: Bool) throws -> Figures {
        let late = try follower()
        stop(late)
        try fill(BenchKeys(count: puts, valueBytes: 256))
        let leader = try LoadConnection(to: leader().endpoint)
        var request = ProtoMessage()
        request.field(1, Array("ready?".utf8))
        let revision = try leader.call(.range, request).withUnsafeBytes { FieldSequence.revision(in: $0) }
        let profile = isProfiled && contestant == .gulpd ? try Profile() : nil
        let begin = now()
        try start(late)
        request.field(7, 1 as UInt64)
        while true {
            guard now() - begin < 120_000_000_000 else { throw BenchError("it has not caught up within two minutes") }
            if let connection = try? LoadConnection(to: late.endpoint),
                let answer = try? connection.call(.range, request, timeout: 5),
                answer.withUnsafeBytes({ FieldSequence.revision(in: $0) }) >= revision
            {
                let end = now()
                let shares = try profile?.shares(during: begin..<end)
                return Figures(value: Double(end - begin) / 1e9, details: shares ?? [:])
            }
            usleep(5_000)
        }
    }
}
