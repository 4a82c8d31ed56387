import Digests
import GRPC
import HostPort
import LaunchModel
import MessageQueues
import NIOCore
import NIOPosix
import NodeKit
import Synchronization

/// Serves `queues`, `events` and `lifecycle` under `/KEY/ASSEMBLY/` to the node's components.
///
/// Runs outlive the agent with these URLs in their environment, so the port and the keys' secret are saved.
final class ComponentPort: Sendable {
    private struct Note: Record {
        var secret = randomHexName() + randomHexName()
        /// New runs get the last one. Earlier ones were in use at some start, and older runs may still name them.
        var ports: [Int]
    }

    /// Linux gives outgoing connections higher ports, so none of them takes this one while gulpd restarts.
    private static let range = 28_100...29_999
    private static let mostPorts = 4

    private let context: NodeContext
    private let host: String
    private let path: String
    private let note: Mutex<Note>
    /// Whether a run may have a URL with one of the noted ports.
    private let isNamed: Atomic<Bool>

    /// - Parameter firstChoice: the port to try if none is saved.
    init(_ context: NodeContext, firstChoice: Int = .random(in: ComponentPort.range)) {
        self.context = context
        host = context.configuration.listenHost
        path = Self.path(in: context.data)
        let saved = Self.read(path)
        note = Mutex(saved ?? Note(ports: [firstChoice]))
        isNamed = Atomic(saved != nil)
    }

    /// Returns the base of an assembly's URLs.
    func url(of assembly: String, at host: String) -> String {
        isNamed.store(true, ordering: .sequentiallyConsistent)
        let port = note.withLock { $0.ports.last ?? 0 }
        return "http://\(HostAndPort(host: host, port: port))/\(key(of: assembly))/\(assembly)"
    }

    /// Serves until the task is cancelled.
    func run() async {
        var options = RPCServerOptions()
        options.prepareTransport = { try $0.pipeline.syncOperations.addHandler(HangUp()) }
        let group = MultiThreadedEventLoopGroup.singleton
        let made = try? await RPCServer(group: group, methods: [], options: options) { _ in
            WebService(mostRequests: 2_048) { try await self.answer($0) }
        }
        guard let server = made else { return context.logger.error("cannot serve the components' queues") }
        var open: Set<Int> = []
        var saved = Self.read(path)
        var wasTold = false
        while !Task.isCancelled {
            var failure = await listen(server, open: &open)
            let current = note.withLock { $0 }
            do {
                if saved != current { try replaceFile(path, current.json, isDurable: true) }
                saved = current
            } catch { failure = "\(error)" }
            if let failure, !wasTold {
                wasTold = true
                context.logger.warning(
                    "components may not reach their queues; trying again", metadata: ["error": "\(failure)"])
            }
            try? await Task.sleep(for: .seconds(failure == nil ? 86_400 : 1))
        }
        // Long polls would hold up the end, and every request can be repeated.
        await server.shutdown(deadline: .milliseconds(100))
    }

    /// Opens the noted ports, and a further one if none is free. Returns why a noted port is not open.
    private func listen(_ server: RPCServer, open: inout Set<Int>) async -> String? {
        var failure: String?
        for port in note.withLock({ $0.ports }) where !open.contains(port) {
            do {
                try await server.listen(host: host, port: port)
                open.insert(port)
            } catch { failure = "cannot listen on \(host):\(port): \(error)" }
        }
        for _ in 0..<10 where open.isEmpty {
            if let port = try? await server.listen(host: host, port: .random(in: Self.range)).port { open.insert(port) }
        }
        note.withLock { note in
            guard !open.contains(note.ports.last ?? 0), let port = open.first else { return }
            // Trying a needless port again would take it from its program when that restarts.
            if !isNamed.load(ordering: .sequentiallyConsistent) { (note.ports, failure) = ([], nil) }
            note.ports = note.ports.filter { $0 != port }.suffix(Self.mostPorts - 1) + [port]
        }
        return failure
    }

    private func answer(_ request: WebRequest) async throws -> WebReply {
        guard request.path.count >= 3, isKey(request.path[0], of: request.path[1]) else {
            throw WebReply(403, error: "use the URL in MEGAM_QUEUES or MEGAM_EVENTS")
        }
        let (assembly, rest) = (request.path[1], Array(request.path[3...]))
        switch request.path[2] {
        case "queues":
            return try await QueueRoutes(request: request, queues: MessageQueues(context.client, assembly: assembly))
                .answer(rest)
        case "events" where rest.isEmpty:
            return try await EventRoutes.answer(request, assembly: assembly, context.client)
        case "lifecycle":
            return try await LifecycleRoutes(client: context.client, assembly: assembly).answer(request, rest)
        default: throw WebReply(404, error: "use the URL in MEGAM_QUEUES or MEGAM_EVENTS")
        }
    }

    /// Returns half of an HMAC of the assembly's name.
    private func key(of assembly: String) -> String { Self.key(of: assembly, secret: note.withLock { $0.secret }) }

    static func savedKey(of assembly: String, in data: DataDirectory) -> String? {
        read(path(in: data)).map { key(of: assembly, secret: $0.secret) }
    }

    private static func path(in data: DataDirectory) -> String { "\(data.path)/messaging" }

    private static func key(of assembly: String, secret: String) -> String {
        Digest.hmacSHA256(of: assembly, key: secret).prefix(16).hexadecimal
    }

    private func isKey(_ given: String, of assembly: String) -> Bool {
        Digest.isEqualInConstantTime(given, key(of: assembly))
    }

    private static func read(_ path: String) -> Note? {
        guard let bytes = try? readSmallFile(path), let note = try? Note(json: bytes), !note.secret.isEmpty,
            note.ports.allSatisfy((1...65_535).contains)
        else { return nil }
        return note
    }
}
