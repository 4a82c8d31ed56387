/// A report of finished work, which the log stage or the apply stage sends back to consensus.
public enum StageReceipt: Sendable {
    /// The log is durable up to this entry. The index is zero if the write held no entries.
    case appended(term: Term, index: LogIndex, messagesToSelf: [Message])
    /// This many of the member's votes are durable.
    case votesSaved(Int)
    /// This many committed batches went on to the apply stage after the sync that they waited for.
    case commitsReleased(Int)
    /// Both the state and the log now begin at this snapshot.
    case snapshotInstalled(LogIndex)
    /// The state accepted a change of the members.
    case membershipChanged(ConfChangeV2)
    /// The cluster speaks this version from now on.
    case clusterVersion(ProtocolVersion)
    /// These proposals changed nothing, because the cluster knows a later run of this member.
    case outdated([OutdatedProposal])
    /// The state holds all entries up to this index.
    case applied(LogIndex)
    /// The apply stage has taken a confirmation of the leadership, so it is not stuck.
    case responsive
    /// A snapshot replaced the state. It holds this record of the member's own proposals.
    case stateReplaced(ownSession: SessionRecord?)
    /// The state up to this index survives a crash.
    case flushed(LogIndex, ConfState)
}

extension AppliedBatch {
    /// Sends the receipts for this batch, which ends at `index`.
    ///
    /// The applied index goes last: it lets the member campaign, which it may do only with the new members.
    public func sendReceipts(upTo index: LogIndex, _ send: (StageReceipt) -> Void) {
        for change in membershipChanges { send(.membershipChanged(change)) }
        if let clusterVersion { send(.clusterVersion(clusterVersion)) }
        if !outdated.isEmpty { send(.outdated(outdated)) }
        send(.applied(index))
    }
}
