import GRPC
import Replica

/// Removes compacted records, first from the history and then from the files.
extension ApplyDriver {
    /// The number of records that one turn removes. They take about a millisecond, so other work waits no longer.
    private static let recordsPerTurn = 500

    /// Removes some compacted records. After the last of them, rewrites the files if a large share was removed.
    func removeCompacted() throws {
        guard machine.store.isCompacting else { return }
        let start = monotonicNanoseconds()
        let bytesBefore = machine.store.storedBytes
        machine.compactStep(budget: ApplyDriver.recordsPerTurn)
        let state = machine.store.history
        state.countRemoved(bytes: bytesBefore - machine.store.storedBytes)
        try commit()
        metrics.store.recordRemoval(from: start, to: monotonicNanoseconds(), isLast: !machine.store.isCompacting)
        // A client that waits for the removal may ask for the size right afterwards.
        if !machine.store.isCompacting { measureSize() }
        guard !machine.store.isCompacting, state.gainsByRewriting else { return }
        state.compactionStarted()
        readers.runApart { [files = state.files, logger, inUse = machine.store.storedBytes] in
            do { try files.compact(all: false, inUse: inUse) } catch { logger.warning("\(error)") }
        }
    }

    /// Rewrites all files in the background, and then answers the call with the outcome.
    func defragment(for item: ReadItem, from origin: ReadBatch.Origin) {
        guard case .loop(let loop) = origin else { return }
        answer(item, .underWay, to: origin)
        let files = machine.store.history.files
        let revision = machine.store.revision
        let inUse = machine.store.storedBytes
        readers.runApart { [outlet, metrics, board, quota, logger] in
            metrics.isDefragmenting.store(true, ordering: .relaxed)
            let start = monotonicNanoseconds()
            var body = LoopAnswer.Body.defragmented
            do {
                try files.compact(all: true, inUse: inUse)
            } catch {
                logger.warning("\(error)")
                body = .failed(GRPCStatus(.unknown, "\(error)"))
            }
            metrics.defragmentations.observe(nanoseconds: monotonicNanoseconds() - start)
            metrics.isDefragmenting.store(false, ordering: .relaxed)
            let size = Int64(files.size)
            quota.update(used: size)
            board.update { status in
                status.databaseBytes = size
                status.databaseBytesInUse = min(status.databaseBytesInUse, size)
            }
            let answer = LoopAnswer(call: item.call, body: body, revision: revision)
            outlet.deliver(LoopBatch(answers: [answer]), toLoop: loop)
        }
    }
}
