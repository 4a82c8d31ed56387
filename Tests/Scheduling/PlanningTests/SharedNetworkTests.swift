import LaunchModel
import Planning
import Testing

/// `app` runs in the network of `vpn`.
struct SharedNetworkTests {
    private func launch(count: Int = 1, withVolumes: [String] = []) -> SimulatedCluster {
        var cluster = SimulatedCluster(seed: 1, nodes: 3)
        cluster.isCalm = true
        for index in cluster.agents.indices {
            cluster.agents[index].addContainerEngine()
        }
        let components = [("app", "component:vpn"), ("vpn", "bridge")].map { name, network in
            var component = part(name, count: count)
            component.kind = .container
            component.container = ContainerSpecification(image: name)
            _ = component.container?.setNetwork(written: network)
            if name == "app" { component.ports = nil }
            if withVolumes.contains(name) { component.volumes = [.init(name: "data")] }
            return component
        }
        cluster.launch("a", components)
        cluster.expect(.done)
        return cluster
    }

    private func nodes(of component: String, in cluster: SimulatedCluster) -> [String] {
        cluster.runs("a").filter { $0.instance.component == component }.map(\.node)
    }

    private func isTogether(_ cluster: SimulatedCluster, awayFrom node: String = "") -> Bool {
        let owners = nodes(of: "vpn", in: cluster)
        return owners.count == 1 && owners == nodes(of: "app", in: cluster) && owners != [node]
    }

    @Test func eachInstanceJoinsTheOwnerOfItsIndex() {
        let cluster = launch(count: 3)
        let owners = nodes(of: "vpn", in: cluster)
        #expect(Set(owners).count == 3 && nodes(of: "app", in: cluster) == owners)
    }

    @Test(arguments: [0, 1]) func anUpdateKeepsBothOnTheirNode(changed: Int) {
        var cluster = launch()
        let before = cluster.places
        cluster.revise("a") { $0.components[changed].arguments = ["2"] }
        cluster.expect(.done)
        #expect(cluster.places == before)
    }

    @Test(arguments: [[], ["vpn"]]) func anUpdateMovesARunningServiceAndItsPortIntoANewOwner(dependsOn: [String]) {
        var cluster = SimulatedCluster(seed: 1, nodes: 1)
        cluster.isCalm = true
        cluster.agents[0].addContainerEngine()
        var app = part("app", count: 1)
        (app.kind, app.container) = (.container, ContainerSpecification(image: "app"))
        app.container?.network = .bridge
        app.ports?[0].number = 8_080
        cluster.launch("a", [app])
        cluster.expect(.done)
        var vpn = app
        vpn.name = "vpn"
        (app.ports, app.dependsOn) = (nil, dependsOn)
        _ = app.container?.setNetwork(written: "component:vpn")
        cluster.revise("a") { $0.components = [app, vpn] }
        cluster.expect(.done)
        #expect(isTogether(cluster) && cluster.oracle.complaints.isEmpty)
    }

    @Test(arguments: ["drain", "loss", "move"]) func theSharerFollowsItsOwner(event: String) throws {
        var cluster = launch()
        let (owner, node, run) = try #require(cluster.runs("a").last)
        let index = try #require(cluster.agents.firstIndex { $0.name == node })
        switch event {
        case "drain": cluster.drain(node)
        case "loss": cluster.agents[index].die(at: cluster.now)
        default: cluster.move(owner, MoveOrder(token: run.token))
        }
        let hasFollowed = cluster.run { isTogether($0, awayFrom: node) }
        #expect(hasFollowed && cluster.oracle.complaints.isEmpty)
    }

    @Test(arguments: [["app"], ["vpn"], ["app", "vpn"]]) func aVolumeOfEitherKeepsBoth(withVolumes: [String]) throws {
        var cluster = launch(withVolumes: withVolumes)
        let before = cluster.places
        cluster.drain(try #require(cluster.runs("a").first?.node))
        cluster.expect(.done, "2 instances stay")
        #expect(isTogether(cluster) && cluster.places == before)
    }

    @Test func anOwnerFollowsItsSharersData() throws {
        var cluster = launch(withVolumes: ["app"])
        let (sharer, node, run) = try #require(cluster.runs("a").first)
        cluster.move(sharer, MoveOrder(token: run.token, withoutData: true))
        let hasFollowed = cluster.run { isTogether($0, awayFrom: node) }
        #expect(hasFollowed)
    }
}
