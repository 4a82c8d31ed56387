import CloudModel
import ClusterPlanning
import Foundation
import IngressModel
import LaunchModel
import Testing

@testable import MegamCommands
@testable import Operations

private let noon = Timestamp(milliseconds: 1_800_000_000_000)
private let (four, six) = ("203.0.113.1", "2001:db8::1")

private func later(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: noon.milliseconds + seconds * 1_000) }

private func soundNode(_ name: String, clockAheadSeconds: Int64 = 0) -> ClusterCheck.Node {
    var node = ClusterCheck.Node(name: name)
    node.ways = [ClusterCheck.Result(way: NetworkPath(.store), state: .ok)]
    node.container = ContainerTest(.passed)
    node.clockAheadMilliseconds = clockAheadSeconds * 1_000
    return node
}

/// One sound server with a domain in DNS, and without a bucket.
private struct Scene {
    var facts = CheckupFacts(
        domain: DomainStatus(domain: "shop.test", wildcardService: "wild.test", addresses: [four], isLasting: false))
    var view = OutsideView(askedAt: noon, answeredAt: noon)
    var nodes = [soundNode("a")]
    var doors: [ClusterCheck.IngressNode] = []

    init() {
        facts.hasEngine = true
        view.addresses["*.shop.test"] = [four]
    }

    var allFacts: CheckupFacts {
        var all = facts
        all.check = ClusterCheck(time: noon, nodes: nodes, doors: doors)
        return all
    }

    var checkup: Checkup { CheckupRules(facts: allFacts, view: view).checkup }

    func results(_ topic: Checkup.Topic) -> [Checkup.Result] {
        checkup.findings.filter { $0.topic == topic }.map(\.result)
    }

    func says(_ words: String) -> Bool { checkup.findings.contains { $0.line.contains(words) } }

    mutating func knock(at address: String, _ answer: WebPortObservation.Answer) {
        doors = [ClusterCheck.IngressNode(node: "a", address: address, ports: [443])]
        view.doors = [WebPortObservation(server: "a", address: address, port: 443, answer: answer)]
    }

    mutating func judge(_ port: Int, _ state: PortVerdict.State, of instance: InstanceID? = nil) {
        let verdict = PortVerdict(PortVerdict.Place(NetworkPort(port)), state, rule: state == .open ? nil : "rule 7")
        nodes[0].ports = [ClusterCheck.Port(instance: instance, verdict: verdict)]
    }

    /// Sets a bucket with a backup of ten minutes ago, which the node has just found there.
    mutating func backUp() {
        facts.bucket = OffsiteStatus(to: "s3:https://s3.test/b", everySeconds: 3_600)
        facts.bucket?.time = later(-600)
        facts.bucket?.number = 7
        nodes[0].bucket = BucketTest(newestBackup: 7)
    }

    mutating func serve(_ source: CertificateFacts.Source, until end: Timestamp) {
        let facts = CertificateFacts(
            source, id: "1", hosts: ["a.shop.test"], issuer: "CA", validity: later(-7_000_000)...end)
        self.facts.certificates = [CertificateSummary(host: "a.shop.test", organisation: "default", certificate: facts)]
    }
}

@Suite struct JudgementTests {
    @Test func aNewServerIsReadyAlthoughStepsAreLeft() {
        var scene = Scene()
        scene.view.addresses["*.shop.test"] = []
        scene.serve(.authority, until: later(7_000_000))
        #expect(scene.checkup.readiness == "is ready" && scene.checkup.remarks.isEmpty)
        #expect(scene.checkup.findings.filter { $0.result == .todo }.map(\.topic) == [.dns, .certificate, .bucket])
        #expect(scene.says("*.shop.test. A 203.0.113.1"))
    }

    @Test func aNodeThatWasNotObservedIsUnknown() {
        var scene = Scene()
        scene.nodes.append(ClusterCheck.Node(name: "old", gap: .cannotProbe))
        #expect(scene.checkup.servers == .unknown && scene.checkup.count(.failed) == 0)
        #expect(scene.allFacts.isSettled(on: nil))
        scene.nodes[1].gap = .down
        #expect(scene.checkup.servers == .failed && scene.checkup.about("a").servers == .ok)
        #expect(!scene.allFacts.isSettled(on: nil) && scene.allFacts.isSettled(on: ["a"]))
        #expect(Checkup(unasked: nil).about("a").servers == .unknown)
    }

    @Test func aRefusedPartIsUnknownAndNoStepLeft() {
        var scene = Scene()
        scene.facts.gaps = [
            .init(part: .bucket, status: 403, detail: ""), .init(part: .nodes, status: 404, detail: ""),
        ]
        let checkup = CheckupRules(facts: scene.facts, view: scene.view).checkup
        #expect(checkup.servers == .unknown && checkup.count(.unknown) == 2 && checkup.count(.todo) == 0)
    }

    @Test func onlyAContainerThatHasRunAndStoppedPasses() {
        var scene = Scene()
        for outcome in ContainerTest.Outcome.allCases {
            scene.nodes[0].container = ContainerTest(outcome)
            #expect((scene.checkup.servers == .ok) == (outcome == .passed))
        }
        scene.nodes[0].container = ContainerTest(.deaf, detail: "permission denied")
        #expect(scene.results(.container) == [.failed] && scene.says("permission denied") && scene.says("AppArmor"))
    }

    @Test func aClosedDoorFailsAndAClosedPublishedPortIsNamed() throws {
        var scene = Scene()
        scene.judge(443, .closed)
        #expect(scene.checkup.servers == .failed && scene.says("by rule 7") && scene.says("ufw allow 443/tcp"))
        let instance: InstanceID = try #require(InstanceID("shop.db.0"))
        scene.judge(5432, .closed, of: instance)
        #expect(scene.results(.firewall) == [.warning] && scene.checkup.servers == .ok && scene.says("shop.db.0"))
        scene.judge(5432, .open, of: instance)
        #expect(scene.results(.firewall) == [.ok])
        scene.nodes[0].ports[0].isClosedByCloud = true
        #expect(scene.results(.firewall) == [.warning] && scene.says("in the cloud"))
    }

    @Test func aSilentDoorGetsTheCauseThatWasObserved() {
        var scene = Scene()
        scene.knock(at: four, .silent)
        #expect(scene.results(.door) == [.failed] && scene.says("provider's firewall") && scene.checkup.servers == .ok)
        scene.judge(443, .limited)
        #expect(scene.results(.door) == [.warning] && !scene.says("provider's firewall"))
        scene.judge(443, .open)
        scene.knock(at: "10.0.0.2", .silent)
        #expect(scene.results(.door) == [.unknown])
        scene.view.doors = []
        #expect(scene.results(.door) == [.unknown])
    }

    @Test func aDoorThatIsClosedToIPv6FailsOnceDNSNamesIt() {
        var scene = Scene()
        scene.facts.domain.ipv6Addresses = [six]
        scene.knock(at: six, .refused)
        #expect(scene.results(.door) == [.warning] && scene.results(.dns) == [.ok, .todo] && scene.says("AAAA \(six)"))
        scene.view.addresses["*.shop.test"] = [four, "2001:db8:0:0:0:0:0:1"]
        #expect(scene.results(.door) == [.failed] && scene.results(.dns) == [.ok])
        scene.knock(at: six, .noRoute)
        #expect(scene.results(.door) == [.unknown])
    }

    @Test func aLeftOverRecordFailsAndASilentResolverIsUnknown() {
        var scene = Scene()
        scene.view.addresses["*.shop.test"] = [four, "2001:db8::99"]
        #expect(scene.results(.dns) == [.failed] && scene.says("delete those AAAA records"))
        scene.view.addresses["*.shop.test"] = ["198.51.100.9"]
        #expect(scene.results(.dns) == [.todo])
        scene.facts.domain.trustedProxies = ["10.0.0.0/8"]
        #expect(scene.results(.dns) == [.unknown])
        scene.view.addresses = [:]
        #expect(scene.results(.dns) == [.unknown] && scene.says("no name server"))
    }

    @Test func aFailedOrderIsAStepLeftUntilTheNameLeadsHere() {
        var scene = Scene()
        scene.facts.domain.problems = [Cause.certificateFailed(name: "a.shop.test", count: 1, time: nil, because: nil)]
        scene.view.addresses["a.shop.test"] = []
        #expect(scene.results(.certificate) == [.todo])
        scene.view.addresses["a.shop.test"] = [four]
        #expect(scene.results(.certificate) == [.failed])
    }

    @Test func aCertificateIsJudgedByItsEnd() {
        var scene = Scene()
        scene.view.handshakes = [Handshake(host: "a.shop.test", door: four, outcome: .trusted)]
        let cases: [(Int64, Checkup.Result)] = [(7_000_000, .ok), (86_400, .warning), (-1, .failed)]
        for (seconds, result) in cases {
            scene.serve(.own, until: later(seconds))
            #expect(scene.results(.certificate) == [result])
        }
    }

    @Test func aSoundRecordOfACertificateIsNotEnough() {
        var scene = Scene()
        scene.serve(.acme, until: later(7_000_000))
        let cases: [([Handshake.Outcome], Checkup.Result)] = [
            ([], .unknown), ([.unfinished, .rejected(.closed)], .unknown), ([.unfinished, .trusted], .ok),
            ([.trusted, .rejected(.unknownAuthority)], .warning), ([.trusted, .rejected(.expired)], .failed),
        ]
        for (outcomes, result) in cases {
            scene.view.handshakes = outcomes.map { Handshake(host: "a.shop.test", door: four, outcome: $0) }
            #expect(scene.results(.certificate) == [result])
        }
    }

    @Test func theClockThatDiffersIsBlamed() {
        var scene = Scene()
        scene.nodes = [soundNode("a"), soundNode("b"), soundNode("c", clockAheadSeconds: 200)]
        #expect(scene.checkup.findings.filter { $0.result == .failed }.map(\.node) == ["c"])
        scene.nodes = ["a", "b", "c"].map { soundNode($0, clockAheadSeconds: 200) }
        #expect(scene.checkup.servers == .ok && scene.says("200 s ahead of this computer's"))
    }

    @Test func aBucketNeedsARecentBackupAndItsErrorsAreNotSaved() throws {
        var scene = Scene()
        scene.facts.bucket = OffsiteStatus(to: "s3:https://s3.test/b", everySeconds: 3_600)
        scene.nodes[0].bucket = BucketTest()
        #expect(scene.results(.bucket) == [.ok, .unknown])
        scene.backUp()
        #expect(scene.results(.bucket) == [.ok, .ok])
        scene.facts.bucket?.time = later(-86_400)
        #expect(scene.results(.bucket) == [.ok, .failed])
        scene.facts.bucket?.failure = "the key AKIA123 is wrong"
        let saved = String(decoding: try JSONEncoder().encode(scene.checkup.withoutDetails), as: UTF8.self)
        #expect(scene.checkup.table.contains("AKIA123") && !saved.contains("AKIA123") && saved.contains("has failed"))
    }

    @Test func aDoorWhoseFirewallIsUnknownIsReadyOnlyIfSomebodyGotIn() {
        var scene = Scene()
        scene.judge(443, .unknown)
        #expect(scene.checkup.servers == .unknown)
        #expect(scene.checkup.about("a").servers == .unknown)
        scene.knock(at: four, .accepted)
        #expect(scene.checkup.servers == .ok)
    }

    @Test func anUntestedWayCountsUnlessASoundServerMayLackIt() {
        var scene = Scene()
        scene.nodes[0].ways.append(ClusterCheck.Result(way: NetworkPath(.resolver), state: .unknown))
        #expect(scene.checkup.servers == .ok)
        scene.nodes[0].omitted = 1
        #expect(scene.checkup.servers == .unknown)
        scene.nodes[0].omitted = 0
        scene.nodes[0].ways.append(ClusterCheck.Result(way: NetworkPath(.door), state: .unknown))
        #expect(scene.checkup.servers == .unknown)
    }

    @Test func aNewNodeIsNotReadyWithoutAnEngineOrWithoutItsOwnAnswer() {
        var scene = Scene()
        #expect(scene.checkup.about("a").servers == .ok)
        #expect(scene.checkup.about("b").servers == .unknown)
        scene.facts.hasEngine = false
        #expect(scene.checkup.about("a").servers == .failed)
    }

    @Test func aClockThatWasReadTooSlowlyIsUnknown() {
        var scene = Scene()
        scene.nodes = [soundNode("a"), soundNode("b"), soundNode("c", clockAheadSeconds: 9)]
        scene.nodes[2].clockErrorMilliseconds = 8_000
        #expect(scene.results(.clock) == [.ok, .ok, .unknown, .ok])
    }

    @Test func aBackupThatLacksFilesIsAWarning() {
        var scene = Scene()
        scene.backUp()
        scene.facts.bucket?.missingFiles = 2
        #expect(scene.results(.bucket) == [.ok, .warning])
    }

    @Test func aGoodLastBackupDoesNotVouchForTheBucket() {
        var scene = Scene()
        scene.backUp()
        scene.nodes[0].bucket = BucketTest(failure: "the key is wrong")
        #expect(scene.results(.bucket) == [.failed, .ok] && scene.says("the key is wrong"))
        scene.nodes[0].bucket = BucketTest(newestBackup: nil)
        #expect(scene.results(.bucket) == [.ok, .failed] && scene.says("not there any more"))
        scene.nodes[0].bucket = nil
        #expect(scene.results(.bucket) == [.unknown, .ok])
    }

    @Test func aFailedBackupIsOnlyAWarningIfTheBucketWorksAgainAndHasARecentOne() {
        var scene = Scene()
        scene.backUp()
        scene.facts.bucket?.failure = "the store was down"
        #expect(scene.results(.bucket) == [.ok, .warning])
        scene.facts.bucket?.time = later(-86_400)
        #expect(scene.results(.bucket) == [.ok, .failed])
    }

    @Test func aDoorNamesItsPortOfHTTPSAndOneOfRelease05ListsItFirst() throws {
        let ingress = ClusterCheck.IngressNode(node: "a", address: four, ports: [80, 8443], httpsPort: 8443)
        #expect(ingress.ports.filter(ingress.servesHTTPS) == [8443])
        let json = Data(#"{"address": "203.0.113.1", "ports": [443, 80]}"#.utf8)
        let old = try JSONDecoder().decode(ClusterCheck.IngressNode.self, from: json)
        #expect(old.ports.filter(old.servesHTTPS) == [443])
    }

    @Test func aClosedDoorBehindATunnelIsNoFailure() {
        var scene = Scene()
        scene.judge(443, .closed)
        scene.knock(at: four, .silent)
        #expect(scene.checkup.count(.failed) == 2)
        scene.nodes[0].hasLocalTunnel = true
        #expect(scene.results(.firewall) == [.warning] && scene.results(.door) == [.unknown])
        #expect(scene.checkup.servers == .ok)
    }

    @Test func onlyACallerWhoSeesThatACMEIsMissingIsToldToSetIt() {
        var scene = Scene()
        scene.serve(.authority, until: later(7_000_000))
        #expect(!scene.says("acme set"))
        scene.facts.hasAcme = false
        #expect(scene.says("acme set"))
    }

    @Test func aNodesTextIsShortenedAndLosesItsControlCharacters() {
        var scene = Scene()
        let path = "/\u{9B}2J" + String(repeating: "x", count: 100_000)
        scene.nodes[0].disks = [NodeCheck.Disk(path: path, freeBytes: 1, capacityBytes: 1, filling: nil, full: nil)]
        let lengths: [Int] = scene.checkup.findings.filter { $0.topic == .disk }.map { $0.text.count }
        #expect(lengths == [2_000])
        #expect(scene.says("/ 2J"))
    }

    /// This only asks the rule, and connects to nothing.
    @Test func aDoorsAddressLeadsThisComputerToNothingBesideIt() {
        for address in ["127.0.0.1", "::ffff:127.0.0.1", "::", "169.254.0.1", "fe80::1", "fe80::1%eth0"] {
            #expect(!OutsideView.mayCall(address, isLocal: false))
        }
        #expect(OutsideView.mayCall(six, isLocal: false))
        #expect(OutsideView.mayCall("127.0.0.1", isLocal: true))
    }
}
