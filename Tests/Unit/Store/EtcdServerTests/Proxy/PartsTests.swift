import EtcdAPI
import Foundation
import Logging
import NIOCore
import SeededRandom
import Testing

import struct MemberIdentity.MemberURL

@testable import EtcdClient
@testable import EtcdServer
@testable import Proxy

@Suite struct PartsTests {
    @Test func aCallerNeverJoinsTheRoundThatIsUnderWay() {
        var rounds = Rounds<String, Int>()
        let started = [
            rounds.join("a", 1), rounds.join("a", 2), rounds.join("b", 3), rounds.join("a", 4), rounds.finish("a"),
            rounds.finish("a"), rounds.join("a", 5),
        ]
        #expect(started == [[1], nil, [3], nil, [2, 4], nil, [5]])
    }

    @Test func aSlowClusterIsCheckedLessOftenAndGivenMoreTime() {
        var pace = CheckPace()
        let now = NIODeadline.uptimeNanoseconds(60_000_000_000)
        for (took, limit): (Int64, Int64) in [(300, 1200), (3000, 2000), (1, 500)] {
            pace.recordCheck(from: now - .milliseconds(took), to: now)
            #expect(pace.lateAfter == .milliseconds(limit))
            let due = now + pace.lateAfter
            #expect(pace.isCheckDue(due, hasDoubt: true) && !pace.isCheckDue(due, hasDoubt: false))
            #expect(!pace.isCheckDue(due - .milliseconds(1), hasDoubt: true))
        }
    }

    @Test func renewalsPutTheRegularCheckOffButNotForEver() {
        var pace = CheckPace()
        let start = NIODeadline.uptimeNanoseconds(60_000_000_000)
        pace.recordCheck(from: start, to: start)
        #expect(pace.nextRegularCheck == start + .seconds(5))
        pace.recordVouching(at: start + .seconds(3))
        #expect(pace.nextRegularCheck == start + .seconds(8))
        #expect(pace.isCheckDue(start + .seconds(3), hasDoubt: true))
        pace.recordVouching(at: start + .seconds(599))
        #expect(pace.nextRegularCheck == start + .seconds(600))
    }

    @Test func aLargeFleetChecksLessOften() {
        var pace = CheckPace()
        let start = NIODeadline.uptimeNanoseconds(60_000_000_000)
        pace.recordCheck(from: start, to: start)
        pace.spread = .seconds(16)
        #expect(pace.nextRegularCheck == start + .seconds(21))
        #expect(!pace.isCheckDue(start + .milliseconds(1_999), hasDoubt: true))
        #expect(pace.isCheckDue(start + .seconds(2), hasDoubt: true))
    }

    @Test func onlyALargeHerdIsSpreadAndNeverPastTheLease() {
        var herd = ReconnectPacing()
        func record(_ crowd: Int64) { herd.record(crowd: crowd, leaseSeconds: 10, usesTLS: false) }
        record(400)
        #expect(herd.jitter() == .zero && herd.gap() == .zero)
        record(500)
        #expect(herd.spread == .milliseconds(1_200))
        record(.max)
        record(1)
        #expect(herd.spread == .seconds(2))
        let tenths = Set((0..<2000).map { _ in herd.jitter().nanoseconds / 200_000_001 })
        #expect(tenths == Set(0..<10))
        #expect((0..<100).allSatisfy { _ in (.seconds(1) ... .seconds(2)).contains(herd.gap()) })
        for _ in 0..<100 { record(1) }
        #expect(herd.spread == .zero)
    }

    @Test(arguments: [(10, 2), (60, 12), (600, 16)] as [(Int64, Int64)])
    func aLongerLeaseWidensTheSpreadAsFarAsTheCrowdNeeds(lease: Int64, spread: Int64) {
        var herd = ReconnectPacing()
        herd.record(crowd: 800, leaseSeconds: lease, usesTLS: true)
        #expect(herd.spread == .seconds(spread))
    }

    @Test func aLongerLeaseIsAdvisedOnlyIfTheHerdWouldOutlastIt() {
        var herd = ReconnectPacing()
        herd.record(crowd: 3_400, leaseSeconds: 0, usesTLS: true)
        herd.record(crowd: 500, leaseSeconds: 10, usesTLS: true)
        #expect(herd.advisedLeaseSeconds == nil)
        herd.record(crowd: 3_400, leaseSeconds: 10, usesTLS: true)
        #expect(herd.advisedLeaseSeconds == 59)
        herd.record(crowd: 3_400, leaseSeconds: .max, usesTLS: true)
        #expect(herd.advisedLeaseSeconds == nil && herd.spread == .seconds(2))
    }

    @Test func aMemberVouchesOnlyWhileItIsLessThanASecondBehind() {
        var lag = LagGauge()
        let steps: [(own: Int64, leader: Int64, milliseconds: Int64)] = [
            (5, 9, 0), (9, 12, 250), (10, 15, 500), (10, 20, 1000), (12, 25, 1500), (30, 30, 1750),
        ]
        let verdicts = steps.map { lag.keepsUp(own: $0.own, leader: $0.leader, now: $0.milliseconds * 1_000_000) }
        #expect(verdicts == [false, true, true, false, false, true])
    }

    @Test func aLateRenewalDoesNotShiftTheNextAndLeasesMeetOnTheGrid() {
        let grid = RenewalGrid(origin: .now)
        func next(sentAt milliseconds: Int, every seconds: Int) -> Duration {
            let due = grid.origin + .milliseconds(milliseconds) + .seconds(seconds)
            return grid.slot(notAfter: due, every: .seconds(seconds)) - grid.origin
        }
        #expect(next(sentAt: 6001, every: 3) == .seconds(9) && next(sentAt: 8500, every: 3) == .seconds(9))
        #expect(next(sentAt: 1, every: 9) == .seconds(9))
    }

    @Test func theCacheKeepsItsLimitAndTheEntriesInUse() {
        var cache = RangeCache(maxBytes: 32_000)
        let entry = RangeCache.Entry(body: ByteBuffer(repeating: 1, count: 1000), revision: 1)
        cache[[0]] = entry
        for key in 1...UInt8(200) {
            cache[[key]] = entry
            cache[[0]] = cache[[0]]
            #expect(cache.bytes <= 32_000 && cache.count <= 32)
        }
        #expect(cache[[0]] != nil && cache[[1]] == nil)
        cache[[0]] = .init(body: ByteBuffer(repeating: 1, count: 5000), revision: 2)
        #expect(cache[[0]] == nil)
    }

    @Test func learnersComeLastAndTheLoopbackOfOtherMachinesIsLeftOut() throws {
        let members = [("10.0.0.1", false), ("10.0.0.2", true), ("localhost", false)].map {
            ClusterMember(id: 1, name: "", peerURLs: [], clientURLs: ["http://\($0):1"], isLearner: $1)
        }
        var book = VoterEndpoints(ProxyOptions())
        book.follow(members, from: try EtcdEndpoint("10.0.0.9:1"))
        #expect(book.candidates().map(\.host) == ["10.0.0.1", "10.0.0.2"])
    }

    @Test func theGatewayTriesAFailedEndpointLastUntilTheDelayIsOver() {
        let urls = (1...3).map { MemberURL.http(host: "m", port: $0) }
        var rotation = EndpointRotation(urls, retryDelay: .seconds(60))
        let now = ContinuousClock.now
        _ = rotation.recordFailure(of: urls[0], at: now)
        let orders = [0, 59, 60].map { rotation.nextOrder(at: now + .seconds($0 as Int)).map(\.port) }
        #expect(orders == [[2, 3, 1], [3, 2, 1], [2, 1, 3]])
    }

    @Test func aPrefixEndsAfterItsLastByteThatCanGrow() {
        #expect(Namespace.end(ofPrefix: Data([1, 0xff])) == Data([2]))
        #expect(Namespace.end(ofPrefix: Data([0xff])) == Data([0]))
    }

    @Test func damagedAnswersAreReadWithinTheirBounds() throws {
        var answer = Etcdserverpb_RangeResponse()
        answer.header.revision = 300
        answer.kvs = [.with { $0.key = Data("n/key".utf8) }]
        let whole = ByteBuffer(encoding: answer)
        #expect(whole.headerRevision == 300)
        let namespace = try #require(Namespace(Array("n/".utf8)))
        var random = SplitMix64(seed: 1)
        for _ in 0..<5000 {
            var bytes = whole
            let place = Int.random(in: 0..<whole.readableBytes, using: &random)
            bytes.setInteger(UInt8.random(in: 0...255, using: &random), at: place)
            bytes.moveWriterIndex(to: Int.random(in: place...whole.readableBytes, using: &random))
            _ = (bytes.headerRevision, try? namespace.answer(bytes, from: ProxyMethod.range.rpc.path))
            guard let (field, rest) = bytes.split(atField: 2) else { continue }
            let tail = Array(buffer: field) + Array(buffer: rest)
            #expect(Array(bytes.readableBytesView.suffix(tail.count)) == tail)
        }
    }

    @Test func aProxyListensWithoutAMemberAndFreesItsPortAtTheStop() async throws {
        var port = 0
        for _ in 0..<2 {
            let proxy = try await ProxyServer.start(
                MemberConfiguration(listenClientURLs: [.http(host: "127.0.0.1", port: port)]), endpoints: [],
                cluster: KnownCluster(id: 1), logger: Logger(label: "proxy"))
            port = try #require(proxy.clientAddresses.first?.port)
            await proxy.stop()
            #expect(await proxy.whenReady() == false)
        }
    }
}
