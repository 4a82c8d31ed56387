import Waiting

extension StoreFollower {
    /// Wakes a loop whenever a key in the range may have changed, until the task is cancelled.
    package func signal(_ wakeup: Wakeup, atChangesIn range: KeyRange) async {
        try? await run { read in
            _ = try await read.keys(in: range)
            wakeup.signal()
            return [range]
        } events: { _ in
            wakeup.signal()
        }
    }
}
