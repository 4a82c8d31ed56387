import LaunchModel
import LocalNode

/// A service of the agent that isolates trial copies. A node without one runs none.
protocol CopyIsolating {
    /// Refuses a component that it cannot isolate.
    func check(_ component: ComponentSpecification) throws(AgentError)
}

extension TrialIsolation: CopyIsolating {}
