import Testing

@testable import Replica

/// A leader checks forwarded entries, because an entry that cannot be applied would stop all members.
@Suite struct ForwardedEntryTests {
    private func entry(_ kind: Entry.Kind, _ payload: [UInt8]) -> Entry {
        Entry(term: Term(1), index: LogIndex(1), kind: kind, payload: payload)
    }

    private func proposal(_ command: ReplicatedCommand) -> [UInt8] {
        Proposal(origin: MemberID(1), requestID: RequestID(1), command: command).encoded()
    }

    @Test func whatMembersProposeIsTaken() {
        let put = proposal(.store(.put(PutCommand(key: [1], value: [2]))))
        #expect(entry(.normal, put).isApplicable)
        #expect(entry(.normal, []).isApplicable)
        let removal = MembershipProposal(requestID: RequestID(1), changes: [.remove(MemberID(2))])
        #expect(entry(.confChangeV2, removal.confChange(origin: MemberID(1)).encoded()).isApplicable)
        #expect(entry(.confChangeV2, []).isApplicable)
    }

    @Test func whatWouldStopEveryMemberIsNot() throws {
        let unreadable: [Entry] = [
            entry(.normal, [7]), entry(.normal, Array(repeating: 1, count: 40)),
            // A change of the members' list without one of the configuration, and one that says something else.
            entry(.normal, proposal(.members([.remove(MemberID(2))]))),
            // A version that nobody speaks.
            entry(.normal, proposal(.protocolVersion(ProtocolVersion(ProtocolVersion.current.rawValue + 1)))),
            entry(.confChangeV2, ConfChangeV2(changes: [MemberChange(.remove, MemberID(2))]).encoded()),
            entry(
                .confChangeV2,
                ConfChangeV2(
                    changes: [MemberChange(.remove, MemberID(3))], context: proposal(.members([.remove(MemberID(2))]))
                ).encoded()),
            entry(.confChange, [1]),
        ]
        for entry in unreadable {
            #expect(!entry.isApplicable)
            var machine = try ApplyMachine(
                id: MemberID(1), history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState())
            #expect(throws: (any Error).self) { try machine.apply([entry]) }
        }
    }
}
