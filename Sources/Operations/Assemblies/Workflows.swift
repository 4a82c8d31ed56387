import EtcdClient
import Foundation
import LaunchModel
import SecretRedaction
import TOSCALifecycle
import TOSCAModel
import Waiting

/// Starts, reads and cancels the runs of a template's workflows. The hosts' runners do the work.
extension LaunchStore {
    /// The records of an assembly's last run, as of one revision of the store.
    private struct LastRun {
        var assembly: Assembly
        var order: WorkflowOrder?
        var progress: [WorkflowProgress] = []
        var hosts: [HostRecord] = []
        var orderRevision: Int64 = 0

        var run: WorkflowRun? { order.map { WorkflowRun($0, progress, among: hosts, isStopped: !isWanted) } }
        var isWanted: Bool { (assembly.wanted?.state ?? .running) == .running }

        /// Whether the assembly runs, although a runner that workflows use has not said that it is ready.
        var isBehind: Bool {
            let ready = Set(hosts.filter(\.isReady).map(\.instance))
            let used = Set(assembly.specification.components.filter { $0.runsWorkflows == true }.map(\.name))
            return assembly.record?.state == .running
                && assembly.steered.instances.contains { used.contains($0.component) && !ready.contains($0) }
        }

        /// Holds if neither the assembly nor its order has changed.
        var unchanged: Transaction {
            .if(
                .modRevision(.key(LifecycleLayout.order(assembly.name)), .equal, orderRevision),
                .modRevision(.key(Keys.specification(assembly.name)), .equal, assembly.stored.modRevision))
        }
    }

    private static let mostInputBytes = 64 << 10

    /// Lists an assembly's workflows, with the last run of any of them.
    public func workflows(of name: String) async throws -> WorkflowList {
        let last = try await lastRun(of: name)
        let all = last.assembly.specification.decodedWorkflows.sorted { $0.key < $1.key }
        return WorkflowList(name: name, workflows: all.map { WorkflowList.Entry($0.key, $0.value) }, run: last.run)
    }

    /// Orders a run. It replaces the record of the last one, which must have ended.
    public func runWorkflow(_ title: String, of name: String, inputs: [String: String]) async throws -> WorkflowRun {
        var last = try await lastRun(of: name)
        // A runner's record may reach the store just after its agent has reported it as running.
        if last.isBehind {
            try await poll(every: .milliseconds(200), atMost: .seconds(5), pausingFirst: true) {
                last = try await lastRun(of: name)
                return !last.isBehind
            }
        }
        let workflow = try last.assembly.specification.requireWorkflow(title)
        if let refusal = workflow.refusal {
            throw OperationError(.refused, "the workflow \(title) cannot run: \(refusal)")
        }
        var order = WorkflowOrder(
            id: UUID().uuidString, number: min(last.order?.number ?? 0, .max - 1) + 1, launch: last.assembly.launch,
            workflow: title, body: workflow.body, time: .now)
        (order.by, order.verified) = (caller, verified)
        try supply(inputs, of: workflow, to: &order)
        if let run = last.run, run.state == .running {
            throw OperationError(
                .refused,
                "the workflow \(run.workflow) is running; wait for it, or end it by megam workflow \(name) \(run.workflow) --cancel"
            )
        }
        order.participants = try participants(in: workflow, last)
        let result = try await client.commit(
            last.unchanged.then(
                .delete(.prefix(LifecycleLayout.progress(name))), .put(LifecycleLayout.order(name), order.json)))
        guard result.succeeded else { throw Self.changedMeanwhile(name) }
        return WorkflowRun(order, [], among: last.hosts, isStopped: false)
    }

    /// Lets no further task of a run begin. Scripts that have begun run to their end.
    public func cancelWorkflow(_ title: String, of name: String) async throws -> WorkflowRun {
        var last = try await lastRun(of: name)
        guard var order = last.order, order.workflow == title, let run = last.run, run.state == .running else {
            _ = try last.assembly.specification.requireWorkflow(title)
            throw OperationError(
                .refused, "the workflow \(title) is not running; megam workflow \(name) shows the last run")
        }
        order.isCancelled = true
        let result = try await client.commit(last.unchanged.then(.put(LifecycleLayout.order(name), order.json)))
        guard result.succeeded else { throw Self.changedMeanwhile(name) }
        last.order = order
        return last.run ?? run
    }

    private static func changedMeanwhile(_ name: String) -> OperationError {
        OperationError(.refused, "\(name) was changed meanwhile, and nothing was done; try again")
    }

    private func lastRun(of name: String) async throws -> LastRun {
        var last = LastRun(assembly: try await assembly(name))
        for kv in try await client.get(.prefix(LifecycleLayout.records(name))).kvs {
            if kv.keyText == LifecycleLayout.order(name) { last.orderRevision = kv.modRevision }
            for record in SharedRecord.read(kv.value, launch: last.assembly.launch, containers: []) {
                switch record {
                case .host(let host): last.hosts.append(host)
                case .order(let order): last.order = order
                case .progress(let progress): last.progress.append(progress)
                }
            }
        }
        return last
    }

    private func supply(_ given: [String: String], of workflow: Workflow, to order: inout WorkflowOrder) throws {
        guard given.values.reduce(0, { $0 + $1.utf8.count }) <= Self.mostInputBytes else {
            throw OperationError(.invalid, "the inputs of a workflow hold at most 64 KiB; keep large data in a file")
        }
        let names = workflow.inputs.map(\.name)
        if let unknown = Set(given.keys).subtracting(names).min() {
            let error = OperationError.missing(
                "the workflow \(order.workflow) has no input", unknown, among: names,
                otherwise: "it has \(names.isEmpty ? "none" : names.joined(separator: ", "))")
            throw OperationError(.invalid, error.description)
        }
        var declared: [String: Bool] = [:]
        for input in workflow.inputs {
            declared[input.name] = input.isSecret
            do { order.inputs[input.name] = try given[input.name].map(input.read) ?? input.value } catch {
                throw OperationError(.invalid, "\(error)")
            }
            guard input.isRequired, given[input.name] == nil else { continue }
            throw OperationError(
                .invalid, "the workflow \(order.workflow) needs the input \(input.name); give it a value")
        }
        order.secrets = SecretInputs.values(among: order.inputs.mapValues(\.text), declared: declared).sorted()
    }

    /// Returns a ready runner for each instance that the workflow uses, or throws why there is none.
    private func participants(in workflow: Workflow, _ last: LastRun) throws -> [WorkflowOrder.Participant] {
        let name = last.assembly.name
        guard last.isWanted else {
            throw OperationError(.refused, "\(name) is stopped or being destroyed, and a workflow needs it to run")
        }
        guard last.assembly.record?.rollout == nil else {
            throw OperationError(.refused, "an update of \(name) is under way; run the workflow after it")
        }
        // A runner may outlive its replacement's start, so the newest assignment counts.
        let ready = Dictionary(last.hosts.filter(\.isReady).map { ($0.instance, $0) }) { a, b in
            (Int64(a.place) ?? 0) < (Int64(b.place) ?? 0) ? b : a
        }
        let hosts = workflow.body.hosts
        return try last.assembly.steered.instances.filter { hosts.contains($0.component) }.map { instance in
            guard let record = ready[instance], record.attempt != nil else {
                throw OperationError(
                    .refused, "the workflow needs \(instance), which is not running; see megam why \(name)")
            }
            return WorkflowOrder.Participant(record)
        }
    }
}

extension AssemblySpecification {
    var decodedWorkflows: [String: Workflow] {
        (workflows ?? [:]).compactMapValues { try? Workflow(json: Array($0.utf8)) }
    }

    fileprivate func requireWorkflow(_ title: String) throws -> Workflow {
        if let json = workflows?[title] { return try Workflow(json: Array(json.utf8)) }
        let names = (workflows ?? [:]).keys.sorted()
        throw OperationError.missing(
            "\(name) has no workflow", title, among: names,
            otherwise: "it has \(names.isEmpty ? "none" : names.joined(separator: ", "))")
    }
}
