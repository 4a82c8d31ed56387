import ComposeFile
import LaunchModel
import Testing

@testable import AssemblyFile

/// The keys of Compose whose meaning comes from Docker: terminals, hooks, modes, ranges of ports and borrowed volumes.
@Suite struct ComposeDefaultsTests {
    private func translate(_ text: String, reading: Int = 3) throws -> ComposeFile {
        var around = ComposeFile.Surroundings()
        around.reading = reading
        around.read = { $0 == "key.txt" ? Array("the key".utf8) : nil }
        return try ComposeFile(Array(text.utf8), file: "compose.yaml", name: "shop", inputs: [:], in: around)
    }

    private func read(_ text: String, reading: Int = 3) throws -> AssemblySpecification {
        let file = try translate(text, reading: reading)
        if let error = file.errors.first { throw error }
        let bundle = FileBundle(digest: String(repeating: "0", count: 64), bytes: 1)
        return try file.read(advice: { _ in nil }, packFiles: { _ in bundle }).specification
    }

    private func lone(_ keys: String, top: String = "", reading: Int = 3) throws -> ComponentSpecification {
        try #require(try read("services: {web: {image: a, \(keys)}}\n\(top)", reading: reading).components.first)
    }

    private func needsNewRelease(_ component: ComponentSpecification) -> Bool {
        component.neededCapabilities.contains { $0.capability == .hooksAndPorts }
    }

    @Test func aTerminalAndAnOpenInputAreKeptAndNeedNoNewRelease() throws {
        let web = try lone("tty: true, stdin_open: true")
        #expect(web.container?.options?.hasTerminal == true && web.container?.options?.keepsInputOpen == true)
        #expect(!needsNewRelease(web))
        #expect(try lone("tty: perhaps").container?.options == nil)
    }

    @Test func aFileThatReleaseZeroFourHasKeptIsReadAsItWasThen() throws {
        let keys = "tty: true, expose: [3000], ports: ['8000-8001:80'], scale: 2, configs: [{source: c, mode: 0400}]"
        let web = try lone(keys, top: "configs: {c: {content: x}}", reading: 2)
        #expect(web.container?.options == nil && web.container?.portsForRoutes == nil)
        #expect(web.fixedPorts == [8000] && web.container?.mounts?.map(\.mode) == [nil])
    }

    @Test func hooksKeepTheirSettingsAndAUserOrPrivilegeNeedsItsPermission() throws {
        let start = "{command: seed 'a b', user: root, working_dir: /srv, environment: [A=b]}"
        let web = try lone("post_start: [\(start)], pre_stop: [{command: [drain], privileged: true}]")
        var expected = ContainerHook(command: ["seed", "a b"])
        (expected.user, expected.workingDirectory, expected.environment) = ("root", "/srv", ["A": "b"])
        #expect(web.container?.options?.postStart == [expected])
        #expect(web.container?.options?.preStop?.map(\.command) == [["drain"]])
        #expect(web.neededPermissions(assembly: "shop").map(\.permission) == [.containerEngine, .privileged])
        #expect(needsNewRelease(web))
        #expect(throws: AssemblyFileError.self) { try lone("post_start: [{user: root}]") }
    }

    @Test(arguments: ["0440", "0o440", "288", "'0440'"])
    func aModeIsReadInEverySpelling(mode: String) throws {
        let web = try lone("configs: [{source: c, mode: \(mode), uid: '70'}]", top: "configs: {c: {content: x}}")
        let mount = try #require(web.container?.mounts?.first)
        #expect(mount.mode == 0o440 && mount.uid == 70 && mount.gid == nil)
    }

    @Test func theModeOfAFileOnlyWarnsAsInCompose() throws {
        let text = "services: {web: {image: a, secrets: [{source: k, mode: 0400}]}}\nsecrets: {k: {file: key.txt}}"
        #expect(try translate(text).warnings.map(\.field) == ["services.web.secrets[0].mode"])
        #expect(try read(text).components.first?.container?.mounts?.map(\.mode) == [nil])
    }

    @Test func replicasChooseFromARangeOfPorts() throws {
        let web = try lone("ports: ['8000-8002:80'], scale: 3")
        #expect(web.ports?.map(\.choices) == [8000...8002] && web.fixedPorts.isEmpty && needsNewRelease(web))
        #expect(try lone("ports: ['8000-8002:80']").fixedPorts == [8000])
        let low = try lone("ports: ['80-81:80'], scale: 2")
        #expect(low.neededPermissions(assembly: "shop").map(\.permission) == [.containerEngine])
    }

    @Test func aLoneServicesExposedPortOpensOnlyForARoute() throws {
        let specification = try read("services: {web: {image: a, expose: [3000, 4000]}}")
        #expect(FileWriter(specification).file().reads(as: specification))
        let closed = try #require(specification.components.first)
        #expect(closed.hasNames == nil && closed.portsOpenedByRoutes.isEmpty && !needsNewRelease(closed))
        #expect(try closed.runsLike(lone("expose: [3000, 4000]", reading: 2)))
        var routed = closed
        routed.routes = [RouteSpecification(address: "shop.test")]
        #expect(routed.portsOpenedByRoutes == [NetworkPort(3000)] && needsNewRelease(routed))
        #expect(!routed.runsLike(closed) && !closed.runsLike(routed))
    }

    @Test func aVolumeWithoutANameIsSharedByVolumesFrom() throws {
        let specification = try read(
            "services: {web: {image: a, volumes_from: ['app:ro']}, app: {image: b, volumes: [/srv]}}")
        let (web, app) = try (#require(specification.component("web")), #require(specification.component("app")))
        #expect(specification.volumeGroup(of: app).map(\.name) == ["web", "app"] && web.dependsOn == ["app"])
        #expect(web.volumes?.map { [$0.isReadOnly, $0.isFilledFromImage] } == [[true, nil]])
        #expect(app.volumes?.map(\.isFilledFromImage) == [true])
    }

    @Test(arguments: [
        ("postgres:18-alpine", true), ("postgres", true), ("pgvector/pgvector:pg18", true), ("postgres:17.2", false),
        ("postgres:18, environment: [PGDATA=/var/lib/postgresql/data]", false), ("mysql:18", false),
    ])
    func theFormerMountOfPostgreSQLWarnsFromVersion18(image: String, warns: Bool) throws {
        let text = "volumes: {data: }\nservices: {db: {volumes: ['data:/var/lib/postgresql/data'], image: \(image)}}"
        #expect(try translate(text).warnings.contains { $0.text.contains("PostgreSQL 18") } == warns)
    }

    @Test func onlyAWorkerThatNobodyAwaitsBorrowsItsImagesCheck() throws {
        let text = """
            services:
              web: {image: app, ports: [80], depends_on: {awaited: {condition: service_healthy}}}
              worker: {image: app, command: work}
              awaited: {image: app, command: work}
              checked: {image: app, command: work, healthcheck: {test: 'true'}}
              db: {image: db, command: serve}
            """
        #expect(try read(text).componentsWithBorrowedChecks == ["worker"])
    }

    @Test func readOnlyAndTmpfsAreAsStrictAsOnDockerExceptInAKeptFile() throws {
        let keys = "read_only: true, tmpfs: [/a, '/b:exec', '/c:size=1m'], volumes: [{type: tmpfs, target: /d}, 'm:/e']"
        let top = "volumes: {m: {driver_opts: {type: tmpfs, device: tmpfs}}}"
        let options = try #require(try lone(keys, top: top).container?.options)
        #expect(options.hasNoScratch == true)
        #expect(options.tmpfs == ["/a": "noexec", "/b": "exec", "/c": "size=1m,noexec", "/d": "noexec", "/e": ""])
        let kept = try #require(try lone(keys, top: top, reading: 2).container?.options)
        #expect(kept.hasNoScratch == nil)
        #expect(kept.tmpfs == ["/a": "", "/b": "exec", "/c": "size=1m", "/d": "", "/e": ""])
    }

    @Test func cpuSharesAreKeptWithinTheKernelsRange() throws {
        let shares = try ["512", "1", "999999", "0", "many"].map {
            try lone("cpu_shares: \($0)").container?.options?.cpuShares
        }
        #expect(shares == [512, 2, 262_144, nil, nil])
        #expect(try lone("cpu_shares: 512", reading: 2).container?.options == nil)
    }

    @Test func anAnonymousVolumeIsOpenToAllUsersOfItsContainer() throws {
        var web = try lone("volumes: [/data]")
        let volume = try #require(web.volumes?.first)
        #expect(web.opensToAllUsers(volume))
        web.container?.inherits = nil
        #expect(!web.opensToAllUsers(volume))
    }

    @Test func aServiceStartsAfterTheOneWhoseVolumesItTakes() throws {
        let text =
            "volumes: {d: }\nservices: {web: {image: a, volumes_from: [app]}, app: {image: b, volumes: ['d:/d']}}"
        #expect(try read(text).component("web")?.dependsOn == ["app"])
        #expect(try read(text, reading: 2).component("web")?.dependsOn == [])
    }

    @Test func aServiceWithOneContainerHasThatContainersName() throws {
        let text = """
            services:
              db: {image: a}
              many: {image: a, scale: 2}
              named: {image: a, container_name: shop-late-1}
              late: {image: a}
            """
        #expect(try read(text).components.map(\.aliases) == [["shop-db-1"], nil, ["shop-late-1"], nil])
        #expect(try read(text, reading: 2).component("db")?.aliases == nil)
        #expect(try lone("user: app").aliases == nil)
    }

    @Test func theLastReplicaWithAVolumeRunsOn() throws {
        func app(replicas: Int) throws -> AssemblySpecification {
            try read("volumes: {d: }\nservices: {app: {image: a, scale: \(replicas), volumes: ['d:/d']}}")
        }
        var current = try app(replicas: 2)
        for _ in 1...2 {
            var next = try app(replicas: 1)
            next.keepSharing(of: current)
            next.keepVolumes(of: ["d": ["app"]])
            #expect(next.components[0].runsLike(current.components[0]))
            current = next
        }
        var alone = try app(replicas: 1)
        alone.keepSharing(of: try app(replicas: 1))
        #expect(!alone.components[0].sharesVolumes)
    }
}
