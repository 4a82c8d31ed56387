import LaunchModel

/// The facts that a secure cluster's authority has recorded about its machines. The empty value is an open cluster's.
///
/// A worker writes its own node's records, so the planner and every reader check them against this.
package struct Admissions: Sendable, Hashable {
    package enum Role: Sendable, Hashable {
        /// It holds the cluster's keys, so all its records count.
        case voter
        case worker(labels: [String: String])
    }

    /// News from the authority. A machine that joins costs a follower nothing for the others.
    package enum Change: Sendable, Hashable {
        case all(Admissions)
        /// The role is nil if the machine's record is gone or unreadable.
        case role(of: String, Role?)
    }

    /// The recorded label that names a worker's zone.
    package static let zoneLabel = "zone"

    /// The store's revision at which the cluster got its authority; nil in an open cluster.
    package var since: Int64?
    /// Whether organisations need permissions and workers are checked. An open cluster on its way to secure has an
    /// authority before this holds.
    package var isEnforced: Bool
    /// By node; nil if the reader may not read them.
    package var roles: [String: Role]?

    package init(since: Int64? = nil, isEnforced: Bool = false, roles: [String: Role]? = nil) {
        self.since = since
        self.isEnforced = isEnforced
        self.roles = roles
    }

    /// Whether a node may get instances.
    package func admits(_ node: String) -> Bool { isTrusted(node) || roles?[node] != nil }

    /// Whether all records of a node count as it has written them.
    package func isTrusted(_ node: String) -> Bool { !isEnforced || roles == nil || roles?[node] == .voter }

    /// Returns a node's record with the name, labels and zone that the authority has for it.
    package func checked(_ record: NodeRecord, of node: String) -> NodeRecord {
        guard !isTrusted(node) else { return record }
        var record = record
        record.name = node
        record.labels = if case .worker(let labels) = roles?[node] { labels } else { [:] }
        record.zone = record.labels[Self.zoneLabel]
        return record
    }

    /// Returns the highest token that a node's report, volume or kept directory may name; nil if it does not count.
    ///
    /// - Parameters:
    ///   - created: the revision that created the record. The records of the open cluster count as they are.
    ///   - assigned: the token of the node's present or last assignment of that instance.
    package func tokenLimit(on node: String, created: Int64, assigned: Int64?) -> Int64? {
        guard !isTrusted(node), let since else { return .max }
        return assigned ?? (created < since ? since : nil)
    }
}

extension VolumeRecord {
    /// Returns the instance whose assignment shows that a worker may have this volume.
    ///
    /// - Parameters:
    ///   - specification: nil if the assembly has none, or it is not at hand.
    ///   - isUpdating: an update may have taken the volume from its last user, before the next one has opened it.
    package func voucher(for id: ID, in specification: AssemblySpecification?, isUpdating: Bool = false) -> InstanceID {
        guard let user, user.assembly == id.instance.assembly else { return id.instance }
        let mounts = specification?.component(user.component)?.volumeIDs(of: user).contains(id)
        return mounts != false || isUpdating ? user : id.instance
    }
}

extension AssemblyView {
    /// Returns the view without the records by which a worker speaks for an instance that it has never had.
    func checked(by admissions: Admissions) -> AssemblyView {
        guard admissions.isEnforced else { return self }
        func limit(_ instance: InstanceID, _ node: String, created: Int64) -> Int64? {
            let token =
                assignments[instance]?[node]?.createRevision ?? formerAssignments[instance]?[node]?.value?.token
            return admissions.tokenLimit(on: node, created: created, assigned: token)
        }
        var view = self
        let isUpdating = specification?.value?.revisionNumber ?? 1 > currentRecord?.lastRevisionThatRan ?? 1
        for (instance, stored) in reports {
            for (node, report) in stored where limit(instance, node, created: report.createRevision) == nil {
                view.reports.set(instance, node, to: nil)
            }
        }
        for (id, stored) in volumes {
            for (node, volume) in stored {
                let user =
                    volume.value?.voucher(for: id, in: specification?.value, isUpdating: isUpdating) ?? id.instance
                guard let limit = limit(user, node, created: volume.createRevision) else {
                    view.volumes.set(id, node, to: nil)
                    continue
                }
                // The highest token marks the newest data, and draws the instance to its node.
                if volume.value?.token ?? 0 > limit { view.volumes[id]?[node]?.modify { $0.token = limit } }
            }
        }
        return view
    }
}
