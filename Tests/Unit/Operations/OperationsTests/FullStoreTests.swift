import EtcdClient
import LaunchModel
import Testing

@testable import Operations

@Test(arguments: [
    (Request.Action.destroy, 2, 3, true), (.stop, 2, 3, true), (.destroy, 99, 11, false), (.launch, 2, 1, false),
])
func stoppingIsRepeatedInAFullStore(action: Request.Action, refusals: Int, expectedCalls: Int, succeeds: Bool) async {
    var calls = 0
    let result: Void? = try? await LaunchStore.passingAlarm(for: action, pause: .zero) {
        calls += 1
        if calls <= refusals { throw EtcdError(.resourceExhausted, EtcdError.Reason.noSpace.rawValue) }
    }
    #expect(calls == expectedCalls && (result != nil) == succeeds)
}
