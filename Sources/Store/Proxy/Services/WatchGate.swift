import EtcdAPI

/// Holds back the events of a login's watches until the member has confirmed that the login may still read them.
///
/// etcd judges a watch only when it is created. So in front of etcd, the proxy asks the member that sent the events
/// about each of their ranges. The question leaves after the events have arrived, so its answer reflects every change
/// of rights that came before them. The gate does no I/O, and keeps the answers in their order.
final class WatchGate {
    typealias Answer = Etcdserverpb_WatchResponse

    private let mayRead: (Int64, @escaping (Bool) -> Void) -> Void
    private let pass: (Answer) -> Void
    private var waiting: [Answer] = []
    private var isAsking = false
    private var isClosed = false
    /// The size of the answers that wait for the next round of questions.
    private(set) var waitingBytes = 0

    /// - Parameters:
    ///   - mayRead: asks about the feed with this id. If the member cannot tell, the gate is to be closed.
    ///   - pass: gets the answers. A cancellation takes the place of events that may not be read.
    init(mayRead: @escaping (Int64, @escaping (Bool) -> Void) -> Void, pass: @escaping (Answer) -> Void) {
        self.mayRead = mayRead
        self.pass = pass
    }

    /// Drops the answers that are held. Their feeds get them again on the next stream.
    func close() { isClosed = true }

    func receive(_ answer: Answer, bytes: Int) {
        guard isAsking || !answer.events.isEmpty else { return pass(answer) }
        waiting.append(answer)
        waitingBytes += bytes
        if !isAsking { startRound() }
    }

    private func startRound() {
        let held = waiting
        waiting = []
        waitingBytes = 0
        isAsking = true
        var open = Set(held.filter { !$0.events.isEmpty }.map(\.watchID))
        var denied: Set<Int64> = []
        guard !open.isEmpty else { return release(held, denied: denied) }
        for feed in open {
            mayRead(feed) { [self] isAllowed in
                open.remove(feed)
                if !isAllowed { denied.insert(feed) }
                if open.isEmpty { release(held, denied: denied) }
            }
        }
    }

    private func release(_ answers: [Answer], denied: Set<Int64>) {
        for answer in answers where !isClosed {
            pass(answer.events.isEmpty || !denied.contains(answer.watchID) ? answer : Self.denial(of: answer))
        }
        isAsking = false
        if !waiting.isEmpty, !isClosed { startRound() }
    }

    /// Returns the answer with which a member of gulpd ends a watch that has lost its right.
    private static func denial(of answer: Answer) -> Answer {
        var denial = Answer()
        denial.header = answer.header
        denial.watchID = answer.watchID
        denial.canceled = true
        denial.cancelReason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
        return denial
    }
}
