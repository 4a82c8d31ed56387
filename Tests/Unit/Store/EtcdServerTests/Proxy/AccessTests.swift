import EtcdAPI
import NIOCore
import Testing

@testable import EtcdClient
@testable import Proxy

@Suite struct AccessTests {
    /// A gate whose questions the test answers.
    private final class Bench {
        var questions: [(feed: Int64, answer: (Bool) -> Void)] = []
        var passed: [String] = []
        lazy var gate = WatchGate(
            mayRead: { self.questions.append(($0, $1)) },
            pass: { self.passed.append("\($0.watchID):\($0.canceled ? "ended" : "\($0.events.count)")") })

        func receive(_ feed: Int64, events: Int) {
            var answer = Etcdserverpb_WatchResponse()
            answer.watchID = feed
            answer.events = Array(repeating: Mvccpb_Event(), count: events)
            gate.receive(answer, bytes: 1)
        }

        func answer(denying denied: Int64? = nil) {
            let asked = questions
            questions = []
            for question in asked { question.answer(question.feed != denied) }
        }
    }

    @Test func eventsWaitForAQuestionThatLeftAfterThem() {
        let bench = Bench()
        bench.receive(1, events: 0)
        bench.receive(1, events: 1)
        bench.receive(1, events: 2)
        bench.receive(2, events: 3)
        bench.receive(-1, events: 0)
        #expect(bench.passed == ["1:0"])
        bench.answer()
        #expect(bench.passed == ["1:0", "1:1"])
        bench.answer(denying: 1)
        #expect(bench.passed == ["1:0", "1:1", "1:ended", "2:3", "-1:0"])
        #expect(bench.questions.isEmpty && bench.gate.waitingBytes == 0)
    }

    @Test func aClosedGatePassesNothing() {
        let bench = Bench()
        bench.receive(1, events: 1)
        bench.receive(1, events: 1)
        bench.gate.close()
        bench.answer()
        #expect(bench.passed.isEmpty && bench.questions.isEmpty)
    }

    @Test func aListThatCameOverTLSLeadsToNoPlainEndpoint() throws {
        let urls = ["http://10.0.0.1:1", "https://10.0.0.2:1"]
        let member = ClusterMember(id: 1, name: "", peerURLs: [], clientURLs: urls, isLearner: false)
        var book = VoterEndpoints(ProxyOptions())
        book.follow([member], from: try EtcdEndpoint("https://10.0.0.9:1"))
        #expect(book.candidates().map(\.url) == ["https://10.0.0.2:1"])
    }

    @Test(arguments: [
        ("127.0.0.1", "127.0.0.1", true), ("0.0.0.0", "127.0.0.1", true), ("::ffff:127.0.0.1", "127.0.0.1", true),
        ("127.0.0.2", "127.0.0.1", false), ("127.0.0.2", "0.0.0.0", true), ("10.0.0.1", "0.0.0.0", true),
        ("10.0.0.2", "0.0.0.0", false), ("::1", "0.0.0.0", false), ("10.0.0.1", "::", true), ("::", "::1", true),
    ])
    func theGatewayKnowsItsOwnPort(target: String, bound: String, isLoop: Bool) throws {
        let own = [try SocketAddress(ipAddress: "10.0.0.1", port: 0)]
        let listener = try SocketAddress(ipAddress: bound, port: 1)
        for port in [1, 2] {
            let address = try SocketAddress(ipAddress: target, port: port)
            #expect(LoopGuard.leads(address, to: listener) { own } == (isLoop && port == 1))
        }
    }
}
