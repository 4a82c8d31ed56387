import AgentCore
import LaunchModel

/// A service that fills volumes from a backup, an import or another node.
package protocol VolumeSeeding: Sendable {
    /// Gives volumes the content that their assignment names, unless they have it. No run of the instance is alive.
    ///
    /// - Parameter owner: the user of the run.
    func seed(_ order: Preparation, owner: ComponentUser?, progress: PreparedRun.Progress) async throws

    /// Fetches a restore's backups while the instance runs, so that ``seed(_:owner:progress:)`` only has to swap them in.
    ///
    /// - Parameter keeps: false to read them through, which takes no disk space.
    func fetch(_ seed: VolumeSeed, for instance: InstanceID, keeps: Bool, progress: PreparedRun.Progress) async throws
}
