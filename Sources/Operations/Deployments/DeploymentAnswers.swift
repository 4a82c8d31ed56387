import AssemblySources
import LaunchModel
import Operations

/// The effect that a deployment would have if it began now.
public struct DeploymentPlan: Codable, Sendable {
    public var organisation: String
    /// nil for settings of an assembly that is not launched, and for an order that only ``waitsFor`` can make valid.
    public var plan: Plan?
    public var notes: [SettingNote]
    /// The last open deployment of the assembly. It comes first, so the effect may differ from ``plan``.
    public var waitsFor: Int?
    /// Whether the assembly follows a repository; nil if that was not read, as by a gateway of release 0.5.
    public var hasGitSource: Bool?

    public init(organisation: String, plan: Plan?, notes: [SettingNote]) {
        self.organisation = organisation
        self.plan = plan
        self.notes = notes
    }
}

/// A deployment with the next lines of its log.
public struct DeploymentProgress: Codable, Sendable {
    public var deployment: Deployment
    /// The number of the open deployment that must end before this one starts.
    public var waitsFor: Int?
    /// The number of lines before ``lines``. If it is above the one asked for, lines were dropped in between.
    public var offset: Int
    public var lines: [DeploymentLogPiece.Line]
    /// Pass it as `after`, so that the next call waits for a change.
    public var position: Int64
    /// The deployment has ended, and no line follows.
    public var isComplete: Bool

    public init(
        _ deployment: Deployment, offset: Int, lines: [DeploymentLogPiece.Line], position: Int64, isComplete: Bool
    ) {
        self.deployment = deployment
        self.offset = offset
        self.lines = lines
        self.position = position
        self.isComplete = isComplete
    }
}

/// The result of a change of settings.
public struct SettingsChanged: Codable, Sendable {
    /// The deployment that applies them; nil if they wait for the assembly's launch.
    public var deployment: Deployment?
    public var notes: [SettingNote]

    public init(deployment: Deployment?, notes: [SettingNote]) {
        self.deployment = deployment
        self.notes = notes
    }
}
