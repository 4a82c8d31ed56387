/// An upgrade or a round of reboots, which the engine takes through the nodes one at a time. A cluster has one such
/// record. It stays after its end, and so states the packages that the cluster runs.
package struct RollingMaintenance: Record {
    package enum State: String, Codable, Sendable, CaseIterable { case running, done, failed, cancelled }

    /// The work on one node.
    package struct Step: Record {
        package enum Phase: String, Codable, Sendable, CaseIterable {
            /// Its instances move away before a reboot.
            case draining
            /// The node has its order.
            case working
            /// The node has answered, and the cluster must become healthy again.
            case settling
        }

        package var node: String
        package var job: MaintenanceOrder.Job
        package var phase: Phase
        /// The generations of the assemblies that ran there. Each must run afterwards, unless somebody has changed it.
        package var awaited: [String: Int]
        /// This step has drained the node, and ends that drain.
        package var hasDrained = false

        package init(node: String, job: MaintenanceOrder.Job, phase: Phase, awaited: [String: Int]) {
            self.node = node
            self.job = job
            self.phase = phase
            self.awaited = awaited
        }
    }

    package var id: String
    package var since: Timestamp
    package var by: String?
    /// The packages to install; nil for a round of reboots.
    package var packages: PackageSet?
    package var mayRaiseFormats = false
    /// The nodes that are still to be rebooted.
    package var reboots: [String] = []
    /// The packages of the last upgrade that was completed.
    package var stated: PackageSet?
    /// The person wants it to end after the present step.
    package var isCancelled = false

    // The engine writes the remaining fields.
    package var state = State.running
    package var isPrepared = false
    /// It only brings up nodes with an older build than the stated one.
    package var isCatchingUp = false
    package var step: Step?
    /// The number of orders so far.
    package var orders = 0
    /// The voters that do not answer, while the next step waits for them.
    package var missingVoters: [String] = []
    package var failure: MaintenanceFailure?

    package init(id: String, since: Timestamp, by: String?) {
        self.id = id
        self.since = since
        self.by = by
    }

    /// The order that the step's node has now.
    package var order: MaintenanceOrder? {
        guard let step, step.phase == .working else { return nil }
        return MaintenanceOrder(
            id: "\(id)-\(orders)", job: step.job, packages: packages, mayRaiseFormats: mayRaiseFormats)
    }

    /// A sentence about the progress, for people.
    package var sentence: String {
        let subject = packages.map { "the upgrade to \($0.version)" } ?? "the round of reboots"
        switch state {
        case .done: return "\(subject) is done" + (orders == 0 ? "; no machine needed it" : "")
        case .cancelled: return "\(subject) is cancelled"
        case .failed: return "\(subject) has stopped: \(failure?.sentence ?? "")"
        case .running: break
        }
        guard let step else {
            return missingVoters.isEmpty
                ? "\(subject) is under way" : "waiting for the voters \(missingVoters.joined(separator: ", "))"
        }
        return switch (step.phase, step.job) {
        case (.draining, _): "draining \(step.node)"
        case (.settling, _): "waiting until the store and the applications are well again after \(step.node)"
        case (_, .prepare): "checking the packages and backing up on \(step.node)"
        case (_, .agent): "upgrading gulpd on \(step.node)"
        case (_, .services): "upgrading the services on \(step.node)"
        case (_, .undo): "putting \(step.node) back"
        case (_, .reboot): "rebooting \(step.node)"
        }
    }
}
