import AgentCore
import Logging

extension Logger.Metadata {
    package func with(_ name: String, _ value: some Sendable & CustomStringConvertible) -> Self {
        merging([name: "\(value)"]) { _, new in new }
    }
}

extension RunKey {
    /// Names the run in a line of the agent's log.
    package var metadata: Logger.Metadata { ["instance": "\(instance)", "run": "\(directoryName)"] }
}
