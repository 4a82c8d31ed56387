/// The outputs by which an instance tells the cluster what no check can see. docs/reference/volumes.md describes them.
package enum SelfReport {
    package static let restorableSince = "MEGAM_RESTORABLE_SINCE"
    package static let restorableUntil = "MEGAM_RESTORABLE_UNTIL"
    package static let restorableGaps = "MEGAM_RESTORABLE_GAPS"
    package static let backupFault = "MEGAM_BACKUP_FAULT"
    package static let fault = "MEGAM_FAULT"

    /// They change all the time, and must not restart the components that bind the instance.
    package static let names: Set = [restorableSince, restorableUntil, restorableGaps, backupFault, fault]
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
    /// A time within the range that cannot be restored.
    public struct Gap: Record {
        public var from: Timestamp
        public var until: Timestamp

        /// Reads `FROM-UNTIL`.
        fileprivate init?(said text: Substring) {
            let times = text.split(separator: "-").compactMap { Timestamp(said: String($0)) }
            guard times.count == 2 else { return nil }
            (from, until) = (times[0], times[1])
        }
    }

    /// Backups that are further behind than this count as a fault.
    package static let mostLagMilliseconds: Int64 = 300_000

    /// The instance with the fault, or else the one with the latest time.
    public var instance: InstanceID
    /// The latest moment to which it can be restored; nil while no instance knows one.
    public var until: Timestamp?
    /// The earliest one, if the instance with the latest time has named it.
    public var since: Timestamp?
    public var gaps: [Gap]?
    /// The instance's words for why its backups fail.
    public var fault: String?
    /// The component has an archive, and no instance serves that could say how far it reaches; nil for false.
    public var isSilent: Bool?

    /// Returns the backups of a component that has an archive, and reports nothing.
    package static func silent(_ first: InstanceID) -> Self { Self(instance: first, isSilent: true) }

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
                own.gaps = report.said(SelfReport.restorableGaps)?.split(separator: " ").compactMap(Gap.init(said:))
                own.since = report.said(SelfReport.restorableSince).flatMap(Timestamp.init(said:))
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
