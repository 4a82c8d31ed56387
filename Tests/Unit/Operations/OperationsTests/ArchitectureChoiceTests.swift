import LaunchModel
import Testing

@testable import Operations

/// The cluster has the amd64 nodes x1 and x2, and the arm64 node a1. Each has its architecture as the label `cpu`.
@Suite struct ArchitectureChoiceTests {
    private var cluster = Inventory()
    private var poolNodes: [(record: NodeRecord, mayVote: Bool)] = []
    private var builders: [String] = ["x1", "a1"]

    init() {
        add("x1", "amd64")
        add("x2", "amd64")
        add("a1", "arm64")
    }

    private static func record(_ name: String, _ architecture: String) -> NodeRecord {
        var node = NodeRecord(
            name: name, address: name, agentAddress: "\(name):1", labels: ["cpu": architecture],
            capacity: Resources(millicores: 1_000, memoryBytes: 1 << 30), version: "1")
        node.architecture = architecture
        node.features = [Feature.containers.rawValue]
        return node
    }

    private mutating func add(_ name: String, _ architecture: String) {
        cluster.nodes[name] = Stored(value: Self.record(name, architecture), createRevision: 1, modRevision: 1)
        cluster.presences[name] = NodePresence(since: .now, pid: 1)
    }

    private func built(_ name: String, on cpu: String? = nil) -> ComponentSpecification {
        var component = ComponentSpecification(name: name, kind: .container, command: "")
        component.container = ContainerSpecification(image: ImageBuild.imageName)
        component.container?.imageBuild = ImageBuild(context: FileBundle(digest: "0", bytes: 1), dockerfile: name)
        component.requirements.labels["cpu"] = cpu
        return component
    }

    private func pinned(_ name: String, to architecture: String) -> ComponentSpecification {
        var component = built(name)
        component.container?.imageId = "sha256:1"
        component.container?.imageBuild?.architecture = architecture
        return component
    }

    private func outcomes(_ file: AssemblySpecification) -> [String: Result<String, OperationError>] {
        let able: [NodeRecord] = builders.compactMap { cluster.nodes[$0]?.value }
        return ArchitectureChoice(file: file, cluster: cluster, poolNodes: poolNodes, builders: able).outcomes()
    }

    /// Returns each built component's architecture or refusal.
    private func choice(_ components: [ComponentSpecification], name: String = "shop", policy: Policy? = nil)
        -> [String]
    {
        var file = AssemblySpecification(name: name, components: components)
        if let policy { file.policies = [policy] }
        let all = outcomes(file)
        var texts: [String] = []
        for component in components {
            guard let outcome = all[component.name] else { continue }
            switch outcome {
            case .success(let architecture): texts.append(architecture)
            case .failure(let error): texts.append(error.description)
            }
        }
        return texts
    }

    @Test mutating func aFreeImageIsBuiltForTheMostNodesOrAsTheOtherImages() {
        builders = ["a1", "x1"]
        #expect(choice([built("web")]) == ["amd64"])
        #expect(choice([built("web"), built("worker", on: "arm64")]) == ["arm64", "arm64"])
    }

    @Test mutating func anImageIsBuiltForTheNodeWithItsNewestVolume() {
        var db = built("db")
        db.volumes = [VolumeSpecification(name: "data")]
        let id = VolumeRecord.ID(InstanceID(assembly: "shop", component: "db", index: 0), name: "data")
        cluster.volumes["x1"] = [id: VolumeRecord(since: .now, token: 3)]
        cluster.volumes["a1"] = [id: VolumeRecord(since: .now, token: 7)]
        #expect(choice([db]) == ["arm64"])

        builders = ["x1"]
        let refusal: String = choice([db]).joined()
        #expect(refusal.contains("must be built for arm64, because db has its volumes on a1 (arm64)"))
        #expect(refusal.contains("only amd64 nodes can build; start a gulpd with --agent-container-engine on an arm64"))

        // The worker has never been given this instance.
        cluster.foreignKeys = [Keys.volume("a1", id)]
        #expect(choice([db]) == ["amd64"])
    }

    @Test func componentsOnOneNodeGetOneArchitecture() {
        let others: [ComponentSpecification] = [built("one", on: "amd64"), built("two", on: "amd64")]
        let proxy = built("proxy", on: "arm64")
        var web = built("web")
        #expect(choice([web, proxy] + others).first == "amd64")
        let together = Policy(name: "near", components: ["web", "proxy"], place: PlaceRule(.together))
        #expect(choice([web, proxy] + others, policy: together).first == "arm64")
        web.container?.networkOwner = "proxy"
        #expect(choice([web, proxy] + others).first == "arm64")
    }

    @Test func oneBuildCannotServeTwoArchitectures() {
        let web = built("web", on: "amd64")
        var worker = built("worker", on: "arm64")
        worker.container?.imageBuild = web.container?.imageBuild
        let refusal: String = choice([web, worker]).first ?? ""
        #expect(refusal.contains("because only amd64 nodes fit web, and only arm64 nodes fit worker"))
    }

    @Test mutating func anOwnMachineComesFromAPoolOfWorkers() {
        poolNodes.append((record: Self.record("", "amd64"), mayVote: true))
        poolNodes.append((record: Self.record("", "arm64"), mayVote: false))
        var web = built("web")
        web.requirements.machine = "web"
        #expect(choice([web]) == ["arm64"])
    }

    @Test mutating func aPreviewIsBuiltForItsNode() {
        let trial = TrialID(bits: 1)
        let name: String = trial.name(ofCopyOf: "shop")
        cluster.marks[name] = TrialMark(id: trial, original: "shop", node: "a1")
        #expect(choice([built("web"), built("worker")], name: name) == ["arm64", "arm64"])
    }

    @Test mutating func aNewPreviewIsBuiltForTheDatabaseThatItBinds() {
        for specification in [
            AssemblySpecification(
                name: "shop", components: [pinned("web", to: "amd64"), pinned("worker", to: "amd64")]),
            AssemblySpecification(name: "pg", components: [pinned("db", to: "arm64")]),
        ] {
            cluster.specifications[specification.name] = Stored(value: specification, createRevision: 1, modRevision: 1)
        }
        var web = built("web")
        web.binds = [Binding(component: "db.pg")]
        #expect(choice([web, built("worker")], name: TrialID(bits: 1).name(ofCopyOf: "shop")) == ["arm64", "arm64"])
    }

    @Test mutating func aChangedImageKeepsItsArchitectureWhileSuchANodeIsOpen() {
        let current = AssemblySpecification(name: "shop", components: [pinned("web", to: "arm64")])
        cluster.specifications["shop"] = Stored(value: current, createRevision: 1, modRevision: 1)
        #expect(choice([built("web")]) == ["arm64"])
        cluster.drains["a1"] = Drain(since: .now)
        #expect(choice([built("web")]) == ["amd64"])
    }

    @Test mutating func anEarlierBuildIsReusedOnlyWhileItsArchitectureFits() {
        builders = ["x1"]
        let current = AssemblySpecification(name: "shop", components: [pinned("web", to: "arm64")])
        var builds: [[String]] = []
        for cpu in ["arm64", "amd64"] {
            var file = AssemblySpecification(name: "shop", components: [built("web", on: cpu)])
            var reusing = file
            reusing.reuseBuilds(of: current)
            file.reuseBuilds(of: current.withoutBuilds(of: reusing, thatDifferFrom: outcomes(reusing)))
            builds.append(file.componentsToBuild)
        }
        let expected: [[String]] = [[], ["web"]]
        #expect(builds == expected)
    }
}
