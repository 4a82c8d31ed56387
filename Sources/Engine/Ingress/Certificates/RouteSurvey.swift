import EtcdClient
import IngressModel
import IngressPlanning
import LaunchModel
import Scheduler

/// The facts about routes and ingress nodes in the engine's view.
struct RouteSurvey {
    private(set) var hosts: [String: WantedHost]
    /// The revision that created the record of each ingress node, lost ones too. In a secure cluster only the authority's
    /// labels count.
    private(set) var ingressNodes: [String: Int64] = [:]
    /// The ingress nodes that are workers.
    private(set) var workers: Set<String> = []
    /// The addresses of the ingress nodes.
    private(set) var addresses: [String] = []
    let doors: Situation.IngressNodes
    /// The transaction that frees the claimed addresses which assemblies no longer hold; nil if there are none.
    private(set) var trimming: Transaction?

    init(_ view: ClusterView, _ state: HostState) {
        var routed: [(launch: Int64, organisation: String, routes: [RouteSpecification])] = []
        var trimmed = 0
        for (name, claim) in state.claims {
            let assembly = view.assemblies[name]
            let stored = assembly?.specification
            var held: Set<String> = stored == nil ? [] : Set(claim.addresses)
            if let stored, let specification = stored.value {
                held = RouteClaim.held(
                    by: specification.routes, ofRevision: specification.revisionNumber, record: assembly?.currentRecord,
                    claim: claim)
                routed.append((stored.createRevision, claim.organisation, specification.routes))
            }
            guard !held.isSuperset(of: claim.addresses), trimmed < 32 else { continue }
            trimmed += 1
            let key = HostKeys.claim(name)
            let rest = RouteClaim(organisation: claim.organisation, addresses: held)
            let isUnchanged: [Transaction.Compare] = [
                .modRevision(.key(key), .equal, state.revision(of: key)),
                .modRevision(.key(Keys.specification(name)), .equal, stored?.modRevision ?? 0),
            ]
            trimming = (trimming ?? Transaction()).and(isUnchanged)
                .then(held.isEmpty ? .delete(.key(key)) : .put(key, rest.json))
        }
        hosts = WantedHost.all(of: routed.sorted { $0.launch < $1.launch }.map { ($0.organisation, $0.routes) })
        for host in state.pageHosts { hosts[host] = nil }
        if let name = state.pageName { hosts[name] = WantedHost(organisation: PageGateway.owner, tls: .auto) }

        for (name, stored) in view.nodes where view.admissions.admits(name) {
            guard let record = stored.value, view.admissions.checked(record, of: name).isDoor else { continue }
            ingressNodes[name] = stored.createRevision
            addresses.append(record.address)
            if let ipv6 = record.doorIPv6, !ipv6.contains("/") { addresses.append(ipv6) }
            if view.admissions.roles?[name] != .voter { workers.insert(name) }
        }
        let serving = ingressNodes.keys.compactMap { view.doors[$0]?.value }.filter(\.isServing)
        let isReady = serving.allSatisfy { $0.thumbprint == state.account?.thumbprint }
        doors = serving.isEmpty ? .down : isReady ? .ready : .catchingUp
    }
}
