import Dispatch
import NIOCore

@testable import GRPC
@testable import StoreSimulation

/// A call as its server sees it.
final class ServerCall {
    let path: String
    let metadata: RPCClient.Metadata
    var onMessage: (ByteBuffer) -> Void = { _ in }
    /// Is called once, whichever side ends the call.
    var onEnd: () -> Void = {}
    private(set) var isOpen = true
    fileprivate let stream: RPCClientStream
    private let connection: Connection

    fileprivate init(_ stream: RPCClientStream, path: String, metadata: RPCClient.Metadata, on connection: Connection) {
        self.stream = stream
        self.path = path
        self.metadata = metadata
        self.connection = connection
    }

    func send(_ message: ByteBuffer) {
        if isOpen { connection.answer { [stream] in stream.deliver(message, windowBytes: 0) } }
    }

    /// Sends the only answer, and ends the call.
    func respond(_ message: ByteBuffer) {
        send(message)
        finish(nil)
    }

    func fail(_ status: GRPCStatus) { finish(RPCError(status.code, status.message)) }

    func finish(_ error: RPCError?) {
        guard isOpen else { return }
        connection.answer { [self] in connection.conclude(self, error) }
        close()
    }

    fileprivate func close() {
        guard exchange(&isOpen, with: false) else { return }
        exchange(&onEnd, with: {})()
        onMessage = { _ in }
    }
}

/// A connection with the behaviour of TCP: it keeps the order, and holds its bytes while the link is cut. Either a reset or
/// the client's pings end it.
final class Connection: CallCarrier, SingleThreaded, @unchecked Sendable {
    private enum Direction: Int { case toServer, toClient }

    private static let retransmission = Microseconds.milliseconds(200)

    private(set) var acceptsCalls = true
    var keepaliveExtension = TimeAmount.zero
    private let client: SimulatedProcess
    private let server: any SimulatedServer
    private let network: Network
    private let options: RPCClientOptions
    private let loop: ProcessLoop
    private let closed: EventLoopPromise<Void>
    /// The calls whose end the client has not seen, oldest first.
    private var calls: [ServerCall] = []
    /// The deliveries under way in each direction.
    private var inFlight: [[() -> Void]] = [[], []]
    private var silentSince: Microseconds?

    private var scheduler: Scheduler { network.scheduler }

    init(from client: SimulatedProcess, to server: any SimulatedServer, in network: Network, options: RPCClientOptions)
    {
        self.client = client
        self.server = server
        self.network = network
        self.options = options
        loop = ProcessLoop(client)
        closed = loop.makePromise()
    }

    func makeClient() -> RPCClient {
        RPCClient(
            connection: NIOLoopBound(self, eventLoop: loop), windowBytes: Int(options.streamWindowBytes),
            closed: closed.futureResult, disconnect: { self.end() })
    }

    // MARK: The client's calls

    func open(_ stream: RPCClientStream, path: String, metadata: RPCClient.Metadata, timeout: TimeAmount?) {
        guard acceptsCalls else {
            return stream.deliverEnd(RPCError(.unavailable, "the connection is closed", origin: .neverSent))
        }
        let call = ServerCall(stream, path: path, metadata: metadata, on: self)
        calls.append(call)
        transmit(.toServer) { [server] in if call.isOpen { server.accept(call) } }
        guard let timeout else { return }
        scheduler.schedule(after: timeout.nanoseconds / 1_000, as: client) { [self] in
            abandon(stream, RPCError(.deadlineExceeded, "context deadline exceeded", origin: .client))
        }
    }

    func send(_ message: ByteBuffer, on stream: RPCClientStream) {
        guard let call = call(of: stream) else { return }
        transmit(.toServer) { call.onMessage(message) }
    }

    /// No server here waits for the end of the requests.
    func finish(_ stream: RPCClientStream) {}

    func cancel(_ stream: RPCClientStream) {
        abandon(stream, RPCError(.cancelled, "context canceled", origin: .client))
    }

    /// Messages here take no space in a window.
    func openWindow(of stream: RPCClientStream, bytes: Int) {}

    private func call(of stream: RPCClientStream) -> ServerCall? { calls.first { $0.stream === stream } }

    private func abandon(_ stream: RPCClientStream, _ error: RPCError) {
        guard let call = call(of: stream) else { return }
        conclude(call, error)
        transmit(.toServer) { call.close() }
    }

    fileprivate func conclude(_ call: ServerCall, _ error: RPCError?) {
        calls.removeAll { $0 === call }
        call.stream.deliverEnd(error)
    }

    // MARK: The wire

    fileprivate func answer(_ delivery: @escaping () -> Void) {
        if scheduler.now < client.machine.losesAnswersUntil, acceptsCalls, scheduler.random.chance(perMille: 300) {
            network.onLostAnswer(client.machine)
            end()
        }
        transmit(.toClient, delivery)
    }

    private func transmit(_ direction: Direction, _ delivery: @escaping () -> Void) {
        guard acceptsCalls else { return }
        inFlight[direction.rawValue].append(delivery)
        if inFlight[direction.rawValue].count == 1 { flush(direction, after: 100 + scheduler.random.below(900)) }
    }

    private func flush(_ direction: Direction, after delay: Microseconds) {
        scheduler.schedule(after: delay, as: direction == .toClient ? client : server.process) { [self] in
            guard acceptsCalls else { return }
            guard direction == .toClient ? isJoined : isServerAnswering else {
                return flush(direction, after: Self.retransmission)
            }
            for delivery in exchange(&inFlight[direction.rawValue], with: []) { delivery() }
        }
    }

    // MARK: The connection's end

    private var isJoined: Bool { network.joins(client.machine, server.machine) }
    private var isServerAnswering: Bool { isJoined && server.isListening && !server.isPaused }

    var isUnresponsive: Bool { hasBeenSilent(beyondInterval: .zero) }

    private func hasBeenSilent(beyondInterval extra: TimeAmount) -> Bool {
        guard let silentSince, let interval = options.keepaliveInterval else { return false }
        return scheduler.now - silentSince > (interval + extra).nanoseconds / 1_000
    }

    func review() {
        silentSince = isServerAnswering ? nil : silentSince ?? scheduler.now
        let isReset = isJoined && !server.isListening
        if !client.isAlive || isReset || hasBeenSilent(beyondInterval: options.keepaliveTimeout) { end() }
    }

    private func end() {
        guard exchange(&acceptsCalls, with: false) else { return }
        let open = exchange(&calls, with: [])
        scheduler.schedule(after: 0, as: server.process) { for call in open { call.close() } }
        loop.execute { [closed, streams = open.map(\.stream)] in
            let error = RPCError(.unavailable, "the connection was lost", origin: .connectionLost)
            for stream in streams { stream.deliverEnd(error) }
            closed.succeed()
        }
    }
}

/// The event loop of a connection's client. It only puts work in order.
private final class ProcessLoop: EventLoop {
    private let process: SimulatedProcess

    init(_ process: SimulatedProcess) { self.process = process }

    var inEventLoop: Bool { true }

    func execute(_ task: @escaping @Sendable () -> Void) { Scheduler.shared.queue(for: process, task) }

    func scheduleTask<Value>(deadline: NIODeadline, _ task: @escaping @Sendable () throws -> Value) -> Scheduled<Value>
    {
        preconditionFailure("a client sets no timer on its event loop")
    }

    func scheduleTask<Value>(in delay: TimeAmount, _ task: @escaping @Sendable () throws -> Value) -> Scheduled<Value> {
        scheduleTask(deadline: .now() + delay, task)
    }

    func shutdownGracefully(queue: DispatchQueue, _ callback: @escaping @Sendable ((any Error)?) -> Void) {
        callback(nil)
    }
}
