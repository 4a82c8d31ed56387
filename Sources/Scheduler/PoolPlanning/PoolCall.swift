import CloudModel
import LaunchModel

/// A call that the planner wants made. Each gets exactly one ``PoolAnswer``.
package struct PoolCall: Sendable, Hashable {
    package enum Action: Sendable, Hashable {
        case list
        case create(PoolMachine, joinSeconds: Int)
        case lookUp(id: String)
        case console(id: String)
        case delete(id: String)
        /// Ends the join URL of a machine that has joined.
        case release
        /// Ends the join URL, and takes the node's retirement as far as it goes.
        case retire(abandonsVolumes: Bool)
    }

    package var cloud: String
    /// Empty for a list.
    package var machine: String
    package var action: Action
    /// When it was planned, on the clock of `Planner.Time.uptime`.
    let began: Int64
    /// The revision of the cloud's settings and credentials.
    package let revision: Int64
}

package enum PoolAnswer: Sendable {
    case listed([CloudMachine], CloudTiming)
    /// The answer to a creation or a look-up.
    case machine(CloudMachine?)
    /// The lines that explain a failure, without secrets.
    case console([String])
    case done
    /// The retirement has not ended yet.
    case underWay
    case failed(CloudError)
    /// The store or the retirement has refused or not answered. No cloud was called.
    case notDone(String)
}

/// The writes about one pool. They count only if the pool and its status are unchanged.
///
/// Every transaction writes the status and compares its revision. So a write that was thought lost cannot land after
/// the one that has replaced it.
package struct PoolWrite: Sendable {
    package struct Edit: Sendable {
        /// Nil: the record is new.
        package var old: PoolMachine?
        /// Nil: the machine is gone, and its record goes with all that the store has about its node.
        package var new: PoolMachine?
        package var name: String
        package var dropsOrder = false

        /// The order to drain is written with the state, so that a node which joins late gets no instance.
        package var beginsDrain: Bool {
            (old?.state != .draining && new?.state == .draining)
                || (old?.isHandingOver != true && new?.isHandingOver == true)
        }
        /// The drain and the retirement are called off.
        package var endsDrain: Bool {
            new?.state == .ready && new?.isHandingOver != true
                && (old?.state == .draining || old?.isHandingOver == true)
        }
    }

    package var pool: String
    /// Nil deletes the status, which has outlived its pool and its machines.
    package var status: PoolStatus?
    package var edits: [Edit]
}
