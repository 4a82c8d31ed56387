import CloudModel
import IngressModel
import LaunchModel
import PoolPlanning
import Scheduler

/// Foresees the loss of nodes. It has no rules of placement: the engine's planner and the pools' forecast play it.
package struct LossForecaster: Sendable {
    private let player: LossSimulation
    private let around: Surroundings
    private let engines: Set<String>
    private let doors: [String]
    /// The instances whose backups each node keeps, with their own nodes.
    private var keptBackups: [String: [(instance: InstanceID, node: String)]] = [:]
    let now: Timestamp

    private var view: ClusterView { player.view }
    var hasEngine: Bool { !engines.isEmpty }

    /// - Parameter engines: their names, which are those of their nodes.
    package init(_ view: ClusterView, _ around: Surroundings, engines: Set<String>, at now: Timestamp) {
        player = LossSimulation(view, at: now)
        self.around = around
        self.engines = engines
        self.now = now
        doors = view.ingressNodes
        for assembly in view.assemblies.values {
            for (instance, places) in assembly.assignments {
                for (node, stored) in places {
                    guard let holder = stored.value?.component.backup?.holder else { continue }
                    keptBackups[holder, default: []].append((instance, node))
                }
            }
        }
    }

    /// The live nodes, and the voters that are no nodes.
    package var machines: [String] {
        Set(view.alive.keys).union(around.store.voters.filter { view.nodes[$0] == nil }).sorted()
    }

    package func forecast(lossOf nodes: Set<String>) -> LossForecast {
        let voters = around.store.voters
        let left = voters.count {
            !nodes.contains($0) && !around.store.silent.contains($0) && (view.alive[$0] != nil || view.nodes[$0] == nil)
        }
        var forecast = LossForecast(
            nodes: nodes.sorted(), voters: voters.count, votersLeft: left,
            keepsQuorum: voters.isEmpty || left > voters.count / 2, keepsEngine: !engines.isSubset(of: nodes),
            keepsDoor: doors.isEmpty || !doors.allSatisfy(nodes.contains))
        let assignedInstances = player.assignedInstances(on: nodes).filter {
            !$0.isScheduled && $0.instance.trial == nil
        }
        let standstill =
            !forecast.keepsQuorum
            ? Cause.quorumLost(count: left, total: voters.count) : forecast.keepsEngine ? nil : Cause.noEngine
        let end = standstill == nil ? player.play(lossOf: nodes) : nil
        addFates(of: assignedInstances.filter(isWanted), end, standstill, to: &forecast)
        if let end { addMachines(after: end, to: &forecast) }
        addRoutes(of: assignedInstances, end, to: &forecast)
        addData(of: assignedInstances, to: &forecast)
        return forecast
    }

    private func isWanted(_ assigned: AssignedInstance) -> Bool {
        view.assemblies[assigned.instance.assembly]?.wanted?.value?.state == .running
    }

    private func addFates(
        of assignedInstances: [AssignedInstance], _ end: LossSimulation.Aftermath?, _ standstill: Cause?,
        to forecast: inout LossForecast
    ) {
        for assigned in assignedInstances {
            let (instance, name) = (assigned.instance, assigned.instance.assembly)
            let after = end?.view.assemblies[name]?.assignedInstances(of: instance) ?? []
            if let new = after.last(where: { end?.view.alive[$0.node] != nil }) {
                forecast.moves.append(.init(instance: instance, from: assigned.node, to: new.node))
                continue
            }
            let cause = (standstill ?? end?.blockers[name]?[instance] ?? Cause.cutOff(of: assigned)).withoutForeignText
            forecast.stranded.append(.init(instance: instance, node: assigned.node, cause: cause, text: cause.fact))
        }
    }

    /// A pool makes machines for the instances that no longer fit, and to keep its minimum.
    private func addMachines(after end: LossSimulation.Aftermath, to forecast: inout LossForecast) {
        var clouds = around.clouds
        guard !clouds.pools.isEmpty else { return }
        let lost = forecast.nodes.compactMap { clouds.machines[$0] }
        for machine in lost {
            clouds.machines[machine.name]?.failure = MachineFailure(machine: machine.name, kind: .died, time: now)
        }
        var counts: [String: Int] = [:]
        if forecast.stranded.contains(where: \.cause.isForLackOfNode) {
            let needs = MachineForecast(end.view, clouds, at: now).assemblies
            for name in Set(forecast.stranded.map(\.instance.assembly)) {
                for machine in needs[name]?.machines ?? [] { counts[machine.pool, default: 0] += 1 }
            }
            for (index, stranded) in forecast.stranded.enumerated() where stranded.cause.isForLackOfNode {
                forecast.stranded[index].getsMachine =
                    needs[stranded.instance.assembly].map { $0.refused == nil } ?? false
            }
        }
        for pool in Set(lost.map(\.pool)).compactMap({ clouds.pools[$0] })
        where clouds.statuses[pool.name]?.reason(of: pool) == nil {
            let rest = clouds.machines.values.count { $0.pool == pool.name && $0.counts && $0.reservation == nil }
            counts[pool.name] = max(counts[pool.name] ?? 0, pool.minimum - rest)
        }
        forecast.machines = counts.inOrder.filter { $0.value > 0 }.map {
            .init(pool: $0.key, size: clouds.pools[$0.key]?.template.size ?? "", count: $0.value)
        }
    }

    private func addRoutes(
        of assignedInstances: [AssignedInstance], _ end: LossSimulation.Aftermath?, to forecast: inout LossForecast
    ) {
        let lost = Set(forecast.nodes)
        if let entrance = around.hosts.entrance, !entrance.isLasting {
            let own = Set(forecast.nodes.compactMap { around.clouds.machines[$0]?.publicAddress })
            forecast.deadAddresses = entrance.addresses.filter(own.contains)
        }
        // Only a running engine moves the public address. Without one, the loss of the address's holder cuts off all routes.
        let isCutOff = !forecast.keepsDoor || (end == nil && around.hosts.entrance?.holder.map(lost.contains) == true)
        let names = isCutOff ? Set(view.assemblies.keys) : Set(assignedInstances.map(\.instance.assembly))
        for name in names.sorted() {
            guard let assembly = view.assemblies[name], let goal = assembly.specification?.value, !goal.routes.isEmpty
            else { continue }
            let before = Self.servers(in: assembly)
            let after = end?.view.assemblies[name].map(Self.servers) ?? [:]
            for component in goal.components {
                guard let nodes = before[component.name], isCutOff || nodes.isSubset(of: lost) else { continue }
                let staysDark = isCutOff || after[component.name]?.isSubset(of: lost) != false
                forecast.routes += (component.routes ?? []).map {
                    .init(address: $0.address, assembly: name, staysDark: staysDark)
                }
            }
        }
    }

    /// Returns the nodes on which each component with routes is healthy.
    private static func servers(in assembly: AssemblyView) -> [String: Set<String>] {
        assembly.assignments.keys.flatMap(assembly.assignedInstances).filter {
            $0.component.routes != nil && $0.isServing
        }
        .reduce(into: [:]) { $0[$1.instance.component, default: []].insert($1.node) }
    }

    private func addData(of assignedInstances: [AssignedInstance], to forecast: inout LossForecast) {
        let lost = Set(forecast.nodes)
        var seen: Set<VolumeRecord.ID> = []
        var reported: [String: [InstanceID: OwnBackups]] = [:]
        for assigned in assignedInstances {
            if assigned.hasCopyElsewhere(in: view, without: lost) {
                forecast.copies = (forecast.copies ?? []) + [assigned.instance]
                continue
            }
            let name = assigned.instance.assembly
            if reported[name] == nil { reported[name] = view.assemblies[name]?.ownBackups }
            let ownBackup = reported[name]?[assigned.instance.first]?.until
            // A volume that only takes a dump for the backup has nothing of its own.
            let dumps = Set(assigned.component.backedUpVolumes.compactMap(\.copy))
            for id in assigned.component.volumeIDs(of: assigned.instance) where !dumps.contains(id.name) {
                guard let record = view.assemblies[id.instance.assembly]?.volumes[id]?[assigned.node]?.value,
                    seen.insert(id).inserted
                else { continue }
                let saved =
                    record.backupHolder.map { lost.contains($0) || view.alive[$0] == nil } == true
                    ? nil : record.backups?.seenSnapshots.map(\.time).max()
                let last = [saved, ownBackup].compactMap(\.self).max()
                let minutes = max(0, now.milliseconds - (last ?? record.since).milliseconds) / 60_000
                forecast.volumes.append(
                    .init(
                        volume: "\(id)", instance: assigned.instance, node: assigned.node, lastBackup: last,
                        hours: (Double(minutes) / 6).rounded() / 10))
            }
        }
        forecast.backups = lost.flatMap { keptBackups[$0] ?? [] }.filter { !lost.contains($0.node) }.map(\.instance)
            .sorted()
    }
}
