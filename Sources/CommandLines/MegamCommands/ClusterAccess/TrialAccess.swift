import LaunchModel

/// Orders drills, and follows trials, with or without a gateway.
public protocol TrialAccess: Sendable {
    /// Stores a drill, which the cluster carries out. It returns the assembly's open drill if that has the same command.
    func orderDrill(of name: String, command: DrillCommand?, keepsFailed: Bool) async throws -> Trial

    /// Lists the trials of an assembly, the newest first.
    func trials(of name: String) async throws -> [Trial]

    /// Returns the results of an assembly's drills; nil before the first.
    func drillStatus(of name: String) async throws -> DrillStatus?

    /// Orders the end of a trial and the removal of its copies, and does not wait for either.
    func cancelTrial(_ id: TrialID, of name: String) async throws -> Trial
}
