import Replica
import Storage
import Testing
import Transport

@testable import MemberRuntime

/// Founder 1 of the cluster 7, with the founders 2 and 3, has no data.
struct FoundingRulesTests {
    private func answer(from id: UInt64, cluster: UInt64 = 7, members: [UInt64], started: Bool = true)
        -> FoundingRules.Answer
    {
        let listed = members.map {
            ClusterReport.Member(
                id: MemberID($0), name: "m\($0 % 10)", peerURLs: ["http://m\($0 % 10):1"], clientURLs: [],
                hasStarted: started)
        }
        return .init(respondent: MemberID(id), report: ClusterReport(clusterID: cluster, members: listed))
    }

    /// Returns the step after each round of answers.
    private func steps(_ rounds: [FoundingRules.Answer]...) -> [String] {
        let founders = (1...3).map {
            MemberAttributes(id: MemberID(UInt64($0)), name: "m\($0)", peerURLs: ["http://m\($0):1"], clientURLs: [])
        }
        let founder = Enrolment(
            identity: MemberIdentity(clusterID: 7, memberID: MemberID(1)), members: founders, isFounder: true)
        var rules = FoundingRules(founder: founder, name: "m1", hasRunBefore: false)
        return rounds.map { answers in
            switch rules.nextStep(after: answers) {
            case .begin: "begin"
            case .wait(let names): "wait for \(names.joined(separator: " "))"
            case .refuse(.alreadyBootstrapped): "bootstrapped"
            case .refuse(.foreignPeers): "foreign"
            case .refuse(let error): "\(error)"
            }
        }
    }

    @Test func aFirstFoundingNeedsNoAnswer() {
        #expect(steps([], [answer(from: 2, members: [1, 2, 3], started: false)]) == ["begin", "begin"])
    }

    @Test func silenceAfterAnOldMemberProvesNothing() {
        let (waiting, fresh) = (answer(from: 2, members: []), answer(from: 3, members: [1, 2, 3], started: false))
        let found = steps([answer(from: 3, members: [1, 2, 3])], [], [waiting], [waiting, fresh])
        #expect(found == ["wait for m3", "wait for m2 m3", "wait for m3", "begin"])
        #expect(steps([waiting]) == ["wait for m3"])
    }

    @Test func anOldMemberThatWasAddedLaterHoldsTheFoundingUp() {
        let answers = [
            answer(from: 2, members: []), answer(from: 3, members: []), answer(from: 4, members: [1, 2, 3, 4]),
        ]
        #expect(steps(answers) == ["wait for m4"])
    }

    @Test func aWorkingMajorityMeansALostDisk() {
        #expect(steps([2, 3].map { answer(from: $0, members: [1, 2, 3]) }) == ["bootstrapped"])
    }

    @Test func onlyAFormerMemberFoundsASuccessor() {
        #expect(steps([answer(from: 12, cluster: 8, members: [11, 12, 13])]) == ["begin"])
        #expect(steps([answer(from: 12, cluster: 8, members: [11, 12, 13], started: false)]) == ["foreign"])
        #expect(steps([answer(from: 12, cluster: 8, members: [12, 13])]) == ["foreign"])
        // A restored cluster has another id, but the same members.
        #expect(steps([answer(from: 2, cluster: 8, members: [1, 2, 3])]) == ["bootstrapped"])
    }
}
