import LaunchModel
import Testing

@testable import AssemblyFile

private let copyName = TrialID(bits: 0xabc).name(ofCopyOf: "shop")
private let login = RoutePassword(
    user: PreviewContract.user, hash: String(repeating: "a", count: 16) + ":" + String(repeating: "b", count: 64))

private let shop = """
    name: shop
    components:
      web:
        image: app
        network: bridge
        count: 3
        ports: {http: {port: 8080, inside: 80}}
        routes:
          - {host: shop.example.com, tls: authority, allow-from: [203.0.113.0/24]}
          - {host: www.example.com, redirect-to: shop.example.com}
          - {host: admin.example.com}
          - {tcp: 2222}
        secrets: {TOKEN: {secret: token}}
      api:
        image: app
        network: bridge
        ports: {http: {inside: 80}}
        routes: [shop.example.com/api]
      nightly: {kind: job, command: report, schedule: {cron: "0 3 * * *"}}
    """

private let bare = """
    name: shop
    components:
      cache: {image: redis, network: bridge, ports: {main: {inside: 6379}}}
      web: {image: app, network: bridge, depends-on: [cache], ports: {http: {inside: 80}}}
    """

private func read(_ text: String) throws -> AssemblySpecification {
    try AssemblyFile.read(Array(text.utf8), file: "shop.yaml", name: copyName, inputs: [:]) { _ in
        FileBundle(digest: String(repeating: "a", count: 64), bytes: 10)
    }
}

private func makeShape(ending: String? = "example.org") -> PreviewShape {
    var shape = PreviewShape(key: "12", original: "shop", ending: ending) { "https://\($0.address)" }
    shape.password = login
    return shape
}

private func addresses(of specification: AssemblySpecification) -> [String] { specification.routes.map(\.address) }

@Suite struct PreviewCopyTests {
    @Test func theRoutesMoveToThePreviewsHostsBehindItsPassword() throws {
        let copied = try read(shop).previewCopy(makeShape())
        #expect(copied.complaint() == nil && copied.name == copyName)
        let expected: [String] = [
            "preview-12--shop.example.org", "preview-12--shop--2.example.org", "preview-12--shop.example.org/api",
        ]
        #expect(addresses(of: copied) == expected)
        for route in copied.routes { #expect(route.password == login && route.tls == nil) }
        #expect(copied.routes.first?.allowFrom == ["203.0.113.0/24"])
    }

    @Test func aCopyHasTheLatchItsOwnSecretsAndTheVariables() throws {
        let copied = try read(shop).previewCopy(makeShape())
        #expect(copied.instances.map(\.component) == ["web", "api"])
        let web = try #require(copied.component("web"))
        let locations: [String] = (web.secrets ?? []).map(\.location)
        #expect(
            locations == ["\(Keys.application(copyName))secrets/token", TrialContract.latch(of: copyName).location])
        #expect(web.fixedPorts.isEmpty && web.complaint == nil)
        #expect(web.environment[PreviewContract.variable] == "12")
        #expect(web.environment[PreviewContract.addressVariable] == "https://preview-12--shop.example.org")
        #expect(web.container?.options?.dns == [TrialContract.nameServer])
    }

    @Test func onlyTheSettingsGiveTheInternet() throws {
        var file = try read(bare)
        file.components[0].environment[PreviewContract.internetVariable] = "1"
        #expect(file.complaint() != nil)
        let closed = try file.previewCopy(makeShape())
        let drilled = file.trialCopy(in: TrialID(bits: 1), archive: .none)
        for component in closed.components + drilled.components {
            #expect(component.environment[PreviewContract.internetVariable] == nil)
        }
        var shape = makeShape()
        shape.hasInternet = true
        for component in try file.previewCopy(shape).components {
            #expect(component.environment[PreviewContract.internetVariable] == "1")
            #expect(component.container?.options?.dns == nil)
        }
    }

    @Test func withoutARouteTheFrontComponentGetsOne() throws {
        let copied = try read(bare).previewCopy(makeShape())
        #expect(copied.complaint() == nil && copied.component("cache")?.routes == nil)
        #expect(addresses(of: copied) == ["preview-12--shop.example.org"])
        let doorless = try read(shop).previewCopy(makeShape(ending: nil))
        #expect(doorless.complaint() == nil && doorless.routes.isEmpty)
    }

    @Test func addedRoutesCountWhereTheirPortExistsAndHostsAreBounded() throws {
        var shape = makeShape()
        var added: [RouteSpecification] = [RouteSpecification(host: "old.example.com", path: "/old", port: "gone")]
        for number in 1...7 { added.append(RouteSpecification(host: "n\(number).example.com")) }
        for index in added.indices { added[index].isAdded = true }
        shape.addedRoutes = ["web": added, "gone": [RouteSpecification(host: "gone.example.com")]]
        let copied = try read(bare).previewCopy(shape)
        #expect(copied.complaint() == nil && copied.routes.count == PreviewLimits.hosts)
        for route in copied.routes { #expect(route.isAdded == nil && route.path == nil) }
    }

    @Test func automaticRoutesShareAHostWhereTheirPathsDiffer() throws {
        var file = try read(bare)
        var root = RouteSpecification()
        root.isAutomatic = true
        var below = root
        below.path = "/api"
        file.components[0].routes = [below, root]
        file.components[1].routes = [root]
        let expected: [String] = [
            "preview-12--shop.example.org/api", "preview-12--shop.example.org", "preview-12--shop--2.example.org",
        ]
        let copied = try file.previewCopy(makeShape())
        #expect(addresses(of: copied) == expected)
    }

    @Test func theRegistryLoginsServeOnlyProductionsRepositories() throws {
        func file(_ image: String) throws -> AssemblySpecification {
            try read(bare.replacing("image: app", with: "image: \(image)"))
        }
        var shape = makeShape()
        shape.logins.entries = ["ghcr.io/team", "docker.io"].map {
            RegistryLogins.Entry(RegistryCredentials(registry: $0, user: "ada", password: "x"), time: .now, by: nil)
        }
        _ = try file("ghcr.io/team/payroll").previewCopy(shape)
        shape.loginScope = LoginScope(of: try file("ghcr.io/team/shop:1"))
        for image in ["ghcr.io/team/shop:pr-12", "ghcr.io/others/tool", "postgres:17"] {
            _ = try file(image).previewCopy(shape)
        }
        for image in ["ghcr.io/team/payroll", "GHCR.io/team/payroll:1", "team/payroll"] {
            let other = try file(image)
            #expect(throws: TrialProblem.self) { try other.previewCopy(shape) }
        }
    }

    @Test func aFileCannotOpenTheStoreToAPreviewWithProductionsData() throws {
        let text: String = bare.replacing(
            "image: redis,", with: "image: redis, primary: {tcp: main}, env: {TRIAL_FROM: ''},")
        let file = try read(text)
        var shape = makeShape()
        #expect(try file.previewCopy(shape).components.contains(where: \.reachesStoreInCopies))
        shape.mayReachStore = false
        #expect(throws: TrialProblem.self) { try file.previewCopy(shape) }
        _ = try read(bare).previewCopy(shape)
        let warnings = AssemblyFile.warnings(about: file, readFrom: Array(text.utf8), file: "shop.yaml")
        #expect(warnings.map(\.field).contains("components.cache.env.TRIAL_FROM"))
    }

    @Test func aBindingAndASecretOfProductionAreRefused() throws {
        var binding = try read(bare)
        binding.components[1].binds = [Binding(component: "main.pg")]
        var reading = try read(bare)
        let location = "\(Keys.application("shop"))secrets/token"
        reading.components[1].secrets = [SecretReference(variable: "TOKEN", source: .key, location: location)]
        for file in [binding, reading] {
            #expect(throws: TrialProblem.self) { try file.previewCopy(makeShape()) }
        }
    }
}
