import CloudModel
import LaunchModel
import Scheduler
import Testing

@testable import PoolPlanning

/// A store with pools and launches, which the engine has not placed yet.
private struct Site {
    static let now = Timestamp(milliseconds: 0)

    var view = ClusterView()
    var clouds = CloudView()

    mutating func put(_ key: String, _ value: some Record) {
        view.apply(key, .put(value.json, createRevision: view.revision + 1), at: view.revision + 1)
        view.advance(to: view.revision + 1)
    }

    mutating func pool(_ name: String, cores: Int64, maximum: Int = 10, edit: (inout Pool) -> Void = { _ in }) {
        var pool = Pool(
            name: name, cloud: "c", minimum: 0, maximum: maximum,
            template: MachineTemplate(size: name, image: "debian"),
            capacity: Resources(millicores: cores * 1_000, memoryBytes: cores << 30))
        edit(&pool)
        clouds.clouds["c"] = Cloud(name: "c", kind: .command)
        clouds.pools[name] = pool
    }

    mutating func node(_ name: String, cores: Int64) {
        var node = NodeRecord(
            name: name, address: name, agentAddress: "", capacity: Resources(millicores: cores * 1_000), version: "0.3")
        node.features = [Feature.revisions.rawValue]
        put(Keys.node(name), node)
        put(Keys.alive(name), NodePresence(since: Self.now, pid: 1))
    }

    mutating func launch(_ name: String = "app", _ components: ComponentSpecification..., policy: Policy? = nil) {
        var specification = AssemblySpecification(name: name, components: components)
        specification.policies = policy.map { [$0] }
        put(Keys.specification(name), specification)
        put(Keys.wanted(name), Wanted(.running))
    }

    /// Gives a pool a machine whose node has reported. The node itself stays out of placement.
    mutating func report(from pool: String, edit: (inout NodeShape) -> Void) throws {
        let pool = try #require(clouds.pools[pool])
        let machine = PoolMachine(
            name: "\(pool.name)-1", pool: pool.name, cloud: pool.cloud, zone: nil, template: pool.template,
            purpose: .init(.minimum), state: .ready, at: Self.now)
        let node = NodeRecord(name: machine.name, address: "", agentAddress: "", capacity: pool.capacity, version: "")
        var shape = NodeShape(of: node, madeFrom: pool.template)
        shape.features = Feature.allCases.map(\.rawValue) + Capability.names(of: .agent)
        shape.machine = machine.name
        shape.release = machine.release
        edit(&shape)
        clouds.machines[machine.name] = machine
        clouds.statuses[pool.name, default: PoolStatus()].node = shape
    }

    var forecast: MachineForecast { MachineForecast(view, clouds, at: Self.now) }
    var need: MachineForecast.Need? { forecast.assemblies["app"] }
    var pools: [String]? { need?.machines.map(\.pool) }
}

private func pooled(
    _ name: String = "web", count: Int = 1, cores: Int64 = 1, edit: (inout Requirements) -> Void = { _ in }
) -> ComponentSpecification {
    var requirements = Requirements(resources: Resources(millicores: cores * 1_000))
    edit(&requirements)
    return ComponentSpecification(name: name, command: "/bin/true", count: count, requirements: requirements)
}

private func container(_ image: String = "nginx") -> ComponentSpecification {
    var web = ComponentSpecification(name: "web", kind: .container, command: "")
    web.container = ContainerSpecification(image: image)
    return web
}

@Suite struct MachineForecastTests {
    private var site = Site()

    init() {
        site.pool("small", cores: 2) { $0.zones = ["a", "b"] }
    }

    @Test mutating func aLaunchGetsOnlyTheMachinesThatThePresentNodesLack() {
        site.node("n", cores: 2)
        site.launch("fits", pooled(count: 2))
        #expect(site.forecast.assemblies.isEmpty)
        site.launch("fits", pooled(count: 5))
        #expect(site.forecast.assemblies["fits"]?.machines.map(\.zone) == ["a", "b"])
    }

    @Test mutating func aTrialCopyGetsNoMachineAndKeepsNone() {
        let trial = TrialID(bits: 1)
        let copy = trial.name(ofCopyOf: "app")
        var ownership = Ownership(organisation: Ownership.standard)
        ownership.trial = TrialMark(id: trial, original: "app", node: "n")
        site.node("n", cores: 0)
        site.put(Keys.organisation(copy), ownership)
        for name in ["app", copy] {
            site.launch(name, pooled())
            let volume = VolumeRecord.ID(InstanceID(assembly: name, component: "web", index: 0), name: "data")
            site.put(Keys.volume("n", volume), VolumeRecord(since: Site.now, token: 1))
        }
        #expect(site.forecast.assemblies.keys.sorted() == ["app"])
        #expect(ClusterFacts(site.view)["n"].volumes == ["app.web.0:data"])
    }

    @Test mutating func theFewestMachinesWinAndThenTheSmallest() {
        site.pool("large", cores: 8)
        site.launch("app", pooled(count: 2))
        #expect(site.pools == ["small"])
        site.launch("app", pooled(count: 7))
        #expect(site.pools == ["large"])
    }

    @Test mutating func machinesUnderWayAreCounted() throws {
        let template = try #require(site.clouds.pools["small"]?.template)
        site.clouds.machines["m"] = PoolMachine(
            name: "m", pool: "small", cloud: "c", zone: "a", template: template, purpose: .init(.minimum), at: Site.now)
        site.launch("app", pooled(count: 3))
        #expect(site.need?.awaited == ["m"])
        #expect(site.need?.machines.map(\.zone) == ["b"])
    }

    @Test mutating func twoLaunchesShareAMachine() {
        site.launch("app", pooled())
        site.launch("other", pooled())
        #expect(site.forecast.assemblies.values.map(\.machines.count).sorted() == [0, 1])
    }

    /// Filled in turn, two machines would do. The planner puts one small instance on each, and the large one fits neither.
    @Test mutating func theMachinesSufficeForTheRealPlanner() {
        site.launch("app", pooled(count: 2), pooled("db", cores: 2))
        #expect(site.pools?.count == 3)
    }

    @Test mutating func aLaunchThatCannotFitWholeBringsNoMachine() {
        site.launch("app", pooled(count: 21))
        #expect(site.pools == [])
        #expect(site.need?.obstacles.map(\.kind) == [.atMaximum])
        site.launch("app", pooled(), pooled("db", cores: 3))
        #expect(site.pools == [])
        #expect(site.need?.refused?.component == "db")
        #expect(site.need?.obstacles.map(\.cause?.kind) == [.notEnoughCpu])
    }

    @Test mutating func zonesLabelsAndPoliciesChooseTheMachine() {
        site.pool("fast", cores: 4) { $0.template.labels = ["disk": "ssd"] }
        site.launch("app", pooled { $0.labels = ["disk": "ssd"] })
        #expect(site.pools == ["fast"])
        site.launch("app", pooled { $0.zone = "b" })
        #expect(site.need?.machines.map(\.zone) == ["b"])
        site.launch(
            "app", pooled(count: 2), policy: Policy(name: "apart", components: ["web"], place: PlaceRule(.apart)))
        #expect(site.pools == ["small", "small"])
    }

    @Test mutating func aFullZoneAndTheBrakeAreNamed() {
        site.launch("app", pooled { $0.zone = "b" })
        site.clouds.statuses["small"] = PoolStatus()
        site.clouds.statuses["small"]?.fullZones = ["b"]
        #expect(site.need?.obstacles == [PoolReason(.zonesFull, pool: "small", names: ["b"])])
        site.clouds.statuses["small"]?.brakedAt = 1
        #expect(site.need?.obstacles.map(\.kind) == [.braked])
    }

    @Test mutating func theReportedMemoryDecidesOnceANodeHasJoined() throws {
        site.launch("app", pooled { $0.resources.memoryBytes = 1_880 << 20 })
        #expect(site.pools == ["small"])
        let capacity = Resources(millicores: 2_000, memoryBytes: 1_850 << 20)
        let node = NodeRecord(name: "gone", address: "", agentAddress: "", capacity: capacity, version: "")
        var status = PoolStatus()
        status.node = NodeShape(of: node, madeFrom: try #require(site.clouds.pools["small"]?.template))
        site.clouds.statuses["small"] = status
        #expect(site.pools == [])
        #expect(site.need?.obstacles.first?.cause?.kind == .notEnoughMemory)
    }

    @Test mutating func anEmptyPoolLearnsTheFeaturesOfItsImageFromAnother() throws {
        site.pool("voters", cores: 4, maximum: 1)
        site.launch("app", container())
        try site.report(from: "voters") { $0.features?.removeAll { $0 == Feature.containers.rawValue } }
        #expect(site.pools == [])
        let reason = try #require(site.need?.obstacles.first)
        #expect(reason.pool == "small" && reason.machine == "voters-1" && reason.cause?.kind == .noContainerEngine)

        var other = site
        other.clouds.pools["small"]?.template.image = "another"
        #expect(other.pools == ["small"])
        other = site
        other.clouds.machines["voters-1"]?.cloud = "another"
        #expect(other.pools == ["small"])
        try site.report(from: "small") { _ in }
        #expect(site.pools == ["small"])
    }

    @Test mutating func anEmptyPoolLearnsTheMemoryOfItsSizeFromAnother() throws {
        site.pool("voters", cores: 2, maximum: 1) { $0.template.size = "small" }
        site.launch("app", pooled { $0.resources.memoryBytes = 1_950 << 20 })
        #expect(site.pools == [])
        try site.report(from: "voters") { $0.capacity.memoryBytes = 1_960 << 20 }
        #expect(site.pools == ["small"])
    }

    @Test mutating func theShapeOfAnEarlierReleaseBlocksNoContainer() throws {
        site.launch("app", container())
        try site.report(from: "small") { $0.features = [Feature.revisions.rawValue] }
        #expect(site.pools == [])
        site.clouds.statuses["small"]?.node?.release = nil
        #expect(site.pools == ["small"])
    }

    @Test mutating func aBuiltImageGetsOnlyAMachineOfItsArchitecture() throws {
        let digest = String(repeating: "0", count: 64)
        var web = container(ImageBuild.imageName)
        web.container?.imageId = "sha256:" + digest
        web.container?.imageBuild = ImageBuild(context: FileBundle(digest: digest, bytes: 1), dockerfile: "Dockerfile")
        web.container?.imageBuild?.archive = [FileBundle(digest: digest, bytes: 1)]
        web.container?.imageBuild?.architecture = "amd64"
        site.launch("app", web)
        try site.report(from: "small") { $0.architecture = "arm64" }
        #expect(site.need?.obstacles.map(\.cause?.kind) == [.wrongArchitecture])
        site.pool("large", cores: 8) { $0.architecture = "amd64" }
        #expect(site.pools == ["large"])
        var foreseen: [String: String] = [:]
        for node in site.clouds.expectedNodes {
            foreseen[node.record.labels[NodeRecord.poolLabel] ?? ""] = node.record.architecture
        }
        #expect(foreseen["small"] == "arm64" && foreseen["large"] == "amd64")
    }

    @Test mutating func aDoorsPortNeedsAMachineThatIsNoDoor() throws {
        site.node("door", cores: 2)
        var ingress = try #require(site.view.nodes["door"]?.value)
        ingress.doorPorts = [80, 443]
        site.put(Keys.node("door"), ingress)
        var web = pooled()
        web.ports = [PortSpecification(name: "http", number: 80)]
        site.launch("app", web)
        #expect(site.pools == ["small"])
        site.clouds.pools["small"]?.template.labels = [NodeRecord.doorLabel: "true"]
        #expect(site.need?.obstacles.map(\.cause?.kind) == [.doorHasPort])
    }

    @Test mutating func aLocalImageBringsNoMachineOfTheDefaultImage() {
        site.launch("app", container("localhost/site"))
        #expect(site.pools == ["small"])
        site.clouds.pools["small"]?.hasDefaultImage = true
        #expect(site.pools == [] && site.need?.obstacles.map(\.kind) == [.needsPreparedNode])
    }

    @Test mutating func aFullNodeBringsAMachineUnlessThatWouldBeFullToo() throws {
        let disk = FullDisk(path: "/", lacksInodes: false, capacity: 100, needed: 7)
        site.node("n", cores: 2)
        var node = try #require(site.view.nodes["n"]?.value)
        node.fullDisk = disk
        site.put(Keys.node("n"), node)
        site.launch("app", pooled())
        #expect(site.pools == ["small"])
        try site.report(from: "small") { $0.fullDisk = disk }
        #expect(site.pools == [] && site.need?.obstacles.map(\.cause?.kind) == [.diskFull])
    }

    @Test mutating func anInstanceThatHasFilledItsMachineBringsNoSecond() throws {
        let id = InstanceID(assembly: "app", component: "web", index: 0)
        try site.report(from: "small") { _ in }
        site.node("small-1", cores: 2)
        var node = try #require(site.view.nodes["small-1"]?.value)
        node.fullDisk = FullDisk(path: "/", lacksInodes: false, capacity: 100, needed: 7)
        site.put(Keys.node(node.name), node)
        let assignment = Assignment(
            instance: id, launch: site.view.revision + 1, generation: 1, run: true, component: pooled())
        site.launch("app", pooled())
        site.put(Keys.assignment(node.name, id), assignment)
        let report = Report(token: site.view.revision, generation: 1, state: .waiting, since: Site.now)
        site.put(Keys.report(node.name, id), report)
        #expect(site.pools == ["small"])
        site.clouds.machines[node.name]?.purpose = .init(.demand, "\(id)")
        #expect(site.pools == [] && site.need?.obstacles.map(\.machine) == [node.name])
    }

    @Test mutating func aQuotaHoldsForAllWaitingLaunchesTogether() {
        site.put(Keys.rules(of: Ownership.standard), OrganisationRules(quota: Quota(instances: 3)))
        site.launch("app", pooled(count: 4))
        #expect(site.need == nil)
        site.launch("app", pooled(count: 2))
        site.launch("other", pooled(count: 2))
        #expect(site.forecast.assemblies.count == 1)
    }

    @Test mutating func anInstanceThatWaitsForItsVolumeBringsNoMachine() throws {
        var db = pooled("db")
        db.volumes = [VolumeSpecification(name: "data")]
        site.launch("app", db)
        #expect(site.pools == ["small"])
        site.put(
            Keys.volume("lost", try #require(VolumeRecord.ID("app.db.0:data"))), VolumeRecord(since: Site.now, token: 1)
        )
        #expect(site.need == nil)
    }

    @Test mutating func aNodeKeepsBackupsWhileAFileOrAVolumeNamesIt() throws {
        var db = pooled("db")
        db.volumes = [VolumeSpecification(name: "data")]
        db.backup = BackupSpecification(schedule: "0 2 * * *", to: "node:vault", password: "password")
        site.launch("app", db)
        #expect(ClusterFacts(site.view)["vault"].backups == ["app"])
        site.put(Keys.wanted("app"), Wanted(.destroyed))
        #expect(ClusterFacts(site.view)["vault"].backups == [])

        var volume = VolumeRecord(since: Site.now, token: 1)
        volume.backups = BackupStatus(repository: "node:vault", since: Site.now)
        site.put(Keys.volume("n", try #require(VolumeRecord.ID("app.db.0:data"))), volume)
        #expect(ClusterFacts(site.view)["vault"].backups == ["app"])
    }

    @Test mutating func aReservationGetsTheSmallestPoolThatFitsAndNeverAVoter() {
        site.pool("voters", cores: 3) { $0.template.mayVote = true }
        site.pool("medium", cores: 4)
        site.pool("large", cores: 8)
        site.node("n", cores: 64)
        site.launch("app", pooled(count: 2) { $0.machine = "m" }, pooled("db", cores: 2) { $0.machine = "m" })
        #expect(site.pools == ["medium", "small"])
        #expect(site.need?.machines.map(\.reservation?.description) == ["app.m.0", "app.m.1"])
    }

    @Test mutating func aPlanNeedsNothingInTheStore() {
        let file = AssemblySpecification(name: "app", components: [pooled(count: 3)])
        #expect(
            MachineForecast(site.view, site.clouds, at: Site.now, launching: file).assemblies["app"]?.machines.count
                == 2)
    }
}
