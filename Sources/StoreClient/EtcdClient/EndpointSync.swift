import Retry
import Synchronization

/// The task that follows the cluster's list of endpoints.
///
/// It asks once in each interval, and more often after a connection was lost. Members that move to other addresses one
/// after the other could else be all gone within one interval.
final class EndpointSync: Sendable {
    private struct State {
        var task: Task<Void, Never>?
        var pause: Task<Void, Never>?
        var hasLostConnection = false
    }

    private static let shortestPause = Duration.seconds(1)

    private let state = Mutex(State())

    func start(every interval: Duration, for client: EtcdClient) {
        let first = min(Self.shortestPause, interval)
        let running = Task { [weak client] in
            // A short-lived client ends before it needs the other members.
            if client?.options.keepsGivenEndpoints == true { try? await Task.sleep(for: Self.shortestPause) }
            // The members of a cluster that is just starting announce their URLs one by one.
            var backOff = BackOff(first: first, longest: interval)
            var isSettled = false
            var hasSynced = false
            while !Task.isCancelled {
                // A client that keeps its own endpoints can begin with any member's list, also without a leader.
                let isLinearizable = hasSynced || client?.options.keepsGivenEndpoints != true
                if let members = try? await client?.members(isLinearizable: isLinearizable) {
                    await client?.follow(members)
                    if !hasSynced, members.allSatisfy({ !$0.clientURLs.isEmpty }) {
                        isSettled = true
                        hasSynced = true
                    }
                }
                guard client != nil else { return }
                if await wait(isSettled ? interval : backOff.next()) {
                    backOff.reset()
                    isSettled = false
                }
            }
        }
        state.withLock { $0.task = running }
    }

    /// Makes the task ask now, and then with pauses that double up to the interval.
    func connectionLost() {
        let pause = state.withLock { state in
            state.hasLostConnection = true
            return state.pause
        }
        pause?.cancel()
    }

    func stop() {
        let tasks = state.withLock { [$0.task, $0.pause] }
        for task in tasks { task?.cancel() }
    }

    /// Waits for the time or for a lost connection, and returns whether one was lost.
    private func wait(_ duration: Duration) async -> Bool {
        let pause = Task { _ = try? await Task.sleep(for: duration) }
        let isLost = state.withLock { state in
            state.pause = pause
            return state.hasLostConnection
        }
        if isLost || Task.isCancelled { pause.cancel() }
        await pause.value
        return state.withLock { state in
            defer { state.hasLostConnection = false }
            return state.hasLostConnection
        }
    }
}
