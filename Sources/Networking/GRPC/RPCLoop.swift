import NIOCore

/// A connection of either protocol, as its loop sees it.
protocol ServedConnection: AnyObject {
    /// The bytes that it holds, as last reported to the loop (`RPCLoop.updateHeldBytes`, which alone changes it).
    var held: HeldBytes { get set }
    /// Called a few times in each `pingInterval`.
    func lookForSilence()
    /// Lets what is under way end and takes nothing new.
    func beginShutdown()
    /// Ends at once.
    func abort()
}

/// The memory that a connection holds, in bytes.
struct HeldBytes: Equatable {
    /// Open calls with their metadata, and messages that are not whole yet.
    var requests = 0
    /// Answers that its client has not read yet.
    var answers = 0
}

extension ServedConnection {
    func lookForSilence() {}
}

/// The state of one event loop: its service, its connections, and the batch of the current tick.
final class RPCLoop {
    let eventLoop: EventLoop
    let options: RPCServerOptions
    let methods: MethodTable
    let service: any RPCLoopService
    let counters: CallCounters
    let timeCall: (@Sendable (Int, GRPCStatus.Code, Int64) -> Void)?
    let output = OutputBuffer()
    /// Stands in for a stream's body while that is written. All buffers without capacity share one storage, whose
    /// reference count the loops would fight over.
    let emptyBody = OutgoingBody(capacity: 1)
    let modestActivity: ModestActivity
    /// The greedy connections that wait to parse their next portion.
    let pacedInput: LaterTurn
    /// For each method, the place of its window in a connection's ``FairShare``; nil if it has none.
    let laneOfMethod: [Int?]

    @exclusivity(unchecked) private var events: [RPCEvent] = []
    private var spareEvents: [RPCEvent] = []
    private var dirty: [ServerConnection] = []
    private var spareDirty: [ServerConnection] = []
    private var tickIsScheduled = false

    private var deadlines = DeadlineSet()
    private var timer: (at: NIODeadline, task: Scheduled<Void>)?
    private var nextScan = NIODeadline.now()

    private var connections: [ObjectIdentifier: any ServedConnection] = [:]
    private(set) var held = HeldBytes()
    private var isShuttingDown = false
    /// Set while clients are sent to other servers; see ``RPCLoopCalls/turnClientsAway(refusing:)``.
    var refusesCall: ((_ method: Int, _ isOfOwnProcess: Bool) -> Bool)? {
        didSet {
            guard refusesCall != nil else { return }
            for case let connection as ServerConnection in Array(connections.values) { connection.turnAway() }
            endKeepAlive()
        }
    }
    private var emptied: EventLoopPromise<Void>?

    init(
        eventLoop: EventLoop, options: RPCServerOptions, methods: MethodTable, service: any RPCLoopService,
        modestActivity: ModestActivity = ModestActivity()
    ) {
        self.modestActivity = modestActivity
        pacedInput = LaterTurn(pause: options.fairShare.portionPause)
        let shared = options.fairShare.methods.sorted()
        laneOfMethod = methods.methods.map { $0.clientStreaming ? nil : shared.firstIndex(of: $0.path) }
        counters = CallCounters(methodCount: methods.methods.count, versionField: options.clientVersionField)
        self.eventLoop = eventLoop
        self.options = options
        timeCall = options.timeCall
        self.methods = methods
        self.service = service
        if options.pingInterval > .zero, options.pingTimeout > .zero { scheduleLookForSilence() }
        service.began(on: RPCLoopCalls(loop: self))
    }

    func endSilentCalls(_ status: GRPCStatus, where isMeant: (Metadata) -> Bool) {
        for case let connection as ServerConnection in Array(connections.values) {
            for case let stream as ServerStream in connection.streams
            where stream.method >= 0 && !stream.isAnnounced && !stream.isAnswered && isMeant(stream.metadata) {
                connection.fail(stream, status)
            }
        }
    }

    private func scheduleLookForSilence() {
        let pause = SilenceWatch.pause(interval: options.pingInterval)
        eventLoop.assumeIsolated().scheduleTask(in: pause) { [weak self] in
            guard let self else { return }
            for connection in Array(connections.values) { connection.lookForSilence() }
            scheduleLookForSilence()
        }
    }

    // MARK: The tick

    func enqueue(_ event: RPCEvent) {
        events.append(event)
        scheduleTick()
    }

    /// The connection is drained once when the tick ends, however many answers it got.
    func markDirty(_ connection: ServerConnection) {
        guard !connection.isDirty else { return }
        connection.isDirty = true
        dirty.append(connection)
        scheduleTick()
    }

    private func scheduleTick() {
        guard !tickIsScheduled else { return }
        tickIsScheduled = true
        // Runs after all that the loop has to do now: further reads, further answers.
        eventLoop.assumeIsolated().execute { self.tick() }
    }

    private func tick() {
        if !events.isEmpty {
            swap(&events, &spareEvents)
            service.handle(spareEvents)
            spareEvents.removeAll(keepingCapacity: spareEvents.count <= 4096)
        }
        // The answers of `handle` are drained in this tick; later events go in the next.
        tickIsScheduled = false
        // `handle` may have caused new events, as when a connection ends during a flush. They need another tick.
        if !events.isEmpty { scheduleTick() }
        swap(&dirty, &spareDirty)
        for connection in spareDirty { connection.drainAtEndOfTick() }
        spareDirty.removeAll(keepingCapacity: true)
    }

    // MARK: Deadlines

    func setDeadline(of stream: ServerStream, in timeout: TimeAmount) {
        let deadline = NIODeadline.now() + timeout
        deadlines.insert(stream, deadline)
        armTimer(for: deadline)
    }

    func clearDeadline(of stream: ServerStream) { deadlines.remove(stream) }

    private func armTimer(for due: NIODeadline) {
        let deadline = max(due, nextScan)
        if let timer {
            if timer.at <= deadline { return }
            timer.task.cancel()
        }
        let task = eventLoop.assumeIsolated().scheduleTask(deadline: deadline) { self.expire() }
        timer = (deadline, task)
    }

    private func expire() {
        timer = nil
        let now = NIODeadline.now()
        let (expired, earliest) = deadlines.takeExpired(at: now)
        for stream in expired {
            stream.connection.fail(stream, GRPCStatus(.deadlineExceeded, "context deadline exceeded"))
        }
        nextScan = now + deadlines.pause
        if let earliest { armTimer(for: earliest) }
    }

    // MARK: Connections

    func add(_ connection: any ServedConnection) {
        connections[ObjectIdentifier(connection)] = connection
        if isShuttingDown { connection.beginShutdown() }
        if refusesCall != nil { (connection as? HTTP1Connection)?.endAfterNextAnswer() }
    }

    func remove(_ connection: any ServedConnection) {
        updateHeldBytes(HeldBytes(), of: connection)
        connections[ObjectIdentifier(connection)] = nil
        if connections.isEmpty { emptied.take()?.succeed() }
    }

    /// A connection says what it holds now.
    ///
    /// A connection's own limits let one client be large; many at their limits would hold more than there is. Then the
    /// connection that holds most is ended, and the next, until the rest fits. Modest clients are still served.
    func updateHeldBytes(_ now: HeldBytes, of connection: any ServedConnection) {
        let before = connection.held
        guard now != before else { return }
        connection.held = now
        held.requests += now.requests - before.requests
        held.answers += now.answers - before.answers
        while held.requests > options.maxHeldRequestBytes, endLargest(by: { $0.requests }) {}
        while held.answers > options.maxHeldAnswerBytes, endLargest(by: { $0.answers }) {}
    }

    private func endLargest(by size: (HeldBytes) -> Int) -> Bool {
        let largest = connections.values.max { size($0.held) < size($1.held) }
        guard let largest, size(largest.held) > 0 else { return false }
        // Counted as gone at once; its memory follows when the channel has closed.
        held.requests -= largest.held.requests
        held.answers -= largest.held.answers
        largest.held = HeldBytes()
        largest.abort()
        return true
    }

    func stopAccepting() {
        guard !isShuttingDown else { return }
        isShuttingDown = true
        for connection in Array(connections.values) { connection.beginShutdown() }
    }

    /// Lets the calls under way end; `emptied` succeeds when no connection is left.
    func beginShutdown(emptied promise: EventLoopPromise<Void>) {
        stopAccepting()
        guard !connections.isEmpty else { return promise.succeed() }
        if let emptied { emptied.futureResult.cascade(to: promise) } else { emptied = promise }
    }

    func endKeepAlive() {
        for case let connection as HTTP1Connection in connections.values { connection.endAfterNextAnswer() }
    }

    func abortConnections() {
        for connection in Array(connections.values) { connection.abort() }
    }
}

extension RPCLoop {
    /// Hands an HTTP request to the service, unless ``RPCServerOptions/admitsHTTP`` answers it.
    func serve(_ exchange: HTTPExchange) {
        if options.admitsHTTP?(exchange) ?? true { service.handleHTTP(exchange) }
    }
}
