import CloudModel
import EtcdClient
import LaunchModel
import Logging
import PoolPlanning
import Scheduler
import Voters

/// Turns the planner's writes into transactions that compare the leadership, and logs what they have changed.
struct PoolWriter {
    let leading: Leading
    /// The records on which the writes were decided.
    let records: CloudView
    let logger: Logger

    /// Commits a write in as many transactions as it needs, and stops at the first that is overtaken.
    func commit(_ write: PoolWrite, isolation: isolated (any Actor)? = #isolation, committed: (Int64) -> Void)
        async throws
    {
        let statusKey = CloudKeys.status(write.pool)
        var statusRevision = records.revisions[statusKey] ?? 0
        var rest = write.edits[...]
        repeat {
            var operations: [Transaction.Operation] = [
                write.status.map { .put(statusKey, records.rewritten(statusKey, as: $0)) } ?? .delete(.key(statusKey))
            ]
            var compares = [
                leading.condition, unchanged(CloudKeys.pool(write.pool)),
                .modRevision(.key(statusKey), .equal, statusRevision),
            ]
            var edits: [PoolWrite.Edit] = []
            while operations.count < Step.maximumOperations, let edit = rest.popFirst() {
                edits.append(edit)
                operations += self.operations(for: edit, in: write.pool)
                compares.append(unchanged(CloudKeys.machine(edit.name)))
            }
            let result = try await leading.client.commit(.if(compares).then(operations), timeout: .seconds(5))
            guard result.succeeded else { return }
            if statusRevision == records.revisions[statusKey] ?? 0 { log(write.status, of: write.pool) }
            statusRevision = result.header.revision
            committed(statusRevision)
            for edit in edits { log(edit) }
        } while !rest.isEmpty
    }

    func dropOrders(_ names: [String]) async throws {
        for name in names {
            let key = CloudKeys.order(name)
            _ = try await leading.client.commit(
                .if(leading.condition, unchanged(key), .isAbsent(CloudKeys.machine(name))).then(.delete(.key(key))))
        }
    }

    private func unchanged(_ key: String) -> Transaction.Compare {
        .modRevision(.key(key), .equal, records.revisions[key] ?? 0)
    }

    private func operations(for edit: PoolWrite.Edit, in pool: String) -> [Transaction.Operation] {
        let name = edit.name
        var puts: [Transaction.Operation] = []
        var deletes: [KeyRange] = edit.dropsOrder ? [.key(CloudKeys.order(name))] : []
        if let machine = edit.new {
            let key = CloudKeys.machine(name)
            puts.append(.put(key, records.rewritten(key, as: machine)))
        } else {
            // The reports of completed jobs stay, or those jobs would run again.
            deletes += [CloudKeys.machine(name), Keys.node(name), RepairRecords.demotionKey(of: name)].map { .key($0) }
            deletes += [Keys.volumes(name), Keys.kept(name), Keys.deletions(name)].map { .prefix($0) }
        }
        if edit.beginsDrain {
            var drain = Drain(since: .now, by: "pool \(pool)")
            drain.withData = edit.new?.isHandingOver
            puts.append(.put(Keys.drain(name), drain.json))
        }
        if edit.endsDrain || edit.new == nil {
            deletes += [.key(Keys.drain(name)), .key(RepairRecords.retirementKey(of: name))]
        }
        return puts + deletes.map { .delete($0) }
    }

    private func log(_ edit: PoolWrite.Edit) {
        guard let machine = edit.new ?? edit.old else { return }
        var metadata: Logger.Metadata = ["machine": "\(edit.name)", "pool": "\(machine.pool)"]
        metadata["id"] = machine.id.map { "\($0)" }
        guard edit.new != nil else { return logger.info("a machine is gone", metadata: metadata) }
        // The pool's status reports a refusal.
        if let failure = machine.failure, edit.old?.failure == nil, failure.kind != .refused {
            var details = metadata
            details["console"] = failure.console.map { "\($0.joined(separator: " | "))" }
            logger.warning("\(failure)", metadata: details)
        }
        if let reason = machine.reason, reason.kind != edit.old?.reason?.kind {
            logger.warning("\(edit.name) is not as wanted: \(reason)", metadata: metadata)
        }
        guard machine.state != edit.old?.state else { return }
        metadata["reason"] = "\(machine.leaving?.sentence ?? machine.purpose.description)"
        logger.info("a machine is \(machine.state.rawValue)", metadata: metadata)
    }

    private func log(_ status: PoolStatus?, of name: String) {
        guard let pool = records.pools[name], let reason = status?.reason(of: pool) else { return }
        let before = records.statuses[name]?.reason(of: pool)
        guard reason.kind != before?.kind || reason.error?.kind != before?.error?.kind else { return }
        logger.warning("\(reason)", metadata: ["pool": "\(name)"])
    }
}
