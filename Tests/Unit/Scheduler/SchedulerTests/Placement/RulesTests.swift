import LaunchModel
import Scheduler
import SeededRandom
import Testing

private func assembly(_ components: [ComponentSpecification], _ rule: PlaceRule? = nil) -> AssemblySpecification {
    var specification = AssemblySpecification(name: "shop", components: components)
    specification.policies = rule.map { [Policy(name: "rule", components: components.map(\.name), place: $0)] }
    return specification
}

/// Places all instances in order, and returns their nodes.
private func placeAll(_ specification: AssemblySpecification, on nodes: [Placement.Node]) throws -> [String] {
    var placement = Placement(nodes: nodes)
    return try specification.instances.map { instance in
        let component = try #require(specification.component(instance.component))
        let node = try placement.place(instance, component, in: specification).get()
        placement.occupy(node, instance, component.requirements.resources, ports: component.fixedPorts)
        return node
    }
}

private func refusal(_ specification: AssemblySpecification, on nodes: [Placement.Node]) -> String {
    #expect(throws: Placement.Refusal.self) { try placeAll(specification, on: nodes) }?.description ?? ""
}

private let zoned = [node("a", zone: "x"), node("b", zone: "x"), node("c", zone: "y"), node("d")]

@Test func aFixedPortIsReservedForEachAddress() throws {
    var web = component("web", count: 2)
    web.ports = [PortSpecification(name: "http", number: 80)]
    var far = node("c")
    far.record?.address = "10.0.0.3"
    #expect(try placeAll(assembly([web]), on: [node("a"), node("b"), far]) == ["a", "c"])
    #expect(refusal(assembly([web]), on: [node("a")]).contains("1 has shop.web.0 on port 80"))
}

@Test func spreadGoesByZoneBeforeNode() throws {
    let specification = assembly([component("web", count: 4)], PlaceRule(.spread, by: "zone"))
    #expect(try placeAll(specification, on: zoned) == ["a", "c", "b", "c"])
}

@Test func apartRefusesWhatDoesNotFitAndNamesThePolicy() {
    let text = refusal(assembly([component("web", count: 3)], PlaceRule(.apart, by: "zone")), on: zoned)
    #expect(text.contains("3 are ruled out by policy rule (apart by zone), 1 has no zone"))
}

@Test func togetherChoosesANodeWithRoomForAll() throws {
    let pair = assembly([component("web"), component("db", millicores: 900)], PlaceRule(.together))
    #expect(try placeAll(pair, on: [node("a", millicores: 500), node("b")]) == ["b", "b"])
}

private func together(_ name: String, _ components: String..., by: String = "node") -> Policy {
    Policy(name: name, components: components, place: PlaceRule(.together, by: by))
}

@Test func policiesThatShareAComponentJoinTheirGroups() throws {
    var chain = assembly(["a", "c", "b"].map { component($0, count: 2) })
    chain.policies = [together("p", "a", "b"), together("q", "b", "c")]
    #expect(try placeAll(chain, on: zoned) == ["a", "b", "a", "b", "a", "b"])
    chain = assembly(["a", "c", "b"].map { component($0) })
    chain.policies = [together("p", "a", "b"), together("q", "b", "c", by: "zone")]
    #expect(try placeAll(chain, on: [node("a", zone: "x"), node("b", zone: "y")]) == ["a", "a", "a"])
}

@Test func aGroupBeginsInTheZoneThatOneOfItsComponentsRequires() throws {
    var db = component("db")
    db.requirements.zone = "y"
    #expect(try placeAll(assembly([component("web"), db], PlaceRule(.together, by: "zone")), on: zoned) == ["c", "c"])
}

@Test func aSplitGroupIsDrawnToItsVolumeOrElseToItsLargestPart() {
    var db = component("db")
    func misplaced(_ places: [String]) -> [String] {
        let group = assembly([db, component("web", count: places.count - 1)], PlaceRule(.together))
        var placement = Placement(nodes: zoned)
        for (instance, node) in zip(group.instances, places) { placement.occupy(node, instance, Resources()) }
        return zip(group.instances, places).filter { placement.rulesOut($1, for: $0, in: group) }.map { $1 }
    }
    #expect(misplaced(["a", "a", "b", "b"]) == ["a", "a", "b", "b"])
    #expect(misplaced(["a", "a", "b", "b", "b"]) == ["a", "a"])
    db.volumes = [VolumeSpecification(name: "data")]
    #expect(misplaced(["a", "b", "b", "b"]).count { $0 == "b" } == 3)
}

@Test(arguments: UInt64(1)...30) func followingAnAssemblyChangesNoAnswer(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    var shop = assembly(["a", "b", "c"].map { component($0, count: 1 + random.next(below: 3)) })
    shop.policies = try ["p", "q"].map { name in
        let kind = try #require(PlaceRule.Kind.allCases.randomElement(using: &random))
        let some = ["a", "b", "c"].shuffled(using: &random).prefix(1 + random.next(below: 3))
        return Policy(name: name, components: Array(some), place: PlaceRule(kind, by: seed < 15 ? "node" : "zone"))
    }
    var (plain, following) = (Placement(nodes: zoned), Placement(nodes: zoned))
    following.follow(shop)
    for _ in 0..<60 {
        let instance = try #require(shop.instances.randomElement(using: &random))
        let (node, arrives) = (zoned[random.next(below: zoned.count)].name, random.next(below: 3) == 0)
        func answers(_ placement: inout Placement) -> String {
            if arrives { placement.occupy(node, instance, Resources()) }
            if !arrives { placement.release(node, instance, Resources()) }
            return "\(shop.instances.map { placement.place($0, component($0.component), in: shop) })"
        }
        #expect(answers(&plain) == answers(&following))
    }
}

@Test(arguments: [false, true]) func aPartnerOnALostNodeCountsOnlyIfItHasAVolume(hasVolume: Bool) {
    var db = component("db")
    db.volumes = hasVolume ? [VolumeSpecification(name: "data")] : nil
    let pair = assembly([component("web"), db], PlaceRule(.together))
    var placement = Placement(nodes: [node("a", isAlive: false), node("b")])
    placement.occupy("a", pair.instances[1], Resources())
    #expect((try? placement.place(pair.instances[0], pair.components[0], in: pair).get()) == (hasVolume ? nil : "b"))
}

@Test func aDrainedNodeTakesOnlyWhatMustBeThere() throws {
    var drained = node("a")
    drained.isDraining = true
    let one = assembly([component("db")])
    #expect(refusal(one, on: [drained]).contains("1 is drained"))
    #expect(try Placement(nodes: [drained]).place(one.instances[0], one.components[0], only: "a").get() == "a")
}

@Test func aContainerNeedsANodeWithAContainerEngine() {
    var box = component("web")
    box.kind = .container
    #expect(refusal(assembly([box]), on: [node("a")]).contains("has no container engine"))
}

@Test func aProcessWithLimitsNeedsANodeThatEnforcesThem() throws {
    var web = component("web")
    web.processLimits = Resources(memoryBytes: 64 << 20)
    var (unable, able) = (node("a"), node("b"))
    unable.record?.features = [Feature.revisions.rawValue]
    able.record?.features = [Feature.revisions.rawValue, Capability.limits.name]
    #expect(refusal(assembly([web]), on: [unable]).contains("cannot enforce the limits"))
    let one = assembly([web])
    #expect(try Placement(nodes: [unable, able]).place(one.instances[0], web, in: one).get() == "b")
}

@Test(arguments: UInt64(1)...50) func rulesHoldOnRandomClusters(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let racks = (0..<Int.random(in: 3...8, using: &random)).map { $0 < 3 ? $0 : Int.random(in: 0...4, using: &random) }
    let nodes = racks.enumerated().map { node("\($0)", labels: ["rack": "\($1)"]) }
    let count = Int.random(in: 1...6, using: &random)
    func placedRacks(_ kind: PlaceRule.Kind) throws -> (web: [Int], db: [Int]) {
        let parts = [component("web", count: count), component("db", count: count)]
        let all = try placeAll(assembly(parts, PlaceRule(kind, by: "label:rack")), on: nodes)
            .compactMap { Int($0) }.map { racks[$0] }
        return (Array(all[..<count]), Array(all[count...]))
    }
    let together = try placedRacks(.together)
    #expect(together.web == together.db)
    let apart = try placedRacks(.apart)
    #expect(Set(apart.web).isDisjoint(with: apart.db))
    let spread = try placedRacks(.spread)
    let sizes = Set(racks).map { rack in (spread.web + spread.db).count { $0 == rack } }
    #expect(try #require(sizes.max()) - #require(sizes.min()) <= 1)
}
