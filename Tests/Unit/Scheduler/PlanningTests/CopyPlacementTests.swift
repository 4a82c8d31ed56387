import LaunchModel
import SecretRedaction
import Testing

@testable import Scheduler

/// The ordinary planner's part in trial copies. The copies are launched by hand, and the agents are played.
@Suite struct CopyPlacementTests {
    private let trial = TrialID(bits: 0x1234)
    private var world = World(nodes: [])

    private var shop: String { trial.name(ofCopyOf: "shop") }
    private var pg: String { trial.name(ofCopyOf: "pg") }

    init() {
        world.store.admissions = Admissions(since: world.store.revision, isEnforced: true)
        world.engine = SimulatedEngine(name: "secure", &world.store, at: 0)
        for node in ["n1", "n2"] { add(node) }
    }

    private mutating func add(_ name: String, isolates: Bool = true) {
        var node = NodeRecord(
            name: name, address: "\(name).test", agentAddress: "\(name).test:1",
            capacity: Resources(millicores: 1_000, memoryBytes: 1 << 30), version: "1")
        var features: [String] = Feature.allCases.map(\.rawValue) + Capability.names(of: .agent)
        if isolates { features.append(Capability.trialWalls.name) }
        node.features = features
        world.store.put(Keys.node(name), node)
        world.arrive(name)
    }

    private mutating func launchCopy(
        of original: String, _ part: ComponentSpecification, on node: String = "n2", seeds: [String: VolumeSeed]? = nil
    ) {
        let name = trial.name(ofCopyOf: original)
        var ownership = Ownership(organisation: Ownership.standard)
        ownership.trial = TrialMark(id: trial, original: original, node: node, seeds: seeds)
        world.store.put(Keys.organisation(name), ownership)
        world.launch(name, part)
    }

    private func assignment(of assembly: String) -> Assignment? {
        world.assignments().first { $0.value.instance.assembly == assembly }?.value
    }

    private func blocker(of assembly: String) -> Cause.Kind? { world.record(assembly)?.blockers?.values.first?.kind }

    private var database: ComponentSpecification {
        var db = component("db", millicores: 0)
        db.volumes = [.init(name: "data")]
        db.ports = [.init(name: "sql")]
        return db
    }

    @Test mutating func aCopyStaysOnItsNodeThroughADrainAndALoss() {
        add("n3")
        launchCopy(of: "shop", component(count: 2, millicores: 0))
        world.report(.running)
        let places = ["\(shop).web.0 on n2*", "\(shop).web.1 on n2*"]
        #expect(world.places == places)
        world.store.put(Keys.drain("n2"), Drain(since: Timestamp(milliseconds: 0)))
        world.pass(milliseconds: 2_000)
        #expect(world.places == places)
        world.lose("n2")
        world.pass(milliseconds: 30_000)
        #expect(world.places == places)
    }

    @Test mutating func aNodeWithoutWallsTakesNoCopy() {
        add("n3", isolates: false)
        launchCopy(of: "shop", component(millicores: 0), on: "n3")
        let cause = world.record(shop)?.cause
        #expect(world.places.isEmpty)
        #expect(cause?.first(.isolatesNoCopies) != nil && cause?.isForLackOfNode == false)
    }

    @Test mutating func theNameOfACopyWithoutTheMarkIsRefused() {
        world.launch(shop, component())
        #expect(world.places.isEmpty)
        #expect(world.record(shop)?.cause?.kind == .unmarkedCopy)
    }

    @Test(arguments: [false, true]) mutating func aSeedIsOnlyForAVolumeThatDoesNotExist(exists: Bool) {
        let db = InstanceID(assembly: shop, component: "db", index: 0)
        var seed = VolumeSeed([])
        seed.neededBytes = 5
        if exists {
            let record = VolumeRecord(since: Timestamp(milliseconds: 0), token: 1)
            world.store.put(Keys.volume("n2", VolumeRecord.ID(db, name: "data")), record)
        }
        launchCopy(of: "shop", database, seeds: ["\(db)": seed])
        world.pass(milliseconds: 1_000)
        let expected: VolumeSeed? = exists ? nil : seed
        #expect(world.places == ["\(db) on n2*"])
        #expect(assignment(of: shop)?.seed == expected)
    }

    @Test mutating func aCopyTakesNoQuotaAndGetsNoPermissionThatPassesItsWalls() {
        var rules = OrganisationRules(permissions: [.privileged, .root, .metadata])
        rules.quota.instances = 1
        rules.quota.millicores = 100
        world.store.put(Keys.rules(of: Ownership.standard), rules)
        launchCopy(of: "shop", component(count: 2, millicores: 0))
        world.launch("shop", component())
        let allowed: Permissions = [.containerEngine]
        #expect(world.places.count == 3)
        #expect(assignment(of: shop)?.permissions == allowed)
        #expect(assignment(of: "shop")?.permissions == rules.permissions)
    }

    @Test mutating func aCopyHasNamesOfItsOwnAndNoRoutes() {
        var web = component(millicores: 0)
        web.hasNames = true
        web.ports = [.init(name: "http", number: 8_000)]
        web.routes = [RouteSpecification(address: "shop.test")]
        launchCopy(of: "shop", web)
        world.report(.running)
        let names = world.store.value(Keys.names(shop), NameRecord.self)
        #expect(names?.organisation == trial.nameScope && names?.original == "shop")
        #expect(world.store.entries[Keys.routes(shop)] == nil)
    }

    // MARK: Bindings

    private func client(of target: String) -> ComponentSpecification {
        var web = component(millicores: 0)
        web.binds = [Binding(component: target)]
        return web
    }

    private mutating func setPassword(_ value: String, named name: String, of assembly: String) throws {
        let id = try #require(SecretID(assembly: assembly, name: name))
        let time = Timestamp(milliseconds: 0)
        world.store.put(id.recordKey, SecretRecord(organisation: Ownership.standard, time: time, by: nil, given: value))
    }

    /// The provider says that it has made the login of `shop`.
    private mutating func serve(_ provider: String) throws {
        let (key, assigned) = try #require(world.assignments().first { $0.value.instance.assembly == provider })
        guard case .assignment(let node, let instance) = StoreKey(key) else { return }
        var report = Report(
            token: world.store.entries[key]?.createRevision ?? 0, generation: assigned.generation, state: .running,
            since: Timestamp(milliseconds: world.now), outputs: [Offer.readyClientsOutput: "shop"])
        report.boundVersion = assigned.boundVersion
        report.ports = ["sql": 61_000]
        world.store.put(Keys.report(node, instance), report, lease: node)
        world.pass()
    }

    private func clients(of provider: String) -> String? {
        assignment(of: provider)?.bound?[ComponentSpecification.ownBinding]?["MEGAM_CLIENTS"]
    }

    @Test(arguments: [false, true]) mutating func aCopyBindsOnlyTheCopyOfItsProvider(readsArchive: Bool) throws {
        var db = database
        db.offer = Offer(environment: ["URL": "${client.name}:${client.password}@${self.host}"])
        try setPassword("real", named: "db.pg", of: "shop")
        try setPassword("copied", named: "db.\(pg)", of: shop)
        world.launch("shop", client(of: "db.pg"))
        world.launch("pg", db)
        try serve("pg")
        launchCopy(of: "shop", client(of: "db.pg"))
        world.report(.stopped, of: "\(shop).web.0")
        #expect(assignment(of: shop)?.run == false)
        #expect(blocker(of: shop) == .unknownProvider)

        if readsArchive { db.archive = ArchiveRule(place: .offsite, reads: "pg") }
        launchCopy(of: "pg", db)
        try serve(pg)
        let expected: String? = readsArchive ? nil : "shop:copied@n2.test"
        #expect(assignment(of: shop)?.bound?["db.pg"]?["DB_PG_URL"] == expected)
        #expect(assignment(of: shop)?.run == !readsArchive)
        #expect(clients(of: "pg") == #"{"shop":"real"}"#)
        #expect(clients(of: pg) == #"{"shop":"copied"}"#)
    }

    @Test mutating func nothingElseBindsACopy() throws {
        launchCopy(of: "pg", database)
        try serve(pg)
        world.launch("blog", client(of: "db.\(pg)"))
        #expect(assignment(of: "blog")?.run == false)
        #expect(blocker(of: "blog") == .unknownProvider)
    }
}
