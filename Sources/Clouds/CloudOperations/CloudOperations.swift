import CloudModel

/// # CloudOperations: everything that an admin can ask about clouds, pools and machines
///
/// ```
///   megam ──▶ CloudAccess ──┬─────────────────────────────▶ CloudStore ──┬─▶ the store
///                           └─ REST ──▶ megam-gateway ──▶ CloudStore ────┴─▶ the cloud: only to check, and to clean up
/// ```
///
/// A change is tried at the cloud first, and stored only if the cloud agrees. The module never makes or deletes a
/// machine: it stores what is wanted, and the leading engine acts. No result and no error contains a credential.
///
/// The methods throw `OperationError`, `EtcdError` if a read fails, and `GatewayError` through a gateway.
package protocol CloudAccess: CloudList {
    func pools() async throws -> [PoolSummary]
    func pool(_ name: String) async throws -> PoolDetail
    /// - Parameter isDryRun: check the change and report its effect, but store nothing.
    func setPool(_ name: String, _ change: PoolChange, isDryRun: Bool) async throws -> ChangedPool
    /// Returns the pool as it was. The engine then deletes those of its machines that it may.
    func removePool(_ name: String) async throws -> PoolDetail

    func machines() async throws -> [MachineSummary]
    func machine(_ name: String) async throws -> MachineSummary
    /// Orders the deletion of a machine. It is refused if the machine has a volume that is not named.
    func removeMachine(_ name: String, losing volumes: [String]) async throws -> MachineSummary
    func adoptMachine(_ name: String) async throws -> MachineSummary
}

/// The calls of a ``CloudAccess`` that also work on a computer without a cluster.
package protocol CloudList: Sendable {
    func clouds() async throws -> [CloudSummary]
    /// Tries the credentials and stores the cloud. An earlier one of that name is replaced as a whole.
    func addCloud(_ name: String, _ definition: CloudDefinition) async throws -> CheckedCloud
    func checkCloud(_ name: String) async throws -> CheckedCloud
    /// - Parameter skipsCloud: do not call the cloud, and leave there whatever the machines have shared.
    func removeCloud(_ name: String, skipsCloud: Bool) async throws -> CloudSummary
}

/// The limits of clouds and pools. docs/reference/commands.md states them.
package enum CloudLimits {
    package static let clouds = 32
    package static let pools = 64
    /// A machine's host name has its pool's name and a random part.
    package static let nameLength = 40
    package static let machinesOfPool = 1_000
    package static let zones = 16
    package static let labels = 16
    /// The settings and the credentials of one cloud together.
    package static let settings = 64
    package static let settingsBytes = 256 << 10
    package static let diskBytes: ClosedRange<Int64> = (1 << 30)...(64 << 40)
    package static let seconds = 1...(30 * 86_400)
}
