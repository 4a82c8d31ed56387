import Replica
import SeededRandom
import Testing

@testable import MemberRuntime
@testable import StateMachine

private let second: Int64 = 1_000_000_000

private func ids(_ numbers: some Sequence<Int>) -> [MemberID] { numbers.map { MemberID(UInt64($0)) } }

private func hash(_ checksum: UInt32, compacted: Int64 = -1) -> StateHash {
    StateHash(compactedRevision: compacted, checksum: checksum)
}

@Suite struct HashVerdictTests {
    /// The hashes are those of members 1, 2 and so on. The members after the voters are learners.
    private func verdict(_ hashes: StateHash?..., voters: Int) -> HashVerdict {
        let pairs = zip(ids(1...hashes.count), hashes)
        return HashVerdict(
            of: Dictionary(uniqueKeysWithValues: pairs).compactMapValues(\.self), voters: ids(1...voters))
    }

    @Test func theMembersThatDifferFromAQuorumAreBlamed() {
        #expect(verdict(hash(7), hash(7), hash(7), voters: 3) == .agreed(hash(7), differing: []))
        #expect(verdict(hash(8), hash(7), hash(7), voters: 3) == .agreed(hash(7), differing: ids([1])))
        #expect(
            verdict(hash(8), hash(7), hash(7), hash(8), hash(7), voters: 5) == .agreed(hash(7), differing: ids([1, 4])))
    }

    @Test func withoutAQuorumNobodyIsBlamed() {
        #expect(verdict(hash(7), hash(8), voters: 2) == .split)
        #expect(verdict(hash(7), hash(8), hash(9), voters: 3) == .split)
        #expect(verdict(hash(7), hash(8), nil, voters: 3) == .split)
        #expect(verdict(hash(7), hash(7), hash(8), hash(8), voters: 4) == .split)
        #expect(verdict(hash(7), hash(7), hash(8), nil, nil, voters: 5) == .split)
        #expect(verdict(hash(7), nil, nil, voters: 3) == .inconclusive)
    }

    @Test func learnersAreJudgedButDoNotVote() {
        #expect(verdict(hash(7), hash(8), hash(8), voters: 1) == .agreed(hash(7), differing: ids([2, 3])))
        #expect(verdict(hash(7), hash(8), hash(8), voters: 2) == .split)
    }

    @Test func hashesUnderAnotherCompactionDoNotCount() {
        #expect(verdict(hash(7), hash(7), hash(8, compacted: 5), voters: 3) == .agreed(hash(7), differing: []))
        #expect(verdict(hash(7), hash(8), hash(8, compacted: 5), voters: 3) == .split)
        #expect(verdict(hash(7), hash(8, compacted: 4), hash(9, compacted: 5), voters: 3) == .inconclusive)
    }
}

@Suite struct CorruptionCheckTests {
    /// Member 1 as the leader of some voters.
    private struct Leader {
        var check: CorruptionCheck
        let members: [MemberAttributes]
        var now: Int64 = 0

        init(voters: Int = 3, _ change: (inout CorruptionCheckSettings) -> Void = { _ in }) {
            var settings = CorruptionCheckSettings()
            change(&settings)
            check = CorruptionCheck(id: MemberID(1), settings: settings, now: 0, compacted: -1, firstNumber: .max)
            members = ids(1...voters).map { MemberAttributes(id: $0, name: "", peerURLs: [], clientURLs: []) }
        }

        func isDue(after seconds: Int64 = 0, compacted: Int64 = -1) -> Bool {
            check.isDue(now: now + seconds * second, compacted: compacted)
        }

        mutating func begin(compacted: Int64 = -1) -> UInt64 {
            check.begin(now: now, compacted: compacted, members: members, asked: members.map(\.id))
        }

        /// A round in which the members answer in order, until it ends. Nil stands for a member that is silent.
        mutating func round(_ hashes: [StateHash?], taking seconds: Int64 = 0) -> CorruptionCheck.Finding? {
            let number = begin(compacted: hashes[0]?.compactedRevision ?? -1)
            now += seconds * second
            for case (let member, let hash?) in zip(members, hashes) {
                check.receive(hash, from: member.id, round: number, now: now)
                if let end = check.conclude(now: now) { return end.finding }
            }
            now += CorruptionCheck.patience + CorruptionCheck.restFactor * seconds * second
            return check.conclude(now: now)?.finding
        }
    }

    private let equal: [StateHash?] = [hash(7), hash(7), hash(7)]
    private let thirdDiffers: [StateHash?] = [hash(7), hash(7), hash(8)]

    @Test func roundsAreDueAtAStartAfterACompactionAndEveryHour() {
        var leader = Leader()
        #expect(!leader.isDue(after: 3599) && leader.isDue(after: 3600))
        #expect(!leader.isDue(after: 59, compacted: 5) && leader.isDue(after: 60, compacted: 5))
        leader.check.memberStarted()
        #expect(leader.isDue())
        #expect(leader.round(Array(repeating: hash(7, compacted: 5), count: 3)) == .sound)
        #expect(!leader.isDue(after: 3599, compacted: 5))
    }

    @Test func eachOccasionCanBeSwitchedOff() {
        var leader = Leader { settings in
            settings.atStart = false
            settings.afterCompactions = false
            settings.interval = nil
        }
        leader.check.memberStarted()
        #expect(!leader.isDue(after: 1_000_000, compacted: 5))
    }

    @Test func aSlowHashIsFollowedByALongRest() {
        var leader = Leader()
        #expect(leader.round(equal, taking: 10) == .sound)
        #expect(!leader.isDue(after: 199, compacted: 5) && leader.isDue(after: 200, compacted: 5))
    }

    @Test func aMemberIsBlamedOnlyIfItDiffersTwiceInARow() {
        var leader = Leader()
        #expect(leader.round(thirdDiffers) == .suspected)
        #expect(leader.isDue())
        #expect(leader.round(equal) == .sound)
        #expect(leader.round(thirdDiffers) == .suspected)
        #expect(leader.round(thirdDiffers) == .corrupt(ids([3])))
    }

    @Test func aSplitIsConfirmedAndThenLeftAlone() {
        var leader = Leader(voters: 2)
        #expect(leader.round([hash(7), hash(8)]) == .suspected)
        #expect(leader.round([hash(7), hash(8)]) == .split)
        #expect(!leader.isDue())
    }

    @Test func aSilentMemberEndsTheRoundAtItsDeadlineAndIsNotAskedAgain() {
        var leader = Leader()
        #expect(leader.round([hash(7), hash(7), nil]) == .incomplete)
        #expect(!leader.isDue())
    }

    @Test func roundsThatCompactionsSpoilAreRepeatedButNotForEver() {
        var leader = Leader()
        for repeats in 0...CorruptionCheck.mostRepeats {
            #expect(leader.round([hash(7), hash(7), hash(8, compacted: 5)]) == .incomplete)
            #expect(leader.isDue() == (repeats < CorruptionCheck.mostRepeats))
        }
    }

    @Test func aLostLeadDropsTheRoundAndItsAnswersDoNotCountLater() {
        var leader = Leader()
        let old = leader.begin()
        leader.check.leadershipEnded()
        #expect(leader.isDue())
        _ = leader.begin()
        for member in leader.members { leader.check.receive(hash(7), from: member.id, round: old, now: 0) }
        #expect(leader.check.conclude(now: 0) == nil)
    }

    /// The corrupt members may be a majority, may share a wrong hash, and may include the leader. Sound members fall
    /// silent, see later compactions, and now and then miscalculate once.
    @Test(arguments: 0..<200 as Range<UInt64>) func onlyCorruptMembersAreEverBlamed(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let size = 2 + random.next(below: 6)
        var leader = Leader(voters: size)
        let isCorrupt = (0..<size).map { _ in random.next(below: 4) == 0 }
        let corrupt = Set(zip(leader.members, isCorrupt).filter(\.1).map(\.0.id))
        let hasSoundQuorum = size - corrupt.count > size / 2
        let sharesHash = hasSoundQuorum && random.next(below: 2) == 0
        var blamed: Set<MemberID> = []
        var miscalculated = false
        for number in 0..<60 {
            let isCalm = number >= 50
            let hashes = (0..<size).map { member -> StateHash? in
                if !isCalm, member > 0, random.next(below: 5) == 0 { return nil }
                // An alarm has stopped the member.
                if member > 0, blamed.contains(leader.members[member].id) { return nil }
                let compacted = Int64(number + (!isCalm && random.next(below: 6) == 0 ? 1 : 0))
                var checksum = UInt32(compacted) * 100
                if isCorrupt[member] { checksum += sharesHash ? 1 : UInt32(member + 1) }
                if !isCalm, !miscalculated, random.next(below: 50) == 0 {
                    miscalculated = true
                    checksum += 50
                }
                return hash(checksum, compacted: compacted)
            }
            if case .corrupt(let members) = leader.round(hashes) { blamed.formUnion(members) }
        }
        #expect(blamed.isSubset(of: corrupt))
        if hasSoundQuorum {
            #expect(corrupt.isEmpty == blamed.isEmpty)
        } else {
            #expect(blamed.isEmpty)
        }
    }
}

@Suite struct HashMessageTests {
    private let messages: [HashMessage] = [
        .question(HashQuestion(round: .max, index: LogIndex(9), revision: 4)), .answer(round: 1, hash(.max)),
    ]

    @Test func messagesSurviveTheirEncodingAndAreNoLeaderQuestions() {
        for message in messages {
            #expect(HashMessage(decoding: message.encoded()) == message)
            #expect(LeaderQuestion(decoding: message.encoded()) == nil)
        }
    }

    @Test func damagedBytesAreRefusedOrEncodeToThemselves() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<5000 {
            var bytes = messages[random.next(below: 2)].encoded()
            bytes[random.next(below: bytes.count)] = UInt8(random.next(below: 256))
            bytes = Array((bytes + [0, 0]).prefix(random.next(below: bytes.count + 3)))
            if let message = HashMessage(decoding: bytes) { #expect(message.encoded() == bytes) }
        }
    }
}

@Suite struct CompactionHashesTests {
    private func spans(_ revisions: some Sequence<Int64>) -> [CompactionSpan] {
        revisions.map { CompactionSpan(previous: $0 - 1, revision: $0) }
    }

    private func result(_ revision: Int64) -> HashKVResult {
        HashKVResult(hash: 1, compactedRevision: revision - 1, hashRevision: revision, revision: 100)
    }

    @Test func callsWaitForAHashUnderWayAndTheLastTenAreKept() {
        var hashes = CompactionHashes()
        let call = CompactionHashes.Request(
            item: ReadItem(call: CallID(loop: 0, count: 1), operation: .hashKV(revision: 1)), origin: .loop(0))
        for revision: Int64 in 1...11 {
            #expect(hashes.hold(call, for: revision) == false)
            #expect(hashes.begin(spans(0...revision), storedBytes: 0) == spans([revision]))
            #expect(hashes.hold(call, for: revision) == true)
            #expect(hashes.finish(result(revision)).count == 1)
        }
        #expect(hashes.hash(at: 1) == nil && hashes.hash(at: 2) == result(2))
    }

    @Test func aLargeStoreHoldsOneViewAtATime() {
        var hashes = CompactionHashes()
        #expect(hashes.begin(spans(1...2), storedBytes: 1 << 30) == spans([2]))
        #expect(hashes.begin(spans([3]), storedBytes: 1 << 30) == [])
        _ = hashes.finish(result(2))
        #expect(hashes.begin(spans([4]), storedBytes: 1 << 30) == spans([4]))
    }
}
