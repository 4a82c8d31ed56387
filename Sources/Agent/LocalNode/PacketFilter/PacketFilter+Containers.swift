import CGuard
import Foundation

extension PacketFilter {
    /// Runs a script of nft in the network of a container's process. It does nothing if that process has ended.
    package static func load(_ script: String, inNetworkOf pid: pid_t) async throws {
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            // A thread that has entered a container's network cannot be used again, so this has its own.
            Thread.detachNewThread { continuation.resume(with: Result { try enterNetwork(of: pid, andLoad: script) }) }
        }
    }

    private static func enterNetwork(of pid: pid_t, andLoad script: String) throws {
        func network() -> String? {
            try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/thread-self/ns/net")
        }
        let ofNode: String? = network()
        guard cguard_enter_network(pid) == 0 else {
            if errno == ENOENT || errno == ESRCH { return }
            throw AgentError(cannot: "enter the network of", "process \(pid)")
        }
        // The table would cut the whole machine off, and the pid may have gone to one of its programs.
        guard let entered = network(), let ofNode, entered != ofNode else {
            throw AgentError("process \(pid) has no network of its own")
        }
        try load(script, keepingAt: nil)
    }
}
