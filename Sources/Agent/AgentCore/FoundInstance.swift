import LaunchModel
import RunModel

/// An instance as the agent finds it on disk when it starts.
package struct FoundInstance: Hashable, Sendable {
    /// A run that an earlier agent created.
    package struct Run: Hashable, Sendable {
        package var key: RunKey
        package var deadline: BootTime?
        package var stopGrace: Duration
        /// False if the run's outcome is recorded.
        package var mayLive: Bool

        package init(key: RunKey, deadline: BootTime?, stopGrace: Duration, mayLive: Bool) {
            self.key = key
            self.deadline = deadline
            self.stopGrace = stopGrace
            self.mayLive = mayLive
        }
    }

    package var instance: InstanceID
    /// The saved record; nil if it is lost or damaged.
    var record: InstanceRecord?
    /// The instance's runs, oldest first.
    package var runs: [Run]
    /// False if the instance certainly has no working directory.
    var mayHaveData: Bool

    /// The assignment as the earlier agent last saw it.
    package var assignment: Assignment? { record?.assignment }

    /// The ports that the instance holds.
    package var ports: [String: Int] { record?.kept == nil ? record?.ports ?? [:] : [:] }

    package init(instance: InstanceID, record: InstanceRecord?, runs: [Run], mayHaveData: Bool = true) {
        self.instance = instance
        self.record = record
        self.runs = runs
        self.mayHaveData = mayHaveData
    }
}
