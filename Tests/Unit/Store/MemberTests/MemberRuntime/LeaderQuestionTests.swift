import Replica
import Testing

@testable import MemberRuntime

@Suite struct LeaderQuestionTests {
    @Test func aCallerFollowsTheBytesThatOlderMembersRead() throws {
        let anonymous = try #require(LeaderQuestion(.leaseKeepAlive(7))).encoded()
        #expect(anonymous.count == 10)
        for caller: Caller in [.member, .certificate("ada"), .simpleToken("ada", revision: 3)] {
            let bytes = try #require(LeaderQuestion(.leaseKeepAlive(7), by: caller)).encoded()
            #expect(bytes.starts(with: anonymous) && LeaderQuestion(decoding: bytes)?.caller == caller)
            #expect(LeaderQuestion(decoding: bytes.dropLast()) == nil)
        }
    }

    @Test func questionsAndAnswersSurviveTheWire() throws {
        for operation: ReadOperation in [
            .leaseKeepAlive(7), .leaseTimeToLive(.max, withKeys: true), .leaseTimeToLive(-1, withKeys: false),
        ] {
            let question = try #require(LeaderQuestion(operation))
            #expect(LeaderQuestion(decoding: question.encoded()) == question)
        }
        let lease = LeaseTimeToLive(id: 7, ttl: 3, grantedTTL: 10, keys: [[1], [], [2, 3]])
        for body: LoopAnswer.Body in [.keepAlive(10), .keepAlive(nil), .timeToLive(lease), .timeToLive(nil)] {
            guard
                case .answer(let read, let revision) = LeaderAnswer(
                    decoding: LeaderAnswer.answer(body, revision: 42).encoded())
            else {
                Issue.record("\(body) came back as something else")
                continue
            }
            #expect(revision == 42)
            switch (body, read) {
            case (.keepAlive(let a), .keepAlive(let b)): #expect(a == b)
            case (.timeToLive(let a), .timeToLive(let b)): #expect(a == b)
            default: Issue.record("\(body) came back as \(read)")
            }
        }
        guard case .notLeader? = LeaderAnswer(decoding: LeaderAnswer.notLeader.encoded()) else {
            Issue.record("notLeader came back as something else")
            return
        }
    }

    @Test func everyCutOfAnAnswerIsRefused() {
        let lease = LeaseTimeToLive(id: 7, ttl: 3, grantedTTL: 10, keys: [[1, 2, 3], [4]])
        let whole = LeaderAnswer.answer(.timeToLive(lease), revision: 1).encoded()
        for length in 0..<whole.count { #expect(LeaderAnswer(decoding: Array(whole.prefix(length))) == nil) }
        #expect(LeaderAnswer(decoding: [2] + whole.dropFirst()) == nil)
    }
}
