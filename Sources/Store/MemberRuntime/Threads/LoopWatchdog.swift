import NIOCore

/// Notices that an event loop hangs in a turn that it runs for the log stage or the apply stage.
///
/// A calm member lets its loops wait for the disk. If the disk stalls at that moment, the loop serves no client and no
/// peer, so not even a leader can tell the member that it is sick.
struct LoopWatchdog {
    struct Stall {
        let loop: any EventLoop
        /// The ticks for which the loop has been in one turn.
        let ticks: Int
    }

    private let pipeline: Pipeline
    private let loops: [any EventLoop]
    private var turn: BorrowedTurn?
    private var ticks = 0

    init(_ pipeline: Pipeline, loops: [any EventLoop]) {
        self.pipeline = pipeline
        self.loops = loops
    }

    /// Returns the stall if a loop is still in the turn that it ran at the last tick.
    mutating func tick() -> Stall? {
        let current = pipeline.log.borrowedTurn ?? pipeline.apply.borrowedTurn
        ticks = current == turn ? ticks + 1 : 0
        turn = current
        guard let current, ticks > 0 else { return nil }
        return loops.first { Int(bitPattern: ObjectIdentifier($0)) == current.loop }
            .map { Stall(loop: $0, ticks: ticks) }
    }
}
