import Controllers
import EtcdClient
import LaunchModel
import Logging
import Testing
import Waiting

@Suite struct ControllerBoardTests {
    private struct Leaky: Error { var password = "hunter2" }

    private let board = ControllerBoard(logger: Logger(label: "test"))

    @Test func onlyReasonsThatQuoteNoValueArePassedOn() {
        board.reporter(for: .names)(.failing(Leaky()))
        board.reporter(for: .rollout)(.failing(RecordError("hunter2 is no time")))
        board.reporter(for: .pools)(.failing(EtcdError(.permissionDenied, "permission denied")))
        #expect(board.failures.map(\.reason) == [nil, "a stored record cannot be read", "permission denied"])
    }

    @Test func oneLoopsSuccessDoesNotHideAnothersFailure() {
        let (first, second) = (board.reporter(for: .clusters), board.reporter(for: .clusters))
        first(.starting)
        #expect(board.starting == [.clusters])
        first(.failing(Leaky()))
        second(.fine)
        #expect(board.starting.isEmpty && board.failures.count == 1)
        first(.fine)
        #expect(board.failures.isEmpty)
    }

    @Test func anAgentDoesNotReportAnOutageOfTheStore() {
        for controller in [ControllerKind.maintenance, .rollout] {
            board.reporter(for: controller)(.failing(EtcdError(.unavailable, "no leader")))
        }
        #expect(board.failures.map(\.controller) == [.rollout])
    }
}
