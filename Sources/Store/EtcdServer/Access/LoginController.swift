import EtcdClient
import Logging
import Trust
import Waiting

/// Switches logins on in a secure cluster: when it is founded or closed, and after a restore without users.
///
/// The member serves only root until then; see ``LoopAccess/admitRootOnly(_:)``. All members try, and each step may be
/// repeated.
final class LoginController: Sendable {
    private let trust: MachineTrust
    private let board: AccessBoard
    private let task: Task<Void, Never>

    /// - Parameter client: a client of the member in this process.
    init(_ trust: MachineTrust, board: AccessBoard, client: EtcdClient, logger: Logger) {
        self.trust = trust
        self.board = board
        task = Task {
            // A cluster that is being founded has no leader at first, so many attempts fail. With `quietFailures: .max` a
            // warning is logged only if the failures last for a while, whatever their number.
            let pause = Duration.milliseconds(100)
            await ControlLoop(to: "switch logins on", logger: logger, retries: pause...pause, quietFailures: .max).run {
                guard Self.isDue(trust, board) else { return .after(.seconds(1)) }
                try await Self.switchOn(by: client)
                return .after(pause)
            }
        }
    }

    /// Returns true when the member serves all identities, and false if it stops before that.
    func whenDone() async -> Bool {
        while Self.isDue(trust, board) {
            guard !task.isCancelled, (try? await Task.sleep(for: .milliseconds(10))) != nil else { return false }
        }
        return true
    }

    func stop() { task.cancel() }

    private static func isDue(_ trust: MachineTrust, _ board: AccessBoard) -> Bool {
        trust.stage >= .closed && !board.current.isEnabled
    }

    private static func switchOn(by client: EtcdClient) async throws {
        // This read is linearizable. So it also makes a restarted member catch up with its log, which may have switched
        // logins on already.
        guard try await !client.authenticationStatus().isEnabled else { return }
        do {
            try await client.addUser("root", password: nil)
        } catch let error as EtcdError where error.loginReason == .userExists {}
        try await client.grantRole("root", to: "root")
        try await client.enableAuthentication()
    }
}
