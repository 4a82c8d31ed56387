/// Counts the effects of the log's commands on this member, for the metrics.
public struct AppliedCounts: Sendable, Equatable {
    public var puts = 0
    public var deletes = 0
    /// The number of commands by kind and outcome.
    public var commands = CommandCounts()

    public init() {}

    public mutating func add(_ other: AppliedCounts) {
        puts += other.puts
        deletes += other.deletes
        commands.add(other.commands)
    }

    mutating func countEvents(_ events: [StoreEvent]) {
        puts += events.count { !$0.isDelete }
    }

    /// As in etcd, a deletion counts once, however many keys it finds.
    mutating func countDeletions(in outcome: CommandOutcome) {
        func count(_ result: TransactionResult) -> Int {
            result.responses.reduce(0) { sum, response in
                switch response {
                case .deleteRange: sum + 1
                case .transaction(let nested): sum + count(nested)
                case .range, .put: sum
                }
            }
        }
        switch outcome {
        case .success(.deleteRange): deletes += 1
        case .success(.transaction(let result)): deletes += count(result)
        default: break
        }
    }
}

/// Counts the store's commands by kind and success. It allocates nothing, because every command is counted.
public struct CommandCounts: Sendable, Equatable {
    public enum Kind: Int, CaseIterable, Sendable {
        case put, deleteRange, transaction, compact, leaseGrant, leaseRevoke, leaseCheckpoint, alarm

        init(_ command: StoreCommand) {
            self =
                switch command {
                case .put: .put
                case .deleteRange: .deleteRange
                case .transaction: .transaction
                case .compact: .compact
                case .leaseGrant: .leaseGrant
                case .leaseRevoke: .leaseRevoke
                case .leaseCheckpoint: .leaseCheckpoint
                case .alarm: .alarm
                }
        }
    }

    /// The first eight lanes count the failures of each kind, and the last eight count the successes.
    private var lanes = SIMD16<Int>()

    public init() {}

    public subscript(kind: Kind, succeeded succeeded: Bool) -> Int { lanes[Self.lane(kind, succeeded)] }

    public var total: Int { lanes.wrappedSum() }

    public mutating func add(_ other: CommandCounts) { lanes &+= other.lanes }

    /// Counts a command. As in etcd, the error `compacted` counts as a success.
    mutating func countCommand(_ kind: Kind, _ outcome: CommandOutcome) {
        let succeeded =
            switch outcome {
            case .success, .failure(.compacted): true
            case .failure: false
            }
        lanes[Self.lane(kind, succeeded)] += 1
    }

    private static func lane(_ kind: Kind, _ succeeded: Bool) -> Int { kind.rawValue + (succeeded ? 8 : 0) }
}
