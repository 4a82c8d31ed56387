/// The stages behind consensus that a write passes. Each has a mailbox and a thread of its own.
public enum WriteStage: Sendable {
    case log, apply
}

/// Lets the calling thread do the work of a member's stages, because waking a thread takes longer than most turns.
public protocol StageRunner {
    /// The input of the consensus stage.
    associatedtype Event

    /// Promises that the caller will call ``runClaimed(_:)``. Until then, work that the caller enqueues for the stage
    /// does not wake the stage's thread.
    func claim(_ stage: WriteStage)
    /// Runs a turn of consensus with the event. If consensus is busy, its own thread handles the event.
    func runConsensus(with event: consuming Event)
    /// Runs the stage's waiting work and ends the claim. If the stage is busy, its own thread does the work.
    func runClaimed(_ stage: WriteStage)
}

extension StageRunner {
    /// Takes an event through all three stages on the calling thread, which waits for the disk.
    /// An event loop does this while the member is calm (docs/contributing/decisions/threads.md).
    @inlinable public func runInline(_ event: consuming Event) {
        claim(.log)
        claim(.apply)
        // 1. Consensus appends in memory, sends to the peers and enqueues work for the other two stages.
        runConsensus(with: consume event)
        // 2. The log writes, syncs and acknowledges. It goes before apply, because a leader waits for the
        // acknowledgement.
        runClaimed(.log)
        // 3. Apply changes the store and answers clients, unless the log's last step did that already.
        runClaimed(.apply)
    }
}
