import Glibc

/// Lists the living descendants of a process. A process that starts during the search may be missing.
package func livingDescendants(of root: pid_t) -> [pid_t] {
    var children = Dictionary(grouping: (try? ProcessStat.all()) ?? [], by: \.parent)
    var found: [pid_t] = []
    var parents = [root]
    while let parent = parents.popLast() {
        // Reused pids could form a ring, so each parent is visited once.
        for child in children.removeValue(forKey: parent) ?? [] {
            parents.append(child.pid)
            if !child.isZombie { found.append(child.pid) }
        }
    }
    return found
}

extension RunDirectory {
    /// The pid of the guard, which is an ancestor of all the run's processes; nil if the guard is not alive.
    package var guardPID: pid_t? {
        guard let identity = try? guardIdentity(), identity.isAlive else { return nil }
        return identity.pid
    }
}
