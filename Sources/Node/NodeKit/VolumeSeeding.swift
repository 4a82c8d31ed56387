import AgentCore

/// A part that fills volumes from a backup, an import or another node.
package protocol VolumeSeeding: Sendable {
    /// Gives volumes the content that their assignment names, unless they have it. No run of the instance is alive.
    ///
    /// - Parameter owner: the user of the run.
    func seed(_ order: Preparation, owner: ComponentUser?, progress: PreparedRun.Progress) async throws
}
