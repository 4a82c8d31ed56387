import EtcdClient

/// How a command went, for scripts.
enum CommandStatus: Int32, Sendable {
    case done = 0
    /// There is no such thing, the store refused it, an agent cannot be reached …
    case failed = 1
    /// The command line or the assembly's file is wrong; nothing was done.
    case usage = 2
    /// The assembly is in `preerror` or `posterror`.
    case assemblyError = 3
    /// It did not come to pass within --wait-timeout.
    case timedOut = 4
    case storeUnreachable = 5

    static let help = """
        Exit codes:
          0  done
          1  failed: not found, exists, refused, an agent out of reach, output that cannot be written
          2  the command line or the file is wrong; nothing was done
          3  the assembly is in an error state (preerror, posterror)
          4  not reached within --wait-timeout
          5  the store cannot be reached
          130  ended by Ctrl-C
        """
}

/// Why a command ends, in one line for people.
struct CommandFailure: Error {
    var status: CommandStatus
    var text: String

    init(_ status: CommandStatus, _ text: String) {
        self.status = status
        self.text = text
    }

    /// - Parameter isChange: whether the store was asked to change something, which it may have done unheard.
    init(_ error: EtcdError, isChange: Bool = false) {
        let doubt =
            isChange && error.mayHaveBeenExecuted
            ? "; it may have been done all the same, look before you repeat it" : ""
        switch error.code {
        case .unavailable, .deadlineExceeded:
            self.init(
                .storeUnreachable,
                "the store cannot be reached: \(error.message)\(doubt); is gulpd running, and --endpoints right?")
        case .invalidArgument where error.reason == .requestTooLarge:
            self.init(.failed, "the store refuses a record of this size; make the assembly smaller")
        case .resourceExhausted where error.reason == .noSpace:
            self.init(
                .failed,
                """
                the store is full; make room: delete what is not needed, or destroy assemblies; then gulpctl compaction REVISION, gulpctl defrag \
                --cluster and gulpctl alarm disarm; or start its members with a larger --quota-backend-bytes
                """)
        default: self.init(.failed, "the store refused: \(error.message)\(doubt)")
        }
    }
}

extension EtcdClient {
    /// Commits a transaction that changes something.
    ///
    /// - Throws: ``CommandFailure``, which says so if it may have been done.
    func change(_ transaction: Transaction) async throws -> TransactionResult {
        do { return try await commit(transaction) } catch let error as EtcdError {
            throw CommandFailure(error, isChange: true)
        }
    }
}
