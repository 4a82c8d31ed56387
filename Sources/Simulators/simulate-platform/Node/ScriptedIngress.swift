import IngressCore
import LaunchModel
import LocalNode

@testable import Agent
@testable import StoreSimulation

/// An ingress node whose link to the store is the real one, and whose HAProxy takes a moment to load new routes.
struct ScriptedIngress: AgentService {
    let context: NodeContext
    let machine: Machine

    func run() async {
        guard context.configuration.isDoor else { return }
        let link = StoreLink(context)
        async let _: Void = link.follow()
        async let _: Void = link.report()
        for await _ in link.bell {
            guard let wishes = link.news?.wishes else { continue }
            try? await Task.sleep(for: .microseconds(machine.world.scheduler.random.below(.milliseconds(1_500))))
            machine.servedRoutes = wishes.routes
            link.publish(IngressStatus(revision: wishes.revision, isServing: true, httpPort: 80, httpsPort: 443))
        }
    }

    /// Tests the network paths from this ingress node to an assembly's servers.
    func check(_ query: NodeCheck.Query) -> NodeCheck {
        var check = NodeCheck(at: .now)
        let world = machine.world
        for server in machine.servedRoutes[query.assembly ?? ""]?.targets.flatMap(\.servers) ?? [] {
            guard let host = world.machines.first(where: { $0.address == server.host }) else { continue }
            let way = NetworkPath(
                .route, instance: server.instance, token: server.token, address: server.host, port: server.port)
            let listens = world.run(behind: server).map { $0.hasBeenReady && $0.release.flaw != .closedPort } ?? false
            let failure: PathResult.Failure? = !world.network.joins(machine, host) ? .silent : listens ? nil : .refused
            check.ways.append(PathResult(way, failure == nil ? .ok : .broken, failure: failure))
        }
        return check
    }
}

extension World {
    /// Returns the live run that gets the traffic for a published server.
    func run(behind server: PublishedRoutes.Server) -> ScriptedRun? {
        liveRuns.first { $0.machine.address == server.host && $0.port == server.port }
    }
}
