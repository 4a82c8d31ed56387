import HostPort
import Logging
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Raft
import SeededRandom
import Testing

@testable import Transport

extension SplitMix64 {
    mutating func bytes(upTo count: Int) -> [UInt8] {
        (0..<Int.random(in: 0...count, using: &self)).map { _ in UInt8.random(in: 0...255, using: &self) }
    }
}

/// Waits until `condition` holds, and fails naming `what` when it does not come. The bound is on what hangs: a machine
/// that is merely slow must not reach it.
func eventually(
    _ what: String, _ location: SourceLocation = #_sourceLocation, _ condition: () async -> Bool
) async throws {
    let deadline = ContinuousClock.now + .seconds(120)
    while !(await condition()) {
        guard ContinuousClock.now < deadline else {
            Issue.record("waited two minutes in vain: \(what)", sourceLocation: location)
            throw CancellationError()
        }
        try await Task.sleep(for: .milliseconds(5))
    }
}

/// Notes everything that a transport reports.
final class Recorder: PeerTransportDelegate {
    struct Notes {
        var messages: [PeerMessage] = []
        var connected: [MemberID] = []
        var unreachable = 0
        var gone: [MemberID] = []
        var report: ClusterReport?
        var sinks: [RecordingSink] = []
        var offers: [[UInt8]] = []
        var takesSnapshots = true
        /// While not nil, messages are not taken.
        var loads: [Backlog.Load]?
    }
    let notes = NIOLockedValueBox(Notes())
    let makeSink: @Sendable () -> RecordingSink

    init(makeSink: @escaping @Sendable () -> RecordingSink = { RecordingSink() }) { self.makeSink = makeSink }

    var messages: [PeerMessage] { notes.withLockedValue { $0.messages } }
    var raftMessages: [Message] {
        messages.compactMap { if case .raft(let message) = $0 { message } else { nil } }
    }
    var connected: [MemberID] { notes.withLockedValue { $0.connected } }
    var unreachable: Int { notes.withLockedValue { $0.unreachable } }
    var gone: [MemberID] { notes.withLockedValue { $0.gone } }
    var sinks: [RecordingSink] { notes.withLockedValue { $0.sinks } }

    func received(_ messages: [PeerMessage], from member: MemberID, load: Backlog.Load) {
        notes.withLockedValue { notes in
            notes.messages += messages
            notes.loads?.append(load)
        }
    }
    func peerConnected(_ member: MemberID) { notes.withLockedValue { $0.connected.append(member) } }
    func peerUnreachable(_ member: MemberID) { notes.withLockedValue { $0.unreachable += 1 } }
    func peerGone(_ member: MemberID) { notes.withLockedValue { $0.gone.append(member) } }
    func answer(query: ClusterQuery) -> ClusterReport? { notes.withLockedValue { $0.report } }
    func beginSnapshot(_ message: Message, from member: MemberID) -> (any SnapshotSink)? {
        guard notes.withLockedValue({ $0.takesSnapshots }) else { return nil }
        let sink = makeSink()
        notes.withLockedValue {
            $0.sinks.append(sink)
            $0.offers.append(message.context)
        }
        return sink
    }
}

/// Keeps a snapshot in memory.
final class RecordingSink: SnapshotSink, Sendable {
    struct Failure: Error, CustomStringConvertible { let description = "the disk is full" }
    struct Notes {
        var bytes: [UInt8] = []
        var chunkSizes: [Int] = []
        var isFinished = false
        var isAborted = false
    }
    let notes = NIOLockedValueBox(Notes())
    let position: [UInt8] = [4, 2]
    let failsAfter: Int
    let delay: UInt32
    let firstDelay: UInt32

    /// - Parameters:
    ///   - failsAfter: how many bytes are taken before a write throws.
    ///   - delay: microseconds that a write takes.
    ///   - firstDelay: the same for the first write.
    init(failsAfter: Int = .max, delay: UInt32 = 0, firstDelay: UInt32? = nil) {
        self.failsAfter = failsAfter
        self.delay = delay
        self.firstDelay = firstDelay ?? delay
    }

    func write(_ chunk: [UInt8]) throws {
        usleep(notes.withLockedValue { $0.bytes.isEmpty } ? firstDelay : delay)
        let count = notes.withLockedValue { notes in
            notes.bytes += chunk
            notes.chunkSizes.append(chunk.count)
            return notes.bytes.count
        }
        if count > failsAfter { throw Failure() }
    }
    func finish() throws { notes.withLockedValue { $0.isFinished = true } }
    func abort() { notes.withLockedValue { $0.isAborted = true } }
}

/// Keeps what is logged, in place of printing it.
final class LogLines: Sendable {
    let lines = NIOLockedValueBox<[String]>([])
    var all: [String] { lines.withLockedValue { $0 } }

    var logger: Logger {
        struct Handler: LogHandler {
            let lines: NIOLockedValueBox<[String]>
            var metadata: Logger.Metadata = [:]
            var logLevel = Logger.Level.debug
            subscript(metadataKey key: String) -> Logger.Metadata.Value? {
                get { metadata[key] }
                set { metadata[key] = newValue }
            }
            func log(event: LogEvent) {
                let line = "\(event.level) \(event.message) \(event.metadata ?? [:])"
                lines.withLockedValue { $0.append(line) }
            }
        }
        return Logger(label: "test") { _ in Handler(lines: lines) }
    }
}

/// A transport on a free port of the loopback, with what it reported and logged.
final class TestMember: Sendable {
    static let group = MultiThreadedEventLoopGroup(numberOfThreads: 2)

    /// Options under which a slow machine is not taken for a dead peer.
    static func patient() -> PeerTransport.Options {
        var options = PeerTransport.Options()
        options.connectTimeout = .seconds(120)
        options.unacknowledgedTimeout = .seconds(120)
        return options
    }

    let id: MemberID
    let recorder: Recorder
    let log = LogLines()
    let transport: PeerTransport
    let address: PeerAddress

    /// - Parameter port: that of a member that has stopped.
    init(
        _ id: UInt64, cluster: UInt64 = 7, port: Int? = nil, recorder: Recorder = Recorder(),
        options: PeerTransport.Options = patient()
    ) async throws {
        self.id = MemberID(id)
        self.recorder = recorder
        transport = PeerTransport(
            identity: .init(clusterID: cluster, memberID: MemberID(id)), group: Self.group, logger: log.logger,
            delegate: recorder, options: options)
        let isSecure = options.tlsServer != nil
        address = .network(host: "127.0.0.1", port: try port ?? FreePorts.find(1)[0], isSecure: isSecure)
        guard port != nil else {
            _ = try await transport.start(listen: [address])
            return
        }
        // A child that another test spawns holds a copy of the former listener until it has loaded its program.
        try await eventually("the port is free") { [transport, address] in
            (try? await transport.start(listen: [address])) != nil
        }
    }

    var port: Int { if case .network(_, let port, _) = address { port } else { 0 } }

    func send(_ message: PeerMessage, to member: TestMember) { transport.send([(member.id, message)]) }
}

/// Runs `body` with members that are shut down after it, however it ends.
func withMembers(_ members: TestMember..., body: () async throws -> Void) async throws {
    do { try await body() } catch {
        for member in members { await member.transport.shutdown() }
        throw error
    }
    for member in members { await member.transport.shutdown() }
}

func heartbeat(_ index: UInt64, to: UInt64 = 2, from: UInt64 = 1) -> PeerMessage {
    .raft(Message(kind: .heartbeat, to: MemberID(to), from: MemberID(from), commit: LogIndex(index)))
}

func append(_ index: UInt64, bytes: Int, to: UInt64 = 2, from: UInt64 = 1) -> PeerMessage {
    let payload = [UInt8](repeating: UInt8(truncatingIfNeeded: index), count: bytes)
    return .raft(
        Message(
            kind: .append, to: MemberID(to), from: MemberID(from), index: LogIndex(index),
            entries: [Entry(term: Term(1), index: LogIndex(index + 1), payload: payload)]))
}
