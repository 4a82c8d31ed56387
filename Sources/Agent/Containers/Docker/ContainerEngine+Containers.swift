import Foundation
import LaunchModel
import NIOCore

/// The state of a container, or of a command in one.
package struct ContainerState: Decodable, Sendable {
    /// A port of the node that leads to one of the container's.
    package struct Binding: Decodable, Sendable {
        /// Empty for all addresses.
        package var host: String
        package var port: Int
        package var inside: NetworkPort
    }

    package var running: Bool
    /// The main process, in the engine's namespace of pids.
    package var pid: Int32?
    package var exitCode: Int32?
    var status: String?
    var oOMKilled: Bool?
    /// The container's IPv4 address, if it has a network of its own.
    package var address: String?
    package var bindings: [Binding]?

    /// Whether the container has run and ended. A paused one has not, although podman does not call it running.
    package var hasEnded: Bool { ["exited", "stopped", "dead", "removing"].contains(status) }
    /// Whether the container waits for its start.
    package var isNew: Bool { ["created", "configured", "initialized"].contains(status) }
    /// Whether the kernel has killed one of its processes for lack of memory.
    package var ranOutOfMemory: Bool { oOMKilled == true }
}

/// A container in a list.
package struct ListedContainer: Decodable, Sendable {
    package var id: String
    package var labels: [String: String]?
    package var imageID: String?
}

extension ContainerEngine {
    /// Receives a piece of standard output or standard error.
    package typealias Output = (ByteBuffer, _ isError: Bool) -> Void

    private struct Created: Decodable { var id: String }

    /// Creates a container without starting it, and returns its id.
    package func create(_ settings: ContainerSettings, named name: String) async throws -> String {
        let paths = settings.hostConfig.mounts.flatMap { [$0.source, $0.target] }
        if let path = paths.first(where: { !ContainerSettings.Mount.isSafe($0) }) {
            throw DockerError.refused(
                status: 400,
                message: "cannot mount \(path.prefix(200)); use a path without a comma, a quote or a line break")
        }
        let request = Request(
            method: .POST, path: "/containers/create", query: ["name": name], body: settings, patience: .minutes(5))
        return try await decode(Created.self, from: request).id
    }

    /// Starts a container. A second call could run it a second time.
    package func start(_ id: String) async throws {
        try await send(Request(method: .POST, path: "/containers/\(id)/start", patience: .minutes(5)))
    }

    /// Returns nil if there is no such container.
    package func state(of id: String) async throws -> ContainerState? {
        struct Network: Decodable { var iPAddress: String? }
        struct Published: Decodable { var hostIp, hostPort: String? }
        struct Networks: Decodable {
            var networks: [String: Network]?
            var ports: [String: [Published]?]?
        }
        struct Container: Decodable {
            var state: ContainerState
            var networkSettings: Networks?
        }
        return try await unlessMissing {
            var container = try await decode(Container.self, from: Request(path: "/containers/\(id)/json"))
            let addresses = container.networkSettings?.networks?.values.compactMap(\.iPAddress)
            container.state.address = addresses?.filter { !$0.isEmpty }.min()
            container.state.bindings = container.networkSettings?.ports?.flatMap { name, published in
                (published ?? []).compactMap { one -> ContainerState.Binding? in
                    guard let inside = NetworkPort(name), let port = one.hostPort.flatMap({ NetworkPort($0) }) else {
                        return nil
                    }
                    return .init(host: one.hostIp ?? "", port: port.number, inside: inside)
                }
            }
            return container.state
        }
    }

    /// Sends a signal to the main process.
    package func signal(_ id: String, _ signal: Int32) async throws {
        try await send(Request(method: .POST, path: "/containers/\(id)/kill", query: ["signal": "\(signal)"]))
    }

    /// Kills and deletes a container with its unnamed volumes, if it exists. Mounted directories stay.
    package func remove(_ id: String) async throws {
        // A forced removal alone would give podman's containers ten seconds.
        try? await signal(id, SIGKILL)
        let request = Request(
            method: .DELETE, path: "/containers/\(id)", query: ["force": "1", "v": "1"], patience: .seconds(30))
        _ = try await unlessMissing { try await send(request) }
    }

    /// Lists the containers, running or not, that have all of these labels.
    package func containers(labelled labels: [String: String]) async throws -> [ListedContainer] {
        let filter = try JSONEncoder().encode(["label": labels.map { "\($0)=\($1)" }])
        let request = Request(
            path: "/containers/json", query: ["all": "1", "filters": String(decoding: filter, as: UTF8.self)])
        // Callers delete by this list, so it must not depend on the engine's reading of a filter.
        return try await decode([ListedContainer].self, from: request).filter { container in
            labels.allSatisfy { container.labels?[$0] == $1 }
        }
    }

    /// Whether a container has no file by which a program of this name could start. It need not run.
    func lacks(program: String, in id: String) async throws -> Bool {
        struct Settings: Decodable {
            var env: [String]?
            var workingDir: String?
        }
        struct Container: Decodable { var config: Settings }
        let settings = try await decode(Container.self, from: Request(path: "/containers/\(id)/json")).config
        guard let search = settings.env?.last(where: { $0.hasPrefix("PATH=") })?.dropFirst("PATH=".count) else {
            return false
        }
        let paths = program.contains("/") ? [program] : search.split(separator: ":").map { "\($0)/\(program)" }
        for path in paths {
            let whole = path.hasPrefix("/") ? path : "\(settings.workingDir ?? "")/\(path)"
            let request = Request(method: .HEAD, path: "/containers/\(id)/archive", query: ["path": whole])
            if try await unlessMissing({ try await send(request) }) != nil { return false }
        }
        return true
    }

    /// Returns a tar archive of one of the container's files.
    package func archive(of path: String, in id: String) async throws -> Data {
        try await send(Request(path: "/containers/\(id)/archive", query: ["path": path], patience: .minutes(1)))
    }

    /// Passes on the container's output from the call of `attached` until the container or the connection ends.
    ///
    /// - Parameters:
    ///   - hasTerminal: the container has one, so its output is a single stream without frames.
    ///   - holdsInput: connects to its input too, and sends nothing.
    package func attach(
        to id: String, hasTerminal: Bool = false, holdsInput: Bool = false, attached: () -> Void, output: Output
    ) async throws {
        var request = Request(
            method: .POST, path: "/containers/\(id)/attach", query: ["stream": "1", "stdout": "1", "stderr": "1"],
            patience: .minutes(5), bodyMayIdle: true)
        if holdsInput { request.moreQuery = ["stdin": "1"] }
        guard hasTerminal else { return try await readFrames(request, attached: attached, output: output) }
        try await stream(request) { piece in
            guard case .body(let bytes) = piece else { return attached() }
            // A terminal ends each line with a carriage return too.
            output(ByteBuffer(bytes: Array(buffer: bytes).replacing([13, 10], with: [10])), false)
        }
    }

    /// Prepares a command in a running container, and returns the command's id.
    package func createCommand(_ words: [String], in id: String) async throws -> String {
        struct Command: Encodable {
            var cmd: [String]
            var attachStdout = true
            var attachStderr = true
        }
        let request = Request(method: .POST, path: "/containers/\(id)/exec", body: Command(cmd: words))
        return try await decode(Created.self, from: request).id
    }

    /// Prepares a hook in a running container, and returns the command's id.
    func createCommand(_ hook: ContainerHook, in id: String) async throws -> String {
        struct Command: Encodable {
            var cmd: [String]
            var env: [String]?
            var user, workingDir: String?
            var privileged: Bool?
            var attachStdout = true
            var attachStderr = true
        }
        let command = Command(
            cmd: hook.command, env: hook.environment?.map { "\($0)=\($1)" }.sorted(), user: hook.user,
            workingDir: hook.workingDirectory, privileged: hook.isPrivileged)
        let request = Request(method: .POST, path: "/containers/\(id)/exec", body: command, patience: .minutes(1))
        return try await decode(Created.self, from: request).id
    }

    /// Runs a command until its output ends. Cancelling the call does not end the command.
    package func runCommand(_ id: String, output: Output) async throws {
        let request = Request(method: .POST, path: "/exec/\(id)/start", body: ["Detach": false], bodyMayIdle: true)
        try await readFrames(request, attached: {}, output: output)
    }

    /// Returns nil if the engine has forgotten the command.
    package func state(ofCommand id: String) async throws -> ContainerState? {
        try await unlessMissing { try await decode(ContainerState.self, from: Request(path: "/exec/\(id)/json")) }
    }

    private func readFrames(_ request: Request, attached: () -> Void, output: Output) async throws {
        var frames = OutputFrames()
        try await stream(request) { piece in
            guard case .body(let bytes) = piece else { return attached() }
            guard frames.read(bytes, emit: output) else { throw noAnswer("its output is not in frames") }
        }
    }
}
