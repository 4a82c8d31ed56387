import LaunchModel
import Operations
import Waiting

extension Session {
    private static let pauseBetweenChecks = Duration.seconds(1)
    /// The command prints nothing about a network path that starts to work within this time.
    private static let quietTime = Duration.seconds(3)

    /// Waits until no probe finds a broken network path between visitors and a running assembly, and says what it waits for.
    ///
    /// - Parameter began: the start of the whole wait, which `limit` counts from.
    func awaitVisitors(of name: String, since began: ContinuousClock.Instant, limit: Duration) async throws {
        var blocker: String?
        var shown: String?
        let quietUntil = ContinuousClock.now + Self.quietTime
        let isOpen = try await poll(every: Self.pauseBetweenChecks, atMost: max(.zero, limit - (.now - began))) {
            let check: VisitorCheck
            do { check = try await cluster.checkVisitors(of: name) } catch {
                try Task.checkCancellation()
                // A gateway of release 0.4 has no such route, and may take turns with newer ones during an upgrade.
                if blocker != nil, error.isNotFound, await isDestroyed(name) {
                    throw CommandFailure(.failed, "\(name) was destroyed meanwhile")
                }
                if blocker == nil, !error.isNotFound {
                    warn(["the network paths to \(name) were not tested: \(error)"])
                }
                return blocker == nil
            }
            if let first = check.broken.first {
                let text = printable("\(first.text); \(first.next)")
                blocker = text
                if quietUntil < .now, exchange(&shown, with: text) != text { progress("waiting, because \(text)") }
                return false
            }
            // A path also stops counting as broken when its instance ends, so check that the assembly still runs.
            if blocker != nil, check.state != .running {
                try refuse(check.state, of: name)
                return false
            }
            warn(check.remarks.map(\.text))
            return true
        }
        guard !isOpen, let blocker else { return }
        throw CommandFailure(
            .timedOut, "\(name) runs, but was not reachable within \(Words.duration(limit)): \(blocker)")
    }

    private func isDestroyed(_ name: String) async -> Bool {
        do {
            _ = try await cluster.progress(of: name)
            return false
        } catch {
            return error.isNotFound
        }
    }

    private func refuse(_ state: AssemblyState?, of name: String) throws {
        if state == .stopped { throw CommandFailure(.failed, "\(name) was stopped meanwhile") }
        guard let state, state == .preerror || state == .posterror else { return }
        throw CommandFailure(.assemblyError, "\(name) \(state.phrase): megam why \(name) says more")
    }
}
