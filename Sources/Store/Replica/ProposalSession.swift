/// Numbers the proposals of one run. It keeps forwarded proposals until they are committed, because the leader may fail
/// before that. (Raft dissertation, 6.3.)
///
/// A leader keeps nothing here. Its proposals are in its own log, and it takes them back when it loses the lead.
struct ProposalSession: Sendable {
    private(set) var number: UInt64
    private var nextSequence: UInt64 = 1
    /// The proposals that are not known to be committed, sorted by number.
    private(set) var underWay: ArraySlice<ProposedEntry> = []
    private(set) var bytesUnderWay = 0

    init(number: UInt64) { self.number = number }

    // MARK: Numbers

    /// Stamps the proposals in `range` that may be repeated.
    mutating func seal(_ proposals: inout [ProposedEntry], _ range: Range<Int>) {
        // All get the same lowest number. They may reach another leader out of order, and a later one must not mark an
        // earlier one as given up.
        let lowest = underWay.isEmpty ? nextSequence : underWay[underWay.startIndex].sequence
        for index in range where proposals[index].leadingTerm == nil {
            proposals[index].seal(SessionStamp(session: number, sequence: nextSequence, lowestAwaited: lowest))
            nextSequence += 1
        }
    }

    /// Removes the stamps of proposals that Raft refused. The next proposals reuse their numbers.
    mutating func unseal(_ proposals: inout [ProposedEntry], _ range: Range<Int>) {
        for index in range where proposals[index].sequence > 0 {
            proposals[index].unseal()
            nextSequence -= 1
        }
    }

    /// Starts a session with a higher number, because the log knows a higher one than this run's. Unapplied proposals
    /// of the old session will never be applied.
    /// - Returns: the requests of the old session that were still under way.
    mutating func renew(after later: UInt64) -> [RequestID] {
        defer { self = ProposalSession(number: later + 1) }
        return underWay.map(\.requestID)
    }

    // MARK: Under way

    /// Keeps proposals that were forwarded to the leader.
    mutating func passedOn(_ proposals: ArraySlice<ProposedEntry>, atTick tick: Int) {
        for var proposal in proposals where proposal.sequence > 0 {
            proposal.sentAtTick = tick
            bytesUnderWay += proposal.payload.count
            underWay.append(proposal)
        }
    }

    /// Records that the first `count` proposals were forwarded again.
    mutating func passedOnAgain(_ count: Int, atTick tick: Int) {
        for index in underWay.indices.prefix(count) { underWay[index].sentAtTick = tick }
    }

    /// Forgets the proposals that appear in `entries`, which are committed or in this leader's own log.
    mutating func remove(standingIn entries: [Entry], of origin: MemberID) {
        if underWay.isEmpty { return }
        for entry in entries {
            guard let head = ProposalHead(entry), head.origin == origin, head.stamp.session == number else { continue }
            remove(head.stamp.sequence)
            if underWay.isEmpty { return }
        }
    }

    private mutating func remove(_ sequence: UInt64) {
        var (low, high) = (underWay.startIndex, underWay.endIndex)
        // The first proposal is nearly always the next to be committed.
        if underWay[low].sequence >= sequence { high = low }
        while low < high {
            let middle = low + (high - low) / 2
            if underWay[middle].sequence < sequence { low = middle + 1 } else { high = middle }
        }
        guard low < underWay.endIndex, underWay[low].sequence == sequence else { return }
        bytesUnderWay -= underWay[low].payload.count
        if low == underWay.startIndex {
            // Free the payload now, because a slice keeps its removed elements in memory.
            underWay[low].payload = []
            underWay.removeFirst()
        } else {
            underWay.remove(at: low)
        }
    }

    /// Takes a former leader's own proposals back from its entries, because the next leader may overwrite them.
    mutating func takeBack(_ entries: [Entry], of origin: MemberID, atTick tick: Int) {
        var known = Set(underWay.map(\.sequence))
        var all = Array(underWay)
        for entry in entries {
            guard let head = ProposalHead(entry), head.origin == origin, head.stamp.session == number,
                known.insert(head.stamp.sequence).inserted
            else { continue }
            all.append(ProposedEntry(entry, head, sentAtTick: tick))
        }
        guard all.count > underWay.count else { return }
        all.sort { $0.sequence < $1.sequence }
        // Stamp them again: the log kept them in order, but they may reach another leader out of order.
        let lowest = all[0].sequence
        for index in all.indices {
            let sequence = all[index].sequence
            all[index].unseal()
            all[index].seal(SessionStamp(session: number, sequence: sequence, lowestAwaited: lowest))
        }
        underWay = all[...]
        countBytes()
    }

    /// Forgets proposals whose clients have given up.
    mutating func withdraw(_ requests: Set<RequestID>) {
        if underWay.isEmpty { return }
        underWay.removeAll { requests.contains($0.requestID) }
        countBytes()
    }

    /// Forgets the proposals that an installed snapshot has settled. The snapshot does not hold their answers.
    /// - Returns: the requests that it settled.
    mutating func remove(settledIn record: SessionRecord?) -> [RequestID] {
        guard let record, record.session == number else { return [] }
        let settled = underWay.filter { record.isSettled($0.sequence) }.map(\.requestID)
        underWay.removeAll { record.isSettled($0.sequence) }
        countBytes()
        return settled
    }

    private mutating func countBytes() { bytesUnderWay = underWay.reduce(0) { $0 + $1.payload.count } }
}

extension ProposedEntry {
    /// Rebuilds a proposal from an entry of a former leader's log.
    fileprivate init(_ entry: Entry, _ head: ProposalHead, sentAtTick: Int) {
        self.init(requestID: head.requestID, payload: entry.payload)
        kind = entry.kind
        sequence = head.stamp.sequence
        self.sentAtTick = sentAtTick
    }

    mutating func seal(_ stamp: SessionStamp) {
        sequence = stamp.sequence
        changeProposal { stamp.seal(&$0) }
    }

    mutating func unseal() {
        sequence = 0
        changeProposal { SessionStamp.unseal(&$0) }
    }

    /// Edits the encoded proposal, which is the payload itself or the context of a configuration change.
    private mutating func changeProposal(_ change: (inout [UInt8]) -> Void) {
        if kind == .normal { return change(&payload) }
        guard var members = try? ConfChangeV2(decoding: payload) else { return }
        change(&members.context)
        payload = members.encoded()
    }
}
