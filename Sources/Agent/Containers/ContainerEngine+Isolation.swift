import LocalNode

extension ContainerEngine {
    /// Gives a started container rules in its own network, which isolate it while the node has lost its tables.
    ///
    /// - Returns: a warning if that fails. The node's tables hold all the same.
    package func loadIsolation(_ script: String, into id: String) async -> String? {
        do {
            guard let state = try await state(of: id), state.running else { return nil }
            guard let pid = Kernel.confirm(state.pid, inContainer: id) else {
                // A short job may have ended since the engine's answer.
                if let pid = state.pid, Kernel.hasEnded(pid) { return nil }
                throw AgentError("gulpd cannot see the container's process")
            }
            try await PacketFilter.load(script, inNetworkOf: pid)
            return nil
        } catch {
            return "a flush of the node's packet filter would lift this container's isolation for a moment: \(error)"
        }
    }
}
