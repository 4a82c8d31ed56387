import AgentCore
import LocalNode
import Logging

/// Samples the node and all its runs. Runs take turns at surveys, so the cost stays bounded however many are busy.
struct Sampler {
    private let context: NodeContext
    private let sockets: MetricSockets
    private let files = ProcFiles()
    private var node: NodeMeter
    private var runs: [LiveRun] = []
    private var meters: [RunMeter] = []
    private var routes = RouteMeters()
    /// A run of one thread takes five files, or seven if its guard has worked. Busy runs have a round of their own,
    /// so that they never wait for thousands of others.
    private var busyRound = SurveyRound(filesPerTick: 350)
    private var quietRound = SurveyRound(filesPerTick: 105)
    /// The clocks of resting runs are read every so many ticks.
    private var turns = 1
    private var ticks = 0
    private var last = Change(start: 0, end: 0)
    /// The time of the last tick; nil before the first.
    private(set) var sampledAt: Int64?

    init(_ context: NodeContext, sockets: MetricSockets) {
        self.context = context
        self.sockets = sockets
        node = NodeMeter(dataDirectory: context.data.path)
    }

    var hasWork: Bool { !meters.isEmpty || !context.liveRuns.isEmpty || !context.routeTraffic.isEmpty }

    /// Returns the change since the last tick. The first tick only sets the baseline.
    mutating func tick(at now: Int64) -> Change? {
        var change = Change(start: sampledAt ?? now, end: now, ended: followRuns())
        let seconds = Double(max(1, now - change.start)) / 1_000
        let busy = readClocks(at: now, seconds: seconds)
        busyRound.advance(through: meters, files, at: now) { busy[$0] }
        quietRound.advance(through: meters, files, at: now) { [meters] in
            !busy[$0] && meters[$0].tree.needsSurvey(at: now)
        }
        change.reserveRoom(like: last)
        node.addSample(to: &change, files, seconds: seconds)
        let traffic = context.routeTraffic
        defer { sampledAt = now }
        guard sampledAt != nil else { return nil }
        routes.addSamples(of: traffic, to: &change)
        var values: [Double] = []
        for meter in meters { meter.addSample(to: &change, using: &values) }
        last = change
        return change
    }

    /// Returns for each meter whether it is busy. A system call for each of thousands of resting runs would be a fifth of
    /// all the work, so over 500 of them take turns.
    private mutating func readClocks(at now: Int64, seconds: Double) -> [Bool] {
        var resting = 0
        let busy = meters.enumerated().map { index, meter in
            meter.readClocks(at: now, seconds: seconds, isItsTurn: (index + ticks).isMultiple(of: turns))
            if meter.isResting(at: now) { resting += 1 }
            return meter.tree.isBusy
        }
        ticks += 1
        // The number changes only after a whole round, so that no run misses its turn.
        if ticks == turns { (ticks, turns) = (0, min(4, max(1, (resting + 499) / 500))) }
        return busy
    }

    /// Gives each live run a meter, and returns the instances whose runs have ended.
    private mutating func followRuns() -> [String] {
        let live = context.liveRuns
        defer { runs = live }
        guard live != runs else { return [] }
        var unmetered = Dictionary(live.map { ($0.key, $0) }) { first, _ in first }
        var ended: [String] = []
        meters = meters.filter { meter in
            guard let run = unmetered.removeValue(forKey: meter.run.key) else {
                sockets.close(meter.run.key)
                ended.append(meter.instance)
                return false
            }
            if run != meter.run { meter.run = run }
            return true
        }
        for run in unmetered.values {
            var socket: MetricSocket?
            do { socket = try sockets.claim(run.key) } catch {
                context.logger.warning("a run cannot report metrics", metadata: ["error": "\(error)"])
            }
            meters.append(RunMeter(run, socket: socket))
        }
        return ended
    }
}
