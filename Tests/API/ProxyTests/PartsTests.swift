import EtcdAPI
import Foundation
import Logging
import NIOCore
import SeededRandom
import Testing

import struct MemberIdentity.MemberURL

@testable import EtcdClient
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
        var book = EndpointBook(ProxyOptions())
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
