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

    /// Reads the project as a deployment does, by way of its excerpt.
    private func deploy(_ source: SourceFile, after earlier: LoadedAssembly? = nil) throws -> LoadedAssembly {
        let excerpt: Excerpt = try source.excerptToDeploy(name: "shop", inputs: [:]).excerpt
        return try SourceFile(excerpt).load(
            name: "shop", inputs: [:], resetting: [],
            after: earlier.map { EarlierRevision($0.specification, file: $0.file) })
    }

    private func refusal(of source: SourceFile, after earlier: LoadedAssembly) -> String {
        #expect(throws: SourceError.self) { try deploy(source, after: earlier) }?.description ?? ""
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
        var ignoring: SourceFile = try open(listing, entry: "compose.yaml")
        ignoring.overlays = ["compose.override.yaml"]
        let earlier: LoadedAssembly = try deploy(ignoring)
        let text: String = refusal(of: try open(listing), after: earlier)
        #expect(text.contains("remove app's port 9229:9229, add the volume orders at app's /orders"))
        #expect(text.contains("megam deploy compose.yaml -f live.yaml --name shop"))

        var named: SourceFile = try open(listing, entry: "compose.yaml")
        named.overlays = ["live.yaml"]
        let pushed: LoadedAssembly = try deploy(open(listing), after: deploy(named, after: earlier))
        var changed: [String: String] = listing
        changed["live.yaml"] = "services: {app: {environment: {MODE: later}, ports: [80]}}"
        #expect(try mode(of: deploy(open(changed), after: pushed)) == "later")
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
        #expect(refusal(of: try open(files), after: try deploy(former)).contains("in place of the node's /data"))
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
        #expect(refusal(of: try open(["compose.yaml": text]), after: earlier).contains("in place of the node's /data"))
        let again: LoadedAssembly = try EarlierRevision(earlier.specification, file: earlier.file).loadAgain()
        #expect(again.specification.components == earlier.specification.components)
        let agreed: LoadedAssembly = try deploy(
            open(["compose.yaml": text.replacing("${PWD}", with: ".")]), after: earlier)
        #expect(agreed.specification.components[0].volumes?.map(\.name) == ["dir-data"])
    }
}
