import Logging
import Replica
import Storage
import Transport

/// The input of the log stage.
enum LogJob: Sendable {
    typealias Append = LogAppend<SnapshotReceiver>

    case append(Append)
    /// Acknowledges nothing more until the apply stage has applied and flushed its entries.
    case settle
    case stop
}

/// The log stage: performs the steps of `LogMachine` on the disk. A turn waits for the disk, so it runs on the log
/// thread, or on an event loop while the member is calm.
final class LogDriver: TurnWorker {
    private let workplace: StageWorker<LogDriver>
    private let consensus: StageWorker<ConsensusDriver>
    private let applying: StageWorker<ApplyDriver>
    private let transport: PeerTransport
    private let log: RaftLog
    private let calm: LowLoadDetector
    private let metrics: Metrics
    private let onFilesWanted: @Sendable () -> Void
    private let fail: @Sendable (any Error) -> Void
    private var machine: LogMachine<SnapshotReceiver>
    private static let restNanoseconds: Int64 = 200_000_000
    /// The time at which an idle log is brought to rest; see `LogMachine.comeToRest`.
    private var restsAt: Int64 = 0
    private var hasFailed = false

    /// - Parameters:
    ///   - hardState: the hard state that the log holds.
    ///   - onFilesWanted: called when the log has something to prepare on another thread (`RaftLog.prepareFiles`).
    init(
        log: RaftLog, hardState: HardState, id: MemberID, pipeline: Pipeline, transport: PeerTransport,
        calm: LowLoadDetector, metrics: Metrics, onFilesWanted: @escaping @Sendable () -> Void = {},
        fail: @escaping @Sendable (any Error) -> Void
    ) {
        self.onFilesWanted = onFilesWanted
        self.log = log
        machine = LogMachine(id: id, hardState: hardState)
        workplace = pipeline.log
        consensus = pipeline.consensus
        applying = pipeline.apply
        self.transport = transport
        self.calm = calm
        self.metrics = metrics
        self.fail = fail
    }

    /// Runs the log thread until the stage stops.
    func run() { workplace.run(self) }

    func turn(_ jobs: inout [LogJob]) -> Int64? {
        do {
            guard try hasFailed || work(jobs) else { return nil }
        } catch {
            // Whether the failed write reached the disk is unknown, and a second try of a sync may
            // succeed without having written anything: the member stops.
            hasFailed = true
            fail(error)
        }
        if hasFailed { return jobs.contains { if case .stop = $0 { true } else { false } } ? nil : .max }
        return machine.isAtRest ? .max : restsAt
    }

    /// A turn with a snapshot is long, because the installation takes time in proportion to the state's size. So is a
    /// turn that waits for the apply stage.
    func isLong(_ jobs: [LogJob]) -> Bool {
        jobs.contains { job in
            switch job {
            case .append(let append): append.snapshot != nil
            case .settle: true
            case .stop: false
            }
        }
    }

    /// - Returns: false when the log is to stop.
    private func work(_ jobs: [LogJob]) throws -> Bool {
        if jobs.isEmpty {
            if monotonicNanoseconds() >= restsAt { try comeToRest() }
            return true
        }
        for job in jobs {
            switch job {
            case .append(let append):
                machine.enqueue(append)
            case .settle:
                try performSteps()
                let settled = Completion()
                applying.enqueueAndWake(.settle(settled))
                _ = settled.wait()
            case .stop:
                try performSteps()
                try comeToRest()
                return false
            }
        }
        try performSteps()
        restsAt = monotonicNanoseconds() + LogDriver.restNanoseconds
        return true
    }

    private func comeToRest() throws {
        if machine.isAtRest { return }
        machine.comeToRest()
        try performSteps()
    }

    private func performSteps() throws {
        var hasClaim = false
        while let step = machine.nextStep() {
            switch step {
            case .write(let hardState, let entries):
                try write(hardState, entries)
            case .installState(let metadata, let staged):
                let installed = Completion()
                applying.enqueueAndWake(.install(metadata, staged, installed))
                guard installed.wait() else { throw MemberError.snapshotNotInstalled(metadata.index) }
            case .reset(let metadata, let hardState, let entries):
                try log.reset(toSnapshot: metadata.index, term: metadata.term)
                try write(hardState, entries)
                try log.noteWitness()
            case .claimApply:
                hasClaim = !workplace.hasMail
                if hasClaim { applying.claim() }
            case .apply(let entries):
                applying.enqueue(.committed(entries))
            case .send(let messages):
                transport.send(messages.map { ($0.to, .raft($0)) }, .atOnce)
            case .report(let receipt):
                consensus.report(receipt)
            case .runApply:
                if hasClaim { applying.runClaimed() }
            case .writeWitness:
                try log.noteWitness()
            case .truncate(let index):
                try log.truncatePrefix(upTo: index)
            }
        }
        if log.wantsFiles { onFilesWanted() }
    }

    private func write(_ hardState: HardState?, _ entries: [Entry]) throws {
        let start = monotonicNanoseconds()
        try log.append(hardState: hardState, entries: entries, witnessed: false)
        let duration = monotonicNanoseconds() - start
        metrics.logSyncs.observe(nanoseconds: duration)
        metrics.logWrites.observe(log.lastWriteDuration)
        metrics.logBytes.store(log.writtenBytes, ordering: .relaxed)
        calm.recordSync(nanoseconds: duration, now: start + duration)
    }
}
