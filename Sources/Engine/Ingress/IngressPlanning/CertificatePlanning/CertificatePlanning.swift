// This folder decides which certificate each host gets, and when to order one.
//
// ```
//   Situation, the time ──▶ CertificatePlan: records to write, calls to begin once they are written, when to look again
// ```
//
// It reads no clock and holds no key. An attempt is recorded before it begins, so an engine that keeps crashing still keeps
// the pauses of `Attempts+Pacing.swift`. The engine's `CertificateManager` carries the plans out.
import IngressModel
import LaunchRecords

/// The owner of a host, and the kind of certificate that its routes ask for.
package struct WantedHost: Hashable, Sendable {
    package var organisation: String
    package var tls: RouteSpecification.TLS

    package init(organisation: String, tls: RouteSpecification.TLS) {
        self.organisation = organisation
        self.tls = tls
    }

    /// If the routes of a host disagree, the first of these wins.
    private static let precedence: [RouteSpecification.TLS] = [.own, .acme, .authority, .auto, .off]

    /// Collects the hosts of all routes.
    ///
    /// - Parameter assemblies: the oldest launch first, whose organisation gets a host that two have.
    package static func all(
        of assemblies: [(organisation: String, routes: [RouteSpecification])]
    ) -> [String: WantedHost] {
        var hosts: [String: WantedHost] = [:]
        for (organisation, routes) in assemblies {
            for route in routes {
                guard let host = route.host else { continue }
                var wanted = hosts[host] ?? WantedHost(organisation: organisation, tls: .off)
                guard wanted.organisation == organisation else { continue }
                let asked = [wanted.tls, route.tls ?? .auto]
                wanted.tls = precedence.first(where: asked.contains) ?? .auto
                hosts[host] = wanted
            }
        }
        return hosts
    }
}

/// A call to the ACME service.
package enum AcmeTask: Hashable, Sendable {
    case registration
    case order(host: String)
}

/// The result of an ``AcmeTask``.
package enum Outcome: Hashable, Sendable {
    case registered(url: String, terms: String?)
    case issued(CertificateFacts)
    case failed(Cause, retryAt: Timestamp? = nil, isAccountLost: Bool = false)
}

/// The facts that a plan depends on.
package struct Situation: Sendable {
    /// Whether the ingress nodes answer the account's challenges.
    package enum IngressNodes: Sendable { case down, catchingUp, ready }
    /// Where DNS leads a name.
    package enum Pointing: Sendable { case here, elsewhere, nowhere }

    package var state = HostState()
    package var wanted: [String: WantedHost] = [:]
    package var doors = IngressNodes.down
    /// By host. A name is missing while no name server has answered.
    package var pointing: [String: Pointing] = [:]
    /// The ACME tasks of this engine that have not ended.
    package var running: Set<AcmeTask> = []
    /// The results that may not be in the records yet.
    package var outcomes: [AcmeTask: Outcome] = [:]

    package init() {}

    func isBusy(with task: AcmeTask) -> Bool { running.contains(task) || outcomes[task] != nil }
}

/// The next transaction.
package struct CertificatePlan: Sendable {
    /// A host takes up to three operations, and the store takes 128.
    package static let maximumHosts = 32

    /// The account, if it changes.
    package var account: AcmeAccount?
    /// The account's key is deleted, so that the next plan begins with a new one.
    package var dropsAccountKey = false
    /// The records that change; nil deletes one.
    package var hosts: [String: HostRecord?] = [:]
    /// The ACME tasks that may begin once the records are written.
    package var acmeTasks: [AcmeTask] = []
    /// The tasks whose outcomes can be forgotten after the write, because the records have them or do not need them.
    package var recorded: Set<AcmeTask> = []
    /// When to plan again even if nothing changes.
    package var wakeAt: Timestamp?

    package var isEmpty: Bool { account == nil && hosts.isEmpty }
}
