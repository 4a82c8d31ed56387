import LaunchModel

/// A runtime or service that can get ready for a run while the instance's earlier run is still alive.
package protocol Preflighting: Sendable {
    /// Fetches and checks what a run of the component needs from this node. It must leave the instance's directory,
    /// ports and runs alone, and end soon when its task is cancelled. The run's own preparation follows all the same.
    func preflight(_ component: ComponentSpecification, progress: @escaping PreparedRun.Progress)
        async throws(Preflight.Failure)
}
