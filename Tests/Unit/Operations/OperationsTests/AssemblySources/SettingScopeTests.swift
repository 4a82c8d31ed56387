import ComposeFile
import Foundation
import LaunchModel
import SeededRandom
import Testing

@testable import AssemblySources
@testable import Operations

private let twoFiles = """
    services:
      web: {build: web, env_file: web.env}
      worker: {image: worker, env_file: [web.env, jobs/worker.env], environment: {B: written}}
      db: {image: db, env_file: db.env}
      cache: {image: cache}
    """
private let envFiles: [String: [String]] = [
    "web": ["web.env"], "worker": ["web.env", "jobs/worker.env"], "db": ["db.env"], "cache": [],
]

private func dockerfile(_ lines: String) -> [String: [UInt8]] {
    ["web/Dockerfile": Array("FROM scratch\n\(lines)\n".utf8)]
}

private func importing(_ text: String, from path: String? = nil, for file: String? = nil) -> SettingChanges {
    var lines = SettingChanges.Import(content: Data(text.utf8))
    (lines.importedFrom, lines.file) = (path, file)
    return SettingChanges(envFile: lines)
}

extension SettingsProject {
    fileprivate var build: ImageBuild? { component("web")?.container?.imageBuild }

    /// Stores changes before the launch, by the same steps as those of previews.
    fileprivate mutating func wait(_ changes: SettingChanges) throws {
        waiting = try changes.applied(toPreviews: waiting)
    }

    fileprivate static func withAllFiles() throws -> SettingsProject {
        var project = SettingsProject()
        for path in Set(envFiles.values.joined()) { try project.wait(importing("BASE=\(path)", for: path)) }
        return project
    }
}

@Suite struct SettingScopeTests {
    @Test func anImportedFileReachesOnlyItsServices() throws {
        var project = SettingsProject()
        try project.wait(importing("LOGIN=of-web\nCOOKIE_KEY=k", from: "home/shop/web.env"))
        try project.wait(importing("LOGIN=of-db", from: "db.env"))
        try project.wait(importing("QUEUE=q", from: "worker.env"))
        try project.wait(importing("OTHER=x", from: "production.env"))
        try project.deploy(twoFiles, files: dockerfile(""))
        #expect(project.component("web")?.environment == ["LOGIN": "of-web", "COOKIE_KEY": "k"])
        #expect(project.component("worker")?.environment["QUEUE"] == "q")
        let db = try #require(project.component("db"))
        #expect(db.environment == ["LOGIN": "of-db"])
        #expect(project.notes.contains { $0.kind == .unused && $0.name == "OTHER" })
        try project.change(importing("LOGIN=new", from: "web.env"))
        #expect(project.component("web")?.environment["LOGIN"] == "new")
        #expect(project.component("db") == db)
        try project.change(assign(["LOGIN": "any"]))
        #expect(project.notes.contains { $0.kind == .unused && $0.text.contains("--env-file") })
    }

    @Test func theAssemblysSettingsStandInForNeitherOfTwoFiles() throws {
        var project = SettingsProject()
        let error = try #require(throws: SourceError.self) {
            try project.deploy(twoFiles, files: dockerfile(""), with: assign(["KEY": "k"]))
        }
        #expect(
            error.errors.contains {
                $0.text.hasSuffix("megam env import FILE --env-file db.env") && $0.missing?.file == "db.env"
            })
    }

    @Test func anImportThatFitsTwoFilesReachesNeither() throws {
        var project = SettingsProject()
        let text = "services: {web: {image: web, env_file: web/live.env}, db: {image: db, env_file: db/live.env}}"
        try project.deploy(text, files: ["web/live.env": Array("A=web".utf8), "db/live.env": Array("A=db".utf8)])
        try project.change(importing("A=new", from: "live.env"))
        #expect(project.earlier?.specification.components.map { $0.environment["A"] }.contains("new") == false)
        #expect(project.notes.contains { $0.kind == .unused && $0.text.contains("--env-file") })
    }

    @Test func theLaterOfAnImportAndASettingWins() throws {
        for importsFirst in [true, false] {
            var project = SettingsProject()
            let steps = [importing("A=imported", from: "production.env"), assign(["A": "set"])]
            for step in importsFirst ? steps : steps.reversed() { try project.wait(step) }
            try project.deploy("services: {web: {image: web}}")
            #expect(project.component("web")?.environment == ["A": importsFirst ? "set" : "imported"])
        }
    }

    @Test func aSettingOfRelease05KeepsItsEffectAndReachesNoBuild() throws {
        var project = SettingsProject()
        project.waiting = [SettingChanges.Value(name: "URL", value: "old")]
        try project.deploy(twoFiles, files: dockerfile("ARG URL"))
        let more = twoFiles + "\n  mail: {image: mail, env_file: [{path: mail.env, required: false}]}"
        try project.deploy(more, files: dockerfile("ARG URL"))
        #expect(project.component("db")?.environment == ["URL": "old"])
        #expect(project.component("mail")?.environment.isEmpty == true)
        #expect(project.build?.args == nil)
        #expect(project.warnings.contains { $0.contains("ARG URL") && $0.hasSuffix("set it again") })
        try project.change(assign(["URL": "new"]))
        #expect(project.build?.args == ["URL": "new"])
    }

    @Test func aSecretReachesABuildOnlyAsAMountOrWhereTheFileSaysSo() throws {
        let files = dockerfile(
            """
            ARG PUBLIC_URL API_TOKEN
            ARG NAMED_TOKEN=x \\
                FIXED
            RUN --mount=type=secret,id=npm,env=NPM_TOKEN --mount=type=cache,id=FIXED true
            """)
        let text = "services: {web: {build: {context: web, args: {NAMED_TOKEN: null, FIXED: written}}}}"
        var project = SettingsProject()
        let values = [
            "PUBLIC_URL": "u", "API_TOKEN": "t1", "NAMED_TOKEN": "t2", "NPM_TOKEN": "t3", "FIXED": "f", "IDLE": "i",
        ]
        try project.deploy(text, files: files, with: assign(values, of: "web"))
        #expect(project.build?.args == ["PUBLIC_URL": "u", "NAMED_TOKEN": "t2", "FIXED": "written"])
        #expect(project.build?.secretTexts == ["npm": "t3"])
        #expect(project.warnings.filter { $0.contains("does not get ARG") }.map { $0.contains("API_TOKEN") } == [true])
        let web = try #require(project.component("web"))
        #expect(web.withoutBuildSecrets.runsLike(web))
        let build = project.build
        try project.change(assign(["IDLE": "j"], of: "web"))
        #expect(project.build == build)
    }

    @Test func aNameMayHaveDots() throws {
        var project = SettingsProject()
        try project.deploy("services: {web: {image: web}}", with: assign(["spring.profiles.active": "live"]))
        try project.change(assign(["A": "b"]))
        #expect(project.component("web")?.environment["spring.profiles.active"] == "live")
        try project.change(removal("spring.profiles.active"))
        #expect(project.component("web")?.environment == ["A": "b"])
    }

    @Test func aCommitReachesOnlyTheServicesWhoseFilesItChanges() throws {
        let text = """
            services:
              web: {build: web, environment: {SITE: '${MEGAM_URL}/a', MODE: '${MEGAM_PREVIEW:+preview}'}}
              db: {image: db, environment: {RELEASE: '${MEGAM_BRANCH:-none}@${MEGAM_COMMIT}'}}
            """
        func release(_ line: String, at digit: Character?, after current: AssemblySpecification?) throws
            -> AssemblySpecification
        {
            var project = SettingsProject()
            try project.deploy(text, files: dockerfile("ARG MEGAM_COMMIT=none\n\(line)"))
            var specification = try #require(project.earlier?.specification)
            var values = PlatformValues()
            values.address = "https://shop.test"
            values.commit = digit.map { GitCommit(id: String(repeating: $0, count: 40), ref: "refs/tags/v\($0)") }
            _ = try specification.fill(values, after: current)
            return specification
        }
        let first = try release("# one", at: "1", after: nil)
        let second = try release("# two", at: "2", after: first)
        #expect(second.component("db") == first.component("db"))
        #expect(second.component("db")?.environment == ["RELEASE": "v1@" + String(repeating: "1", count: 40)])
        let web = try #require(second.component("web"))
        #expect(web.environment == ["SITE": "https://shop.test/a", "MODE": ""])
        #expect(web.container?.imageBuild?.args == ["MEGAM_COMMIT": String(repeating: "2", count: 40)])
        #expect(web.platformValues?["MEGAM_BRANCH"] == "v2")
        #expect(try release("# two", at: nil, after: second).component("web") == web)
        #expect(try release("# three", at: nil, after: second).component("web")?.container?.imageBuild?.args == nil)
    }

    /// A value names its own scope. Each service must have that of the narrowest scope which holds it, and no other.
    @Test(arguments: 1...10) func noValueLeavesItsScope(seed: UInt64) throws {
        struct Key: Hashable {
            var name: String
            var component: String?
            var file: String?
        }
        var random = SplitMix64(seed: seed)
        let files = dockerfile("ARG A\nARG B")
        var project = try SettingsProject.withAllFiles()
        var previews = try SettingsProject.withAllFiles()
        try project.deploy(twoFiles, files: files)
        var (production, ofPreviews): ([Key: String], [Key: String]) = ([:], [:])
        var history = [(project.earlier, production)]

        func check(_ found: SettingsProject, _ model: [Key: String], step: Int) {
            for (service, paths) in envFiles {
                for name in ["A", "B"] {
                    let own: String? = model[Key(name: name, component: service)]
                    let ofFile: String? = paths.reversed().compactMap { model[Key(name: name, file: $0)] }.first
                    let ofAll: String? = model[Key(name: name)]
                    let isWritten: Bool = service == "worker" && name == "B"
                    let expected: String? = own ?? (isWritten ? ofAll ?? "written" : ofFile)
                    #expect(
                        found.component(service)?.environment[name] == expected, "step \(step): \(name) of \(service)")
                    if service == "web" { #expect(found.build?.args?[name] == own ?? ofFile ?? ofAll, "step \(step)") }
                }
            }
        }
        for step in 0..<40 {
            var key = Key(name: Bool.random(using: &random) ? "A" : "B")
            switch Int.random(in: 0..<4, using: &random) {
            case 0: key.component = envFiles.keys.sorted().randomElement(using: &random)
            case 1, 2: key.file = envFiles.values.joined().sorted().randomElement(using: &random)
            default: break
            }
            let choice = Int.random(in: 0..<8, using: &random)
            let isOfPreviews = choice >= 6
            let text = "\(step)-\(isOfPreviews)-\(key.component ?? key.file ?? "all")"
            var value = SettingChanges.Value(name: key.name, component: key.component, value: text)
            value.file = key.file
            var changes = SettingChanges(set: [value])
            let removes: Bool = (isOfPreviews ? ofPreviews : production)[key] != nil && Bool.random(using: &random)
            if removes {
                var name = SettingChanges.Name(name: key.name, component: key.component)
                name.file = key.file
                changes = SettingChanges(unset: [name])
            }
            if isOfPreviews {
                try previews.wait(changes)
                ofPreviews[key] = removes ? nil : text
            } else if choice == 0 {
                try project.deploy(twoFiles, files: files)
            } else if choice == 1 {
                (project.earlier, production) = try #require(history.randomElement(using: &random))
            } else {
                try project.change(changes)
                production[key] = removes ? nil : text
            }
            history.append((project.earlier, production))
            check(project, production, step: step)
            var preview = previews
            try preview.deploy(twoFiles, files: files)
            check(preview, ofPreviews, step: step)
        }
    }
}
