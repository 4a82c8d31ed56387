import LaunchRecords
import Release

/// The record of a machine. It is written before the cloud is asked, and deleted after the cloud has confirmed the end.
package struct PoolMachine: Record {
    package enum State: String, Codable, Sendable, CaseIterable {
        /// The cloud may or may not have made it.
        case requested
        /// The cloud has it, and its node has not registered yet.
        case booting
        case ready
        /// Its instances and its place as a voter are moving away.
        case draining
        case deleting
        /// It has the cluster's id, but had no record, as after a restore. Only a person's order ends this state.
        case unclaimed
    }

    /// Why a machine exists.
    package struct Purpose: Record {
        package enum Kind: String, Codable, Sendable, CaseIterable {
            /// The first machine of a cluster.
            case founder
            case minimum
            /// Instances waited for capacity. The subject is the first of them.
            case demand
            /// The subject is the machine that it replaces.
            case replacement
            /// The subject is its ``LaunchModel/Reservation``.
            case reserved
            /// The cloud had it, and the store had no record.
            case found
        }

        package var kind: Kind
        package var subject: String?

        package init(_ kind: Kind, _ subject: String? = nil) {
            self.kind = kind
            self.subject = subject
        }
    }

    /// Why a machine goes.
    package enum Leaving: String, Codable, Sendable, CaseIterable {
        case idle, surplus, outdated, failed, ordered
    }

    /// Also its host name, its node's name, and its token at the cloud. It has a random part, so it is never used again.
    package var name: String
    package var pool: String
    package var cloud: String
    /// The zone that was asked for, and later the one that the cloud names.
    package var zone: String?
    package var template: MachineTemplate
    /// The instances that alone may use it; nil for a shared machine.
    package var reservation: Reservation?
    package var purpose: Purpose
    package var state: State
    package var created: Timestamp
    /// When the state began.
    package var since: Timestamp
    /// The cloud's id, once it is known.
    package var id: String?
    package var address: String?
    package var publicAddress: String?
    package var leaving: Leaving?
    /// A machine that has failed counts no longer, even if it is kept.
    package var failure: MachineFailure?
    /// Why it stays or waits, while it is not as wanted.
    package var reason: PoolReason?
    /// The id of the store in which the engine has last seen this record. A restored store has another.
    package var store: String?
    /// The store was restored or had no record, so the machine may have volumes that the store does not know. This ends
    /// when its agent has been registered for a while.
    package var isUnverified: Bool?
    /// The release whose boot script sets it up; nil before 0.4. An upgrade of its packages does not change this.
    package var release: String?

    /// Its successor has joined, and its instances move there with their volumes.
    package var isHandingOver: Bool?

    /// Whether it may have the only copy of the gateway's database. Only a person's order deletes such a machine.
    package var holdsAccounts: Bool { purpose.kind == .founder && !template.servesPage }

    package init(
        name: String, pool: String, cloud: String, zone: String?, template: MachineTemplate, purpose: Purpose,
        state: State = .requested, at time: Timestamp
    ) {
        self.name = name
        self.pool = pool
        self.cloud = cloud
        self.zone = zone
        self.template = template
        self.purpose = purpose
        self.state = state
        created = time
        since = time
        release = Release.version
    }
}

/// How a machine has failed.
package struct MachineFailure: Record {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        /// The cloud refused to make it.
        case refused
        case neverJoined = "never-joined"
        /// The cloud says that it has stopped, failed or vanished.
        case died
        /// The cloud calls it running, but its node is lost.
        case lost
    }

    package var machine: String
    package var kind: Kind
    package var time: Timestamp
    package var error: CloudError?
    /// The last lines of its console, without secrets.
    package var console: [String]?
    /// When the machine was made.
    package var created: Timestamp?

    package init(machine: String, kind: Kind, time: Timestamp, error: CloudError? = nil, console: [String]? = nil) {
        self.machine = machine
        self.kind = kind
        self.time = time
        self.error = error
        self.console = console
    }
}

/// A person's word about one machine.
package struct MachineOrder: Record {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        /// Drain and delete it. The pool makes another if it needs one.
        case delete
        /// Count an unclaimed machine as one of its pool's.
        case adopt
    }

    package var kind: Kind
    /// The volumes that the person has agreed to lose. A machine with any other stays.
    package var lostVolumes: [String]
    package var caller: String?

    package init(_ kind: Kind, lostVolumes: [String] = [], caller: String? = nil) {
        self.kind = kind
        self.lostVolumes = lostVolumes
        self.caller = caller
    }
}
