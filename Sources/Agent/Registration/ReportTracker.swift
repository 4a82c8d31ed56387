import EtcdClient
import LaunchModel
import Retry
import RunModel

/// A report's key as it is in the store.
struct StoredReport: Hashable, Sendable {
    /// The report; nil if it is unreadable or not valid under this agent's lease.
    var report: Report?
    /// The revision that wrote the key.
    var revision: Int64

    /// Parses a node's reports for an agent with this lease. A final report is valid without a lease.
    static func read(_ kvs: [KeyValue], lease: LeaseID) -> [InstanceID: StoredReport] {
        var stored: [InstanceID: StoredReport] = [:]
        for kv in kvs {
            guard case .report(_, let instance) = StoreKey(key: kv.key) else { continue }
            let read = kv.lease == lease || kv.lease == nil ? try? Report(json: kv.value) : nil
            let report = kv.lease == nil && read?.isFinal == false ? nil : read
            stored[instance] = StoredReport(report: report, revision: kv.modRevision)
        }
        return stored
    }
}

/// Tracks the reports in the store and decides which to write next.
///
/// A change of state is written at once. Other changes are written at most once a second, and less often while they
/// continue, so a component that keeps changing its outputs costs few writes.
///
/// Each write names the revision that it replaces, so a delayed write cannot overwrite a later one.
struct ReportTracker: Sendable {
    /// An operation of a transaction.
    struct Write: Hashable, Sendable {
        var instance: InstanceID
        /// nil: the key is deleted.
        var report: Report?
        /// The mod revision that the write replaces; 0 for a new key.
        var knownRevision: Int64
        /// If set, the write requires that the assignment with this token exists.
        var awaitedToken: Int64?
    }

    /// A transaction has up to two compares per write and two more, which must fit the store's limit (etcd: 128).
    static let mostWrites = 60
    /// Keeps a transaction far below the store's size limit (etcd: 1.5 MiB).
    static let mostBytes = 512 << 10
    /// The minimum time between two writes of a report in the same state. It doubles while the report keeps changing.
    static let intervals = BackOff(first: .seconds(1), longest: .seconds(30))

    private struct Written {
        var stored: StoredReport
        var at: BootTime
        var doublings = 0
        /// The pause before the next write, unless the state changes.
        var interval: Duration { ReportTracker.intervals.pause(afterDoublings: doublings) }
    }
    private var written: [InstanceID: Written] = [:]
    /// The awaited tokens whose assignments are gone. They never return, because a new assignment has a new token.
    private var refused: [InstanceID: Int64] = [:]
    /// The instances whose last write got no answer, so the store may have a different report than this tracker assumes.
    private var doubted: Set<InstanceID> = []

    /// Resets the tracker to the reports that were read from the store, after a registration or a conflict.
    mutating func begin(_ stored: [InstanceID: StoredReport]) {
        written = stored.mapValues { Written(stored: $0, at: BootTime(nanoseconds: 0)) }
        doubted = []
    }

    /// The tokens of the reports in the store.
    var tokens: [InstanceID: Int64] { written.compactMapValues(\.stored.report?.token) }

    /// The final reports in the store.
    var ends: [InstanceID: Report] { written.compactMapValues(\.stored.report).filter(\.value.isFinal) }

    /// Returns the writes that are due (each key once, sorted), and when to ask again if no event comes.
    ///
    /// - Parameter awaited: assignments that must be there for their reports to be written.
    func due(
        _ wanted: [InstanceID: Report], awaited: [InstanceID: Int64] = [:], _ now: BootTime
    ) -> (writes: [Write], askAgain: BootTime?) {
        var writes: [Write] = []
        var bytes = 0
        var askAgain: BootTime?
        for instance in doubted.union(written.keys).union(wanted.keys).sorted() {
            guard writes.count < Self.mostWrites, bytes < Self.mostBytes else { return (writes, now) }
            let present = written[instance]
            let report = wanted[instance]
            if let token = awaited[instance], refused[instance] == token { continue }
            if let report, let present, let last = present.stored.report, !doubted.contains(instance) {
                if last == report { continue }
                let isChangeOfState =
                    (last.state, last.token, last.generation) != (report.state, report.token, report.generation)
                    || (last.revision, last.restart) != (report.revision, report.restart)
                    || last.boundVersion != report.boundVersion || (last.unhealthy == nil) != (report.unhealthy == nil)
                    || last.closedPorts != report.closedPorts || last.isPrimary != report.isPrimary
                    || last.isStable != report.isStable
                let allowed = present.at + present.interval
                if !isChangeOfState, allowed > now {
                    askAgain = min(askAgain ?? allowed, allowed)
                    continue
                }
            }
            writes.append(
                Write(
                    instance: instance, report: report, knownRevision: present?.stored.revision ?? 0,
                    awaitedToken: report == nil ? nil : awaited[instance]))
            bytes += report?.json.count ?? 0
        }
        return (writes, askAgain)
    }

    /// Handles a failed transaction, given the assignments that exist. A write whose assignment is gone is not retried,
    /// so that it does not block the others.
    mutating func refuse(_ writes: [Write], assigned: [InstanceID: Int64]) {
        for write in writes {
            if let token = write.awaitedToken, assigned[write.instance] != token { refused[write.instance] = token }
        }
    }

    /// Handles a transaction that may have been committed. The next one finds that out by its compares.
    mutating func doubt(_ writes: [Write]) { doubted.formUnion(writes.map(\.instance)) }

    /// Records that the store has committed the writes at this revision.
    mutating func done(_ writes: [Write], revision: Int64, _ now: BootTime) {
        for write in writes {
            refused[write.instance] = nil
            doubted.remove(write.instance)
            if let report = write.report {
                let before = written[write.instance]
                // The interval starts over if the report has not changed for a while.
                let goesOn = before.map { $0.at + $0.interval * 2 > now && $0.stored.report?.state == report.state }
                written[write.instance] = Written(
                    stored: StoredReport(report: report, revision: revision), at: now,
                    doublings: goesOn == true ? (before?.doublings ?? 0) + 1 : 0)
            } else {
                written[write.instance] = nil
            }
        }
    }
}
