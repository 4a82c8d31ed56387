import EtcdClient
import LaunchModel
import Logging
import Operations
import Scheduler

/// The work on volumes that people have ordered, and that is due now.
enum VolumeWork: Hashable {
    /// A drain with data moves an instance. The order may wait for a machine.
    case move(InstanceID)
    /// An order has waited for a node, and one may fit now.
    case resume(InstanceID, MoveOrder.Deferral)
    /// A drain with data deletes a volume whose instance runs on a copy of it.
    case delete(VolumeRecord.ID, on: String)
    /// The restore or import with this id has failed. Its instance was healthy before, so it returns to its former data.
    case returnToData(InstanceID, after: String)

    static func due(in view: ClusterView) -> [VolumeWork] {
        var due: [VolumeWork] = []
        var copying: Set<String> = []
        var waiting: [String: InstanceID] = [:]
        for (name, assembly) in view.assemblies where assembly.wanted?.value?.state != .destroyed {
            // A drain ends a trial, so its copies never move.
            guard TrialID(ofAssembly: name) == nil else { continue }
            let orders = assembly.wanted?.value?.moves ?? [:]
            guard !orders.isEmpty || !view.drainsWithData.isEmpty else { continue }
            copying.formUnion(assembly.nodesBeingCopied)
            for case let request? in assembly.requests.values.map(\.value) where request.failureToUndo != nil {
                guard let instance = request.instance, let id = request.seedID, orders["\(instance)"]?.seed?.id == id
                else { continue }
                due.append(.returnToData(instance, after: id))
            }
            let assignedInstances = assembly.assignments.keys.flatMap(assembly.assignedInstances)
            for assigned in assignedInstances where assigned.component.hasVolumes && !assigned.hasEnded {
                copying.formUnion(assigned.assignment.seed?.sources.compactMap(\.node) ?? [])
                let order = orders["\(assigned.instance)"].flatMap { $0.token == assigned.token ? $0 : nil }
                if let deferral = order?.deferral {
                    due.append(.resume(assigned.instance, deferral))
                } else if order?.seed != nil {
                    copying.insert(assigned.node)
                } else if assigned.assignment.run, view.drainsWithData.contains(assigned.node),
                    view.alive[assigned.node] != nil
                {
                    waiting[assigned.node] = min(assigned.instance, waiting[assigned.node] ?? assigned.instance)
                }
            }
            due += originals(of: assembly, assignedInstances, drained: view.drainsWithData)
        }
        // An instance is down during its copy, so those of one node take turns.
        return due + waiting.filter { !copying.contains($0.key) }.map { .move($0.value) }
    }

    private static func originals(
        of assembly: AssemblyView, _ assignedInstances: [AssignedInstance], drained: Set<String>
    ) -> [VolumeWork] {
        var due: [VolumeWork] = []
        for (id, places) in assembly.volumes {
            let users = assignedInstances.filter { $0.component.volumeIDs(of: $0.instance).contains(id) }
            for (node, copy) in places {
                guard let original = copy.value?.copyOf, drained.contains(original.node), copy.value?.isMissing != true,
                    places[original.node]?.value?.token == original.token, !users.isEmpty,
                    users.allSatisfy({ $0.node == node && ($0.isUp || $0.isCompleted) })
                else { continue }
                due.append(.delete(id, on: original.node))
            }
        }
        return due
    }
}

/// Gives the orders of ``VolumeWork``, as a person would.
struct VolumeController {
    /// An attempt reads the whole cluster, and its effect needs time to show.
    private static let pause = Duration.seconds(4)

    private let store: LaunchStore
    private let logger: Logger
    private var tried: [VolumeWork: (at: ContinuousClock.Instant, error: (any Error)?)] = [:]

    init(client: EtcdClient, logger: Logger) {
        store = LaunchStore(client: client, caller: "the engine")
        self.logger = logger
    }

    /// Returns whether any work is left.
    ///
    /// - Throws: the failure of an order that is still due. A refusal, as for lack of a node, only means waiting.
    mutating func work(on view: ClusterView) async throws -> Bool {
        let due = Set(VolumeWork.due(in: view))
        tried = tried.filter { due.contains($0.key) }
        for carriage in due where tried[carriage].map({ .now - $0.at >= Self.pause }) != false {
            var failure: (any Error)?
            do { try await perform(carriage) } catch { failure = error }
            if let refusal = Self.refusal(failure), refusal != Self.refusal(tried[carriage]?.error) {
                logger.warning("volumes cannot follow yet; trying again", metadata: ["reason": "\(refusal)"])
            }
            tried[carriage] = (.now, failure)
        }
        for attempt in tried.values {
            if let error = attempt.error, Self.refusal(error) == nil { throw error }
        }
        return !due.isEmpty
    }

    private static func refusal(_ error: (any Error)?) -> OperationError? {
        (error as? OperationError).flatMap { $0.kind == .unreachable || $0.kind == .tooLarge ? nil : $0 }
    }

    private func perform(_ carriage: VolumeWork) async throws {
        switch carriage {
        case .move(let instance): _ = try await store.moveWithData(instance, to: nil, mayWait: true)
        case .resume(let instance, let deferral) where deferral.restores:
            _ = try await store.restore(instance, from: deferral.upTo, to: nil, mayWait: false)
        case .resume(let instance, _): _ = try await store.moveWithData(instance, to: nil, mayWait: false)
        case .returnToData(let instance, let order): try await store.returnToData(instance, after: order)
        case .delete(let volume, let node):
            _ = try await store.deleteData(["\(volume)"], on: node)
            logger.info(
                "deleting the original of a moved volume", metadata: ["volume": "\(volume)", "node": "\(node)"])
        }
    }
}
