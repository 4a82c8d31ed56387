import EtcdClient
import Incidents
import LaunchModel
import PoolPlanning
import Voters

extension Inventory {
    /// Prepares the forecasts of losses. The inventory must have all assemblies.
    package func forecaster(on store: Surroundings.Store) -> LossForecaster {
        var around = Surroundings()
        around.hosts = hosts
        around.clouds = cloud
        around.store = store
        return LossForecaster(clusterView, around, engines: engines, at: .now)
    }

    /// Returns the nodes that some names stand for. A node's name comes before a zone's.
    package func nodes(named names: [String], voters: [String]) throws(OperationError) -> Set<String> {
        guard !names.isEmpty else { throw .field("lose", "name a node or a zone") }
        var found: Set<String> = []
        for name in names {
            let inZone = nodes.filter { $0.value.value.zone == name }.map(\.key)
            let own = nodes[name] != nil || voters.contains(name) ? [name] : inZone
            guard !own.isEmpty else {
                let known = Set(nodes.keys).union(nodes.values.compactMap(\.value.zone)).sorted()
                throw .missing(
                    "there is no node or zone", name, as: .node, among: known, otherwise: "megam nodes lists them")
            }
            found.formUnion(own)
        }
        return found
    }
}

extension EtcdClient {
    /// Lists the store's voters. A node's lease shows whether it is alive, so only the other voters are asked, and those whose
    /// name a proxy has taken.
    package func voters(besides cluster: Inventory) async throws -> Surroundings.Store {
        var store = Surroundings.Store()
        let proxies = Set((try? await RepairRecords(self).read())?.standbys.map(\.name) ?? [])
        for voter in try await members() where !voter.isLearner {
            store.voters.append(voter.label)
            let isInDoubt = cluster.nodes[voter.label] == nil || proxies.contains(voter.label)
            if isInDoubt, await status(of: voter) == nil { store.silent.append(voter.label) }
        }
        return store
    }
}

extension LaunchStore {
    package func forecast(lossOf names: [String]) async throws -> LossForecast {
        let cluster = try await wholeCluster()
        let store = try await client.voters(besides: cluster)
        let lost = try cluster.nodes(named: names, voters: store.voters)
        return cluster.forecaster(on: store).forecast(lossOf: lost)
    }

    /// Reads all that the planner needs, without the assemblies' events and old revisions.
    func wholeCluster() async throws -> Inventory {
        let names = try await names()
        var cluster = try await inventory(
            Inventory.clusterRanges + Inventory.engineRanges + Inventory.publicAddressRanges + CloudView.ranges)
        // A transaction has at most 128 operations.
        for start in stride(from: 0, to: names.count, by: 24) {
            let ranges = names[start...].prefix(24).flatMap(Assembly.ranges)
            let read = try await client.commit(Transaction().then(ranges.map { .get($0) }))
            cluster.add(ranges.indices.flatMap { read.get($0)?.kvs ?? [] })
            cluster.revision = max(cluster.revision, read.header.revision)
        }
        return cluster
    }
}
