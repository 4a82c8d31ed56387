/// HAProxy's processes, as its master answers `show proc`.
package struct Processes: Hashable, Sendable {
    package let master: Int32
    /// How often the master has tried to reload.
    package let reloads: Int
    /// The process that takes new connections.
    package let worker: Int32
    /// The workers from before a reload that still have connections.
    package let oldWorkers: [Int32]

    /// Returns nil unless the answer lists a master and a worker.
    package init?(answer: String) {
        var found: (master: Int32?, reloads: Int?, worker: Int32?, old: [Int32]) = (nil, nil, nil, [])
        var isOld = false
        for line in answer.split(separator: "\n") {
            let words = line.split(separator: " ")
            if line.hasPrefix("#") { isOld = words.contains("old") }
            guard words.count >= 3, let pid = Int32(words[0]), pid > 1 else { continue }
            switch words[1] {
            case "master": (found.master, found.reloads) = (pid, Int(words[2]))
            case "worker" where isOld: found.old.append(pid)
            case "worker": found.worker = pid
            default: break
            }
        }
        guard let master = found.master, let reloads = found.reloads, let worker = found.worker else { return nil }
        (self.master, self.reloads, self.worker, oldWorkers) = (master, reloads, worker, found.old)
    }
}
