import CloudModel
import LaunchModel
import MachineBoot

/// An admin's calls that maintain a cluster: upgrades, reboots, backups off site, and tasks in the store.
package protocol MaintenanceAccess: Sendable {
    func rollout() async throws -> MaintenanceStatus
    func upgrade(_ order: UpgradeOrder) async throws -> MaintenanceStatus
    func reboot(_ order: RebootOrder) async throws -> MaintenanceStatus
    /// The upgrade or round of reboots ends after the node that is at work.
    func cancelRollout() async throws -> MaintenanceStatus

    func offsite() async throws -> OffsiteReport
    func setOffsite(_ order: OffsiteOrder) async throws -> OffsiteReport
    /// Asks for a backup outside the schedule. It has ended when `answered` reaches this answer's `asked`.
    func backUpOffsite() async throws -> OffsiteReport
    /// Sets whether launches and updates get backups automatically. Components that already have a backup keep it.
    func setAutomaticBackups(_ isOn: Bool) async throws -> OffsiteReport
    /// Asks for a drill of the cluster's own backup. It has ended when `drillsAnswered` reaches this answer's `drillsAsked`.
    func drillOffsite() async throws -> OffsiteReport
    func setDrills(_ schedule: DrillSchedule) async throws -> OffsiteReport
    /// Forgets the bucket and its keys. Nothing in it is deleted.
    func endOffsite() async throws -> OffsiteReport
    func recoveryKey() async throws -> String

    func run(_ task: StoreTask) async throws -> StoreTask.Answer
}

/// The last upgrade or round of reboots.
package struct MaintenanceStatus: Codable, Sendable {
    /// Nil if the cluster has never had one.
    package var rollout: RollingMaintenance?
    /// A sentence about the progress, for people.
    package var message: String
    package var warnings: [String] = []
    /// The fingerprint of the key whose packages the cluster takes; nil while it knows none.
    package var releaseKey: String?
    /// Nil from release 0.4, which refuses the fields of an ``UpgradeOrder`` that are about signatures.
    package var checksSignatures: Bool?

    init(_ rollout: RollingMaintenance?) {
        self.rollout = rollout
        checksSignatures = true
        message = rollout?.sentence ?? "the cluster has had no upgrade and no round of reboots"
    }
}

/// The packages to install: those at a URL, or else files that were sent as bundles.
package struct UpgradeOrder: Codable, Sendable {
    /// A folder with the packages and `SHA256SUMS`.
    package var url: String?
    package var files: [PackageSet.File]?
    /// The admin accepts that only a restore can undo the upgrade.
    package var raiseFormats: Bool?
    /// The signature of `files`. That of a URL is fetched from there.
    package var signed: SignedSums?
    /// The fingerprint of the key that must have signed. It replaces the key that the cluster knows.
    package var releaseKey: String?
    /// The admin accepts these packages without a check of their signature. The cluster keeps its key.
    package var allowUntrusted: Bool?

    package init() {}
}

package struct RebootOrder: Codable, Sendable {
    /// Either these, or with `all` every node that is up, or with `waiting` those that need it.
    package var nodes: [String]?
    package var all: Bool?
    package var waiting: Bool?

    package init() {}
}

package struct OffsiteOrder: Codable, Sendable {
    package var to: String
    package var region: String?
    package var accessKey: String
    package var secretKey: String
    /// The time between two backups. Nil: as before, or an hour.
    package var everySeconds: Int?

    package init(_ access: BucketAccess, everySeconds: Int?) {
        (to, region, accessKey, secretKey) = (access.to, access.region, access.accessKey, access.secretKey)
        self.everySeconds = everySeconds
    }
}

/// Says when the cluster drills its assemblies and its own backup unasked.
package struct DrillSchedule: Codable, Sendable {
    /// Nil ends these drills.
    package var everySeconds: Int?
    /// They skip an assembly with more data. Nil: as before.
    package var upToBytes: Int64?

    package init(everySeconds: Int?, upToBytes: Int64?) {
        self.everySeconds = everySeconds
        self.upToBytes = upToBytes
    }
}

package struct OffsiteReport: Codable, Sendable {
    /// Nil while the cluster has no bucket.
    package var status: OffsiteStatus?
    /// Set if this call has made the key.
    package var recoveryKey: String?
    /// The volumes in use that a restore of the cluster would not bring back.
    package var unsavedVolumes: [String] = []
    /// The volumes that are to be saved, and have no backup yet.
    package var waitingVolumes: [String] = []
    /// Whether people and keys are only in a gateway's own database.
    package var lacksAccounts = false
}
