/// A client's request to a member.
package enum ClientRequest {
    case write(StoreCommand)
    /// - Parameter isSerializable: the member's own state will do, however old it is.
    case read(ReadQuestion, isSerializable: Bool)
}

/// A request that is answered without an entry in the log.
package enum ReadQuestion {
    case range(RangeQuery)
    /// A transaction that writes nothing.
    case transaction(TransactionCommand)
    case hashKV(revision: Int64)
    case leases
    case alarms
    case renewLease(Int64)
    case timeToLive(Int64, withKeys: Bool)

    /// Whether only the leader knows: it keeps the leases' time.
    package var needsLeader: Bool {
        switch self {
        case .renewLease, .timeToLive: true
        case .range, .transaction, .hashKV, .leases, .alarms: false
        }
    }
}

package enum ReadAnswer {
    case range(Result<RangeResult, StoreError>)
    case transaction(Result<TransactionResult, StoreError>)
    case hashKV(Result<HashKVResult, StoreError>)
    case leases([Int64])
    case alarms([Alarm])
    /// Its time to live.
    case renewed(Result<Int64, StoreError>)
    case timeToLive(Result<LeaseTimeToLive, StoreError>)
}

package struct ClientReply {
    package enum Content {
        case written(CommandOutcome)
        case read(ReadAnswer)
        /// It can never be right, whatever the state: nobody else has heard of it.
        case invalid(StoreError)
        /// It has not entered the log, and never will.
        case dropped
        /// Nobody can say whether it took effect.
        case lost
    }
    package var content: Content
    /// The store's, for the header.
    package var revision: Int64 = 0
    /// The life of the member that answered from its own state; nil if that does not matter.
    package var life: Int?

    package init(content: Content, revision: Int64 = 0, life: Int? = nil) {
        self.content = content
        self.revision = revision
        self.life = life
    }
}

extension ClientRequest {
    /// The most operations in a transaction: etcd's `--max-txn-ops`, which is 128 there.
    package static let maximumOperations = 16

    /// The error with which `EtcdServer` would refuse the request before passing it on.
    package var refusal: StoreError? {
        switch self {
        case .write(let command): command.validate(maxTxnOps: Self.maximumOperations)
        case .read(.range(let query), _): query.validate()
        case .read(.transaction(let transaction), _): transaction.validate(maxTxnOps: Self.maximumOperations)
        case .read: nil
        }
    }

    /// Transactions that write nothing need no entry in the log.
    package init(_ transaction: TransactionCommand) {
        self =
            transaction.isReadOnly
            ? .read(.transaction(transaction), isSerializable: transaction.isSerializable)
            : .write(.transaction(transaction))
    }
}
