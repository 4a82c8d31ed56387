import Certificates
import LaunchModel
import SecretRedaction
import SeededRandom
import TOSCALifecycle
import Testing
import Trust

@Suite struct SealedValueTests {
    private let key = SecretKey.random()
    private let name = Array("/megam/assemblies/shop/spec".utf8)

    private func sealed(_ plain: [UInt8], named name: [UInt8]) -> [UInt8] {
        SealedValue.seal(plain, named: name, by: key, keyID: key.id)
    }

    @Test(arguments: [0, 1, 16, 70_000]) func aValueOpensOnlyWithItsKeyUnderItsName(count: Int) throws {
        let plain = [UInt8](repeating: 10, count: count)
        let value = try #require(SealedValue(sealed(plain, named: name)))
        #expect(value.keyID == key.id)
        #expect(value.open(named: name, by: key) == plain)
        #expect(value.open(named: name + [0x31], by: key) == nil)
        #expect(value.open(named: name, by: .random()) == nil)
    }

    @Test func noChangedValueOpens() {
        var random = SplitMix64(seed: 29)
        let report = Array("/megam/reports/n1/shop.web.0".utf8)
        let original = sealed(Array(#"{"state":"stopped","token":7}"#.utf8), named: report)
        for _ in 0..<5_000 {
            var bytes = original
            for _ in 0..<Int.random(in: 1...3, using: &random) where !bytes.isEmpty {
                let place = Int.random(in: bytes.indices, using: &random)
                switch Int.random(in: 0..<5, using: &random) {
                case 0: bytes[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
                case 1: bytes.remove(at: place)
                case 2: bytes.insert(.random(in: 0...255, using: &random), at: place)
                case 3: bytes[place] = UInt8(ascii: "\n")
                default: bytes.removeSubrange(place...)
                }
            }
            guard bytes != original else { continue }
            #expect(SealedValue(bytes)?.open(named: report, by: key) == nil, "\(bytes)")
        }
    }

    @Test func onlyTheReportOfAStoppedInstanceShowsItsState() {
        func showsState(_ json: String, _ name: String) -> Bool {
            String(decoding: sealed(Array(json.utf8), named: Array(name.utf8)), as: UTF8.self).contains("stopped")
        }
        #expect(showsState(#"{"state":"stopped"}"#, "/megam/reports/n1/shop.web.0"))
        #expect(!showsState(#"{"outputs":{"state":"stopped"},"state":"running"}"#, "/megam/reports/n1/shop.web.0"))
        #expect(!showsState(#"{"state":"stopped"}"#, "/megam/assemblies/shop/state"))
    }

    @Test func theScopesCoverThePlatformsKeys() throws {
        let instance = try #require(InstanceID("shop.web.0"))
        let secret = try #require(SecretID(assembly: "shop", name: "db"))
        let deployment = DeploymentID(organisation: "red", assembly: "shop", number: 3)
        let git = GitSourceID(organisation: "red", assembly: "shop")
        let expected: [Scope?: [String]] = [
            Scope(.node, "n1"): [
                Keys.assignment("n1", instance), Preflight.ID(instance, on: "n1").key, Keys.report("n1", instance),
                Keys.doorCertificate("n1", "shop.test"),
            ],
            Scope(.assembly, "shop"): [
                Keys.specification("shop"), Keys.revision("shop", 2), Keys.source("shop", 2), Keys.state("shop"),
                Keys.formerSecrets("shop"), Keys.waitingSettings(of: "shop", in: "red"), deployment.key,
                deployment.orderKey, deployment.logKey(piece: 0), Keys.drill("shop"),
                TrialID(bits: 7).revisionKey(of: "shop"), git.key, git.statusKey, Keys.previewSettings("shop"),
            ],
            Scope(.events, "shop"): [Keys.event("shop", 1)],
            Scope(.secret, "shop/db"): [secret.valueKey, secret.recordKey],
            Scope(.lifecycle, "shop"): [LifecycleLayout.records("shop") + "shop.web.0"],
            Scope(.analytics): ["/megam/analytics/record", "/megam/analytics/alive"],
            Scope(.requests): [
                Keys.request("1f"), "/megam/incidents/records/7", "/megam/incidents/outbox/red/mail/7-1",
                TrialID(bits: 7).key,
            ],
            Scope(.cloud): [
                "/megam/upkeep/recovery", "/megam/cloud/credentials/aws", "/megam/cloud/clusters/test",
                Keys.registries(of: "red"), "/megam/incidents/channels/red/mail", git.loginKey,
            ],
            Scope(.certificates): ["/megam/hosts/keys/account", "/megam/hosts/keys/own/default/shop"],
            nil: [
                "/megam/cloud/clouds/aws", "/megam/cloud/machines/m1", git.nudgeKey,
                Keys.alive("n1"), Keys.node("n1"), Keys.binding("shop", "web"), Keys.wanted("shop"), Keys.cluster,
                Keys.organisation("shop"), "/app/shop/secrets", "/app/shop/queues/secrets/1", "app/shop/secrets/db", "",
                "/",
            ],
        ]
        for (scope, keys) in expected {
            for key in keys { #expect(Scope(key: key.utf8) == scope, "\(key)") }
        }
    }

    @Test func aScopesKeyIsNoOtherScopes() {
        var keys = ScopeKeys()
        keys.add(Scope(.node, "n1"), from: [key])
        var all = ScopeKeys()
        for kind in Scope.Kind.allCases { all.add(kind, from: [key]) }
        #expect(keys.key(of: Scope(.node, "n1"), id: key.id) == all.key(of: Scope(.node, "n1"), id: key.id))
        #expect(keys.key(of: Scope(.node, "n2"), id: key.id) == nil)
        let derived = Scope.Kind.allCases.flatMap { kind in ["", "n1"].map { all.key(of: Scope(kind, $0), id: key.id) }
        }
        #expect(Set(derived + [key, nil]).count == derived.count + 2)
    }
}
