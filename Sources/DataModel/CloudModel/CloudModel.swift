// # CloudModel: the records of clouds, pools and machines, and the protocol of cloud drivers
//
// ```
//   an admin ──▶ Cloud, CloudCredentials, Pool ──▶ the leading engine ──▶ PoolMachine, PoolStatus
//                                                        │
//                                                   Provisioner: create, list, delete
// ```
//
// The record comes before the machine. The engine writes a `PoolMachine` with a name that is never used again, creates
// the machine with that name as tag and token, and then compares its records with the cloud's list for ever.
//
// This module does no I/O. `CloudKeys` lists the keys, and docs/operate/clouds.md is the manual.
import LaunchRecords

/// The store's keys for clouds, pools and machines.
package enum CloudKeys {
    package static let root = Keys.root + "cloud/"
    /// ``CloudOwner``, written once.
    package static let owner = KeyKind.cloudOwner.key()
    /// ``ClusterAddress``.
    package static let address = KeyKind.address.key()

    package static let clouds = KeyKind.cloud.key()
    /// ``Cloud``, by an admin.
    package static func cloud(_ name: String) -> String { clouds + name }

    package static let credentials = KeyKind.credentials.key()
    /// ``CloudCredentials``, sealed. An open cluster has none.
    package static func credentials(_ cloud: String) -> String { credentials + cloud }

    package static let pools = KeyKind.pool.key()
    /// ``Pool``, by an admin.
    package static func pool(_ name: String) -> String { pools + name }

    package static let statuses = KeyKind.poolStatus.key()
    /// ``PoolStatus``, by the leading engine.
    package static func status(_ pool: String) -> String { statuses + pool }

    package static let machines = KeyKind.machine.key()
    /// ``PoolMachine``, by the leading engine.
    package static func machine(_ name: String) -> String { machines + name }

    package static let orders = KeyKind.machineOrder.key()
    /// ``MachineOrder``, by an admin. The engine deletes it when it has carried it out.
    package static func order(_ machine: String) -> String { orders + machine }

    package static let sshKeys = KeyKind.sshKeys.key()
    /// ``AuthorizedKeys``: the gateway's copy of an organisation's SSH keys, since the engine cannot read its database.
    package static func sshKeys(_ organisation: String) -> String { sshKeys + organisation }
    /// The same for the admins. No organisation can have this name.
    package static let sshKeysOfAdmins = sshKeys + "@admins"
    /// ``AuthorizedKeys``: the key of `megam clusters ssh`, which opens root on every machine.
    package static let creatorKey = KeyKind.creatorKey.key()
}

/// The id with which this cluster tags everything that it makes in a cloud. It outlasts a restore.
package struct CloudOwner: Record {
    /// Lower-case letters and digits, at most 32.
    package var id: String

    package init(id: String) { self.id = id }

    /// Takes the id from the cluster's identity, so that a snapshot from before the first cloud leads to the same one.
    /// It is random if no agent has registered yet.
    package init(of cluster: ClusterIdentity?) {
        id = String((cluster?.id ?? "").lowercased().filter { $0.isASCII && ($0.isLetter || $0.isNumber) }.prefix(32))
        if id.count < 8 { id = String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16) }
    }

    /// Makes the id of a created cluster. It has the name, so that a person finds the cluster by the cloud's tags alone.
    package init(naming cluster: String, random: UInt64) {
        // With its highest bit set, the random number always has 13 digits in base 36, which `label` relies on.
        id = "n" + Self.label(of: cluster) + String(random | 1 << 63, radix: 36)
    }

    /// The ``label(of:)`` of the cluster's name; nil for an id without one.
    package var label: String? { id.hasPrefix("n") && id.count > 14 ? String(id.dropFirst().dropLast(13)) : nil }

    /// Returns as much of a cluster's name as fits into an id.
    package static func label(of cluster: String) -> String { String(cluster.filter { $0 != "-" }.prefix(18)) }

    /// Whether it has the form of an id. A cloud's tags may hold any text.
    package var isSound: Bool {
        (1...32).contains(id.utf8.count) && id.utf8.allSatisfy { (48...57).contains($0) || (97...122).contains($0) }
    }
}

/// The public SSH keys that new machines accept, one line of `authorized_keys` each.
package struct AuthorizedKeys: Record {
    package var lines: [String]

    package init(lines: [String]) { self.lines = lines }
}
