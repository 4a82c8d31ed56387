import Containers
import Synchronization

/// A running `Files/session.sh`. It serves one build after the other, because the engine is slow to start a command.
struct BuilderConnection: Sendable {
    private final class Listener: Sendable {
        let log = Mutex<BuildLog?>(nil)
    }

    let command: PipedCommand
    private let listener: Listener

    init(to container: String, of engine: ContainerEngine) async throws {
        let listener = Listener()
        self.listener = listener
        command = try await PipedCommand(
            ["/bin/bash", "-c", BuildKit.sessionScript, "session"], in: container, of: engine
        ) { bytes in listener.log.withLock { $0 }?.add(bytes: bytes) }
    }

    /// Chooses the log that gets the script's standard error.
    func report(to log: BuildLog?) { listener.log.withLock { $0 = log } }
}
