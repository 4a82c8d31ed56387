import Bundles
import LaunchModel
import SecretRedaction
import Testing

@testable import AssemblySources
@testable import Operations

private let drawn = String(repeating: "Ab3x", count: 8)

private let ownForm = """
    name: shop
    inputs: {WORD: {generate: true}}
    components:
      web:
        command: serve ${WORD}
        ports: [http]
        routes:
          - {host: a.test, password: "${WORD}"}
          - {host: b.test, password: "staff-${WORD}"}
          - {host: c.test, password: written-into-the-file}
    """

private let composeForm = """
    name: shop
    x-megam: {inputs: {WORD: {generate: true}}}
    services:
      web:
        image: web
        ports: ["80"]
        environment: {URL: "${URL}"}
        x-megam:
          routes:
            - {host: a.test, password: "${WORD}"}
            - {host: b.test, password: "staff-${WORD:-none}"}
            - {host: c.test, password: written-into-the-file}
    """

private func load(_ text: String, inputs: [String: String] = [:]) throws -> LoadedAssembly {
    let variables = BundleEntry(path: ".env", content: .file(Array("URL=db://u:${WORD}@db".utf8), isExecutable: false))
    return try SourceFile(Array(text.utf8), at: "main.yaml", in: FileTree([variables])).load(name: nil, inputs: inputs)
}

/// Chooses after revisions with these values, the oldest first. Revision N was made at the time 10 × N.
private func choice(
    after values: [String?], secretAt time: Int64? = nil, isFromInput: Bool? = false, replaced: [String] = [],
    isReset: Bool = false
) -> GeneratedValue {
    var revisions: [AssemblySpecification] = []
    for (number, value) in zip(1..., values) {
        var revision = AssemblySpecification(name: "shop", components: [])
        revision.inputs["word"] = value
        revision.revision = RevisionNote(
            number: number, cause: .update, time: Timestamp(milliseconds: Int64(10 * number)))
        revisions.insert(revision, at: 0)
    }
    var secret = time.map {
        SecretRecord(organisation: "acme", time: Timestamp(milliseconds: $0), by: nil, given: "secret")
    }
    secret?.isFromInput = isFromInput
    return GeneratedValue(of: "word", secret: secret, revisions: revisions, replaced: replaced, isReset: isReset)
}

@Suite struct GeneratedInputTests {
    @Test(arguments: [ownForm, composeForm])
    func aGeneratedValueHasTheEffectOfAGivenOne(text: String) async throws {
        let loaded = try load(text)
        let given = try load(text, inputs: ["WORD": drawn])
        #expect(loaded.generated.names == ["WORD"])
        #expect(given.generated.names == ["WORD"])
        let read = try await loaded.source.generated.read?(["WORD": drawn])
        #expect(read?.components == given.specification.components)
        #expect(read?.givenInputs == [])
        try read?.refusePlaceholders(of: ["WORD"])
        #expect(throws: OperationError.self) { try loaded.specification.refusePlaceholders(of: ["WORD"]) }
    }

    @Test func aLineThatIsMadeFromAGeneratedValueIsNoChangeOfInputs() throws {
        let loaded = try load(composeForm)
        let stored = try #require(loaded.reading).repeated(with: ["WORD": drawn])
        let earlier = EarlierRevision(stored, file: loaded.file)
        #expect(try !earlier.load(inputs: [:], resetting: []).keepsBuilds)
        #expect(try earlier.load(inputs: ["URL": "other"], resetting: []).keepsBuilds)
    }

    @Test func aStoredValueIsCheckedLikeAGivenOne() throws {
        let reading = try #require(try load(ownForm).reading)
        #expect(throws: OperationError.self) { try reading.repeated(with: ["WORD": "short"]) }
    }

    @Test(arguments: [ownForm, composeForm], [false, true])
    func thePasswordsOfAnOldRevisionAreRepaired(text: String, isGivenAsEmpty: Bool) throws {
        let loaded = try load(text, inputs: isGivenAsEmpty ? ["WORD": ""] : [:])
        var old = loaded.specification
        old.inputs["WORD"] = drawn
        let right = try load(text, inputs: ["WORD": drawn]).specification.routes
        let repaired = EarlierRevision(old, file: loaded.file).repairingRoutePasswords()
        #expect(old.routes != right)
        #expect(repaired.routes == right)
        #expect(EarlierRevision(repaired, file: loaded.file).repairingRoutePasswords() == repaired)
        #expect(EarlierRevision(old).repairingRoutePasswords().routes[0] == right[0])
    }

    @Test func aPublicPasswordGoesAlthoughTheFileRefusesTheStoredValue() throws {
        let loaded = try load(ownForm)
        var old = loaded.specification
        old.inputs["WORD"] = "short"
        let routes = EarlierRevision(old, file: loaded.file).repairingRoutePasswords().routes
        #expect(zip(routes, old.routes).map { $0.0 == $0.1 } == [false, false, true])
        #expect(routes.allSatisfy { $0.password != nil })
    }

    @Test func aValueInUseStays() {
        #expect(choice(after: ["given"]) == .kept("given"))
        #expect(choice(after: ["given", nil]) == .kept("given"))
        #expect(choice(after: ["secret"], secretAt: 5) == .stored("secret"))
        #expect(choice(after: ["secret", "given"], secretAt: 5) == .kept("given"))
        #expect(choice(after: ["given", "secret", "given"], secretAt: 15) == .kept("given"))
        #expect(choice(after: ["given"], secretAt: 15, isFromInput: true) == .kept("given"))
        #expect(choice(after: ["given"], secretAt: 15, isFromInput: nil) == .kept("given"))
        #expect(choice(after: [], secretAt: 5, isFromInput: true) == .stored("secret"))
    }

    @Test func aPersonCanAskForAnotherValue() {
        #expect(choice(after: [nil, ""]) == .new)
        #expect(choice(after: ["given", "given"], secretAt: 15) == .stored("secret"))
        #expect(choice(after: ["old", "secret", "old"], secretAt: 15, replaced: ["old"]) == .stored("secret"))
        #expect(choice(after: ["secret", "given"], secretAt: 5, isReset: true) == .stored("secret"))
        #expect(choice(after: ["secret"], secretAt: 5, isFromInput: true, isReset: true) == .new)
    }
}
