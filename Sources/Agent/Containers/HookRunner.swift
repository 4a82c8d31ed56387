import LaunchModel
import Waiting

/// Runs a container's hooks inside it. Their output goes to the run's log.
struct HookRunner: Sendable {
    /// The first hook that has not succeeded.
    struct Failure: Sendable {
        /// Never 0.
        var code: Int32
        /// Such as "post-start command 2 ended with exit code 1". It does not quote the command, which may hold a secret.
        var text: String
    }

    let engine: ContainerEngine
    let container: String

    /// Runs the hooks in order, until one fails.
    func run(_ hooks: [ContainerHook], named name: String) async -> Failure? {
        for (index, hook) in hooks.enumerated() {
            let subject = "\(name) command \(index + 1)"
            do {
                let code = try await run(hook)
                if code != 0 { return Failure(code: code, text: "\(subject) ended with exit code \(code)") }
            } catch {
                RunLog.say("\(subject): \(error)")
                return Failure(code: 126, text: "\(subject) could not be run")
            }
        }
        return nil
    }

    private func run(_ hook: ContainerHook) async throws -> Int32 {
        let command = try await engine.createCommand(hook, in: container)
        try await engine.runCommand(command, output: RunLog.copy)
        return try await pollForValue(every: .milliseconds(20)) {
            guard let state = try await engine.state(ofCommand: command) else {
                throw DockerError.refused(status: 404, message: "the container engine has forgotten it")
            }
            return state.running ? nil : state.exitCode
        }
    }
}
