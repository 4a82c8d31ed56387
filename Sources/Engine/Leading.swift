import Controllers
import EtcdClient
import Scheduler
import Waiting

/// Gives a companion of the engine, such as the policy manager, access to one leadership.
public struct Leading: Sendable {
    let loop: LeaderLoop
    /// The engine's client of the store, whose credentials also reach the agents.
    package let client: EtcdClient

    /// Holds while this engine leads. A companion's own transactions must compare it.
    package var condition: Transaction.Compare { loop.leadership.condition }

    /// Makes the companions' loops, and knows which of them keep failing.
    package var controllers: ControllerBoard { loop.controllers }

    /// Returns a new wakeup that gets a signal whenever ``snapshot()`` may have changed.
    package func viewChanges() async -> Wakeup {
        let wakeup = Wakeup()
        await loop.addObserver(wakeup)
        return wakeup
    }

    /// Returns the engine's view of the store; nil while the engine reads it again.
    ///
    /// The view is copied on write, so a caller should not keep it between its rounds.
    public func snapshot() async -> ClusterView? { await loop.snapshot }

    /// Takes an assembly's secrets out of a text.
    package func hide(_ text: String, of assembly: String) -> String { loop.hide(text, of: assembly) }

    /// Commits a step if this engine still leads. The step may be sent twice, so it must compare a key that it writes.
    ///
    /// - Returns: true if it was executed; the next snapshot then shows it. false if a compare failed, which the
    ///   step's own first sending may have caused.
    /// - Throws: ``EtcdClient/EtcdError`` if the store refuses the step or does not answer.
    public func commit(_ step: Step) async throws -> Bool { try await loop.commitForCompanion(step) }
}
