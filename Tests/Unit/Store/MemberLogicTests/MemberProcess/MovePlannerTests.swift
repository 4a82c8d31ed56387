import Replica
import Testing

@testable import MemberProcess

struct MovePlannerTests {
    private let own = MemberID(1)
    private let second = MemberID(2)
    private let third = MemberID(3)
    private let accepting = MovePlanner.Answer(listed: ["http://old:1"], acceptsMove: true)

    private func planner(answers: [MemberID: MovePlanner.Answer], confirmed: [MemberID: [String]]? = nil) -> MovePlanner
    {
        MovePlanner(
            id: own, formerURLs: ["http://old:1"], newURLs: ["http://new:1"], otherVoters: [second, third],
            answers: answers, confirmed: confirmed)
    }

    @Test func aQuorumOfTheOthersIsAskedToUpdateTheList() {
        let planner = planner(answers: [second: accepting, third: accepting], confirmed: [own: ["http://old:1"]])
        #expect(planner.nextStep() == .update(own, peerURLs: ["http://new:1"]))
    }

    @Test func withoutAQuorumEveryVoterMustAnswer() {
        #expect(planner(answers: [second: accepting]).nextStep() == .wait(for: [third]))
        #expect(planner(answers: [second: accepting, third: accepting]).nextStep() == .askToBeDialled)
    }

    @Test func aPeerThatReachesTheOriginalHoldsTheMoveUp() {
        let refusing = MovePlanner.Answer(listed: ["http://old:1"], acceptsMove: false)
        for confirmed in [nil, [own: ["http://old:1"]]] {
            let planner = planner(answers: [second: accepting, third: refusing], confirmed: confirmed)
            #expect(planner.nextStep() == .wait(for: [third]))
        }
    }

    @Test func dataFromBeforeTheLastMoveGivesUp() {
        let newer = MovePlanner.Answer(listed: ["http://newer:1"], acceptsMove: false)
        #expect(planner(answers: [second: newer]).nextStep() == .giveUp)
        #expect(planner(answers: [second: accepting], confirmed: [own: ["http://newer:1"]]).nextStep() == .giveUp)
        #expect(planner(answers: [second: accepting, third: newer]).nextStep() == .wait(for: [third]))
    }

    @Test func aMemberThatIsReachedThroughAddressTranslationStaysAsListed() {
        var planner = planner(answers: [second: accepting, third: accepting], confirmed: [own: ["http://old:1"]])
        planner.wasReached = true
        #expect(planner.nextStep() == .finish)
    }

    @Test func theEntryOfTheAddressesFormerHolderIsMarkedFirst() {
        let mark = VacatedURL.mark("http://new:1")
        var planner = planner(
            answers: [:], confirmed: [own: ["http://old:1"], second: ["http://new:1", "http://b:1"]])
        #expect(planner.nextStep() == .update(second, peerURLs: [mark, "http://b:1"]))
        planner.confirmed = [own: [VacatedURL.mark("http://old:1")], second: [mark]]
        #expect(planner.nextStep() == .update(own, peerURLs: ["http://new:1"]))
    }

    @Test func aMemberAsksToBeDialledIfTheUpdatesOfOthersNeedItsVote() {
        var planner = planner(answers: [second: accepting, third: accepting], confirmed: [own: ["http://old:1"]])
        planner.isNeededByOthers = true
        #expect(planner.nextStep() == .askToBeDialled)
    }
}
