import Glibc
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Testing

@testable import GRPC

@Suite struct LaterTurnTests {
    @Test func twoLongJobsLetTheLoopHearItsSockets() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        let accepted = NIOLockedValueBox(false)
        let server = try await ServerBootstrap(group: loop).childChannelInitializer { channel in
            accepted.withLockedValue { $0 = true }
            return channel.eventLoop.makeSucceededVoidFuture()
        }.bind(host: "127.0.0.1", port: 0).get()
        let address = try #require(server.localAddress)
        let jobs = (0..<2).map { _ in loop.makePromise(of: Bool.self) }

        loop.execute {
            let later = LaterTurn(pause: .microseconds(500))
            func work(steps: Int, _ heard: EventLoopPromise<Bool>) {
                let isHeard = accepted.withLockedValue { $0 }
                guard steps > 0, !isHeard else { return heard.succeed(isHeard) }
                usleep(1_000)
                later.add(on: loop) { work(steps: steps - 1, heard) }
            }
            _ = ClientBootstrap(group: loop).connect(to: address)
            for job in jobs { work(steps: 500, job) }
        }

        for job in jobs { #expect(try await job.futureResult.get()) }
        try await group.shutdownGracefully()
    }
}
