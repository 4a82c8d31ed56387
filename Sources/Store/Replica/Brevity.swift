import StateMachine

extension Entry {
    /// Whether the entry is known to apply in microseconds, however large the store is. Only empty entries, puts and
    /// transactions that name each of their keys count as brief.
    public var isBrief: Bool {
        guard kind == .normal else { return false }
        if payload.isEmpty { return true }
        guard let proposal = try? Proposal(decoding: payload), case .store(let command) = proposal.command else {
            return false
        }
        return switch command {
        case .put: true
        case .transaction(let transaction): transaction.isBrief
        default: false
        }
    }
}

extension TransactionCommand {
    fileprivate var isBrief: Bool {
        compares.allSatisfy(\.rangeEnd.isEmpty)
            && allOperations { operation in
                switch operation {
                case .put: true
                case .range(let query): query.rangeEnd.isEmpty
                case .deleteRange(let delete): delete.rangeEnd.isEmpty
                case .transaction(let nested): nested.isBrief
                }
            }
    }
}
