import AssemblyFile
import Bundles
import LaunchModel
import SeededRandom
import Testing

@testable import AssemblySources
@testable import Operations

private let shop = """
    # The shop.\r
    name: shop
    inputs:
      password: {secret: true, default: postgres, description: For the database}
      workers: 2
      motto: {secret: true}
    components:
      db: {command: serve, env: {DATA: /var/lib/postgresql, PASSWORD: "${password}", MOTTO: "${motto}"}, files: site}
      web: {command: serve, count: "${workers}"}
    policies:
      mend: {components: web, heal: {}}
    """

private let template = """
    tosca_definitions_version: tosca_simple_yaml_1_3
    imports: [types.yaml]
    topology_template:
      inputs:
        login: {type: Login}
        token: {type: string, default: bus, metadata: {secret: false}}
      node_templates:
        vm: {type: Compute}
        app:
          type: SoftwareComponent
          requirements: [host: vm]
          artifacts: {jar: {type: tosca.artifacts.File, file: app.jar}}
          interfaces: {Standard: {create: {implementation: create.sh, inputs: {T: {get_input: [login, token]}}}}}
    """

private func open(_ text: String, beside files: [String: String]) throws -> SourceFile {
    let entries = files.map { BundleEntry(path: $0, content: .file(Array($1.utf8), isExecutable: false)) }
    return try SourceFile(Array(text.utf8), at: "main.yaml", in: FileTree(entries))
}

private func launchShop() throws -> LoadedAssembly {
    try open(shop, beside: ["site": "page"]).load(name: nil, inputs: ["motto": "onward"])
}

/// The revision as it comes back from the store.
private func stored(_ loaded: LoadedAssembly, as specification: AssemblySpecification? = nil) throws -> EarlierRevision
{
    EarlierRevision(specification ?? loaded.specification, file: try KeptFile(json: #require(loaded.source.json)))
}

@Test func aNewInputChangesOnlyThePlacesThatUseIt() throws {
    let launched = try launchShop()
    #expect(launched.file?.text == shop && launched.specification.declaredSecrets == ["password": true, "motto": true])
    #expect(!String(decoding: launched.source.json ?? [], as: UTF8.self).contains("onward"))
    let next = try stored(launched).load(inputs: ["password": "Fresh-9"], resetting: [])
    let changes = FieldChange.between(launched.specification, next.specification)
    #expect(changes.map(\.field) == ["inputs.password", "components.db.env.PASSWORD"])
    #expect(next.file == launched.file && next.warnings.isEmpty)
    #expect(try stored(next).load(inputs: [:], resetting: ["password"]).specification == launched.specification)
}

@Test func aFolderThatWasNeverSentIsRefused() throws {
    let source = try stored(launchShop()).open(text: shop.replacing("files: site", with: "files: other"))
    let error = try #require(throws: SourceError.self) { try source.load(name: nil, inputs: ["motto": "x"]) }
    #expect(error.description.contains("other is not among the assembly's files"))
}

@Test func aValueSurvivesAFileWhoseNewDefaultWasOverriddenWithoutARevision() throws {
    let launched = try launchShop()
    let replaced = try open(shop.replacing("workers: 2", with: "workers: 7"), beside: ["site": "page"])
        .load(name: nil, inputs: ["motto": "onward", "workers": "2"])
    let next = try stored(replaced, as: launched.specification).load(inputs: ["motto": "x"], resetting: [])
    #expect(next.specification.component("web")?.count == 2)
}

/// The model: the latest command or changed input decides each count and policy.
@Test(arguments: 1...20) func anUpdateByInputNeverUndoesACommand(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let launched = try launchShop()
    var current = launched.specification
    var revisions = [1: Stored(value: current, createRevision: 1, modRevision: 1)]
    var (workers, web, db, mends) = (2, 2, 1, true)
    for number in 2...12 {
        let count = Int.random(in: 1...4, using: &random)
        var note = RevisionNote(number: number, cause: .scale, time: .now)
        switch Int.random(in: 0..<5, using: &random) {
        case 0:
            web = count
            current.components[1].count = count
        case 1:
            db = count
            current.components[0].count = count
        case 2:
            mends.toggle()
            current.policies = mends ? launched.specification.policies : nil
            note.cause = .policy
        case let kind:
            let inputs = kind == 3 ? ["workers": "\(count)"] : ["motto": "m\(number)"]
            let next = try stored(launched, as: current).load(inputs: inputs, resetting: [])
            if kind == 3, count != workers { (workers, web) = (count, count) }
            current = next.specification
            note.cause = .update
            note.keepsFile = true
            note.keepsChanges = next.source.keepsChanges
        }
        current.revision = note
        #expect(current.components.map(\.count) == [db, web] && (current.policies != nil) == mends)
        let newest = Stored(value: current, createRevision: 1, modRevision: 1)
        let history = History(current: newest, earlier: revisions)
        revisions[number] = newest
        #expect(history.sourceNumber(of: number, among: [1]) == 1)
        // A later update with the file must still know that a command has set this count.
        #expect(history.lastFromFile.components[0].count == 1)
    }
}

@Test func aRevisionFindsItsFileThroughRollbacksAndNotThroughAnOlderUpdate() throws {
    let steps: [(RevisionNote.Cause, restores: Int?)] = [
        (.launch, nil), (.scale, nil), (.update, nil), (.failure, 2), (.update, nil), (.scale, nil), (.rollback, 3),
    ]
    var revisions: [Int: Stored<AssemblySpecification>] = [:]
    for (index, (cause, restores)) in steps.enumerated() {
        var specification = AssemblySpecification(name: "a", components: [])
        specification.revision = RevisionNote(number: index + 1, cause: cause, time: .now, restores: restores)
        revisions[index + 1] = Stored(value: specification, createRevision: 1, modRevision: 1)
    }
    let history = History(current: try #require(revisions[7]), earlier: revisions)
    #expect((1...7).map { history.sourceNumber(of: $0, among: [1, 3]) } == [1, 1, 3, 1, nil, nil, 3])
}

@Test func aTemplateKeepsItsImportsAndGetsLargeArtifactsBackFromItsBundle() async throws {
    let files = [
        "types.yaml":
            "tosca_definitions_version: tosca_simple_yaml_1_3\ndata_types: {Login: {derived_from: Credential}}",
        "create.sh": "echo $T\r\n", "app.jar": String(repeating: "jar", count: 500_000), "unused": "x",
    ]
    let source = try open(template, beside: files)
    let launched = try source.load(name: "t", inputs: ["login": "{token: first}"])
    #expect(launched.specification.declaredSecrets == ["login": true, "token": false])
    #expect(launched.file?.otherFiles == ["app.jar", "create.sh", "types.yaml"])
    #expect(try #require(launched.source.json).count < 4_000)

    var earlier = try stored(launched)
    await earlier.fetchPackedFiles { _ in throw BundleError("no node is up") }
    let inputs = ["login": "{token: second}"]
    let error = try #require(throws: SourceError.self) { try earlier.load(inputs: inputs, resetting: []) }
    #expect(error.description.contains("no node is up; update with the template itself"))

    await earlier.fetchPackedFiles { _ in launched.bundles[0] }
    let next = try earlier.load(inputs: inputs, resetting: [])
    #expect(try next.specification == source.load(name: "t", inputs: inputs).specification)
    #expect(next.specification.components != launched.specification.components)
}

@Test func aCheckHidesDeclaredSecretsAndTheirDefaults() async {
    let text = shop.replacing(", files: site", with: "").replacing("count: \"${workers}\"", with: "count: \"${motto}\"")
    let result = await Upload(text: text, inputs: ["motto": "carpe diem"]).check()
    #expect(result.inputs.map(\.secret) == [true, true, false] && result.inputs.map(\.default) == [nil, nil, "2"])
    #expect(result.inputs[1].description == "For the database")
    #expect(result.errors.first?.text.contains("(secret)") == true)
}

@Test func aSecretThatIsWrittenAsItsOwnDeclarationIsNotQuoted() throws {
    let file = Array("inputs: {password: {secret: hunter2}}".utf8)
    let error = try #require(throws: AssemblyFileError.self) { try AssemblyFile.read(file, file: "f") }
    #expect(error.field == "inputs.password.secret" && !error.description.contains("hunter2"))
}
