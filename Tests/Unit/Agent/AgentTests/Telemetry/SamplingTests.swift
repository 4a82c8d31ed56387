import Feedback
import Foundation
import Glibc
import LaunchModel
import LocalNode
import Logging
import Testing

@testable import Agent
@testable import AgentCore

/// Sends reports through real sockets.
@Suite final class SamplingTests {
    private let folder = "/tmp/gulp-sampling-\(UUID().uuidString)"
    private let sender = socket(AF_UNIX, CInt(SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
    private let sockets: MetricSockets
    private var receiver: Receiver

    init() throws {
        sockets = try MetricSockets(DataDirectory(folder))
        receiver = Receiver(sockets, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    deinit {
        close(sender)
        try? FileManager.default.removeItem(atPath: folder)
    }

    private func key(_ index: Int) -> RunKey {
        RunKey(InstanceID(assembly: "a", component: "b", index: index), token: 1, attempt: 0)
    }

    private func run(pid: Int32) -> LiveRun {
        LiveRun(
            key: key(0), kind: .process, pid: pid, startedAt: Timestamp(milliseconds: 5), restarts: 2, isReady: false,
            isUnhealthy: false)
    }

    private func open(_ index: Int) throws -> MetricSocket {
        try makeDirectory("\(folder)/runs/\(key(index).instance)", mode: 0o700)
        return try sockets.expect(key(index), until: .max)
    }

    private func send(_ text: String, to socket: MetricSocket) throws {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: socket.path.utf8) }
        let sent = withUnsafeBytes(of: address) {
            sendto(
                sender, text, text.utf8.count, 0, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                socklen_t($0.count))
        }
        try #require(sent == text.utf8.count)
    }

    @Test func oneBatchEmptiesEverySocketAndAnEmptyBatchEndsThePauses() throws {
        let opened = try (0..<5).map(open)
        for (index, socket) in opened.enumerated() {
            try send("", to: socket)
            for value in 0...index { try send("jobs \(value)", to: socket) }
        }
        sockets.close(key(2))
        receiver.receive(at: 0)
        #expect(opened.map { $0.gauges.withLock { $0.entries.first?.value } } == [0, 1, nil, 3, 4])
        #expect(receiver.pausesUntil != nil)
        receiver.receive(at: 0)
        #expect(receiver.pausesUntil == nil)
    }

    @Test func thePauseGrowsOnlyOnACrowdedNodeWhoseQueuesStayShort() {
        func settled(sockets: Int, sentEachSecond: Int) -> Int {
            (0..<20).reduce(50) { last, _ in
                Receiver.pause(after: last, depth: (last * sentEachSecond + 999) / 1_000, sockets: sockets)
            }
        }
        #expect(settled(sockets: 400, sentEachSecond: 1) == 50)
        #expect(settled(sockets: 2_000, sentEachSecond: 1) == 250)
        #expect(settled(sockets: 2_000, sentEachSecond: 40) <= 125)
        #expect(settled(sockets: 2_000, sentEachSecond: 200) == 50)
    }

    @Test func aRestingRunIsReadInItsTurnAndLosesNoProcessorTime() throws {
        let (shell, orders, answers) = (Process(), Pipe(), Pipe())
        shell.executableURL = URL(fileURLWithPath: "/bin/sh")
        shell.arguments = ["-c", "while echo; read _; do n=0; while [ $((n += 1)) -lt 100000 ]; do :; done; done"]
        (shell.standardInput, shell.standardOutput) = (orders, answers)
        try shell.run()
        defer { kill(shell.processIdentifier, SIGKILL) }
        _ = try answers.fileHandleForReading.read(upToCount: 1)
        let meter = RunMeter(run(pid: shell.processIdentifier), socket: nil)
        var state: [String: Sample] = [:]
        func cores(at now: Int64, isItsTurn: Bool) -> Double? {
            meter.readClocks(at: now, seconds: 1, isItsTurn: isItsTurn)
            var (change, values) = (Change(start: now, end: now), [Double]())
            meter.addSample(to: &change, using: &values)
            change.apply(to: &state)
            return state["a.b.0"]?["cpu"]
        }
        meter.tree.survey(ProcFiles(), at: 0)
        let rest = RunMeter.restAfterMilliseconds
        _ = cores(at: rest, isItsTurn: true)
        let before = try #require(ProcFiles.processorSeconds(of: shell.processIdentifier))
        try orders.fileHandleForWriting.write(contentsOf: Data("\n".utf8))
        _ = try answers.fileHandleForReading.read(upToCount: 1)

        #expect(cores(at: rest + 1_000, isItsTurn: false) == 0)
        let seen = try #require(cores(at: rest + 2_000, isItsTurn: true))
        let after = try #require(ProcFiles.processorSeconds(of: shell.processIdentifier))
        #expect(seen > 0 && abs(after - before - seen) < 0.02)
        #expect(!meter.isResting(at: rest + 3_000))
    }

    @Test func aRunIsSampledWhenItsValuesOrNamesChange() throws {
        let socket = try open(0)
        let meter = RunMeter(run(pid: 0), socket: socket)
        func sample(after report: String = "", at now: Int64) throws -> [String: Double]? {
            try send(report, to: socket)
            receiver.receive(at: now)
            var (change, values, state) = (Change(start: now, end: now), [Double](), [String: Sample]())
            meter.addSample(to: &change, using: &values)
            change.apply(to: &state)
            return state["a.b.0"]?.metrics
        }
        #expect(try sample(at: 0) == ["restarts": 2])
        #expect(try sample(at: 1) == nil)
        #expect(try sample(after: "jobs 1", at: 2) == ["restarts": 2, "jobs": 1])
        #expect(try sample(after: "jobs 1", at: 3) == nil)
        #expect(try sample(after: "jobs 4", at: 4) == ["restarts": 2, "jobs": 4])
        meter.run.isReady = true
        #expect(try sample(at: 5) == ["restarts": 2, "healthy": 1, "jobs": 4])
        // One name takes the place of another, so the number of values stays the same.
        #expect(
            try sample(after: "mail 7", at: 5 + Gauges.lifeMilliseconds) == ["restarts": 2, "healthy": 1, "mail": 7])
    }
}
