import LaunchModel
import Testing

@Suite struct ReachTests {
    private func reached(by component: ComponentSpecification, _ granted: Permissions) -> [Reach.Destination] {
        Reach.Destination.allCases.filter(Reach.port(Confinement(of: .run(component), granted: granted)).allows)
    }

    @Test func aPortLeadsToOthersOnlyWithPowerOverTheNode() {
        var process = ComponentSpecification(name: "web", command: "serve")
        #expect(reached(by: process, []) == [.own])
        #expect(reached(by: process, [.containerEngine, .metadata, .user("www")]) == [.own])
        #expect(reached(by: process, [.root]) == [.own, .otherOrganisation, .machine])
        process.user = "www"
        #expect(reached(by: process, [.user("www")]).contains(.machine))
    }

    @Test func rootInAContainerCountsOnlyOnTheNodesNetwork() {
        var box = ComponentSpecification(name: "web", kind: .container, command: "")
        box.container = ContainerSpecification(image: "web")
        box.container?.network = .bridge
        #expect(reached(by: box, [.containerEngine, .metadata]) == [.own])
        box.container?.network = .host
        #expect(reached(by: box, [.containerEngine]) == [.own])
        #expect(reached(by: box, [.containerEngine, .metadata]).contains(.machine))
    }

    @Test func aToolThatRunsAsRootStaysBehindTheWalls() {
        let reach = Reach.transfer(Confinement(of: .tool, granted: [.containerEngine]))
        let reached = Reach.Destination.allCases.filter(reach.allows)
        #expect(reached == [.own, .machine, .outside])
    }
}
