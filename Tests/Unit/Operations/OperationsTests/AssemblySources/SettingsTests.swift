import Bundles
import ComposeFile
import Foundation
import LaunchModel
import SeededRandom
import Testing

@testable import AssemblySources
@testable import Operations

private func shop(replicas: Int = 1) -> String {
    """
    name: shop
    services:
      web:
        image: web:${TAG:-latest}
        env_file: [{path: .env, required: false}]
        deploy: {replicas: \(replicas)}
      db: {image: db, environment: {LOG: quiet}}
    """
}

private typealias Project = SettingsProject

private func dotenv(_ text: String) -> [String: [UInt8]] { [".env": Array(text.utf8)] }

@Suite struct SettingsTests {
    @Test func aSenderCannotSupplyKeptValues() async throws {
        let source = try SourceFile(Array(shop().utf8), at: "compose.yaml", in: FileTree())
        var kept = KeptValues()
        kept.variables["TAG"] = "sent"
        var upload = Upload(name: "shop")
        upload.excerpt = try source.excerptToDeploy(name: "shop", inputs: [:]).excerpt
        upload.excerpt?.compose?.kept = kept
        let loaded = try await upload.load(resetting: [], after: nil, isEdit: false)
        #expect(loaded.specification.component("web")?.container?.image.hasSuffix("web:latest") == true)
    }

    @Test(.timeLimit(.minutes(1))) func manyInputsToResetTakeLinearTime() throws {
        var order = SettingOrder()
        order.waiting = (0..<200).map { SettingChanges.Value(name: "V\($0)", component: "web", value: "a") }
        let names = Array(repeating: "other", count: 2_000_000) + ["web-V7"]
        let step = try SettingStep(order, inputs: [:], reset: names, after: nil, kept: KeptValues())
        #expect(step.removed == ["web-V7"])
        #expect(step.reset.count == 2_000_000)
    }

    @Test func aSettingReachesOnlyTheComponentsThatAskForIt() throws {
        var project = Project()
        try project.deploy(shop(), files: dotenv("LOG=info"))
        try project.change(assign(["LOG": "${literal}", "KEY": "k", "TAG": "2"]))
        #expect(project.component("web")?.environment == ["LOG": "${literal}", "KEY": "k", "TAG": "2"])
        #expect(project.component("web")?.container?.image.hasSuffix("web:2") == true)
        #expect(project.component("db")?.environment == ["LOG": "${literal}"])
        let overriding = project.notes.filter { $0.kind == .overridesVariable }.compactMap(\.name)
        #expect(overriding == ["LOG", "TAG"])
        try project.change(assign(["LOG": "own"], of: "db"))
        #expect(project.component("db")?.environment == ["LOG": "own"])
        let receivers = project.list?.variables.filter { $0.name == "LOG" }.map(\.components)
        #expect(receivers == [["web"], ["db"]])
    }

    @Test func theOnlyComponentKeepsItsVariableWhenTheFileGainsAnother() throws {
        var project = Project()
        let one = "inputs: {URL: a}\ncomponents:\n  web: {command: serve, env: {URL: 'https://${URL}'}}\n"
        try project.deploy(one, with: assign(["KEY": "k", "URL": "b"]))
        try project.update(one + "  db: {command: serve}\n")
        #expect(project.component("web")?.environment == ["KEY": "k", "URL": "https://b"])
        #expect(project.component("db")?.environment.isEmpty == true)
        try project.change(assign(["OTHER": "x"]))
        #expect(project.notes.contains { $0.kind == .unused && $0.name == "OTHER" })
    }

    @Test func settingsStandInForAMissingFile() throws {
        let text = "services: {web: {image: web, env_file: web.env}, db: {image: db}}"
        var project = Project()
        let error = try #require(throws: SourceError.self) { try project.deploy(text) }
        #expect(error.description.contains("megam env import"))
        try project.deploy(text, with: assign(["KEY": "k"]))
        var withFile = project
        try withFile.deploy(text, files: ["web.env": Array("A=1".utf8)])
        #expect(withFile.component("web")?.environment == ["A": "1", "KEY": "k"])
        #expect(withFile.component("db")?.environment.isEmpty == true)
        try project.change(removal("KEY"))
        #expect(project.component("web")?.environment.isEmpty == true)
        #expect(project.earlier?.specification.settings == nil)
    }

    @Test func aKeptValueThatWasMadeFromASecretStaysHidden() throws {
        var project = Project()
        let text = "services: {web: {image: web, env_file: web.env}}"
        let files = [".env": Array("PASSWORD=hunter2000".utf8), "web.env": Array("LOGIN=ann/${PASSWORD}".utf8)]
        try project.deploy(text, files: files)
        for _ in 0..<2 {
            try project.deploy(text)
            #expect(project.component("web")?.environment == ["LOGIN": "ann/hunter2000"])
            let row = try #require(project.list?.variables.first { $0.name == "LOGIN" })
            #expect(row.isSecret && row.value == nil && row.origin == .kept)
        }
    }

    @Test func aKeptInputAndItsLineAreOneRow() throws {
        var project = Project()
        let text =
            "services: {web: {image: web, env_file: .env}, db: {image: db, environment: {PASSWORD: '${DB_PASSWORD}'}}}"
        try project.deploy(text, files: dotenv("DB_PASSWORD=hunter2000"))
        try project.deploy(text)
        let rows = project.list?.variables.filter { $0.name == "DB_PASSWORD" }
        #expect(rows?.map(\.components) == [["db", "web"]])
    }

    @Test func anUpdateDropsNoLineOfAMissingFile() throws {
        var project = Project()
        let text = "services: {web: {image: web, env_file: .env}}"
        try project.deploy(text, files: dotenv("LOG=info\nMODE=live"), with: assign(["LOG": "debug"]))
        try project.update(text, files: dotenv("LOG=warn\nMODE=live"))
        #expect(project.warnings.contains("LOG (megam env) overrides .env for web"))
        let error = try #require(throws: SourceError.self) { try project.update(text) }
        #expect(error.description.contains("no setting replaces its MODE;"))
        let refusal = try #require(throws: OperationError.self) { try project.change(removal("MODE")) }
        #expect("\(refusal)".contains("run megam deploy, then unset it"))
        try project.change(assign(["MODE": "live"]))
        try project.update(text)
        #expect(project.warnings.contains(".env is missing; web gets the settings instead"))
        #expect(project.notes.isEmpty)
        try project.deploy(text)
        #expect(project.notes.map(\.kind) == [.missingFile])
    }

    @Test(arguments: ["env_file: .env", "environment: {URL: '${URL}'}"])
    func aSettingWarnsOfAKeptValueThatWasMadeFromIt(use: String) throws {
        var project = Project()
        let text = "services: {web: {image: web, \(use)}}"
        try project.deploy(text, files: dotenv("DB_PASSWORD=hunter2000\nURL=db/${DB_PASSWORD}"))
        for _ in 0..<2 { try project.deploy(text) }
        try project.change(assign(["OTHER": "x"]))
        #expect(!project.notes.contains { $0.kind == .stale })
        try project.change(assign(["DB_PASSWORD": "hunter2001"]))
        #expect(project.notes.filter { $0.kind == .stale }.map(\.name) == ["DB_PASSWORD"])
        try project.change(assign(["DB_PASSWORD": "hunter2002", "URL": "db/hunter2002"]))
        #expect(!project.notes.contains { $0.kind == .stale })
    }

    @Test func aLineDoesNotSeeItsOwnKeptValue() throws {
        var project = Project()
        for _ in 0..<3 { try project.deploy(shop(), files: dotenv("TAG=${TAG:-1}x")) }
        #expect(project.component("web")?.container?.image.hasSuffix("web:1x") == true)
    }

    @Test func aPathThatOnlyTheClusterKnowsIsRefused() throws {
        var project = Project()
        let text = "services: {web: {image: web, env_file: '${STAGE:-dev}.env'}}"
        let files = ["dev.env": Array("A=1".utf8), "live.env": Array("A=2".utf8)]
        let error = try #require(throws: SourceError.self) {
            try project.deploy(text, files: files, with: assign(["STAGE": "live"]))
        }
        #expect(error.description.contains("live.env was not sent"))
    }

    @Test func aBuildIsPackedAlthoughAValueIsMissing() throws {
        var project = Project()
        let text = "services: {db: {image: 'db:${TAG:?}', ports: ['${PORT}:80']}, web: {build: web}}"
        let files = ["web/Dockerfile": Array("FROM scratch\n".utf8)]
        try project.deploy(text, files: files, with: assign(["TAG": "1", "PORT": "8080"]))
        #expect(project.component("web")?.container?.imageBuild != nil)
    }

    @Test func aSettingOfBackupsOutlastsTheFile() throws {
        var project = Project()
        let text = "components: {db: {command: serve, volumes: [data], backup: none}}"
        var backup = BackupSetting(component: "db", isEnabled: true)
        backup.schedule = "0 3 * * *"
        var changes = SettingChanges()
        changes.backups = [backup]
        try project.deploy(text, with: changes)
        try project.update(text)
        #expect(project.component("db")?.backup?.schedule == "0 3 * * *")
        #expect(project.component("db")?.declinesBackup == nil)
        #expect(project.notes.map(\.kind) == [.overridesBackup])
    }

    @Test func theSettingsOfRehearsalsAndDrillsOutlastTheFile() throws {
        var project = Project()
        try project.deploy(shop())
        let plain = try #require(project.earlier?.specification)
        var changes = SettingChanges()
        changes.rehearses = true
        changes.drill = DrillSetting(command: DrillCommand(component: "web", words: ["count-rows"]))
        try project.change(changes)
        try project.update(shop(replicas: 2))
        #expect(project.list?.rehearses == true)
        #expect(project.list?.drill == changes.drill)

        let chosen = try #require(project.earlier?.specification)
        #expect(!plain.asksForRehearsal(of: chosen))
        #expect(chosen.asksForRehearsal(of: chosen))
        #expect(!plain.runsDifferently(in: chosen))
        #expect(plain.settingsTakenBack(from: chosen).count == 2)
        let shown: [String] = FieldChange.between(plain, chosen).compactMap { $0.new }
        #expect(shown == ["2", "on", "a command"])

        changes.rehearses = false
        changes.drill = DrillSetting()
        try project.change(changes)
        #expect(project.earlier?.specification.settings == nil)
    }

    @Test func aDrillsCommandNeedsAProgramAndAComponent() throws {
        var project = Project()
        try project.deploy(shop())
        var changes = SettingChanges()
        let wrong: [[String]] = [[], [""], ["a\0"], [String(repeating: "a", count: DrillCommand.maximumBytes)]]
        for words in wrong {
            changes.drill = DrillSetting(command: DrillCommand(component: "web", words: words))
            #expect(throws: SourceError.self) { try changes.resolved() }
        }
        let components: [String?] = [nil, "cache"]
        for component in components {
            changes.drill = DrillSetting(command: DrillCommand(component: component, words: ["true"]))
            #expect(throws: OperationError.self) { try project.change(changes) }
        }
    }

    @Test(arguments: ["hunter2=x", "1A", "", "MEGAM_HOST", ".b"]) func aWrongNameIsRefusedUnquoted(name: String) throws
    {
        let error = try #require(throws: SourceError.self) { try assign([name: "hunter2"]).resolved() }
        #expect(!error.description.contains("hunter2"))
    }

    /// The model: a setting wins, a deployment adds to the earlier values, and an update replaces them.
    @Test(arguments: 1...10) func noValueChangesUnlessAStepSaysSo(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var project = Project()
        try project.deploy(shop())
        let names = ["A", "DB_PASSWORD", "TAG"]
        var settings: [String: String] = [:]
        var values: [String: String] = [:]
        var sent: [String: String] = [:]
        var count = 1
        var written = 1
        for step in 0..<40 {
            let name = names.randomElement(using: &random) ?? "A"
            let choice = Int.random(in: 0..<6, using: &random)
            let number = Int.random(in: 1...3, using: &random)
            if choice < 3 {
                sent = [:]
                for each in names where Bool.random(using: &random) { sent[each] = "file\(step)" }
                let lines: [String] = sent.map { "\($0.key)=\($0.value)" }
                let files: [String: [UInt8]] = lines.isEmpty ? [:] : dotenv(lines.joined(separator: "\n"))
                if choice == 0 {
                    try project.update(shop(replicas: number), files: files)
                    values = sent
                    count = number
                } else {
                    try project.deploy(shop(replicas: number), files: files)
                    values.merge(sent) { _, new in new }
                    if count == written { count = number }
                }
                written = number
            } else if choice == 3 {
                try project.change(assign([name: "set\(step)"]))
                settings[name] = "set\(step)"
            } else if choice == 4 {
                try project.scale(to: number)
                count = number
            } else if settings[name] != nil || (values[name] != nil && sent[name] == nil) {
                try project.change(removal(name))
                if settings.removeValue(forKey: name) == nil { values[name] = nil }
            } else {
                var copy = project
                #expect(throws: OperationError.self) { try copy.change(removal(name)) }
            }
            let expected = values.merging(settings) { _, setting in setting }
            let tag = expected["TAG"] ?? "latest"
            let web = try #require(project.component("web"))
            #expect(web.environment == expected, "step \(step)")
            #expect(web.container?.image.hasSuffix("web:\(tag)") == true, "step \(step)")
            #expect(web.count == count, "step \(step)")
            #expect(project.component("db")?.environment == ["LOG": "quiet"])
        }
    }

    @Test(arguments: ["UTF-8", "BOM", "CRLF", "UTF-16LE", "UTF-16BE"])
    func everyWayReadsAFileAlike(encoding: String) throws {
        let text = "# é\nexport A=é b # note\nB = 'pa$word # x'\n\nC=\"one\\ntwo \\$ \\\"\"\nD=\"x\ny\"\nE=\n"
        let expected = ["A": "é b", "B": "pa$word # x", "C": "one\ntwo $ \"", "D": "x\ny", "E": ""]
        var bytes = Array(text.utf8)
        if encoding == "BOM" { bytes = [0xEF, 0xBB, 0xBF] + bytes }
        if encoding == "CRLF" { bytes = Array(text.replacing("\n", with: "\r\n").utf8) }
        if encoding.hasPrefix("UTF-16") {
            bytes = []
            for unit in ("\u{FEFF}" + text).utf16 {
                let pair: [UInt8] = [UInt8(unit & 0xFF), UInt8(unit >> 8)]
                bytes += encoding == "UTF-16LE" ? pair : [pair[1], pair[0]]
            }
        }
        let inputs = try InputsFile(bytes, file: "in")
        #expect(try inputs.values(for: [String]()) == expected)
        #expect(inputs.warnings.isEmpty)
        let passing = "services: {web: {image: web, environment: [A, B, C, D, E]}}"
        var projects = [Project(), Project(), Project()]
        try projects[0].deploy(passing, files: [".env": bytes])
        try projects[1].deploy("services: {web: {image: web, env_file: web.env}}", files: ["web.env": bytes])
        try projects[2].deploy(passing, with: SettingChanges(envFile: SettingChanges.Import(content: Data(bytes))))
        for project in projects { #expect(project.component("web")?.environment == expected) }
    }

    @Test func inputsStayLiteralAndWarnWhereComposeDiffers() throws {
        let bytes = Array("HOST=db\nPASSWORD=pa$$word\nURL=${HOST}\n".utf8)
        let inputs = try InputsFile(bytes, file: "in")
        #expect(try inputs.values(for: [String]()) == ["HOST": "db", "PASSWORD": "pa$$word", "URL": "${HOST}"])
        #expect(inputs.warnings.count == 1 && inputs.warnings[0].contains("for PASSWORD, URL;"))
        let imported = try SettingChanges(envFile: SettingChanges.Import(content: Data(bytes))).resolved()
        #expect(imported.set?.compactMap(\.value) == ["db", "pa$word", "db"])
        let cut = SettingChanges(envFile: SettingChanges.Import(content: Data("A=pa$hunter2".utf8)))
        let error = try #require(throws: SourceError.self) { try cut.resolved() }
        #expect(error.description.contains(".env:1") && !error.description.contains("hunter2"))
    }
}
