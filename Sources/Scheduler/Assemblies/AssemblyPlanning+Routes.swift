import LaunchModel
import SecretRedaction

/// Publishes an assembly's routes, and holds an old run until the ingress nodes have dropped it.
extension AssemblyPlanning {
    /// A wait for an ingress node is reported only after this time.
    private static let usualIngressMilliseconds: Int64 = 3_000
    static let longestIngressMilliseconds: Int64 = 30_000

    /// Writes the routes if they differ from the published ones. They are the step's first edit, so that a run leaves
    /// them no later than its assignment says that it is withdrawn.
    mutating func publishRoutes() {
        let isServed: Bool = !isCopy || view.mark(asCopy: name)?.preview != nil
        let routed: [ComponentSpecification] = isServed ? goal.specification.components : []
        let targets = routed.flatMap(targets(of:))
        var edit = Edit(nil)
        if targets.isEmpty {
            guard view.routes != nil else { return }
            edit.deletes = [Keys.routes(name)]
        } else {
            let routes = PublishedRoutes(launch: goal.launch, organisation: view.organisation, targets: targets)
            guard routes != view.routes?.value else { return }
            edit.puts = [.init(key: Keys.routes(name), value: routes.json)]
        }
        draft.edits.insert(edit, at: 0)
    }

    private func targets(of component: ComponentSpecification) -> [PublishedRoutes.Target] {
        guard let routes = component.routes?.map(withoutPlaceholder) else { return [] }
        let instances = roster.assignedInstances.keys.filter { $0.component == component.name }.sorted()
        let roles = Roles(instances.map { roster[$0] })
        // A run without a report keeps its place in the routes, unless another one is the primary.
        let runs =
            roles.isExclusive
            ? roles.leading
            : zip(instances, roles.leading).map { instance, leading in
                roster[instance].filter { run in run.isUnreported || leading.contains { $0.node == run.node } }
            }
        let byPort = Dictionary(grouping: routes) { component.port(of: $0)?.name ?? "" }
        return byPort.inOrder.map { port, routes in
            let isFirst = routes.allSatisfy { $0.port == nil }
            var servers = runs.compactMap { server(among: $0, port: port, orFirst: isFirst) }
            if servers.isEmpty { servers = remainingServers(of: routes[0]) }
            var target = PublishedRoutes.Target(component: component.name, port: port, routes: routes, servers: servers)
            target.isExclusive = component.primary == nil ? nil : true
            return target
        }
    }

    /// A megam of release 0.4 may store a placeholder's hash at any time. The ingress nodes must not get it before it is
    /// repaired.
    private func withoutPlaceholder(_ route: RouteSpecification) -> RouteSpecification {
        guard let password = route.password else { return route }
        var safe = route
        // Each input costs a hash in every round.
        safe.password = password.replacingPlaceholder(
            among: goal.specification.declaredSecretInputs.prefix(SecretBudget.maximumCount))
        return safe
    }

    /// - Parameter orFirst: an old run without a port of this name serves at its first one.
    private func server(among runs: [AssignedInstance], port: String, orFirst: Bool) -> PublishedRoutes.Server? {
        guard let instance = runs.first?.instance else { return nil }
        let held = runs.filter { $0.notes.isWithdrawn != true }
        guard let assigned = held.first(where: \.isServing) else {
            // An agent that has registered again has not reported yet.
            return held.first { $0.isUnreported && nodes.alive.contains($0.node) }.flatMap { assigned in
                let former = view.routes?.value?.targets.first { $0.component == instance.component && $0.port == port }
                return former?.servers.first { $0.instance == instance && $0.token == assigned.token }
            }
        }
        // Only TCP ports count. An old run may use this port's name for UDP, and any other program may hold that number for
        // TCP.
        let ports = assigned.component.routablePorts.filter { $0.isUDP != true }
        guard let own = ports.first(where: { $0.name == port }) ?? (orFirst ? ports.first : nil),
            let number = assigned.runReport?.ports?[own.name] ?? own.number, let host = nodes.address(assigned.node),
            assigned.runReport?.closedPorts?.contains(number) != true
        else { return nil }
        return PublishedRoutes.Server(instance: instance, token: assigned.token, host: host, port: number)
    }

    /// A route without a healthy run keeps those that may still serve it: the runs of the component that it has led to
    /// before an update, and runs whose agents are unreachable.
    private func remainingServers(of route: RouteSpecification) -> [PublishedRoutes.Server] {
        let former = view.routes?.value?.targets.first { $0.routes.contains { $0.address == route.address } }
        return (former?.servers ?? []).filter { server in
            roster[server.instance].contains { assigned in
                guard assigned.token == server.token, assigned.notes.isWithdrawn != true else { return false }
                if assigned.isUnreported { return assigned.component.onDisconnect == .keep }
                return assigned.isServing && (assigned.component.primary == nil || assigned.claimsPrimary)
                    && assigned.runReport?.ports?.values.contains(server.port) == true
                    && assigned.runReport?.closedPorts?.contains(server.port) != true
            }
        }
    }

    /// Returns the live ingress nodes that may still send requests to a withdrawn run.
    func doors(behind assigned: AssignedInstance) -> [String] {
        guard let routes = view.routes else { return [] }
        if let component = goal.components[assigned.instance.component], component.routes == nil { return [] }
        // The run was out of the routes when the routes were last written, and also when its assignment was. An ingress node
        // that serves the lower of these revisions has dropped it, and need not catch up with later changes.
        let needed = min(routes.modRevision, assigned.modRevision)
        return nodes.doors.filter { $0.value < needed }.keys.sorted()
    }

    /// Returns whether the wait for some ingress nodes is over. A stuck node must not stop all updates for ever.
    mutating func hasWaited(for ingressNodes: [String], toDrop assigned: AssignedInstance) -> Bool {
        let wait = Clocks.Condition.undropped(assigned.instance, token: assigned.token)
        if draft.clocks.hasHeld(wait, for: Self.longestIngressMilliseconds) { return true }
        if draft.clocks.hasHeld(wait, for: Self.usualIngressMilliseconds) {
            progress.blockers[assigned.instance] = Cause.waitsForDoors(
                of: assigned, names: Array(ingressNodes.prefix(10)), milliseconds: Self.longestIngressMilliseconds)
        }
        return false
    }
}

extension ClusterView {
    /// The live nodes that an admin has made ingress nodes.
    package var ingressNodes: [String] {
        possibleIngressNodes.compactMap { name in
            guard let record = nodes[name]?.value, alive[name] != nil else { return nil }
            return admissions.checked(record, of: name).isDoor ? name : nil
        }.sorted()
    }

    var busyTokens: Set<Int64> {
        guard hasIngressReports, doors.values.contains(where: { $0.value?.busyTokens != nil }) else { return [] }
        return Set(ingressNodes.flatMap { doors[$0]?.value?.busyTokens ?? [] })
    }

    /// The revision that each live ingress node serves. A node that has not reported yet may serve its files of any age.
    package var ingressRevisions: [String: Int64] {
        guard hasIngressReports else { return [:] }
        return ingressNodes.reduce(into: [:]) { revisions, node in
            let status = doors[node]?.value
            if status?.isServing != false { revisions[node] = status?.revision ?? 0 }
        }
    }
}
