import SeededRandom
import Testing

@testable import Replica

@Suite struct ProposalTests {
    private var samples: [Proposal] {
        let query = RangeQuery(key: [1, 2], rangeEnd: [9], limit: 3)
        let transaction = TransactionCommand(
            compares: [Compare(key: Array("k".utf8), .modRevision(7), .greater)],
            success: [.put(PutCommand(key: Array("k".utf8), value: [0, 255], lease: 5))], failure: [.range(query)])
        let commands: [StoreCommand] = [
            .put(PutCommand(key: Array("key".utf8), value: Array("value".utf8), previousKV: true)),
            .deleteRange(DeleteRangeCommand(key: [1], rangeEnd: [0])), .transaction(transaction),
            .compact(CompactCommand(revision: 9)), .leaseGrant(LeaseGrantCommand(id: -3, ttl: 60)),
            .leaseRevoke(LeaseRevokeCommand(id: 4)), .leaseCheckpoint([LeaseCheckpoint(id: 4, remainingTTL: 2)]),
        ]
        let member = MemberAttributes(
            id: MemberID(0xdead), name: "größe", peerURLs: ["http://a:2380"], clientURLs: ["http://a:2379", ""],
            isLearner: true, protocolVersion: ProtocolVersion(300))
        // A member's protocol version is unknown until it publishes it.
        var joiner = member
        joiner.protocolVersion = .first
        let plain =
            commands.map {
                Proposal(
                    origin: MemberID(1), requestID: RequestID(2), caller: .signedToken("ann", revision: 3),
                    command: .store($0))
            }
            + [
                Proposal(origin: MemberID(.max), requestID: RequestID(.max), command: .publish(member)),
                Proposal(origin: MemberID(3), requestID: RequestID(4), command: .protocolVersion(ProtocolVersion(515))),
                Proposal(
                    origin: MemberID(7), requestID: RequestID(8),
                    command: .members([
                        .add(joiner), .promote(MemberID(1)), .demote(MemberID(2)), .remove(MemberID(.max)),
                        .update(MemberID(4), peerURLs: ["a", ""]),
                    ])),
            ]
        return plain
            + plain.map { proposal in
                var stamped = proposal
                stamped.stamp = SessionStamp(session: 1 << 40, sequence: 9, lowestAwaited: 7)
                return stamped
            }
    }

    @Test func whatIsEncodedIsReadBack() throws {
        for proposal in samples {
            let bytes = proposal.encoded()
            let read = try Proposal(decoding: bytes)
            #expect(read.origin == proposal.origin && read.requestID == proposal.requestID)
            #expect(read.caller == proposal.caller)
            #expect(read.stamp == proposal.stamp)
            switch (read.command, proposal.command) {
            case (.store(let a), .store(let b)): #expect(a == b)
            case (.publish(let a), .publish(let b)): #expect(a == b)
            case (.members(let a), .members(let b)): #expect(a == b)
            case (.protocolVersion(let a), .protocolVersion(let b)): #expect(a == b)
            default: Issue.record("another kind of command was read")
            }
            #expect(read.encoded() == bytes)
        }
    }

    @Test func aStampGivenLaterMakesTheSameBytes() throws {
        let (plain, stamped) = (samples[0], samples[samples.count / 2])
        var bytes = plain.encoded()
        let stamp = try #require(stamped.stamp)
        stamp.seal(&bytes)
        #expect(bytes == stamped.encoded())
        let head = try #require(ProposalHead(Entry(term: Term(1), index: LogIndex(1), payload: bytes)))
        #expect(head.origin == plain.origin && head.requestID == plain.requestID && head.stamp == stamp)
        SessionStamp.unseal(&bytes)
        #expect(bytes == plain.encoded())
        #expect(ProposalHead(Entry(term: Term(1), index: LogIndex(1), payload: bytes)) == nil)
    }

    @Test func aStampThatCannotBeIsRefused() {
        for (sequence, lowest) in [(9, 0), (9, 10), (1 << 63, 1)] as [(UInt64, UInt64)] {
            var proposal = samples[0]
            proposal.stamp = SessionStamp(session: 1, sequence: sequence, lowestAwaited: lowest)
            #expect(throws: ProposalError.invalidStamp) { try Proposal(decoding: proposal.encoded()) }
        }
    }

    /// As members of the first version wrote it, in the log and beside the state.
    @Test func whatWasPublishedWithoutAProtocolVersionIsRead() throws {
        let member = MemberAttributes(id: MemberID(1), name: "a", peerURLs: ["p"], clientURLs: ["c"])
        let bytes = Proposal(origin: MemberID(1), requestID: RequestID(2), command: .publish(member)).encoded()
        guard case .publish(let read) = try Proposal(decoding: Array(bytes.dropLast(2))).command else {
            Issue.record("another command was read")
            return
        }
        #expect(read == member && read.protocolVersion == .first)
    }

    @Test func aProposalThatEndsEarlyIsRefused() {
        for proposal in samples {
            let bytes = proposal.encoded()
            for length in 0..<bytes.count {
                // The version was added behind what was published before.
                if case .publish = proposal.command, proposal.stamp == nil, length == bytes.count - 2 { continue }
                guard proposal.stamp == nil else {
                    // The stamp is sought at the end, so another one is read, if any.
                    let read = try? Proposal(decoding: Array(bytes[..<length]))
                    #expect(read == nil || read?.stamp != proposal.stamp)
                    continue
                }
                #expect(throws: (any Error).self) { try Proposal(decoding: Array(bytes[..<length])) }
            }
        }
    }

    @Test func anUnknownFormatOrCommandIsNamed() {
        var bytes = samples[0].encoded()
        bytes[0] = 9
        #expect(throws: ProposalError.unknownFormat(9)) { try Proposal(decoding: bytes) }
        bytes[0] = 1
        bytes[30] = 77
        #expect(throws: ProposalError.unknownCommand(77)) { try Proposal(decoding: bytes) }
    }

    @Test func damagedBytesAreReadOrRefusedButNeverTrap() {
        var random = SplitMix64(seed: 1)
        for round in 0..<20_000 {
            var bytes = samples[round % samples.count].encoded()
            for _ in 0...Int.random(in: 0..<4, using: &random) {
                bytes[Int.random(in: 0..<bytes.count, using: &random)] = UInt8.random(in: 0...255, using: &random)
            }
            if round % 3 == 0 { bytes.removeLast(Int.random(in: 0..<bytes.count, using: &random)) }
            _ = try? Proposal(decoding: bytes)
            _ = ProposalHead(Entry(term: Term(1), index: LogIndex(1), payload: bytes))
        }
    }
}
