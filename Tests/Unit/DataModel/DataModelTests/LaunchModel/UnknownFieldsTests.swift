import LaunchModel
import Testing

@Test func aRewriteKeepsUnknownFieldsAndDropsClearedOnes() throws {
    let stored = Array(#"{"again":{"a":1},"generation":1,"later":[9007199254740993,true],"state":"running"}"#.utf8)
    let json = Wanted(.stopped).json(keepingUnknownFieldsOf: stored)
    #expect(json == Array(#"{"generation":1,"later":[9007199254740993,true],"state":"stopped"}"#.utf8))
}

@Test func anUnknownFieldStaysWithItsComponent() {
    func withField(_ specification: AssemblySpecification) -> [UInt8] {
        specification.json.replacing(Array(#""name":"b""#.utf8), with: Array(#""later":1,"name":"b""#.utf8))
    }
    var specification = AssemblySpecification(
        name: "shop", components: ["a", "b"].map { ComponentSpecification(name: $0, command: "x") })
    let stored = withField(specification)
    specification.components.reverse()
    specification.components[0].count = 3
    #expect(specification.json(keepingUnknownFieldsOf: stored) == withField(specification))
}
