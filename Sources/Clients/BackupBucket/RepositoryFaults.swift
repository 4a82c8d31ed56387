import Synchronization

/// Collects why a repository fails during a run of restic, and ends the run at a lasting fault.
///
/// restic would show only the relay's status. It also repeats most refused requests: 0.14 for a minute, and 0.18 for fifteen.
package final class RepositoryFaults: Sendable {
    package struct Fault: Hashable, Sendable {
        package let reason: String
        package let isLasting: Bool
    }

    private struct State {
        var fault: Fault?
        var cancel: (@Sendable () -> Void)?
    }

    private let state = Mutex(State())

    package init() {}

    /// Records a fault of the present run.
    package func report(_ reason: String, isLasting: Bool) {
        state.withLock { state in
            guard state.fault?.isLasting != true else { return }
            state.fault = Fault(reason: reason, isLasting: isLasting)
            if isLasting { state.cancel?() }
        }
    }

    /// Calls `run`, and cancels it at a lasting fault. Only one call may be under way.
    ///
    /// - Returns: its result, and the first lasting fault or else the last passing one.
    package func watch<Value: Sendable>(_ run: @escaping @Sendable () async -> Value) async -> (Value, Fault?) {
        let task = state.withLock { state -> Task<Value, Never> in
            let task = Task { await run() }
            state = State(fault: nil, cancel: { task.cancel() })
            return task
        }
        let value = await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            task.cancel()
        }
        return (value, state.withLock { $0.fault })
    }
}
