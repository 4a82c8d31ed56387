import Histogram

/// Small puts on a connection over which large ranges come all the time. Clients of all kinds keep one connection for everything that they do, so a
/// put should not wait behind what somebody else reads.
struct CrowdedLoad {
    /// The keys that each large read fetches at once.
    var keys: BenchKeys
    var readers: Int

    /// - Returns: the puts, which are made one at a time.
    func run(endpoints: [Endpoint], _ load: Load) throws -> Measurement {
        let set = try ConnectionSet(endpoints: endpoints, count: 1)
        let connection = set.connections[0]
        let reads = Reads(keys, count: keys.count)
        let small = BenchKeys(count: 1_000, valueBytes: 256)
        let start = now()
        let (from, until) = (start + Int64(load.warmUp * 1e9), start + Int64((load.warmUp + load.seconds) * 1e9))
        var result = Measurement()
        var answered = 0
        var count = 0
        let putTag = -1

        func read() {
            var request: [UInt8] = []
            reads.request(0, into: &request)
            ask(.range, request, tag: 0)
        }
        func put() {
            var request: [UInt8] = []
            count += 1
            // Write keys after the range that is read, so that the puts do not change the large answers.
            Puts.write(keys.count + count % small.count, small, into: &request)
            ask(.put, request, tag: putTag)
        }
        func ask(_ method: Method, _ request: [UInt8], tag: Int) {
            guard let place = try? connection.open(method, tag: tag, startedAt: now()) else {
                result.wrong += 1
                return
            }
            connection.send(request, at: place, ends: true)
            result.made += 1
        }
        connection.onAnswer = { [unowned connection] place, answer in
            let time = now()
            let (tag, startedAt) = (connection.calls[place].tag, connection.calls[place].startedAt)
            answered += 1
            guard let answer else {
                result.wrong += 1
                return
            }
            if tag != putTag {
                if !reads.check(tag, answer) { result.wrong += 1 }
                if time < until { read() }
                return
            }
            if time >= from, time < until {
                result.answers += 1
                result.latencies.record(UInt64(time - startedAt))
            }
            if time < until { put() }
        }
        for _ in 0..<readers { read() }
        put()
        try set.serve(deadline: until + 60_000_000_000) { now() >= until && answered == result.made }
        result.rate = Double(result.answers) / load.seconds
        return result
    }
}
