import NIOCore
import NIOEmbedded
import Testing

@testable import GRPC

/// A greedy connection beside others, on a loop with virtual time. A window holds four small calls.
@Suite struct FairShareTests {
    /// Keeps each call open until the test answers it.
    private final class Service: RPCLoopService {
        var open: [RPCCall] = []
        var cancelled = 0

        func handle(_ batch: [RPCEvent]) {
            for event in batch {
                if case .message(let call, _) = event { open.append(call) }
                if case .cancelled = event { cancelled += 1 }
            }
        }

        func handleHTTP(_ request: HTTPExchange) {}
    }

    private final class Client {
        let channel: EmbeddedChannel
        private var nextStream: Int32 = 1

        init(_ loop: RPCLoop, on eventLoop: EmbeddedEventLoop) throws {
            channel = EmbeddedChannel(handler: ProtocolDetector(loop: loop, remoteAddress: nil), loop: eventLoop)
            try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
            try send(Frame.preface)
        }

        func send(_ bytes: [UInt8]) throws {
            try channel.writeInbound(ByteBuffer(bytes: bytes))
            channel.embeddedEventLoop.run()
        }

        func call(_ path: String, times: Int = 1, bytes: Int = 0) throws {
            var frames: [UInt8] = []
            for _ in 0..<times {
                frames += Frame.request(path, streamID: nextStream).bytes
                frames += Frame.body(Frame.message(String(repeating: "x", count: bytes)), streamID: nextStream).bytes
                nextStream += 2
            }
            try send(frames)
        }
    }

    fileprivate static let fairShare = {
        var options = FairShareOptions()
        options.methods = ["/a.B/Put", "/a.B/Range"]
        options.callBytes = 100
        options.windowBytes = 400
        options.pause = .microseconds(50)
        options.shortPause = .microseconds(10)
        options.shortQueue = 30
        options.portionBytes = .max
        // This one is measured by the real clock.
        options.memory = .hours(1)
        return options
    }()

    private let eventLoop = EmbeddedEventLoop()
    private let service = Service()

    /// Runs `body` with two clients, and checks that nothing is held when they are gone.
    private func withClients(
        _ fairShare: FairShareOptions = fairShare, _ body: (_ greedy: Client, _ other: Client) throws -> Void
    ) throws {
        var options = RPCServerOptions()
        options.fairShare = fairShare
        let methods = MethodTable(["/a.B/Put", "/a.B/Range", "/a.B/Lock"].map { RPCMethod(path: $0) })
        let loop = RPCLoop(eventLoop: eventLoop, options: options, methods: methods, service: service)
        let clients = try (0..<2).map { _ in try Client(loop, on: eventLoop) }
        try body(clients[0], clients[1])
        for client in clients { client.channel.close(promise: nil) }
        eventLoop.advanceTime(by: .seconds(1))
        #expect(loop.held == HeldBytes())
    }

    /// Makes the client a modest one that is active.
    private func activate(_ client: Client) throws {
        try client.call("/a.B/Lock")
        answer(1)
    }

    private func answer(_ count: Int, bytes: Int = 0, windows: Int = 10) {
        for call in service.open.prefix(count) {
            if bytes == 0 { call.finish(code: .ok) } else { call.respond { $0.writeRepeatingByte(0, count: bytes) } }
        }
        service.open = Array(service.open.dropFirst(count))
        eventLoop.advanceTime(by: Self.fairShare.pause * windows)
    }

    @Test func aClientThatIsAloneIsNotHeldBack() throws {
        try withClients { greedy, _ in
            try greedy.call("/a.B/Put")
            try greedy.call("/a.B/Put", times: 99)
            #expect(service.open.count == 100)
        }
    }

    @Test func clientsThatAreAllGreedyAreNotHeldBack() throws {
        try withClients { first, second in
            for client in [first, second, first, second] { try client.call("/a.B/Put", times: 25) }
            #expect(service.open.count == 100)
        }
    }

    @Test func aModestClientCountsOnlyForAWhile() throws {
        var forgetful = Self.fairShare
        forgetful.memory = .zero
        try withClients(forgetful) { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: 100)
            #expect(service.open.count == 100)
        }
    }

    @Test func aModestCallOvertakesAllButAWindowAndEveryCallIsServedInOrder() throws {
        try withClients { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: 100)
            try modest.call("/a.B/Put")
            #expect(service.open.map(\.streamID) == [1, 3, 5, 7, 3])
            service.open.removeLast().finish(code: .ok)
            var served: [Int32] = []
            while let call = service.open.first {
                #expect(service.open.count == min(4, 100 - served.count))
                served.append(call.streamID)
                answer(1)
            }
            #expect(served == Array(stride(from: 1, to: 200, by: 2)))
        }
    }

    @Test func largeRequestsAndLargeAnswersFillAWindowAlone() throws {
        try withClients { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: 2, bytes: 1_000)
            #expect(service.open.count == 1)
            answer(1)
            answer(1)
            try greedy.call("/a.B/Range", times: 30)
            #expect(service.open.count == 4)
            answer(4, bytes: 1_000)
            #expect(service.open.count == 1)
            for _ in 0..<16 { answer(1) }
            #expect(service.open.count == 4, "small answers open the window again")
        }
    }

    @Test func thePauseAfterACallGrowsWithItsWeight() throws {
        try withClients { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: 2, bytes: 1_100)
            answer(1, windows: 2)
            #expect(service.open.isEmpty)
            answer(0, windows: 1)
            #expect(service.open.count == 1)
        }
    }

    @Test(arguments: [
        (calls: 20, bytes: 0, admitted: 4), (calls: 20, bytes: 150, admitted: 0), (calls: 40, bytes: 0, admitted: 0),
    ])
    func onlyAShortQueueOfSmallCallsHasTheShortPause(calls: Int, bytes: Int, admitted: Int) throws {
        try withClients { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: calls, bytes: bytes)
            answer(service.open.count, windows: 0)
            #expect(service.open.isEmpty)
            eventLoop.advanceTime(by: Self.fairShare.shortPause)
            #expect(service.open.count == admitted)
        }
    }

    @Test(arguments: [1, 7, 500])
    func aGreedyConnectionsInputIsParsedInPortionsAndInOrder(portionBytes: Int) throws {
        var options = Self.fairShare
        options.portionBytes = portionBytes
        options.portionPause = .nanoseconds(10)
        try withClients(options) { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: 5)
            service.open = []
            // These calls have no window, so the service gets each as soon as it is parsed.
            try greedy.call("/a.B/Lock", times: 50)
            try greedy.call("/a.B/Lock", times: 50)
            try modest.call("/a.B/Lock")
            #expect(service.open.count < 20)
            #expect(service.open.removeLast().streamID == 3)
            eventLoop.advanceTime(by: .milliseconds(1))
            #expect(service.open.map(\.streamID) == Array(stride(from: 11, to: 210, by: 2)))
        }
    }

    @Test func otherMethodsDoNotWaitBehindAFullWindow() throws {
        try withClients { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Range", times: 20)
            try greedy.call("/a.B/Put")
            try greedy.call("/a.B/Lock", times: 10)
            #expect(service.open.count == 4 + 1 + 10)
        }
    }

    @Test func callsThatAreNotAnsweredHoldOthersBackOnlyForAWhile() throws {
        try withClients { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: 20)
            eventLoop.advanceTime(by: Self.fairShare.patience)
            #expect(service.open.count == 8)
            answer(4)
            #expect(service.open.count == 4, "the late answers make no further room")
        }
    }

    @Test func answersThatComeJustAsPatienceEndsMakeRoomOnce() throws {
        try withClients { greedy, modest in
            try activate(modest)
            eventLoop.assumeIsolated().scheduleTask(in: Self.fairShare.patience) { [service] in
                for call in service.open { call.finish(code: .ok) }
                service.open = []
            }
            try greedy.call("/a.B/Put", times: 20)
            eventLoop.advanceTime(by: Self.fairShare.patience + Self.fairShare.pause)
            #expect(service.open.count == 4)
        }
    }

    @Test func theServiceNeverHearsOfAWaitingCallThatIsCancelled() throws {
        try withClients { greedy, modest in
            try activate(modest)
            try greedy.call("/a.B/Put", times: 6)
            try greedy.send(Frame(type: Frame.reset, streamID: 9, payload: [0, 0, 0, 8]).bytes)
            answer(4)
            #expect(service.open.map(\.streamID) == [11])
            #expect(service.cancelled == 0)
        }
    }
}

/// An async test changes its thread, which the embedded loop of the suite above does not allow.
@Suite struct FairShareOverSocketsTests {
    @Test func aConnectionThatIsNotReadWhileTooMuchWaitsIsServedToTheEnd() async throws {
        var options = RPCServerOptions()
        options.fairShare = FairShareTests.fairShare
        options.fairShare.methods = [TestMethod.detour.path]
        options.fairShare.maxWaitingBytes = 100_000
        // Without the pause in reading, the waiting calls would pass this and end the connection.
        options.maxHeldRequestBytes = 3 << 20
        options.fairShare.pause = .microseconds(200)
        options.fairShare.portionBytes = 8 << 10
        try await withServer(options) { server in
            let (greedy, modest) = (try await server.client(), try await server.client())
            _ = try await modest.unary(path: TestMethod.unary.path, message: [])
            let streams = (0..<400).map { _ in greedy.stream(path: TestMethod.detour.path) }
            for stream in streams {
                // Each message is one frame. The client would interleave longer ones, and all would be unfinished at once.
                stream.send(ByteBuffer(repeating: 1, count: 16_000))
                stream.finish()
            }
            for stream in streams {
                var answers = stream.messages.makeAsyncIterator()
                #expect(try await answers.next()?.readableBytes == 16_000)
            }
            await greedy.close()
            await modest.close()
        }
    }
}
