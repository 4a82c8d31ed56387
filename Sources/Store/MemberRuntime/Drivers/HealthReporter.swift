import Logging
import MemberIdentity
import NIOCore
import Replica

/// Makes the verdicts on the members' health known: to the event loops, to the metrics and in the log.
struct HealthReporter {
    private let outlet: any LoopOutlet
    private let board: StatusBoard
    private let logger: Logger
    /// The followers that the log has named as sick.
    private var named: [MemberID] = []
    private var own: Sickness?
    private var hasCutConnections = false

    init(outlet: any LoopOutlet, board: StatusBoard, logger: Logger) {
        self.outlet = outlet
        self.board = board
        self.logger = logger
    }

    /// - Parameter hungLoop: an event loop that cannot send its clients away, because it waits for the disk.
    mutating func report(own sickness: Sickness?, hungLoop: (any EventLoop)?) {
        if sickness != own { announce(sickness) }
        let loopToCut = sickness == nil ? nil : hungLoop
        if let loopToCut, !hasCutConnections { outlet.cutConnections(of: loopToCut) }
        hasCutConnections = loopToCut != nil
    }

    private mutating func announce(_ sickness: Sickness?) {
        own = sickness
        board.update { $0.sickness = sickness }
        for loop in 0..<outlet.loopCount { outlet.deliver(LoopBatch(healthChanged: true), toLoop: loop) }
        guard let sickness else { return logger.info("this member is healthy again, and serves clients") }
        logger.warning(
            "this member is sick, and sends its clients to the others", metadata: ["reason": "\(sickness.explanation)"])
    }

    /// - Parameter isLeader: only a leader knows; the next one names the sick followers anew.
    mutating func report(followers sick: [SickVoter], isLeader: Bool) {
        for voter in sick where !named.contains(voter.id) {
            logger.warning(
                "a member is sick",
                metadata: metadata(of: voter.id).merging(["reason": "\(voter.sickness.explanation)"]) { $1 })
        }
        for id in named where isLeader && !sick.contains(where: { $0.id == id }) && name(of: id) != nil {
            logger.info("a member is healthy again", metadata: metadata(of: id))
        }
        named = sick.map(\.id)
    }

    func reportResignation(_ reason: Sickness, successor: MemberID) {
        logger.warning(
            "this member hands the lead over",
            metadata: ["reason": "\(reason.explanation)", "successor": "\(successor.hexText)"])
    }

    private func metadata(of id: MemberID) -> Logger.Metadata {
        ["member": "\(id.hexText)", "name": "\(name(of: id) ?? "")"]
    }

    private func name(of id: MemberID) -> String? {
        board.overview.withLock { $0.members.first { $0.id == id }?.name }
    }
}

extension Sickness {
    package var explanation: String {
        switch self {
        case .lagging: "it applies writes much later than the majority; check its disk"
        case .unresponsive: "its messages are late or lost; check its process, its network, its CPU and its disk"
        }
    }
}
