import AssemblyFile
import IngressModel
import LaunchModel
import Testing

@testable import Operations

@Suite struct RouteNamesTests {
    private let names = RouteNames(DomainSettings(domain: "x.test"), addresses: [])

    private func file(_ routes: KeyValuePairs<String, String>, name: String = "shop") throws -> AssemblySpecification {
        let components = routes.map { "  \($0): {command: a, ports: [http, admin], routes: [\($1)]}\n" }.joined()
        return try AssemblyFile.read(Array("name: \(name)\ncomponents:\n\(components)".utf8), file: "a.yaml")
    }

    private func addresses(_ file: AssemblySpecification, after old: AssemblySpecification? = nil) throws -> [String] {
        try names.naming(file, after: old).routes.map(\.address)
    }

    @Test func aNameGrowsOnlyWhereItsPathIsTaken() throws {
        let found = try addresses(
            file(["web": "auto", "api": "auto/api", "docs": "auto, {port: admin}, {host: auto}"]))
        #expect(found == ["shop.x.test", "shop.x.test/api", "docs-shop.x.test", "admin-docs-shop.x.test", "auto"])
        #expect(try addresses(file(["web": "auto"], name: "megam")) == ["web-megam.x.test"])
        #expect(throws: OperationError.self) { try addresses(file(["web": "auto, auto, auto, auto"])) }
    }

    @Test func aRouteKeepsItsNameWhenOthersComeAndGo() throws {
        let first = try names.naming(file(["web": "auto"]), after: nil)
        let second = try names.naming(file(["api": "auto", "web": "auto"]), after: first)
        #expect(second.routes.map(\.address) == ["api-shop.x.test", "shop.x.test"])
        #expect(try addresses(file(["api": "auto"]), after: second) == ["api-shop.x.test"])
    }

    @Test func aWildcardNameStaysWhileItsAddressDoes() throws {
        var current: AssemblySpecification?
        for (doors, label) in [
            (["vm", "10.0.0.2"], "10-0-0-2"), (["10.0.0.1", "10.0.0.2"], "10-0-0-2"), (["::1"], "0--1"),
        ] {
            current = try RouteNames(DomainSettings(), addresses: doors).naming(file(["web": "auto"]), after: current)
            #expect(current?.routes.map(\.address) == ["shop.\(label).sslip.io"])
        }
        #expect(throws: OperationError.self) {
            try RouteNames(DomainSettings(), addresses: []).naming(file(["web": "auto"]), after: nil)
        }
    }

    @Test func longNamesAreCutToValidLabels() throws {
        let found = try addresses(file(["a": "auto", "b": "auto"], name: String(repeating: "n", count: 63)))
        #expect(Set(found).count == 2 && found.allSatisfy { RouteSpecification.complaint(aboutHost: $0) == nil })
    }
}
