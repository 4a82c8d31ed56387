import Dispatch
import Foundation
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Testing

@testable import TLS

/// A server whose only worker is behind.
@Suite struct OverloadTests {
    @Test func begunHandshakesGoFirstAndLateOnesAreNotBegun() async throws {
        let folder = NSTemporaryDirectory() + "overload-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        var settings = TLSServerSettings(keyPair: try SelfSignedCertificate.keyPair(in: folder, hosts: [], years: 1))
        settings.handshakeTimeout = .nanoseconds(10)
        let workers = Workers(label: "test", threads: 1)
        let server = try TLSServer(settings, logger: nil, workers: workers, resolver: .system)
        let gate = DispatchGroup()
        gate.enter()
        workers.submit(isUrgent: true) { gate.wait() }

        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let finished = NIOLockedValueBox<[Int]>([])
        let outcomes = try await loop.submit {
            [1, 100, 2].map { number in
                let step = HandshakeStep(
                    number: number, session: nil, input: ByteBuffer(), offersHTTP2: false, from: nil)
                return server.perform(step, for: loop).always { _ in finished.withLockedValue { $0.append(number) } }
            }
        }.get()
        gate.leave()
        let results = try await EventLoopFuture.whenAllSucceed(outcomes, on: loop).get().map(\.result)
        #expect(finished.withLockedValue { $0 } == [2, 1, 100])
        let refusal = #expect(throws: TLSError.self) { try results[0].get() }
        #expect(refusal?.reason == .overloaded)
        #expect(results[2] == .success(false))
    }
}
