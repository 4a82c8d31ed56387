import AgentCore
import LaunchModel
import LocalNode
import Logging
import Synchronization

/// The agent's `NodeClaim`, in memory and in the file `claim` of its data directory.
final class ClaimFile: Sendable {
    private let path: String
    private let logger: Logger
    private let state: Mutex<(claim: NodeClaim, isSaved: Bool)>

    init(in data: DataDirectory, logger: Logger) {
        let path = "\(data.path)/claim"
        self.path = path
        self.logger = logger
        do {
            let claim = try readSmallFile(path).map { try NodeClaim(json: $0) }
            state = Mutex((claim ?? NodeClaim(), true))
        } catch {
            // The file may have said that this agent is a duplicate.
            logger.error(
                "cannot read \(path); no instance starts until the node is registered", metadata: ["error": "\(error)"])
            state = Mutex((NodeClaim(standing: .contested), false))
        }
    }

    var claim: NodeClaim { state.withLock { $0.claim } }

    /// Changes the claim and saves it. If the disk refuses, the claim holds for this process, and the next call tries again.
    func update(_ change: (inout NodeClaim) -> Void) {
        state.withLock { state in
            let before = state.claim
            change(&state.claim)
            guard state.claim != before || !state.isSaved else { return }
            do throws(AgentError) {
                try replaceFile(path, state.claim.json, isDurable: true)
                state.isSaved = true
            } catch {
                state.isSaved = false
                logger.error("cannot note whether another agent is this node", metadata: ["error": "\(error)"])
            }
        }
    }
}
