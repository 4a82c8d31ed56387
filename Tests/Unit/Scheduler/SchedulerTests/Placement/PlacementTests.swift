import LaunchModel
import Scheduler
import Testing

@Suite struct PlacementTests {
    private func instance(_ component: String = "web", _ index: Int = 0, of assembly: String = "hello") -> InstanceID {
        InstanceID(assembly: assembly, component: component, index: index)
    }

    private func needs(_ millicores: Int64 = 0, memory: Int64 = 0) -> ComponentSpecification {
        component("web", millicores: millicores, memory: memory)
    }

    @Test(arguments: [false, true]) func aRefusalNamesBothArchitecturesAndTheFix(isPinned: Bool) {
        var arm = node("a")
        arm.record?.architecture = "arm64"
        arm.record?.features?.append(Feature.containers.rawValue)
        var build = ImageBuild(context: FileBundle(digest: "0", bytes: 1), dockerfile: "Dockerfile")
        build.architecture = "amd64"
        var web = ComponentSpecification(name: "web", kind: .container, command: "")
        web.container = ContainerSpecification(image: ImageBuild.imageName)
        web.container?.imageBuild = build
        let found = Placement(nodes: [arm]).place(instance(), web, only: isPinned ? "a" : nil)
        guard case .failure(let refusal) = found else {
            Issue.record("an arm64 node has taken an image for amd64")
            return
        }
        let advice: String = NextStep.describe(refusal.cause.nextSteps)
        #expect(refusal.description.contains("is arm64 and cannot run an image that was built for amd64"))
        #expect(advice.contains("builds its image again"))
        #expect(advice.hasPrefix("add an amd64 node") != isPinned)
    }

    @Test func instancesOfAComponentAreSpread() throws {
        var placement = Placement(nodes: [node("a"), node("b"), node("c")])
        var places: [String] = []
        for index in 0..<3 {
            let node = try placement.place(instance(index: index), needs(100)).get()
            placement.occupy(node, instance(index: index), Resources(millicores: 100))
            places.append(node)
        }
        #expect(places == ["a", "b", "c"])
    }

    @Test(arguments: [true, false]) func anInstanceJoinsItsBackupsOnlyIfNoOtherNodeFits(isOtherAlive: Bool) throws {
        var database = needs()
        database.backup = BackupSpecification(schedule: "0 3 * * *", to: "node:a", password: "word")
        let nodes = [node("a"), node("b", isAlive: isOtherAlive)]
        let placement = Placement(nodes: nodes)
        #expect(try placement.place(instance(), database).get() == (isOtherAlive ? "b" : "a"))
    }

    private func instance(index: Int) -> InstanceID { instance("web", index) }

    @Test func thoseThatRequireNothingAreNotAllForTheFirstNode() throws {
        var placement = Placement(nodes: [node("a"), node("b"), node("c")])
        var places: [String] = []
        for number in 0..<6 {
            let instance = instance(of: "app\(number)")
            let node = try placement.place(instance, needs()).get()
            placement.occupy(node, instance, Resources())
            places.append(node)
        }
        #expect(places == ["a", "b", "c", "a", "b", "c"])
    }

    @Test func theAssemblyComesBeforeTheLoadAndTheLoadBeforeTheName() throws {
        var placement = Placement(nodes: [node("a"), node("b"), node("c")])
        placement.occupy("a", instance("db"), Resources(millicores: 1))
        placement.occupy("b", instance("x", of: "other"), Resources(millicores: 500))
        #expect(try placement.place(instance(), needs(100)).get() == "c")
        placement.occupy("c", instance("x", of: "other"), Resources(millicores: 600))
        #expect(try placement.place(instance(), needs(100)).get() == "b")
    }

    @Test func whatIsTakenCountsUntilItIsReleased() {
        var placement = Placement(nodes: [node("a", millicores: 500)])
        placement.occupy("a", instance("db"), Resources(millicores: 300))
        #expect(throws: Placement.Refusal.self) { try placement.place(instance(), needs(201)).get() }
        #expect(throws: Never.self) { try placement.place(instance(), needs(200)).get() }
        placement.release("a", instance("db"), Resources(millicores: 300))
        #expect(throws: Never.self) { try placement.place(instance(), needs(500)).get() }
    }

    @Test func aRefusalCountsTheReasonsAndSaysWhatToDo() throws {
        var placement = Placement(nodes: [
            node("a", labels: ["disk": "ssd"], isAlive: false), node("b"),
            node("c", millicores: 500, labels: ["disk": "ssd"]),
        ])
        placement.occupy("c", instance("db"), Resources(millicores: 300))
        var web = needs(400)
        web.requirements.labels = ["disk": "ssd"]
        let refusal = #expect(throws: Placement.Refusal.self) {
            try placement.place(instance("web", 1), web).get()
        }
        #expect(
            refusal?.description
                == "no node can take hello.web.1: of 3 nodes 1 is lost, 1 lacks label disk=ssd, 1 has 200 of 500 millicores "
                + "free; add a node, bring the lost ones back, change requirements.labels or lower requirements.cores")
    }

    @Test func withoutANodeTheRefusalSaysSo() {
        let refusal = #expect(throws: Placement.Refusal.self) {
            try Placement(nodes: []).place(instance(), needs()).get()
        }
        #expect(
            refusal?.description
                == "no node can take hello.web.0: there is no node yet; start gulpd with --agent on a machine")
    }

    @Test func zoneAndMemoryAreRespected() throws {
        let placement = Placement(nodes: [
            node("a", zone: "x"), node("b", memory: 1 << 20, zone: "y"), node("c", zone: "y"),
        ])
        var web = needs(memory: 1 << 21)
        web.requirements.zone = "y"
        #expect(try placement.place(instance(), web).get() == "c")
    }

    @Test func absurdNumbersFromTheStoreDoNotTrap() {
        var placement = Placement(nodes: [
            node("a", millicores: .min, memory: .min), node("b", millicores: .max, memory: .max),
        ])
        for index in 0..<3 {
            placement.occupy("b", instance("x", index), Resources(millicores: .max, memoryBytes: .max))
            placement.occupy("a", instance("x", index), Resources(millicores: .min, memoryBytes: .min))
        }
        #expect(throws: Placement.Refusal.self) { try placement.place(instance(), needs(.max, memory: .max)).get() }
    }
}
