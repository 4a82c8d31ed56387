import Bundles
import LaunchModel
import Testing

@testable import AssemblySources

@Suite struct ComposeChoiceTests {
    private let project: [String: String] = [
        "compose.yaml": "services: {app: {image: box, environment: {MODE: plain}}}",
        "live.yaml": "{services: {app: {environment: {MODE: live}, volumes: ['orders:/orders']}}, volumes: {orders: }}",
        "compose.override.yaml": "services: {app: {environment: {MODE: debug}, ports: ['9229:9229']}}",
    ]
    private var listing: [String: String] {
        project.merging([".env": "COMPOSE_FILE=compose.yaml:live.yaml"]) { $1 }
    }

    private func open(_ files: [String: String], entry: String? = nil) throws -> SourceFile {
        var entries: [BundleEntry] = files.map {
            BundleEntry(path: $0.key, content: .file(Array($0.value.utf8), isExecutable: false))
        }
        for path in files.keys where path.contains("/") {
            entries.append(BundleEntry(path: String(path.prefix { $0 != "/" }), content: .folder))
        }
        return try SourceFile(archive: [], unpacked: FileTree(entries), shown: "archive", entry: entry)
    }

    private func revision(_ loaded: LoadedAssembly?) -> EarlierRevision? {
        loaded.map { EarlierRevision($0.specification, file: $0.file) }
    }

    /// Reads the project as a push does, by way of its excerpt.
    private func deploy(_ source: SourceFile, after earlier: LoadedAssembly? = nil) throws -> LoadedAssembly {
        try receive(source.excerptToDeploy(name: "shop", inputs: [:], after: revision(earlier)).excerpt, after: earlier)
    }

    private func receive(_ excerpt: Excerpt, after earlier: LoadedAssembly?) throws -> LoadedAssembly {
        try SourceFile(excerpt).load(name: "shop", inputs: [:], resetting: [], after: revision(earlier))
    }

    /// Deploys the project as release 0.5 does.
    private func deployFormerly(_ files: [String: String]) throws -> LoadedAssembly {
        var source: SourceFile = try open(files, entry: "compose.yaml")
        source.overlays = files["compose.override.yaml"] == nil ? [] : ["compose.override.yaml"]
        source.workingFolder = nil
        return try deploy(source)
    }

    private func warns(_ loaded: LoadedAssembly, _ part: String) -> Bool {
        loaded.warnings.contains { $0.contains(part) }
    }

    private func refusal(of source: SourceFile, after earlier: LoadedAssembly) -> String {
        // A sender may offer any former reading, so the receiver must refuse each.
        for offer in source.offers {
            let excerpt: Excerpt? = try? offer.excerptToDeploy(name: "shop", inputs: [:]).excerpt
            #expect(excerpt.flatMap { try? receive($0, after: earlier) } == nil)
        }
        return #expect(throws: SourceError.self) { try deploy(source, after: earlier) }?.description ?? ""
    }

    private func mode(of loaded: LoadedAssembly) -> String? { loaded.specification.components[0].environment["MODE"] }

    @Test func theListTakesThePlaceOfTheOverride() throws {
        #expect(try mode(of: deploy(open(project))) == "debug")
        let listed: LoadedAssembly = try deploy(open(listing))
        #expect(mode(of: listed) == "live" && listed.warnings.isEmpty)
        let renamed = [".env": "COMPOSE_FILE=base.yml:live.yaml", "base.yml": "services: {app: {image: box}}"]
        #expect(try mode(of: deploy(open(renamed.merging(["live.yaml": project["live.yaml"] ?? ""]) { $1 }))) == "live")
    }

    @Test func aListWithAMissingFileWarnsAndIsNotFollowed() throws {
        let loaded: LoadedAssembly = try deploy(open(listing.filter { $0.key != "live.yaml" }))
        #expect(mode(of: loaded) == "debug" && loaded.warnings.contains { $0.contains("COMPOSE_FILE has no effect") })
    }

    @Test func otherVolumesOrPortsWaitUntilAPersonNamesTheFiles() throws {
        var earlier: LoadedAssembly = try deployFormerly(listing)
        for word in ["first", "second"] {
            var files: [String: String] = listing
            files["compose.override.yaml"] = project["compose.override.yaml"]?.replacing("debug", with: word)
            earlier = try deploy(open(files), after: earlier)
            #expect(mode(of: earlier) == word && earlier.specification.components[0].volumes == nil)
            #expect(earlier.warnings.count == 1)
            #expect(warns(earlier, "remove app's port 9229:9229, add the volume orders at app's /orders"))
            #expect(warns(earlier, "agree by megam deploy compose.yaml -f live.yaml --name shop"))
        }

        var named: SourceFile = try open(listing, entry: "compose.yaml")
        named.overlays = ["live.yaml"]
        let pushed: LoadedAssembly = try deploy(open(listing), after: deploy(named, after: earlier))
        var changed: [String: String] = listing
        changed["live.yaml"] = "services: {app: {environment: {MODE: later}, ports: [80]}}"
        #expect(try mode(of: deploy(open(changed), after: pushed)) == "later")
    }

    @Test func anUpdateWithAllItsFilesWaitsToo() throws {
        let earlier: EarlierRevision? = revision(try deployFormerly(listing))
        let loaded: LoadedAssembly = try open(listing).load(name: "shop", inputs: [:], resetting: [], after: earlier)
        #expect(mode(of: loaded) == "debug" && warns(loaded, "agree by megam deploy"))
    }

    @Test func theFormerFilesAreSentOnlyWhileTheyAreNeeded() throws {
        let source: SourceFile = try open(listing)
        func sent(after earlier: LoadedAssembly?) throws -> Excerpt {
            try source.excerptToDeploy(name: "shop", inputs: [:], after: revision(earlier)).excerpt
        }
        for earlier in [nil, try deploy(source)] { #expect(try sent(after: earlier).newer == nil) }
        // An engine or a gateway of release 0.5 knows only the outer fields.
        let held: Excerpt = try sent(after: deployFormerly(listing))
        #expect(held.newer != nil && held.compose?.overlays == ["compose.override.yaml"])
        #expect(held.withoutNewerFields == nil)
    }

    @Test func filesThatAPersonHasNamedAreNotReplacedByTheOverride() throws {
        var named: SourceFile = try open(listing.merging(["own.yaml": "services: {app: {volumes: [/own]}}"]) { $1 })
        (named.overlays, named.fileRule) = (["own.yaml"], nil)
        #expect(refusal(of: try open(listing), after: try deploy(named)).contains("remove the volume own"))
    }

    @Test func aWaitingListBringsNoOverrideToAnAssemblyWithoutOne() throws {
        let earlier: LoadedAssembly = try deploy(open(project, entry: "compose.yaml"))
        #expect(refusal(of: try open(listing), after: earlier).contains("add the volume orders"))
    }

    @Test func aChangeThatBothReadingsHaveNeedsNoPerson() throws {
        var files: [String: String] = listing.filter { $0.key != "compose.override.yaml" }
        files["live.yaml"] = "services: {app: {environment: {MODE: live}}}"
        let earlier: LoadedAssembly = try deployFormerly(files)
        files["compose.yaml"] = "services: {app: {image: box, ports: ['81:80']}}"
        #expect(try mode(of: deploy(open(files), after: earlier)) == "live")
    }

    @Test(arguments: ["gpus: all", "security_opt: ['seccomp:own.json']"])
    func aListWithARefusedKeyWarnsUnlessTheAssemblyRunsByIt(key: String) throws {
        let refused: [String: String] = listing.merging(["live.yaml": "services: {app: {\(key)}}"]) { $1 }
        let source: SourceFile = try open(refused)
        let readings: [LoadedAssembly] = [
            try deploy(source), try deploy(source, after: deployFormerly(refused)),
            try source.load(name: "shop", inputs: [:], waiting: SettingOrder()),
        ]
        for loaded in readings {
            #expect(mode(of: loaded) == "debug" && loaded.warnings.count == 1)
            #expect(warns(loaded, "COMPOSE_FILE has no effect") && warns(loaded, "live.yaml:1"))
        }
        let checked: CheckResult = source.check(name: "shop", inputs: [:])
        #expect(checked.valid && checked.warnings.contains { $0.text.contains("live.yaml:1") })
        var harmless: [String: String] = listing.filter { $0.key != "compose.override.yaml" }
        harmless["live.yaml"] = "services: {app: {user: shop}}"
        let running: LoadedAssembly = try deploy(open(harmless))
        harmless["live.yaml"] = refused["live.yaml"]
        #expect(refusal(of: try open(harmless), after: running).contains("live.yaml:1"))
    }

    @Test func aListThatCannotBeReadIsPassedOverOnlyForANamedAssembly() throws {
        let files: [String: String] = listing.merging(["live.yaml": "name: ["]) { $1 }
        let source: SourceFile = try open(files)
        #expect(try mode(of: deploy(source, after: deployFormerly(files))) == "debug")
        #expect(throws: SourceError.self) { try deploy(source) }
        for each in [source] + source.offers {
            #expect(throws: SourceError.self) { try each.excerptToDeploy(name: nil, inputs: [:]) }
        }
    }

    @Test func aMissingValueOfTheListStopsOnlyALaunch() throws {
        let files: [String: String] = listing.merging(["live.yaml": "services: {app: {user: '${WHO:?}'}}"]) { $1 }
        #expect(throws: SourceError.self) { try deploy(open(files)) }
        #expect(warns(try deploy(open(files), after: deployFormerly(files)), "WHO needs a value"))
    }

    @Test func aListThatLosesAFileAfterItTookEffectIsRefused() throws {
        var files: [String: String] = listing.filter { $0.key != "compose.override.yaml" }
        files["live.yaml"] = "services: {app: {environment: {MODE: live}}}"
        let running: LoadedAssembly = try deploy(open(files))
        files["live.yaml"] = nil
        #expect(refusal(of: try open(files), after: running).contains("correct the list"))
    }

    @Test func aListThatRenamesIsPassedOverOnlyIfTheAssemblyHadItAlready() throws {
        var files: [String: String] = listing
        files["compose.yaml"] = "{name: shop, services: {app: {image: box}}}"
        files["live.yaml"] = "name: other"
        let former: SourceFile = try #require(try open(files).withoutRenamingList()).source
        #expect(try mode(of: deploy(former, after: deployFormerly(files))) == "debug")
        let plain: LoadedAssembly = try deploy(open(files.filter { $0.key != ".env" }))
        #expect(refusal(of: former, after: plain).contains("give --name shop"))
    }

    private let nested: [String: String] = [
        "compose.yaml": "services: {app: {image: box, environment: {MODE: plain}}}",
        ".env": "COMPOSE_FILE=stack/compose.yaml:live.yaml:stack/more.yaml\nMODE=outer",
        "stack/.env": "MODE=inner\nWHO=${MODE}-user", "stack/app.env": "OF_FILE=1", "root.env": "OF_ROOT=1",
        "stack/compose.yaml": "services: {app: {image: box, environment: {MODE: $MODE}}}",
        "live.yaml": "services: {app: {env_file: [app.env, '${PWD}/root.env'], volumes: [/orders]}}",
        "stack/more.yaml": "services: {app: {user: $WHO}}",
    ]

    @Test func aFirstFileInASubfolderMovesTheProjectThere() throws {
        #expect(try open(nested).outline().name == "stack")
        let loaded: LoadedAssembly = try deploy(open(nested))
        let app: ComponentSpecification = loaded.specification.components[0]
        #expect(app.environment == ["MODE": "outer", "OF_FILE": "1", "OF_ROOT": "1"] && app.user == "outer-user")
        #expect(!warns(loaded, "COMPOSE_FILE"))
        #expect(try revision(loaded)?.loadAgain().specification.components == [app])
    }

    @Test func aListInASubfolderWaitsAlthoughItsFileHasTheSameName() throws {
        var files: [String: String] = nested
        files[".env"] = "COMPOSE_FILE=stack/compose.yaml"
        files["stack/compose.yaml"] = "services: {app: {image: box, volumes: [/orders]}}"
        let held: LoadedAssembly = try deploy(open(files), after: deployFormerly(files))
        #expect(mode(of: held) == "plain" && warns(held, "megam deploy . -f stack/compose.yaml --name shop"))
        let running: LoadedAssembly = try deploy(open(files))
        files[".env"] = nil
        #expect(refusal(of: try open(files), after: running).contains("remove the volume orders"))
    }

    @Test func aDockerfileStaysWhileAListInASubfolderWaits() throws {
        var files: [String: String] = nested.filter { $0.key != "compose.yaml" }
        #expect(try mode(of: deploy(open(files))) == "outer")
        files[".env"] = "COMPOSE_FILE=stack/compose.yaml"
        files["live.yaml"] = nil
        files["Dockerfile"] = "FROM box\nEXPOSE 80"
        let held: LoadedAssembly = try deploy(open(files), after: deploy(open(files, entry: "Dockerfile")))
        #expect(held.specification.components[0].container?.imageBuild != nil && warns(held, "agree by"))
    }

    @Test func aListAndPWDWaitOneAfterTheOther() throws {
        var files: [String: String] = listing
        files["compose.yaml"] = "services: {app: {image: box, volumes: ['${PWD}/conf:/conf:ro', './www:/www:ro']}}"
        (files["conf/a"], files["www/a"]) = ("1", "2")
        let held: LoadedAssembly = try deploy(open(files), after: deployFormerly(files))
        var named: SourceFile = try open(files, entry: "compose.yaml")
        named.overlays = ["live.yaml"]
        let agreed: LoadedAssembly = try deploy(named, after: held)
        let pushed: LoadedAssembly = try deploy(open(files), after: agreed)
        #expect([held, agreed, pushed].map(mode) == ["debug", "live", "live"])
        for loaded in [held, agreed, pushed] {
            #expect(loaded.specification.components[0].container?.mounts?.contains { $0.nodePath == "/conf" } == true)
        }
        #expect(warns(pushed, "${PWD} stays a path of the node"))
    }

    @Test func aPlainPWDDoesNotLeadToAnotherPathOfTheNode() throws {
        let text = "services: {app: {image: box, volumes: ['/srv/data:/data']}}"
        let changed: SourceFile = try open(["compose.yaml": text.replacing("/srv", with: "${PWD}")])
        #expect(refusal(of: changed, after: try deployFormerly(["compose.yaml": text])).contains("/srv/data"))
    }

    @Test func aPushWithoutTheListDoesNotBringTheOverrideBack() throws {
        var named: SourceFile = try open(listing, entry: "compose.yaml")
        named.overlays = ["live.yaml"]
        for earlier in [try deploy(open(listing)), try deploy(named)] {
            #expect(refusal(of: try open(project), after: earlier).contains("remove the volume orders"))
        }
    }

    @Test func anotherListWithAnotherSubpathWaitsToo() throws {
        func listing(_ part: String) -> [String: String] {
            let mount = "{type: volume, source: data, target: /data, volume: {subpath: \(part)}}"
            return [
                "compose.yaml": "services: {app: {image: box}}", ".env": "COMPOSE_FILE=compose.yaml:\(part).yaml",
                "\(part).yaml": "{services: {app: {volumes: [\(mount)]}}, volumes: {data: }}",
            ]
        }
        #expect(refusal(of: try open(listing("test")), after: try deploy(open(listing("live")))).contains("data/live"))
    }

    @Test func aListThatKeepsVolumesAndPortsNeedsNoPerson() throws {
        var files: [String: String] = listing.filter { $0.key != "compose.override.yaml" }
        files["live.yaml"] = "services: {app: {environment: {MODE: live}}}"
        #expect(try mode(of: deploy(open(files), after: deploy(open(files, entry: "compose.yaml")))) == "live")
    }

    @Test(arguments: ["${PWD}/data", "$PWD/data", "${PWD:-.}/data", "${DATA:-${PWD}/data}", "${PLACE}/data"])
    func aPathBelowPWDIsTheProjects(path: String) throws {
        let files = [
            "compose.yaml": "services: {app: {image: box, volumes: ['\(path):/data']}}", ".env": "PLACE=${PWD}",
            "data/seed": "1",
        ]
        let app: ComponentSpecification = try deploy(open(files)).specification.components[0]
        #expect(app.volumes?.map(\.name) == ["dir-data"] && app.volumes?[0].content != nil)
        #expect(app.container?.mounts == nil)
    }

    @Test func forAFileInAFolderPWDIsTheRoot() throws {
        let files = [
            "stack/compose.yaml": "services: {app: {image: box, env_file: '${PWD}/app.env'}}", "app.env": "MODE=root",
        ]
        #expect(try mode(of: deploy(open(files, entry: "stack/compose.yaml"))) == "root")
    }

    @Test func aBareNameInDotenvWaitsToo() throws {
        let files = [
            "compose.yaml": "services: {app: {image: box, volumes: ['${DATA}:/data']}}", ".env": "DATA=$PWD/data",
        ]
        var former: SourceFile = try open(files)
        former.workingFolder = nil
        let held: LoadedAssembly = try deploy(open(files), after: deploy(former))
        #expect(held.specification.components[0].container?.mounts?.map(\.nodePath) == ["/data"])
        #expect(warns(held, "in place of the node's /data"))
    }

    @Test func aVolumeStaysWhenPWDLeadsElsewhere() throws {
        let files = [
            "compose.yaml": "services: {app: {image: box, volumes: ['${DATA}:/data']}}", ".env": "DATA=${PWD}/data",
        ]
        let earlier: LoadedAssembly = try deploy(open(files))
        var elsewhere: SourceFile = try open(files)
        elsewhere.workingFolder = "ci"
        #expect(refusal(of: elsewhere, after: earlier).contains("dir-ci-data in place of the volume dir-data"))
        let absolute: SourceFile = try open(files.merging([".env": "DATA=/home/shop/data"]) { $1 })
        #expect(refusal(of: absolute, after: earlier).contains("the node's /home/shop/data"))
    }

    @Test func aServiceThatBecomesActiveLaterGetsTheProjectsFolder() throws {
        let text = "services: {app: {image: box}, db: {image: box, profiles: [db], volumes: ['${PWD}/data:/data']}}"
        let first: LoadedAssembly = try deploy(open(["compose.yaml": text]))
        let next: LoadedAssembly = try EarlierRevision(first.specification, file: first.file).load(
            inputs: ["COMPOSE_PROFILES": "db"], resetting: [])
        #expect(next.specification.component("db")?.volumes?.map(\.name) == ["dir-data"])
    }

    @Test func aLongLineOfDotenvInManyPathsIsRefused() throws {
        let mounts: String = (0..<3_000).map { "'${X}/a:/a\($0)'" }.joined(separator: ", ")
        let files = [
            "compose.yaml": "services: {app: {image: box, volumes: [\(mounts)]}}",
            ".env": "X=" + String(repeating: "$A", count: 50_000),
        ]
        #expect(try open(files).check(name: "shop", inputs: [:]).errors.contains { $0.text.contains("4 MiB") })
    }

    @Test func aNodesPathDoesNotBecomeAVolumeByAPush() throws {
        let text = "services: {app: {image: box, volumes: ['${PWD}/data:/data']}}"
        var former: SourceFile = try open(["compose.yaml": text])
        former.workingFolder = nil
        let earlier: LoadedAssembly = try deploy(former)
        let held: LoadedAssembly = try deploy(open(["compose.yaml": text]), after: earlier)
        #expect(held.specification.components == earlier.specification.components)
        #expect(warns(held, "in place of the node's /data"))
        let again: LoadedAssembly = try EarlierRevision(earlier.specification, file: earlier.file).loadAgain()
        #expect(again.specification.components == earlier.specification.components)
        let agreed: LoadedAssembly = try deploy(
            open(["compose.yaml": text.replacing("${PWD}", with: ".")]), after: held)
        #expect(agreed.specification.components[0].volumes?.map(\.name) == ["dir-data"])
    }
}
