import AgentAPI
import AgentClient
import Certificates
import LaunchModel

/// The table of who may call what on an agent's port in a secure cluster.
///
/// Root may call everything: a machine that was admitted as a voter, its admin, a person with the role root, and this
/// machine itself. A method or page without a row is for root alone.
enum AgentAccess {
    enum Caller: Hashable {
        case anybody
        case program(Identity.Program)
        /// The holder of any person's certificate, such as a Prometheus.
        case anyPerson
        case anyWorker
        /// A worker, for the bundles of its own assignments and preflights.
        case workerForItsBundle
        /// A component that runs on this node, for its own assembly.
        case componentForItsAssembly
        /// The engine, for an instance of a trial copy. It runs a drill's command there.
        case engineForCopy
    }

    /// A fact that the store or the node's runs must confirm.
    enum Condition: Hashable, Sendable {
        case isRoot(user: String)
        case needs(node: String, digest: String)
        case isRunning(Identity)
    }

    enum Verdict: Equatable {
        case allowed
        case refused
        case allowedIf(Condition)
    }

    static let methods: [String: Set<Caller>] = [
        AgentMethod.logs: [.program(.gateway), .program(.analytics)],
        AgentMethod.collect: [.program(.analytics)],
        AgentMethod.feedback: [.program(.engine), .program(.gateway), .program(.analytics), .componentForItsAssembly],
        // The engine carries out deployments, so it sends files, looks images up, orders builds and tests network paths.
        BundleTransfer.Method.read.rawValue: [.program(.gateway), .program(.engine), .workerForItsBundle],
        BundleTransfer.Method.write.rawValue: [.program(.gateway), .program(.engine)],
        BundleTransfer.Method.verify.rawValue: [.program(.gateway), .program(.engine), .workerForItsBundle],
        BundleTransfer.Method.keep.rawValue: [.anyWorker],
        ImageLookup.method: [.program(.gateway), .program(.engine)],
        StoreTask.method: [.program(.gateway)],
        RequestLog.method: [.program(.gateway)],
        NodeCheck.method: [.program(.gateway), .program(.engine)],
        // The engine orders the moves of a drain with data.
        VolumeLink.Method.control.rawValue: [.program(.gateway), .program(.engine)],
        // The service checks that a move or an assignment allows the call.
        VolumeLink.Method.share.rawValue: [.anyWorker],
        BuildOrder.method: [.program(.gateway), .program(.engine)],
        GitCall.method: [.program(.gateway), .program(.engine)],
        CommandMethod.start: [.program(.gateway), .engineForCopy],
        CommandMethod.input: [.program(.gateway)],
    ]

    /// By the first part of the path.
    static let pages: [Substring: Set<Caller>] = [
        "health": [.anybody],
        "metrics": [.program(.engine), .program(.gateway), .program(.analytics), .anyPerson],
        "logs": [.program(.gateway), .program(.analytics)],
        "events": [.program(.gateway)],
    ]

    /// - Parameter request: returns the call's first message.
    static func judge(_ caller: Identity?, calling method: String, on own: Machine, request: () -> [UInt8]) -> Verdict {
        let row = methods[method] ?? []
        switch caller {
        case .machine(let machine) where machine.role == .worker && machine != own && row.contains(.workerForItsBundle):
            return digest(in: request(), of: method).map { .allowedIf(.needs(node: machine.name, digest: $0)) }
                ?? .refused
        case .component(let instance, _, _) where row.contains(.componentForItsAssembly):
            guard let caller, asksOnly(forAssemblyOf: instance, request()) else { return .refused }
            return .allowedIf(.isRunning(caller))
        case .program(.engine, _) where row.contains(.engineForCopy):
            let order = try? CommandOrder(json: request())
            return order?.instance.trial == nil ? .refused : .allowed
        default: return judge(caller, by: row, on: own)
        }
    }

    static func judge(_ caller: Identity?, getting target: String, on own: Machine) -> Verdict {
        let name = target.dropFirst().prefix { $0 != "/" && $0 != "?" }
        return judge(caller, by: pages[name] ?? [], on: own)
    }

    private static func judge(_ caller: Identity?, by row: Set<Caller>, on own: Machine) -> Verdict {
        if row.contains(.anybody) { return .allowed }
        switch caller {
        case .machine(let machine):
            return machine.role == .voter || machine == own || row.contains(.anyWorker) ? .allowed : .refused
        case .program(let program, _): return program == .admin || row.contains(.program(program)) ? .allowed : .refused
        case .person(let name, _): return row.contains(.anyPerson) ? .allowed : .allowedIf(.isRoot(user: name))
        case .component, nil: return .refused
        }
    }

    /// Returns the one bundle that a request is about.
    private static func digest(in request: [UInt8], of method: String) -> String? {
        guard method == BundleTransfer.Method.verify.rawValue else {
            return try? Megam_FileChunk(serializedBytes: request).digest
        }
        let digests = (try? Megam_Digests(serializedBytes: request).digests) ?? []
        return digests.count == 1 ? digests.first : nil
    }

    private static func asksOnly(forAssemblyOf instance: String, _ request: [UInt8]) -> Bool {
        // A request without subjects asks for all of them.
        guard let assembly = InstanceID(instance)?.assembly,
            let subjects = try? Megam_FeedbackRequest(serializedBytes: request).subjects, !subjects.isEmpty
        else { return false }
        return subjects.allSatisfy { $0.utf8.prefix { $0 != UInt8(ascii: ".") }.elementsEqual(assembly.utf8) }
    }
}
