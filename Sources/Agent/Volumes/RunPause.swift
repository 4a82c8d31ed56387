import AgentCore
import Glibc
import LaunchModel
import LocalNode

/// Holds runs still while their volumes are copied. `gulp-guard --pause` does that, and ends the pause at its limit.
struct RunPause {
    static let limit: Duration = .seconds(2)

    let node: NodeVolumes
    let runs: [RunKey]

    /// Returns the result of `body`, and throws unless the runs have stood still for all of its time.
    func during<Value>(_ body: () async throws -> Value) async throws -> Value {
        var roots: [String] = []
        for run in runs {
            switch await node.services.processes(run) {
            case .below(let pid): roots.append("\(pid)")
            case .from(let pid): roots.append("+\(pid)")
            case nil: throw AgentError("the processes of \(run.instance) cannot be found")
            }
        }
        let words = [node.context.configuration.guardExecutable, "--pause", "\(Self.limit.milliseconds)"] + roots
        var tool = Tool(words: words)
        tool.outlastsAgent = true
        for run in runs { node.context.notePause(of: run.instance, for: Self.limit) }
        // The program is never killed, not even at a cancellation, because the runs would stay stopped.
        let pause = try ToolStream(tool, streams: [0, 1])
        _ = try await pause.read(atMost: 1)
        let result: Result<Value, any Error>
        do {
            // Files are stamped by a clock that lags by up to one tick of the kernel.
            try await Task.sleep(for: .milliseconds(10))
            result = .success(try await body())
        } catch { result = .failure(error) }
        try await pause.finish()
        return try result.get()
    }
}
