import Histogram

/// Requests to be made again and again, and what is to be seen in their answers.
protocol RequestSource {
    /// Writes the next request's message.
    /// - Returns: its method, and a mark by which `check` knows it.
    mutating func next(into message: inout [UInt8]) -> (method: Method, tag: Int)
    /// Whether an answer is right.
    mutating func check(_ tag: Int, _ answer: UnsafeRawBufferPointer) -> Bool
}

/// How a load comes.
struct Load {
    var connections = 16
    /// Requests under way at once, on each connection, in a closed loop: the next one is made when one is answered.
    var perConnection = 16
    /// Requests a second that come whatever becomes of those before (an open loop); nil for a closed one. Latency counts from when a
    /// request was to be made, not from when it could be sent.
    var rate: Double?
    var warmUp = 1.0
    var seconds = 5.0
    /// Whether gulpd is measured with a ``Profile``.
    var isProfiled = false
}

/// The result of one load.
struct Measurement {
    /// Answers a second in the measured time.
    var rate = 0.0
    var answers = 0
    /// Requests made since the load began, warm-up included; each was answered.
    var made = 0
    /// Answers that were an error, or not what `check` wants.
    var wrong = 0
    /// The measured time, in nanoseconds of the monotonic clock.
    var span: Range<Int64> = 0..<0
    /// The result of a ``Profile``; empty without one.
    var shares: [String: Double] = [:]
    /// Latencies in nanoseconds, of requests that were to be made in the measured time.
    var latencies = Histogram<UInt64>(numberOfSignificantValueDigits: .three)

    func milliseconds(_ percentile: Double) -> Double { Double(latencies.valueAtPercentile(percentile)) / 1e6 }
}

/// Makes a workload's requests over several connections, on the calling thread.
final class LoadGenerator<Work: RequestSource> {
    private var work: Work
    private let set: ConnectionSet
    private var result = Measurement()
    private var message: [UInt8] = []
    private var measuresFrom = Int64.max
    private var measuresUntil = Int64.max
    private var answered = 0
    private var isClosedLoop = true
    private var failure: (any Error)?

    /// - Parameter endpoints: of the servers; connections go to them in turn.
    init(_ work: Work, endpoints: [Endpoint], connections: Int) throws {
        self.work = work
        set = try ConnectionSet(endpoints: endpoints, count: connections)
    }

    /// Makes the load, and returns when its last request is answered.
    func run(_ load: Load) throws -> Measurement {
        result = Measurement()
        answered = 0
        isClosedLoop = load.rate == nil
        for connection in set.connections {
            connection.onAnswer = { [unowned self, unowned connection] place, answer in
                recordAnswer(
                    answer, connection.calls[place].tag, startedAt: connection.calls[place].startedAt, on: connection)
            }
        }
        let start = now()
        measuresFrom = start + Int64(load.warmUp * 1e9)
        measuresUntil = measuresFrom + Int64(load.seconds * 1e9)
        if let rate = load.rate { try runOpen(rate, from: start) } else { try runClosed(load.perConnection) }
        result.span = measuresFrom..<measuresUntil
        result.rate = Double(result.answers) / load.seconds
        return result
    }

    private var deadline: Int64 { measuresUntil + 60_000_000_000 }

    private func runClosed(_ perConnection: Int) throws {
        for connection in set.connections {
            for _ in 0..<perConnection { ask(on: connection, startedAt: now()) }
        }
        try set.serve(deadline: deadline) {
            if let failure { throw failure }
            return now() >= measuresUntil && answered == result.made
        }
    }

    private func runOpen(_ rate: Double, from start: Int64) throws {
        var count = 0
        func due(_ number: Int) -> Int64 { start + Int64(Double(number) / rate * 1e9) }
        func pause() -> Int64 { due(count) < measuresUntil ? max(0, due(count) - now()) : 100_000_000 }
        func step() throws -> Bool {
            let time = now()
            while due(count) <= time, due(count) < measuresUntil {
                ask(on: set.connections[count % set.connections.count], startedAt: due(count))
                count += 1
            }
            if let failure { throw failure }
            return due(count) >= measuresUntil && answered == result.made
        }
        try set.serve(deadline: deadline, pause: pause, until: step)
    }

    private func ask(on connection: LoadConnection, startedAt: Int64) {
        do {
            message.removeAll(keepingCapacity: true)
            let (method, tag) = work.next(into: &message)
            let place = try connection.open(method, tag: tag, startedAt: startedAt)
            connection.send(message, at: place, ends: true)
            result.made += 1
        } catch {
            failure = failure ?? error
        }
    }

    private func recordAnswer(
        _ answer: UnsafeRawBufferPointer?, _ tag: Int, startedAt: Int64, on connection: LoadConnection
    ) {
        answered += 1
        let time = now()
        if !(answer.map { work.check(tag, $0) } ?? false) { result.wrong += 1 }
        if time >= measuresFrom, time < measuresUntil { result.answers += 1 }
        if startedAt >= measuresFrom, startedAt < measuresUntil { result.latencies.record(UInt64(time - startedAt)) }
        if isClosedLoop, time < measuresUntil { ask(on: connection, startedAt: time) }
    }
}
