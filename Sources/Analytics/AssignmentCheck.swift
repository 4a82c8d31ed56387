import AdmissionReader
import EtcdClient
import LaunchModel
import Scheduler

/// Checks that a node of a secure cluster has had the runs whose lines and samples it sends. A worker could otherwise
/// put its own lines into the log of any organisation.
struct AssignmentCheck {
    private struct Run: Hashable {
        var instance: InstanceID
        var token: Int64
    }

    private static let mostRuns = 4_096
    private let node: String
    private let store: EtcdClient
    private var verdicts: [Run: Bool] = [:]
    private var isSecure = false
    private var foundOpenAt: ContinuousClock.Instant?

    init(node: String, store: EtcdClient) {
        self.node = node
        self.store = store
    }

    /// Returns whether the node was assigned this run, so that its lines and samples can be trusted. In an open cluster it
    /// is always true.
    mutating func accepts(_ instance: InstanceID, token: Int64) async throws -> Bool {
        let run = Run(instance: instance, token: token)
        if let verdict = verdicts[run] { return verdict }
        guard try await checkSecure() else { return true }
        let verdict = try await hasOrHad(run) ? true : wasAssignedThen(run)
        if verdicts.count >= Self.mostRuns { verdicts = [:] }
        verdicts[run] = verdict
        return verdict
    }

    /// Returns whether the cluster is secure. A secure cluster never becomes open, so true is cached for good, and false for
    /// a minute.
    private mutating func checkSecure() async throws -> Bool {
        if isSecure || foundOpenAt.map({ $0.duration(to: .now) < .seconds(60) }) == true { return isSecure }
        do { isSecure = try await store.admissions().isEnforced } catch _ where foundOpenAt != nil {
            // An open cluster's lines are collected also while the store is unreachable.
        }
        foundOpenAt = .now
        return isSecure
    }

    private func hasOrHad(_ run: Run) async throws -> Bool {
        var keysOnly = GetOptions()
        keysOnly.keysOnly = true
        let read = try await store.commit(
            Transaction().then(
                .get(.key(Keys.assignment(node, run.instance)), options: keysOnly),
                .get(.key(FormerAssignment.ID(run.instance, on: node).key))), mayRepeat: true)
        let former = read.get(1)?.first.flatMap { try? FormerAssignment(json: $0.value).token }
        // Require the exact token. An earlier token may belong to another launch, which this node never ran.
        return read.get(0)?.first?.createRevision == run.token || former == run.token
    }

    /// Reads the assignment at the revision of the run's token. `hasOrHad` is not enough, because a `FormerAssignment` has
    /// only the last token and is deleted with its assembly.
    private func wasAssignedThen(_ run: Run) async throws -> Bool {
        var then = GetOptions()
        then.keysOnly = true
        then.revision = max(1, run.token)
        do {
            return try await store.get(.key(Keys.assignment(node, run.instance)), options: then).first != nil
        } catch let error as EtcdError where error.reason == .compacted || error.reason == .futureRevision {
            return false
        }
    }
}
