import CloudModel
import IngressModel
import LaunchModel
import PoolPlanning

/// A fault that can be seen at this moment.
package struct Symptom: Sendable {
    /// How long a fault must last to open an incident, in units of the engine's `--incident-after`.
    package enum Patience: Int64, Comparable, Sendable {
        case immediate = 0
        case brief = 1
        /// It often ends by itself, as a slow start does.
        case slow = 15
        /// Planned work explains it, but not for ever.
        case planned = 90
        /// Another incident or a person's order explains it. It only keeps an open incident open.
        case endless = 1_000_000

        package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    }

    package var finding: Incident.Finding
    package var patience: Patience
    /// The assembly whose secrets the finding may quote.
    package var assembly: String?
    /// For a lost node: all assemblies that still depend on it, also those that the engine is about to move.
    var dependants: Set<String> = []
}

/// The facts about a cluster that the engine's view lacks.
package struct Surroundings: Sendable {
    /// The store, as its members describe it.
    package struct Store: Hashable, Sendable {
        package var wantedVoters = 0
        package var voters: [String] = []
        /// The voters that do not answer.
        package var silent: [String] = []
        /// The voters that answer that they are sick.
        package var sick: [String] = []
        /// The voters that know no leader, although the store has one.
        package var cutOff: [String] = []
        /// Of the member that is nearest to its quota; both 0 if no member names one.
        package var usedBytes: Int64 = 0
        package var quotaBytes: Int64 = 0

        /// The voters that cannot be part of a quorum.
        package var unfit: [String] { (silent + sick + cutOff).sorted() }

        package init() {}
    }

    package var hosts = HostState()
    package var clouds = CloudView()
    package var offsite: OffsiteStatus?
    package var store = Store()
    /// The failing controllers of the leading engine, and those of the gateways by their keys.
    package var engine: ControllerReport?
    package var gateways: [String: ControllerReport] = [:]
    /// The leading engine's controllers that have not shown yet whether they work.
    package var startingControllers: Set<ControllerKind> = []

    package init() {}
}
