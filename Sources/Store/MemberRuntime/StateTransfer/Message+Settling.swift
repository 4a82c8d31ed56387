import Raft

extension Message {
    /// Raft does not read the context of an append, so a follower of the first release ignores this mark.
    static let settleContext: [UInt8] = [1]

    /// Whether the follower is to apply and flush its entries before it acknowledges more. An acknowledgement says only
    /// that entries are in the log, so a backlog could else pile up in the follower's memory.
    package var asksToSettle: Bool { kind == .append && !context.isEmpty && context == Self.settleContext }
}
