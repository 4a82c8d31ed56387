import LaunchModel
import SecretRedaction
import SeededRandom
import Testing

@Test func onlyASecretsOwnKeysParse() throws {
    let id = try #require(SecretID(assembly: "shop", name: "DB_password.2"))
    #expect(SecretID(valueKey: id.valueKey) == id && SecretID(recordKey: id.recordKey) == id)
    for name in ["", ".", "..", "a/b", "a=b", "é", String(repeating: "a", count: 64)] {
        #expect(SecretID(assembly: "shop", name: name) == nil)
    }
    var random = SplitMix64(seed: 1)
    let pieces = ["/", "/", "/app/", "/megam/", "secrets", "shop", "x", "\0"]
    for _ in 0..<20_000 {
        let key = (0..<Int.random(in: 0...8, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
            .joined()
        #expect(SecretID(valueKey: key)?.valueKey ?? key == key && SecretID(recordKey: key)?.recordKey ?? key == key)
    }
}

@Test func formerValuesAreHiddenWithinTheBudget() {
    var former = FormerSecrets()
    for number in 0..<100 { former.add("value \(number)") }
    #expect(former.values.count == 64 && former.values.first == "value 99")

    var index = SecretIndex()
    let record = SecretRecord(organisation: "acme", time: .now, by: nil, given: "present\r\n")
    index.apply(record.json, at: Keys.secretRecords("shop") + "token")
    index.apply(former.json, at: Keys.formerSecrets("shop"))
    #expect(index.values(of: "shop") == Set(former.values + ["present"]) && index.values(of: "other").isEmpty)
    index.apply(nil, at: Keys.formerSecrets("shop"))
    #expect(index.values(of: "shop") == ["present"])
}

@Test func anOrganisationPushesOnlyItsOwnValuesOut() throws {
    var former = try FormerSecrets(json: Array(#"{"values":["own"]}"#.utf8))
    former.keep(["calm": ["replaced"]])
    #expect(former.values == ["own", "replaced"], "release 0.4 reads only these")
    for number in 0..<200 { former.keep(["calm": ["present"], "busy": ["value \(number)"]]) }
    var index = SecretIndex()
    index.apply(former.json, at: Keys.formerSecrets("db"))
    #expect(index.values(of: "db").isSuperset(of: ["own", "replaced", "present", "value 199"]))
    #expect(!index.values(of: "db").contains("value 100"))

    let tooMany = ["busy": Set((0..<100).map { "value \($0)" })]
    former.keep(tooMany)
    let once = former
    former.keep(tooMany)
    #expect(former == once, "the engine would write the record in every round")
}
