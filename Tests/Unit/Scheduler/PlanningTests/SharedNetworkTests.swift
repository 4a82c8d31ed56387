import LaunchModel
import Scheduler
import Testing

/// `app` runs in the network of `vpn`.
struct SharedNetworkTests {
    private func launch(count: Int = 1, withVolumes: [String] = []) -> SimulatedCluster {
        let components = [behindVPN(container("app")), container("vpn")].map { component in
            var component = component
            component.count = count
            if withVolumes.contains(component.name) { component.volumes = [.init(name: "data")] }
            return component
        }
        return launch(components, nodes: 3)
    }

    private func container(_ name: String) -> ComponentSpecification {
        var component = part(name)
        (component.kind, component.container) = (.container, ContainerSpecification(image: name))
        component.container?.network = .bridge
        return component
    }

    private func launch(_ components: [ComponentSpecification], nodes: Int) -> SimulatedCluster {
        var cluster = SimulatedCluster(seed: 1, nodes: nodes)
        cluster.isCalm = true
        for index in cluster.agents.indices { cluster.agents[index].addContainerEngine() }
        cluster.launch("a", components)
        cluster.expect(.done)
        return cluster
    }

    private func behindVPN(_ component: ComponentSpecification) -> ComponentSpecification {
        var sharer = component
        sharer.ports = nil
        _ = sharer.container?.setNetwork(written: "component:vpn")
        return sharer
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
        var app = container("app")
        app.ports?[0].number = 8_080
        var cluster = launch([app], nodes: 1)
        var vpn = app
        (vpn.name, app.dependsOn) = ("vpn", dependsOn)
        cluster.revise("a") { $0.components = [behindVPN(app), vpn] }
        cluster.expect(.done)
        #expect(isTogether(cluster) && cluster.oracle.complaints.isEmpty)
    }

    @Test func aServiceThatHandsItsPortOverStillWaitsForItsOtherPrerequisites() {
        var (app, job) = (container("app"), part("job"))
        app.ports?[0].number = 8_080
        var cluster = launch([app], nodes: 1)
        var vpn = app
        vpn.name = "vpn"
        (app.dependsOn, job.isJob, job.command) = (["vpn", "job"], true, "late")
        cluster.revise("a") { $0.components = [behindVPN(app), vpn, job] }
        cluster.run(atMost: 2_500)
        #expect(cluster.starts == ["a.app.0 run", "a.job.0 late"])
    }

    @Test func aServiceKeepsItsNameUntilItHasMovedIntoAnotherNetwork() {
        var (app, vpn, job) = (container("app"), container("vpn"), part("job"))
        (app.hasNames, vpn.hasNames, job.isJob) = (true, true, true)
        var cluster = launch([app], nodes: 1)
        func targets(_ cluster: SimulatedCluster) -> Int? {
            cluster.store.value(Keys.names("a"), NameRecord.self)?.components.first { $0.name == "app" }?.targets.count
        }
        app.dependsOn = ["job"]
        cluster.revise("a") { $0.components = [behindVPN(app), vpn, job] }
        let hasBegun = cluster.run { $0.starts.contains("a.job.0 run") }
        #expect(hasBegun && targets(cluster) == 1)
        cluster.expect(.done)
        #expect(targets(cluster) == nil)
    }

    @Test func twoServicesWhoseDataIsApartAreNotStoppedToShareANetwork() {
        let services = ["one", "two"].map { name in
            var service = container(name)
            (service.volumes, service.ports) = ([.init(name: "data")], [.init(name: "http", number: 8_080)])
            return service
        }
        var cluster = launch(services, nodes: 2)
        let second = cluster.runs("a").last?.run.token
        cluster.revise("a") { $0.components = services.map(behindVPN) + [container("vpn")] }
        let hasStopped = cluster.run(atMost: 4_000) { cluster in
            !cluster.runs("a").contains { $0.run.token == second && $0.run.state == .running && !$0.run.isStopping }
        }
        #expect(!hasStopped)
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
