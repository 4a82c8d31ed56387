import AssemblySources
import Deployments

/// Lists and changes an assembly's settings, with or without a gateway.
///
/// The `organisation` counts only if the assembly is not launched.
public protocol SettingAccess: Sendable {
    func settings(of name: String, organisation: String?) async throws -> SettingList

    /// Stores a deployment that applies the changes. Before the launch, it stores them to wait for that.
    func changeSettings(_ changes: SettingChanges, of name: String, organisation: String?) async throws
        -> SettingsChanged
}
