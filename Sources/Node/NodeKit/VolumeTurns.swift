/// Lets the preparations of the instances that share a volume take turns at filling it.
package actor VolumeTurns {
    package static let shared = VolumeTurns()

    private var busy: Set<String> = []

    /// Runs `work` while no other call has one of these paths.
    package nonisolated func take<Value>(_ paths: [String], _ work: () async throws -> Value) async throws -> Value {
        while await !claim(paths) { try await Task.sleep(for: .milliseconds(50)) }
        do {
            let value = try await work()
            await release(paths)
            return value
        } catch {
            await release(paths)
            throw error
        }
    }

    private func claim(_ paths: [String]) -> Bool {
        guard busy.isDisjoint(with: paths) else { return false }
        busy.formUnion(paths)
        return true
    }

    private func release(_ paths: [String]) { busy.subtract(paths) }
}
