import LaunchModel
import RunModel

/// An action that the plan asks for. The caller performs the effects of one answer in order.
package enum Effect: Hashable, Sendable {
    /// Save the record. If that fails, a following start of the same instance must fail too.
    case save(InstanceID, InstanceRecord)
    /// Do the slow work before a run. `prepared` or `preparationFailed` follows, also after a cancellation.
    case prepare(Preparation)
    case cancelPreparation(InstanceID)
    /// Probe a run until `endChecks`. `health` follows with each change.
    case check(RunKey, HealthJudge, ProbeTarget?)
    case endChecks(RunKey)
    /// Probe a run's role until `endPrimaryWatch`. `role` follows with each change.
    case watchPrimary(RunKey, PrimaryWatch)
    case endPrimaryWatch(RunKey)
    /// Replace the file of a run's bound variables, and then send the signals. `rebound` follows.
    case rebind(RunKey, Rebinding)
    /// Create and launch a run, and watch it: `started` and `ended` follow, or `startFailed`.
    case start(RunKey, Assignment, deadline: BootTime?)
    /// Watch a run that was found: `started` and `ended` follow.
    case watch(RunKey)
    /// Ask for a graceful end.
    case requestStop(RunKey)
    /// End the run by force. `ended` or `killFailed` follows.
    case kill(RunKey)
    /// Extend the run's deadline.
    case renew(RunKey, until: BootTime)
    /// Delete the directory of an instance that has no live run. `cleared` follows.
    case clear(InstanceID)
    /// Measure the size of an instance's kept directory. `measured` follows.
    case measure(InstanceID)
    /// Move the directory of an instance that has no live run to `kept/`. `movedAway` and `cleared` follow.
    case moveAway(InstanceID, InstanceRecord)
    /// Delete a directory that was moved away. `removed` follows.
    case remove(KeptDirectory.ID)
    /// Save the description of a directory that was moved away.
    case saveKept(KeptDirectory.ID, KeptDirectory)
    /// `volumeMeasured` follows.
    case measureVolume(VolumeKey)
    /// Delete a volume that no run uses. `volumeRemoved` follows.
    case removeVolume(VolumeKey)
}
