import Foundation
import NIOCore

/// The calls for a command that a person works with.
extension ContainerEngine {
    /// A command in a running container, or a container of its own.
    package enum Attachable: Sendable {
        case command(id: String)
        case container(id: String)
    }

    /// An engine's own keys, Ctrl-P Ctrl-Q, would hold Ctrl-P back from a shell. The API cannot switch them off.
    private static let detachKeys = "ctrl-^,ctrl-_,ctrl-^,ctrl-_"

    /// Prepares a command with standard input, as the container's user.
    package func createCommand(_ words: [String], in id: String, env: [String], hasTerminal: Bool) async throws
        -> Attachable
    {
        struct Command: Encodable {
            var cmd: [String]
            var env: [String]
            var tty: Bool
            var detachKeys = ContainerEngine.detachKeys
            var attachStdin = true
            var attachStdout = true
            var attachStderr = true
        }
        struct Created: Decodable { var id: String }
        let body = Command(cmd: words, env: env, tty: hasTerminal)
        let request = Request(method: .POST, path: "/containers/\(id)/exec", body: body)
        return .command(id: try await decode(Created.self, from: request).id)
    }

    package func resize(_ target: Attachable, rows: UInt16, columns: UInt16) async throws {
        let path =
            switch target {
            case .command(let id): "/exec/\(id)/resize"
            case .container(let id): "/containers/\(id)/resize"
            }
        try await send(Request(method: .POST, path: path, query: ["h": "\(rows)", "w": "\(columns)"]))
    }

    /// Connects to the streams, which starts a command but no container. It blocks.
    package func attachBothWays(to target: Attachable, terminal: (rows: UInt16, columns: UInt16)?) throws
        -> EngineStream
    {
        let stream = try EngineStream(to: self, isFramed: terminal == nil)
        switch target {
        case .command(let id):
            // Docker reads `ConsoleSize`, and podman `h` and `w`.
            let size = terminal.map { #","ConsoleSize":[\#($0),\#($1)],"h":\#($0),"w":\#($1)"# } ?? ""
            try stream.upgrade("/exec/\(id)/start", body: #"{"Detach":false,"Tty":\#(terminal != nil)\#(size)}"#)
        case .container(let id):
            let keys = Self.detachKeys.replacingOccurrences(of: "^", with: "%5E")
            try stream.upgrade(
                "/containers/\(id)/attach?stream=1&stdin=1&stdout=1&stderr=1&detachKeys=\(keys)", body: "")
        }
        return stream
    }
}

/// A connection that has left HTTP, and carries a command's input and output. Its calls block.
package final class EngineStream: Sendable {
    private let engine: ContainerEngine
    private let socket: CInt
    private let isFramed: Bool

    fileprivate init(to engine: ContainerEngine, isFramed: Bool) throws {
        let address: SocketAddress =
            switch engine.peer {
            case .unix(let path): try SocketAddress(unixDomainSocketPath: path)
            case .tcp(let host, let port): try .makeAddressResolvingHost(host, port: port)
            }
        self.engine = engine
        self.isFramed = isFramed
        socket = Glibc.socket(address.protocol.rawValue, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard address.withSockAddr({ connect(socket, $0, socklen_t($1)) }) == 0 else {
            throw engine.noAnswer(String(cString: strerror(errno)))
        }
    }

    deinit { close(socket) }

    fileprivate func upgrade(_ path: String, body: String) throws {
        let lines = [
            "POST \(path) HTTP/1.1", "Host: localhost", "Content-Type: application/json", "Connection: Upgrade",
            "Upgrade: tcp", "Content-Length: \(body.utf8.count)", "", body,
        ]
        _ = write(Array(lines.joined(separator: "\r\n").utf8))
        // The output follows at once, so the head is read byte by byte.
        var head: [UInt8] = []
        while head.suffix(4) != [13, 10, 13, 10] {
            guard head.count < 16 << 10, let byte = read(atMost: 1) else { throw engine.noAnswer("it has hung up") }
            head += byte
        }
        let status = Int(String(decoding: head.dropFirst("HTTP/1.1 ".count).prefix(3), as: UTF8.self)) ?? 0
        guard status != 101, status != 200 else { return }
        endInput()
        let text = Complaint(Data(read(atMost: 16 << 10) ?? []))?.message ?? "HTTP \(status)"
        throw DockerError.refused(status: status, message: Complaint.shortened(text))
    }

    /// Returns false if the engine takes no more.
    package func write(_ bytes: [UInt8]) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.send(socket, $0.baseAddress, $0.count, CInt(MSG_NOSIGNAL)) }
            guard count > 0 || errno == EINTR else { return false }
            rest = rest.dropFirst(max(0, count))
        }
        return true
    }

    package func endInput() { shutdown(socket, CInt(SHUT_WR)) }

    /// Ends both directions, which also wakes a thread that reads or writes.
    func hangUp() { shutdown(socket, CInt(SHUT_RDWR)) }

    /// Passes on the output until it ends.
    package func copyOutput(to output: ContainerEngine.Output) {
        var frames = OutputFrames()
        while let bytes = read(atMost: 64 << 10).map({ ByteBuffer(bytes: $0) }) {
            if !isFramed { output(bytes, false) } else if !frames.read(bytes, emit: output) { return }
        }
    }

    func read(atMost limit: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: limit)
        var count = 0
        repeat { count = Glibc.read(socket, &bytes, limit) } while count < 0 && errno == EINTR
        return count > 0 ? Array(bytes[..<count]) : nil
    }
}
