import EtcdClient
import LaunchRecords
import Logging
import Synchronization
import Waiting

/// Makes the loops of one program's controllers, and knows which of them keep failing.
package final class ControllerBoard: Sendable {
    private enum Entry: Equatable {
        case starting(ControllerKind)
        case failing(ControllerFailure)
    }

    /// Gets a signal when ``failures`` or ``starting`` may have changed.
    package let changes = Wakeup()
    let logger: Logger
    private let numbers = Atomic(0)
    /// By the loop's number, because one controller may run several loops.
    private let entries = Mutex<[Int: Entry]>([:])

    package init(logger: Logger) { self.logger = logger }

    /// In a steady order.
    package var failures: [ControllerFailure] {
        entries.withLock { $0 }.sorted { $0.key < $1.key }.compactMap { pair -> ControllerFailure? in
            if case .failing(let failure) = pair.value { failure } else { nil }
        }
    }

    /// The controllers that have not shown yet whether they work.
    package var starting: Set<ControllerKind> {
        let all = entries.withLock { $0 }.values
        return Set(ControllerKind.allCases.filter { all.contains(.starting($0)) })
    }

    /// Returns a loop that reports to this board. `ControlLoop` describes the parameters.
    package func loop(
        _ controller: ControllerKind, wakeup: Wakeup? = nil,
        retries: ClosedRange<Duration> = .seconds(1) ... .seconds(10)
    ) -> ControlLoop {
        ControlLoop(
            to: controller.task, logger: logger, wakeup: wakeup, retries: retries, report: reporter(for: controller))
    }

    /// Returns the function by which one loop reports its health.
    package func reporter(for controller: ControllerKind) -> @Sendable (ControlLoop.Health) -> Void {
        let number = numbers.add(1, ordering: .relaxed).newValue
        return { [self] health in
            let entry: Entry?
            switch health {
            case .starting: entry = .starting(controller)
            case .fine: entry = nil
            case .failing(let error):
                // Only engines report an outage of the store. Other programs could write the report only after the outage,
                // and the whole fleet would then write at once.
                if controller.program != .engine, (error as? EtcdError)?.isOutage == true { return }
                entry = .failing(ControllerFailure(controller, reason: Self.reasonWithoutSecrets(error)))
            }
            if entries.withLock({ exchange(&$0[number], with: entry) }) != entry { changes.signal() }
        }
    }

    /// Every viewer reads a node's record, and incidents go out by mail. So only texts that quote no value are passed on.
    private static func reasonWithoutSecrets(_ error: any Error) -> String? {
        switch error {
        case let error as EtcdError: error.message.shortened
        case let failure as BackupStatus.Failure: "the step \(failure.step) fails"
        case is RecordError: "a stored record cannot be read"
        default: nil
        }
    }
}
