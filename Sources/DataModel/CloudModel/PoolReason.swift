import LaunchRecords

/// Why a machine stays or waits, or why a pool makes none. Code reads the kind, and people read the description.
package struct PoolReason: Record, CustomStringConvertible {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        // About a machine.
        /// The names are its volumes.
        case volumes
        case volumeInUse = "volume-in-use"
        /// The names are the assemblies whose backups it keeps.
        case backups
        case founder
        case neededVoter = "needed-voter"
        case instancesStay = "instances-stay"
        /// The detail is the retirement's refusal.
        case notRetired = "not-retired"
        /// The detail is the store's or the authority's refusal.
        case noUserData = "no-user-data"
        case unclaimed
        case unverified
        case networkCut = "network-cut"
        /// The names are the ids of the cloud's machines.
        case duplicates

        // About a pool.
        case cloud
        case noCloud = "no-cloud"
        case braked
        /// The names are the zones.
        case zonesFull = "zones-full"
        case atMaximum = "at-maximum"
        /// A new machine of the pool could not take the instance, and `cause` says why. If `machine` is set, that machine of
        /// the pool has had the same obstacle.
        case unfit
        /// The detail is a field that names an image or a file, which a new machine does not have.
        case needsPreparedNode = "needs-prepared-node"
        case votersPool = "voters-pool"
        /// The instance's own machine exists, and is unreachable or does not fit.
        case hasOwnMachine = "has-own-machine"
        case other

        /// A later release may add kinds.
        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    package var kind: Kind
    package var pool: String?
    package var machine: String?
    package var instance: InstanceID?
    package var names: [String]?
    package var count: Int?
    package var detail: String?
    package var error: CloudError?
    package var failure: MachineFailure?
    package var cause: Cause?

    package init(
        _ kind: Kind, pool: String? = nil, machine: String? = nil, instance: InstanceID? = nil, names: [String]? = nil,
        count: Int? = nil, detail: String? = nil, error: CloudError? = nil, failure: MachineFailure? = nil,
        cause: Cause? = nil
    ) {
        self.kind = kind
        self.pool = pool
        self.machine = machine
        self.instance = instance
        self.names = names
        self.count = count
        self.detail = detail
        self.error = error
        self.failure = failure
        self.cause = cause
    }

    /// The commands of megam that the description names, as their words. A word in capitals is for the person to fill in.
    package var commands: [[String]] {
        let (pool, machine) = (pool ?? "POOL", machine ?? "MACHINE")
        let (remove, why) = (["machines", "rm", machine], ["why", instance?.assembly ?? "NAME"])
        let change = ["pools", "set", pool]
        return switch kind {
        // `--node` is needed, or `volumes export` and `volumes rm` could act on another node's volume of the same name.
        case .volumes:
            [
                ["volumes", "export", "VOLUME", "FILE", "--node", machine],
                ["volumes", "rm", "VOLUME", "--node", machine], remove + ["--volumes"],
            ]
        case .volumeInUse: [["drain", machine, "--with-data"], why]
        case .backups, .founder, .unverified, .networkCut: [remove]
        case .instancesStay: [why]
        case .unclaimed: [["machines", "adopt", machine], remove]
        case .noCloud: [["clouds", "add", detail ?? "CLOUD", "--kind", "KIND"]]
        case .braked: [["machines"], change]
        case .zonesFull: [change + ["--size", "SIZE"]]
        case .atMaximum: [change + ["--maximum", "N"]]
        case .unfit where self.machine != nil: [change + ["--minimum", "N"]]
        case .needsPreparedNode: [["secrets"], change + ["--image", "IMAGE"]]
        case .hasOwnMachine: [["machines"]]
        default: []
        }
    }

    package var description: String {
        let pool = pool ?? "POOL"
        let machine = machine ?? "MACHINE"
        let list = (names ?? []).joined(separator: ", ")
        let id = instance?.description ?? "INSTANCE"
        let lines: [String] = commands.map { (["megam"] + $0).joined(separator: " ") }
        let (first, last) = (lines.first ?? "", lines.last ?? "")
        switch kind {
        case .volumes:
            return
                "it keeps the volumes \(list); save each by \(first), then "
                + "delete it by \(lines[1]), or give them up by \(last)"
        case .volumeInUse:
            return "\(id) has volumes on it; free it by \(first). If the machine is lost, "
                + "\(last) has the next step"
        case .backups:
            return "it keeps the backups of \(list); give them another backup.to, or give them up by \(last)"
        case .founder: return "it has founded the cluster and holds the gateway's database; only \(last) deletes it"
        case .neededVoter: return "the store needs its vote; it goes when another machine has taken its place"
        case .instancesStay:
            return "\(id) has not left it yet; \(last) has the reason"
        case .notRetired: return "it cannot be retired: \(detail ?? "")"
        case .noUserData: return "its user data cannot be made, and the engine tries again: \(detail ?? "")"
        case .unclaimed:
            return
                "it has this cluster's id, but the store had no record of it; keep it by \(first), or delete it by \(last)"
        case .unverified:
            return
                "the store was restored and may not know its volumes; wait for its agent, or check its disk and run \(last)"
        case .networkCut:
            return "many nodes are unreachable at once, so it is not replaced; check the network, or run \(last)"
        case .duplicates:
            return "the cloud has made it more than once (\(list)); the others go when its node's address identifies it"
        case .cloud: return error?.description ?? "the cloud has refused"
        case .noCloud: return "the cloud \(detail ?? "") is unknown; add it by \(first)"
        case .braked:
            let finding = failure.map { " (\($0.finding))" } ?? ""
            return "the machines of pool \(pool) keep failing, so it makes no more\(finding); \(first) shows the "
                + "console's output; fix the cause, then run \(last)"
        case .zonesFull:
            return "the cloud has no capacity for pool \(pool)\(list.isEmpty ? "" : " in \(list)"); the engine tries "
                + "again, or choose another zone or size, as by \(first)"
        case .atMaximum:
            return
                "pool \(pool) would pass its maximum of \(count ?? 0); raise it by \(first)"
        case .unfit where self.machine != nil:
            return
                "a machine of pool \(pool) would not fit: like \(machine), it \(cause?.fact ?? ""); fix the image, the "
                + "disk or the access to packages, then try a new machine by a higher minimum: \(first)"
        case .needsPreparedNode:
            return
                "a new machine of pool \(pool) would lack what \(detail ?? "") names; use a registry and \(first), "
                + "or give the pool an image that has it by \(last)"
        case .unfit: return "a machine of pool \(pool) would not fit\(cause.map { ": it " + $0.sentence } ?? "")"
        case .votersPool: return "pool \(pool) is for voters, which no assembly gets for itself"
        case .hasOwnMachine: return "\(id) has the machine \(machine) already; \(first) shows its state"
        case .other: return "a newer engine has a reason that this program does not know; upgrade it"
        }
    }
}

extension PoolMachine.Purpose: CustomStringConvertible {
    /// Says why the machine exists.
    package var description: String {
        switch kind {
        case .founder: "founded the cluster"
        case .minimum: "the pool's minimum"
        case .demand: "\(subject ?? "an instance") did not fit"
        case .replacement: "replaces \(subject ?? "another")"
        case .reserved: "reserved for \(subject ?? "an assembly")"
        case .found: "found in the cloud"
        }
    }
}

extension PoolMachine.Leaving {
    /// Says why the machine goes.
    package var sentence: String {
        switch self {
        case .idle: "no instance needs it"
        case .surplus: "its pool does not want it"
        case .outdated: "its pool's template has changed"
        case .failed: "it has failed"
        case .ordered: "an admin has ordered its deletion"
        }
    }
}

extension MachineFailure: CustomStringConvertible {
    /// The failure with its next step, and without the console's output.
    package var description: String {
        if let error { return "\(finding): \(error)" }
        guard kind == .neverJoined else { return finding }
        return finding + "; check its console's output, and that the pool's machines can reach the cluster's addresses"
    }

    fileprivate var finding: String {
        switch kind {
        case .refused: "\(machine) could not be made"
        case .neverJoined: "\(machine) never joined the cluster"
        case .died: "\(machine) has stopped or vanished in the cloud"
        case .lost: "\(machine) runs in the cloud, but its node is lost"
        }
    }
}
