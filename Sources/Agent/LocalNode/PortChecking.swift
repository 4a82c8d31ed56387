import AgentCore
import RunModel

/// A runtime whose runs are not on this machine's network, and which therefore checks their ports itself.
package protocol PortChecking: Sendable {
    /// Returns nil if the run accepts a connection, and otherwise the failure in words.
    func connectionFailure(of key: RunKey) async -> String?
}
