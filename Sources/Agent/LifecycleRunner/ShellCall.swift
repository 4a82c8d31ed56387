import CGuard
import Foundation
import LocalNode
import TOSCALifecycle

/// Starts one script and reads its outputs. Inputs reach a shell only through its environment.
struct ShellCall {
    private let call: HostMachine.Call
    private let surroundings: Surroundings

    /// The most that the outputs of one script may hold, because they go to the store.
    private static let mostOutputBytes = 64 << 10

    /// Runs the script `$0` and saves its environment. A script may replace the trap, so `exit` and the end save too.
    private static let wrapper = """
        megam_save() { /usr/bin/env -0 >|"$MEGAM_EXPORTS"; }
        megam_exit() { megam_code=${1:-$?}; megam_save; \\exit "$megam_code"; }
        [ -z "${BASH_VERSION-}" ] || shopt -s expand_aliases
        alias exit=megam_exit
        trap megam_save EXIT
        . "$0"
        megam_exit
        """

    init(_ call: HostMachine.Call, in surroundings: Surroundings) {
        (self.call, self.surroundings) = (call, surroundings)
    }

    private var playbook: PlaybookCall? { PlaybookCall(call, in: surroundings) }

    private var exports: String { surroundings.path("\(LifecycleLayout.folder)/exports") }

    func copyArtifacts() throws {
        for (destination, file) in call.script.copies {
            var target = surroundings.path(destination)
            if target.hasSuffix("/") || access("\(target)/.", F_OK) == 0 {
                target += "/\(file.split(separator: "/").last ?? "")"
            }
            try? surroundings.makeParents(of: target)
            guard let bytes = try readSmallFile(surroundings.path(file), limitBytes: 1 << 30) else {
                throw AgentError("the artifact \(file) is gone; scripts must not move it")
            }
            try replaceFile(target, bytes, mode: access(surroundings.path(file), X_OK) == 0 ? 0o755 : 0o644)
        }
    }

    /// Returns the pid of the script, which leads a session of its own; nil if there is nothing to run.
    func start() throws -> pid_t? {
        guard let file = call.script.file.map(surroundings.path) else { return nil }
        if let content = call.script.content, access(file, F_OK) != 0 {
            try surroundings.makeParents(of: file)
            try replaceFile(file, Array(content.utf8))
        }
        var variables = surroundings.variables
        // Only the runner may write MEGAM_OUTPUTS, by which it reports to the agent. PORT may belong to another TOSCA node.
        (variables["MEGAM_OUTPUTS"], variables["PORT"]) = (nil, nil)
        variables.merge(call.variables) { _, input in input }
        variables["MEGAM_OPERATION"] = call.title
        if let playbook {
            return try spawn(playbook.prepare(), variables.merging(playbook.variables) { $1 }, in: playbook.directory)
        }
        var words = call.script.shell
        if !call.script.outputs.isEmpty {
            try replaceFile(exports, [])
            variables["MEGAM_EXPORTS"] = exports
            words += ["-c", Self.wrapper]
        }
        return try spawn(words + [file], variables, in: surroundings.directory)
    }

    /// Reads the outputs of a script that has succeeded.
    func takeOutputs() throws -> (texts: [String: String], typed: Set<String>) {
        let outputs = try playbook?.readOutputs() ?? (texts: takeExported(), typed: [])
        guard outputs.texts.values.reduce(0, { $0 + $1.utf8.count }) <= Self.mostOutputBytes else {
            throw AgentError("its outputs hold more than 64 KiB; keep large data in a file")
        }
        return outputs
    }

    /// Removes the files that held the inputs.
    func cleanUp() { try? playbook?.clear() }

    private func takeExported() throws(AgentError) -> [String: String] {
        let wanted = Set(call.script.outputs.values)
        guard !wanted.isEmpty else { return [:] }
        defer { unlink(exports) }
        var exported: [String: String] = [:]
        for entry in (try readSmallFile(exports) ?? []).split(separator: 0) {
            let parts = entry.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
                .map { String(decoding: $0, as: UTF8.self) }
            if parts.count == 2, wanted.contains(parts[0]) { exported[parts[0]] = parts[1] }
        }
        for name in wanted.subtracting(exported.keys).sorted() { say("\(call.title) did not export \(name)") }
        return exported
    }

    private func spawn(_ words: [String], _ variables: [String: String], in folder: String) throws(AgentError) -> pid_t
    {
        let arguments = words.map { strdup($0) } + [nil]
        let environment = variables.map { strdup("\($0.key)=\($0.value)") } + [nil]
        let directory = strdup(folder)
        defer { for text in arguments + environment + [directory] { free(text) } }
        var ends: [CInt] = [-1, -1]
        guard cguard_pipe(&ends) == 0 else { throw AgentError(cannot: "start", words[0]) }
        defer { close(ends[0]) }
        // Services must not inherit the connections to the store.
        _ = cguard_close_on_exec_from(3)
        let pid = arguments.withUnsafeBufferPointer { arguments in
            environment.withUnsafeBufferPointer { environment in
                var start = cguard_start()
                (start.path, start.directory) = (UnsafePointer(arguments[0]), UnsafePointer(directory))
                (start.argv, start.envp) = (arguments.baseAddress, environment.baseAddress)
                (start.standard_input, start.cgroup) = (-1, -1)
                // One pipe for both keeps the lines in their order.
                (start.standard_output, start.standard_error, start.start_pipe) = (1, 1, ends[1])
                return cguard_start_child(&start)
            }
        }
        close(ends[1])
        guard pid > 0 else { throw AgentError(cannot: "start", words[0]) }
        var failure = cguard_start_failure()
        _ = fcntl(ends[0], F_SETFL, 0)
        guard read(ends[0], &failure, MemoryLayout<cguard_start_failure>.size) > 0 else { return pid }
        _ = cguard_reap(pid)
        errno = failure.error
        throw AgentError(cannot: "start", words[0])
    }
}
