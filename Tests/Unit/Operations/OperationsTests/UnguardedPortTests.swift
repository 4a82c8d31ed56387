import AssemblyFile
import LaunchModel
import Testing

@testable import Operations

@Test(arguments: [
    ("http: 8080", "password: sixteen-characters", 1), ("http: 8080", "allow-from: 10.0.0.0/8", 1),
    ("http: 8080", "log: true", 0), ("http: auto, other: 8080", "password: sixteen-characters", 0),
])
func aFixedPortBehindAGuardedRouteGetsAWarning(ports: String, rule: String, count: Int) throws {
    let text = "{name: shop, components: {web: {command: serve, ports: {\(ports)}, routes: [{host: a.test, \(rule)}]}}}"
    let web = try AssemblyFile.read(Array(text.utf8), file: "shop.yaml").components[0]
    #expect(web.unguardedPortWarnings.count == count)
}
