/// The outputs by which an instance tells the cluster what no check can see. docs/reference/self-reports.md describes them.
package enum SelfReport {
    package static let restorableUntil = "MEGAM_RESTORABLE_UNTIL"
    package static let backupFault = "MEGAM_BACKUP_FAULT"
    package static let fault = "MEGAM_FAULT"

    /// They change all the time, and must not restart the components that bind the instance.
    package static let names: Set = [restorableUntil, backupFault, fault]
}

extension Report {
    /// The fault that the live run reports, although it may pass its health check.
    package var ownFault: String? { said(SelfReport.fault) }

    fileprivate func said(_ name: String) -> String? {
        state == .running || state == .starting ? outputs[name].flatMap { $0.isEmpty ? nil : $0 } : nil
    }
}

/// The backups that a component makes by itself, such as a database's archive, as its instances report them.
public struct OwnBackups: Record {
    /// Backups that are further behind than this count as a fault.
    package static let mostLagMilliseconds: Int64 = 300_000

    /// The instance with the fault, or else the one with the latest time.
    public var instance: InstanceID
    /// The latest moment to which it can be restored; nil while no instance knows one.
    public var until: Timestamp?
    /// The instance's words for why its backups fail.
    public var fault: String?

    /// Returns the backups of each component that reports any, by its first instance.
    package static func among(_ reports: some Sequence<(instance: InstanceID, report: Report)>) -> [InstanceID: Self] {
        var found: [InstanceID: Self] = [:]
        let speakers = reports.filter { $0.report.said(SelfReport.restorableUntil) != nil }
        for (instance, report) in speakers.sorted(by: { $0.instance < $1.instance }) {
            var own = found[instance.first] ?? Self(instance: instance)
            if let time = report.said(SelfReport.restorableUntil).flatMap(Timestamp.init(said:)),
                own.until.map({ $0 < time }) ?? true
            {
                own.until = time
                if own.fault == nil { own.instance = instance }
            }
            if own.fault == nil, let fault = report.said(SelfReport.backupFault) {
                (own.instance, own.fault) = (instance, fault)
            }
            found[instance.first] = own
        }
        return found
    }
}

extension InstanceID {
    /// The instance 0 of the same component, which stands for all of them.
    package var first: InstanceID { InstanceID(assembly: assembly, component: component, index: 0) }
}

extension Timestamp {
    /// Reads whole seconds since 1970, as `date +%s` prints them.
    fileprivate init?(said text: String) {
        guard let seconds = Int64(text), (0..<1 << 37).contains(seconds) else { return nil }
        self.init(milliseconds: seconds * 1_000)
    }
}
