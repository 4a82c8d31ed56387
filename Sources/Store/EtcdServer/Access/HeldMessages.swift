import GRPC

/// The messages that this member would refuse, held until it has caught up with its leader.
///
/// A client may log in, or be granted a right, through one member and call another at once. So a refusal counts only
/// after a linearizable read. A token's own index is never waited for, because its sender could choose any.
struct HeldMessages {
    private struct Stream {
        /// The refused message, and all that its call has sent since.
        var events: [RPCEvent]
        /// The number of events that arrived before the read began.
        var coveredCount: Int
        var read: CallID
        var startedAt: Int64
    }

    /// Past this many bytes a refusal counts at once.
    private static let mostBytes = 32 << 20

    private let calls: PendingCalls
    private var streams: [RPCCall: Stream] = [:]
    private var callsByRead: [CallID: RPCCall] = [:]
    private var heldBytes = 0

    init(_ calls: PendingCalls) { self.calls = calls }

    var isEmpty: Bool { streams.isEmpty }
    var isFull: Bool { heldBytes > Self.mostBytes }

    /// Holds a refused message. Returns false if there is no space, or no leader to catch up with.
    mutating func hold(_ event: RPCEvent, of call: RPCCall) -> Bool {
        guard !isFull, calls.leadership.leader != .none, call.isOpen else { return false }
        heldBytes += event.heldBytes
        beginRead(for: [event], of: call)
        return true
    }

    /// Queues an event behind the held ones of its call, and returns false if the call has none.
    mutating func append(_ event: RPCEvent, of call: RPCCall) -> Bool {
        guard streams[call]?.events.append(event) != nil else { return false }
        heldBytes += event.heldBytes
        return true
    }

    func call(waitingFor read: CallID) -> RPCCall? { callsByRead[read] }

    func calls(heldBefore limit: Int64) -> [RPCCall] { streams.filter { $0.value.startedAt < limit }.map(\.key) }

    /// Returns the events that the finished read covers. Later ones wait for another read.
    mutating func releaseCovered(of call: RPCCall) -> ArraySlice<RPCEvent> {
        guard let stream = remove(call) else { return [] }
        let later = Array(stream.events.dropFirst(stream.coveredCount))
        if !later.isEmpty {
            heldBytes += later.reduce(0) { $0 + $1.heldBytes }
            beginRead(for: later, of: call)
        }
        return stream.events.prefix(stream.coveredCount)
    }

    mutating func releaseAll(of call: RPCCall) -> ArraySlice<RPCEvent> { remove(call)?.events[...] ?? [] }

    private mutating func beginRead(for events: [RPCEvent], of call: RPCCall) {
        let read = calls.readWithoutCall(.health, .linearizable)
        streams[call] = Stream(
            events: events, coveredCount: events.count, read: read, startedAt: monotonicNanoseconds())
        callsByRead[read] = call
    }

    private mutating func remove(_ call: RPCCall) -> Stream? {
        guard let stream = streams.removeValue(forKey: call) else { return nil }
        callsByRead[stream.read] = nil
        heldBytes -= stream.events.reduce(0) { $0 + $1.heldBytes }
        return stream
    }
}

extension RPCEvent {
    /// An estimate of the memory that a held event takes.
    fileprivate var heldBytes: Int {
        if case .message(_, let message) = self { 512 + message.readableBytes } else { 512 }
    }

    var call: RPCCall {
        switch self {
        case .message(let call, _), .requestEnd(let call), .cancelled(let call): call
        }
    }
}
