import Synchronization

/// Tells one waiting task that something has changed. Signals are kept until the next wait, and count as one.
package final class Wakeup: Sendable {
    private struct State {
        var isSignalled = false
        var waiter: CheckedContinuation<Void, Never>?
    }

    private let state = Mutex(State())

    package init() {}

    /// Ends the present wait, or else the next one.
    package func signal() {
        let waiter = state.withLock { state in
            state.isSignalled = true
            return state.waiter.take()
        }
        waiter?.resume()
    }

    /// Forgets the signals so far.
    func clear() { state.withLock { $0.isSignalled = false } }

    /// Returns at a signal, after `limit`, or when the task is cancelled. Only one task may wait at a time.
    func wait(atMost limit: Duration?) async {
        let timer = limit.map { limit in
            Task { if (try? await Task.sleep(for: limit)) != nil { signal() } }
        }
        defer { timer?.cancel() }
        await withTaskCancellationHandler {
            await withCheckedContinuation { (waiter: CheckedContinuation<Void, Never>) in
                let isSignalled = state.withLock { state in
                    precondition(state.waiter == nil, "two tasks wait for one Wakeup")
                    if !state.isSignalled { state.waiter = waiter }
                    return state.isSignalled
                }
                if isSignalled { waiter.resume() }
            }
        } onCancel: {
            signal()
        }
    }
}

/// Returns when the task is cancelled.
package func waitForCancellation() async { await Wakeup().wait(atMost: nil) }
