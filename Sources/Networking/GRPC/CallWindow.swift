import NIOCore

/// How a server keeps one connection from taking its service away from the others.
///
/// Each connection has a window for each of ``methods``. While a modest connection is active, a call that does not fit
/// its window waits. A connection is modest if its calls fit. So nothing waits while a client is alone, or while all
/// are greedy.
public struct FairShareOptions: Sendable {
    /// The paths of the methods that have windows. Their calls must take one message, and must not wait for each other.
    public var methods: Set<String> = []
    /// The size of a window. A call weighs ``callBytes``, its request and the answer that is expected.
    public var windowBytes = 256 << 10
    public var callBytes = 8 << 10
    /// How long a window's worth of calls may hold the next ones back. It bounds the cost of a slow disk or network.
    public var patience = TimeAmount.milliseconds(10)
    /// How long waiting calls stay after a window's worth was answered. The service and the disk are free meanwhile.
    public var pause = TimeAmount.milliseconds(2)
    /// The pause of a connection that is busy but floods nobody: its requests and answers are smaller than
    /// ``callBytes``, and at most ``shortQueue`` of its calls wait. The full pause would hold a Kubernetes API server
    /// below etcd's rate.
    public var shortPause = TimeAmount.microseconds(250)
    public var shortQueue = 512
    /// A connection whose calls wait has its input parsed in portions of this size, with ``portionPause`` between them.
    public var portionBytes = 2 << 10
    public var portionPause = TimeAmount.microseconds(100)
    /// How long a connection counts as active after a call, and as greedy after a call that did not fit.
    public var memory = TimeAmount.milliseconds(500)
    /// The weight of a connection's waiting calls past which its socket is not read.
    public var maxWaitingBytes = 16 << 20

    public init() {}
}

/// Weighs the calls of one method that one connection has at the service, and decides whether another fits.
struct CallWindow {
    /// A call's part of the window.
    struct Ticket {
        fileprivate var weight: Int
        fileprivate var generation: Int
    }

    /// Patience and expected answers grow up to this many windows.
    private static let mostWindows = 10

    private let windowBytes: Int
    private let callBytes: Int
    private var load = 0
    private var generation = 0
    private var expectedAnswerBytes = 0

    init(_ options: FairShareOptions) {
        windowBytes = options.windowBytes
        callBytes = options.callBytes
    }

    /// An empty window takes a call of any size.
    func fits(requestBytes: Int) -> Bool { load == 0 || load + weight(requestBytes) <= windowBytes }

    /// How many windows the running calls fill, from 1 to 10.
    var filledWindows: Int { min(max(1, load / windowBytes), Self.mostWindows) }

    /// Whether the call's request and its expected answer weigh less than the call itself.
    func isSmall(_ ticket: Ticket) -> Bool { ticket.weight < 2 * callBytes }

    /// Counts a call, whether or not it fits.
    mutating func start(requestBytes: Int) -> Ticket {
        let ticket = Ticket(weight: weight(requestBytes), generation: generation)
        load += ticket.weight
        return ticket
    }

    /// The cost of a read shows only in its answer, so the next answers are expected to be like the recent large ones.
    mutating func end(_ ticket: Ticket, answerBytes: Int) {
        if ticket.generation == generation { load -= ticket.weight }
        expectedAnswerBytes = min(max(answerBytes, expectedAnswerBytes / 2), Self.mostWindows * windowBytes)
    }

    /// Stops counting the running calls, because they take too long.
    mutating func forgetRunningCalls() {
        load = 0
        generation += 1
    }

    private func weight(_ requestBytes: Int) -> Int { callBytes + requestBytes + expectedAnswerBytes }
}
