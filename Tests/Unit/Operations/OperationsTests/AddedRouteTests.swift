import AssemblyFile
import IngressModel
import LaunchModel
import Testing

@testable import Operations

@Suite struct AddedRouteTests {
    private func file(_ fields: String, component: String = "web") throws -> AssemblySpecification {
        let text = "name: shop\nnames: true\ncomponents:\n  \(component): {image: a, network: bridge, \(fields)}\n"
        return try AssemblyFile.read(Array(text.utf8), file: "a.yaml")
    }

    private func withAddedRoute(_ fields: String, port: String? = nil) throws -> AssemblySpecification {
        var route = RouteSpecification(host: "a.test", port: port)
        route.isAdded = true
        var specification = try file(fields)
        specification.components[0].routes = [route]
        try specification.requireSound()
        return specification
    }

    @Test func anExposedPortGetsARouteWithoutANewRunAndAnUpdateKeepsIt() throws {
        let (plain, routed) = (try file("expose: [80]"), try withAddedRoute("expose: [80]"))
        #expect(routed.components[0].runsLike(plain.components[0]))
        #expect(routed.components[0].port(of: routed.routes[0])?.name == "80/tcp")
        #expect(try plain.keepingAddedRoutes(of: routed) == routed)
    }

    @Test func theRouteFollowsItsPortToAnotherName() throws {
        let routed = try withAddedRoute("expose: [22, 80]", port: "80/tcp")
        let next = try file("ports: {http: {port: auto, inside: 80}}").keepingAddedRoutes(of: routed)
        #expect(next.routes.map(\.port) == ["http"])
    }

    @Test func theFileTakesOverARouteOfTheSameAddress() throws {
        let written = try file("expose: [80], routes: [a.test]")
        #expect(try written.keepingAddedRoutes(of: withAddedRoute("expose: [80]")) == written)
    }

    @Test func aFileWithoutTheComponentOrThePortIsRefused() throws {
        let routed = try withAddedRoute("expose: [22, 80]", port: "80/tcp")
        for next in [try file("expose: [80]", component: "other"), try file("expose: [22]")] {
            #expect(throws: OperationError.self) { try next.keepingAddedRoutes(of: routed) }
        }
    }

    @Test(arguments: [
        ("*.a.test", "b.a.test/api", true), ("b.a.test", "*.a.test/x", true), ("*.a.test", "*.a.test/x", true),
        ("*.a.test", "a.test", false), ("*.a.test", "c.b.a.test", false), ("b.a.test", "c.a.test", false),
    ])
    func aWildcardAndItsNamesBelongToOneOrganisation(held: String, wanted: String, isRefused: Bool) {
        let claim = RouteClaim(organisation: "one", addresses: [held])
        func objections(of organisation: String) -> [Cause] {
            claim.objections(to: RouteClaim(organisation: organisation, addresses: [wanted]), holder: "shop")
        }
        #expect(objections(of: "two").isEmpty != isRefused && objections(of: "one").isEmpty)
    }

    @Test func noWildcardStandsForTheNamesOfAllOrganisations() {
        let hosts = ["*.x.test", "*.10-0-0-1.sslip.io", "*.shop.x.test", "*.shop.10-0-0-1.sslip.io", "a.x.test"]
        #expect(hosts.map(DomainSettings(domain: "x.test").coversAutomaticNames) == [true, true, false, false, false])
    }
}
