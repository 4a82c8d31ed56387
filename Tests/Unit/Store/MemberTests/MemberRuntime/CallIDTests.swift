import Replica
import Testing

@testable import MemberRuntime

@Suite struct CallIDTests {
    @Test func theLoopAndTheCountDoNotMix() {
        let call = CallID(loop: 3, count: .max)
        #expect(call.loop == 3)
        #expect(CallID(call.requestID) == call)
        #expect(CallID(loop: CallID.internalLoop, count: 5).loop == CallID.internalLoop)
        // A later start begins past what an earlier one has reached.
        #expect(
            CallID.firstCount(run: 2_000_000) > CallID.firstCount(run: 1_000_000) + 999_999)
    }
}
