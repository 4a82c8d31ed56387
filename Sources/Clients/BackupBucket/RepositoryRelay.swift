import GRPC
import NIOCore
import NIOPosix

/// Serves restic's REST protocol on loopback, and passes each request on to a bucket or to another node. So restic needs
/// neither the bucket's keys, nor the machine's key, nor a port of its own on that node.
package final class RepositoryRelay: RPCLoopService {
    private typealias Answer = (status: Int, headers: [(String, String)], body: [UInt8])

    private let files: any RepositoryFiles
    /// The start of every path. Other users of the machine cannot guess it.
    private let prefix: String
    private let faults: RepositoryFaults

    private init(_ files: any RepositoryFiles, prefix: String, faults: RepositoryFaults) {
        self.files = files
        self.prefix = prefix
        self.faults = faults
    }

    /// Serves for the duration of `body`, which gets the repository's address.
    package static func serve<Value>(
        _ files: any RepositoryFiles, reportingTo faults: RepositoryFaults, _ body: (String) async throws -> Value
    ) async throws -> Value {
        let prefix = "/\(String(UInt128.random(in: 0...UInt128.max), radix: 16))/"
        var options = RPCServerOptions()
        options.maxHTTPBodyBytes = RepositoryLayout.mostFileBytes
        options.maxPartialBytes = 2 * RepositoryLayout.mostFileBytes
        let server = try await RPCServer(group: MultiThreadedEventLoopGroup.singleton, methods: [], options: options) {
            _ in RepositoryRelay(files, prefix: prefix, faults: faults)
        }
        defer { Task { await server.shutdown(deadline: .seconds(1)) } }
        let port = try await server.listen(host: "127.0.0.1", port: 0).port ?? 0
        return try await body("rest:http://127.0.0.1:\(port)\(prefix)")
    }

    package func handle(_ batch: [RPCEvent]) {}

    package func handleHTTP(_ request: HTTPExchange) {
        guard request.uri.hasPrefix(prefix) else { return request.respond(status: 404) }
        let name = String(request.uri.dropFirst(prefix.count))
        let answer = request.eventLoop.makeFutureWithTask { [files] in
            try await Self.answer(request, about: name, from: files)
        }
        answer.assumeIsolated().whenComplete { [faults] result in
            // A closed request comes from a restic that has exited. Its failure is not reported, because that could cancel
            // the next run of restic.
            guard request.isOpen else { return }
            switch result {
            case .success(let answer):
                request.respond(status: answer.status, headers: answer.headers, body: ByteBuffer(bytes: answer.body))
            case .failure(let error):
                let isLasting = (error as? OffsiteError)?.isPassing == false
                faults.report("\(error)", isLasting: isLasting)
                request.respond(status: isLasting ? 403 : 500)
            }
        }
    }

    private static func answer(_ request: HTTPExchange, about name: String, from files: any RepositoryFiles)
        async throws -> Answer
    {
        switch request.method {
        // Folders are made as they are needed.
        case "POST" where name == "?create=true": break
        case "GET" where name.hasSuffix("/"):
            let list = try await files.list(String(name.dropLast()))
            return (200, [("content-type", "application/vnd.x.restic.rest.v2")], list)
        case "GET", "HEAD":
            let range = request.header("range")
            let bounds = (range ?? "").dropFirst("bytes=".count).split(separator: "-").compactMap { UInt32($0) }
            let offset = Int(bounds.first ?? 0)
            let length: Int? = bounds.count == 2 ? Int(bounds[1]) + 1 - offset : nil
            guard let bytes = try await files.read(name, offset: offset, length: length) else { return (404, [], []) }
            return (range == nil ? 200 : 206, [], bytes)
        case "POST": try await files.write(Array(buffer: request.body), as: name)
        case "DELETE": try await files.delete(name)
        default: return (405, [], [])
        }
        return (200, [], [])
    }
}
