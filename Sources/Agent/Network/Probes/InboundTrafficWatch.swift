import Dispatch
import LaunchModel
import LocalNode
import Synchronization

/// Looks for the callers of an ingress node's ports among the machine's connections, and keeps the ``InboundTrafficLedger``.
final class InboundTrafficWatch: Sendable {
    private struct Note: Record {
        var used: Set<InboundTrafficLedger.Key>
    }

    private let path: String
    private let ledger: Mutex<InboundTrafficLedger>

    init(_ data: DataDirectory) {
        let path = "\(data.path)/used-entrances"
        let note: Note? = (try? readSmallFile(path)).flatMap { try? Note(json: $0) }
        self.path = path
        ledger = Mutex(InboundTrafficLedger(used: note?.used ?? [], at: Timestamp.now.milliseconds))
    }

    /// Returns whether a port that is not open serves callers all the same.
    ///
    /// - Parameter visitors: only these callers count.
    func isServed(_ key: InboundTrafficLedger.Key, visitors: AddressSet) async -> Bool {
        guard !visitors.isEmpty else { return false }
        let now = Timestamp.now.milliseconds
        guard ledger.withLock({ $0.needsLook(at: key, now: now) }) else { return true }
        let listed: [UInt128]? = try? await DispatchQueue.global().result { () -> [UInt128] in
            var callers: [UInt128] = []
            for name in ["tcp", "tcp6"] {
                let table: [UInt8] = (try? readSmallFile("/proc/self/net/\(name)")) ?? []
                callers += KernelTables.callers(of: key.port, in: table)
            }
            return callers
        }
        let hasCaller = (listed ?? []).contains { visitors.contains($0) }
        var isServed = false
        await change { isServed = $0.note(hasCaller: hasCaller, at: key, now: now) }
        return isServed
    }

    func noteOpen(port: Int) async { await change { $0.forget(port: port) } }

    private func change(_ body: (inout InboundTrafficLedger) -> Void) async {
        let changed = ledger.withLock { ledger -> Note? in
            let before = ledger.used
            body(&ledger)
            return ledger.used == before ? nil : Note(used: ledger.used)
        }
        guard let changed else { return }
        // Without the file, the next agent only waits for callers again.
        try? await DispatchQueue.global().result { [path] in try replaceFile(path, changed.json) }
    }
}
