import AdmissionReader
import EtcdClient
import Feedback
import LaunchModel
import Scheduler

/// Checks the records that the workers of a secure cluster write, as the engine does.
extension Inventory {
    /// Returns the inventory without the claims of workers to labels or instances that they were not given.
    ///
    /// Such a volume or directory stays listed as foreign, because after a restore of the store it may hold real data.
    ///
    /// - Parameter tokens: those of the assignments, if the inventory lacks them.
    package func checked(by admissions: Admissions, tokens: [Slot: Int64] = [:]) -> Inventory {
        var checked = self
        checked.admissions = admissions
        guard admissions.isEnforced else { return checked }
        func counts(_ key: String, about instance: InstanceID, on node: String) -> Bool {
            let slot = Slot(instance: instance, node: node)
            let token = tokens[slot] ?? assignments[slot]?.createRevision ?? formerAssignments[slot]?.token
            return admissions.tokenLimit(on: node, created: createRevisions[key] ?? .max, assigned: token) != nil
        }
        // Usually all records count as they are, and the tables are not copied.
        for (name, stored) in nodes {
            let record = admissions.checked(stored.value, of: name)
            if record != stored.value { checked.nodes[name]?.value = record }
        }
        for slot in reports.keys
        where !counts(Keys.report(slot.node, slot.instance), about: slot.instance, on: slot.node) {
            checked.reports[slot] = nil
        }
        for (node, records) in volumes {
            for (id, record) in records {
                let user = record.voucher(for: id, in: specifications[id.instance.assembly]?.value)
                if !counts(Keys.volume(node, id), about: user, on: node) {
                    checked.foreignKeys.insert(Keys.volume(node, id))
                }
            }
        }
        for (node, directories) in kept {
            for id in directories.keys where !counts(Keys.kept(node, id), about: id.instance, on: node) {
                checked.foreignKeys.insert(Keys.kept(node, id))
                // Clearing `until` keeps log readers from asking the node for this directory's logs.
                checked.kept[node]?[id]?.until = nil
            }
        }
        return checked
    }

    /// Returns a recording without a worker's figures of instances that it has never had.
    ///
    /// The inventory must be a checked one with all assignments.
    package func checked(_ recording: Recording) -> Recording {
        var checked = recording
        for (node, frames) in recording.frames where !admissions.isTrusted(node) {
            func counts(_ subject: String) -> Bool {
                guard let instance = InstanceID(subject) else { return subject == Sample.node }
                let slot = Slot(instance: instance, node: node)
                return assignments[slot] != nil || formerAssignments[slot] != nil
            }
            checked.frames[node] = frames.map { frame in
                var frame = frame
                frame.samples = frame.samples.filter { counts($0.key) }
                return frame
            }
        }
        return checked
    }
}

extension LaunchStore {
    /// Checks an inventory that has records of nodes or rules. An open cluster costs one small read for it.
    func checked(_ inventory: Inventory, readFrom ranges: [KeyRange]) async throws -> Inventory {
        func hasRead(_ prefix: String) -> Bool { ranges.contains { $0.key.starts(with: prefix.utf8) } }
        let isOfNodes = [Keys.nodes, Keys.reports, Keys.volumes, Keys.kept].contains(where: hasRead)
        guard isOfNodes || hasRead(Keys.organisations) else { return inventory }
        let admissions = try await client.admissions(withRoles: isOfNodes)
        guard admissions.isEnforced, !inventory.createRevisions.isEmpty else {
            return inventory.checked(by: admissions)
        }
        // It is safe to read these later than the inventory. One transaction replaces an assignment by its
        // `FormerAssignment`, so this read finds one or the other.
        var keysOnly = GetOptions()
        keysOnly.keysOnly = true
        let read = try await client.commit(
            Transaction().then(.get(.prefix(Keys.agents), options: keysOnly), .get(.prefix(Keys.formerAssignments))))
        var tokens: [Slot: Int64] = [:]
        for kv in read.get(0)?.kvs ?? [] {
            guard case .assignment(let node, let instance) = StoreKey(key: kv.key) else { continue }
            tokens[Slot(instance: instance, node: node)] = kv.createRevision
        }
        var inventory = inventory
        inventory.add(read.get(1)?.kvs ?? [])
        return inventory.checked(by: admissions, tokens: tokens)
    }
}
