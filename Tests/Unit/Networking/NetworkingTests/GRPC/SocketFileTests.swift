import Foundation
import NIOCore
import NIOPosix
import Testing

@testable import GRPC

@Suite struct SocketFileTests {
    @Test func aServerListensOnASocketInTheFileSystem() async throws {
        let path = "/tmp/gulp-\(UUID().uuidString.prefix(8))"
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        func server() async throws -> RPCServer {
            try await RPCServer(group: group, methods: TestMethod.allCases.map(\.rpc)) { _ in
                TestService(journal: Journal())
            }
        }
        // Leave a socket file behind, as a killed process does.
        let address = try SocketAddress(unixDomainSocketPath: path)
        let left = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
        #expect(address.withSockAddr { bind(left, $0, socklen_t($1)) } == 0)
        close(left)
        #expect(FileManager.default.fileExists(atPath: path))

        let first = try await server()
        try await first.listen(socketPath: path)
        let second = try await server()
        await #expect(throws: IOError.self) { try await second.listen(socketPath: path) }
        await second.shutdown()

        // A plain socket: NIO's asynchronous writer may fail if the server answers and closes before the write returns.
        let client = FileHandle(fileDescriptor: socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0), closeOnDealloc: true)
        try #require(address.withSockAddr { connect(client.fileDescriptor, $0, socklen_t($1)) } == 0)
        try client.write(contentsOf: Data("GET /a HTTP/1.0\r\n\r\n".utf8))
        let received = String(decoding: try client.readToEnd() ?? Data(), as: UTF8.self)
        #expect(received.hasSuffix("/a 0"))
        await first.shutdown()
        #expect(!FileManager.default.fileExists(atPath: path))
        try await group.shutdownGracefully()
    }
}
