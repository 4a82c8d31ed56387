import AgentCore
import LaunchModel
import LocalNode

/// Chooses the runtime of a run.
struct Runtimes: Sendable {
    let process: any Runtime
    var others: [any Runtime] = []

    var all: [any Runtime] { others + [process] }

    /// Returns the runtime for a new run.
    func of(_ kind: ComponentSpecification.Kind) throws(AgentError) -> any Runtime {
        guard let runtime = all.first(where: { $0.kind == kind }) else {
            throw AgentError("this node cannot run a component of the kind \(kind.rawValue)")
        }
        return runtime
    }

    /// Returns the runtime that has created a run. The assignment cannot tell, because an update may change the kind.
    func of(_ key: RunKey) -> any Runtime { others.first { $0.owns(key) } ?? process }
}
