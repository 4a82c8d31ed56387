import GRPC

/// An extension of the agent. Every requirement has a default that does nothing.
package protocol AgentService: Sendable {
    /// Does slow work before a run, while no other run of the instance lives. A plain process, which has no
    /// `ComponentSpecification.newerField`, skips this step.
    ///
    /// It must end soon when its task is cancelled, and cope with the remains of a call that a kill has cut off. An
    /// error's description goes into the report, and the agent tries again after a pause.
    func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws

    /// Adds to every run just before it is created. It must be quick, because other runs wait.
    func amend(_ run: inout PreparedRun) throws(AgentError)

    /// Works in the background until the task is cancelled. It may return earlier.
    func run() async

    /// The gRPC methods that it serves on the agent's port.
    var methods: [RPCMethod] { get }

    /// The start of the HTTP paths that it serves there, such as `/files/`.
    var httpPrefix: String? { get }

    /// Makes the handler of one event loop's calls. `call.method - firstMethod` is an index into ``methods``.
    func makeService(firstMethod: Int) -> (any RPCLoopService)?
}

extension AgentService {
    package func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws {}
    package func amend(_ run: inout PreparedRun) throws(AgentError) {}
    package func run() async {}
    package var methods: [RPCMethod] { [] }
    package var httpPrefix: String? { nil }
    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { nil }
}
