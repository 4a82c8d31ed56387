import Logging
import NIOConcurrencyHelpers
import NIOCore
import Raft
import TLS

/// A report and the member that gave it.
public struct ClusterAnswer: Sendable {
    public var respondent: MemberID
    public var report: ClusterReport
}

extension PeerTransport {
    /// Asks who the cluster is, before this member is part of one.
    ///
    /// All of `addresses` are asked at once; the first that knows is believed.
    ///
    /// - Parameters:
    ///   - member: the one that asks, if it has an id already.
    ///   - timeout: for all of it.
    /// - Returns: nil when none has answered in time.
    /// - Throws: `HandshakeRefusal` when the cluster speaks no version that this program knows.
    public static func queryCluster(
        _ addresses: [PeerAddress], from member: MemberID = .none, timeout: TimeAmount, group: any EventLoopGroup,
        logger: Logger, options: Options = Options()
    ) async throws -> ClusterReport? {
        guard !addresses.isEmpty else { return nil }
        let loop = group.next()
        let first = loop.makePromise(of: ClusterReport?.self)
        let answers = addresses.map { address in
            ask(address, from: member, timeout: timeout, loop: loop, options: options).map { answer in
                first.succeed(answer.report)
            }.flatMapErrorThrowing { error in
                // This refusal proves that a cluster exists. Pass it on, because without any answer the caller would found a
                // second one.
                if let refusal = error as? HandshakeRefusal, refusal.reason == .noCommonVersion { first.fail(refusal) }
                logger.log(
                    level: isNewTLSFailure(error, at: address) ? .warning : .debug, "no answer about the cluster",
                    metadata: ["address": "\(address)", "reason": "\(describeNetworkError(error))"])
            }
        }
        // The first success has completed the promise; this is for when there is none.
        EventLoopFuture.andAllComplete(answers, on: loop).whenComplete { _ in first.succeed(nil) }
        return try await first.futureResult.get()
    }

    /// Asks all of `addresses` who the cluster is, and returns the answers that came within `timeout`.
    /// - Parameter member: the value that the other side sees as ``ClusterQuery/from``.
    public static func survey(
        _ addresses: [PeerAddress], from member: MemberID = .none, move: MoveNotice? = nil, timeout: TimeAmount,
        group: any EventLoopGroup, options: Options = Options()
    ) async -> [ClusterAnswer] {
        let loop = group.next()
        let pending = addresses.map {
            ask($0, from: member, move: move, timeout: timeout, loop: loop, options: options)
        }
        var answers: [ClusterAnswer] = []
        for future in pending {
            if let answer = try? await future.get() { answers.append(answer) }
        }
        return answers
    }

    private static let lastTLSFailures = NIOLockedValueBox<[PeerAddress: TLSError]>([:])

    /// A wrong certificate must not look like a cluster that is down. Callers ask in a loop, so each failure counts once.
    private static func isNewTLSFailure(_ error: any Error, at address: PeerAddress) -> Bool {
        guard let error = error as? TLSError else { return false }
        return lastTLSFailures.withLockedValue { failures in
            if failures.count >= 256 { failures.removeAll() }
            return failures.updateValue(error, forKey: address) != error
        }
    }

    private static func ask(
        _ address: PeerAddress, from member: MemberID, move: MoveNotice? = nil, timeout: TimeAmount,
        loop: any EventLoop, options: Options
    ) -> EventLoopFuture<ClusterAnswer> {
        var options = options
        options.connectTimeout = min(options.connectTimeout, timeout)
        let deadline = NIODeadline.now() + timeout
        let answer = loop.makePromise(of: ClusterAnswer.self)
        PeerSocket.connect(address, on: loop, options: options).whenComplete { result in
            switch result {
            case .failure(let error):
                answer.fail(error)
            case .success(let channel):
                let timer = loop.scheduleTask(deadline: deadline) { channel.close(promise: nil) }
                channel.closeFuture.whenComplete { _ in timer.cancel() }
                do {
                    try channel.pipeline.syncOperations.addHandler(
                        ClusterQueryHandler(from: member, move: move, answer: answer))
                } catch {
                    answer.fail(error)
                    channel.close(promise: nil)
                }
            }
        }
        return answer.futureResult
    }
}

/// The dialler's end of a query.
private final class ClusterQueryHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let hello: Hello
    private let answer: EventLoopPromise<ClusterAnswer>
    private var respondent = MemberID.none
    private var greeting: ByteBuffer? = ByteBuffer()
    private var frames = FrameReader(maxPayloadBytes: 1 << 20)

    init(from member: MemberID, move: MoveNotice?, answer: EventLoopPromise<ClusterAnswer>) {
        var hello = Hello(clusterID: 0, from: member, to: .none, kind: .query)
        hello.move = move
        self.hello = hello
        self.answer = answer
    }

    func handlerAdded(context: ChannelHandlerContext) {
        guard context.channel.isActive else { return end(WireError("the connection was closed at once"), context) }
        var buffer = context.channel.allocator.buffer(capacity: 64)
        hello.encode(into: &buffer)
        context.writeAndFlush(wrapOutboundOut(buffer), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do {
            try read(unwrapInboundIn(data), context)
        } catch {
            end(error, context)
        }
    }

    private func read(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) throws {
        if var greeting {
            greeting.writeImmutableBuffer(bytes)
            let welcome = try Welcome.decode(&greeting)
            self.greeting = greeting
            guard let welcome else { return }
            self.greeting = nil
            if let refusal = welcome.objection(to: hello) { throw refusal }
            respondent = welcome.member
            frames.append(greeting)
        } else {
            frames.append(bytes)
        }
        guard let frame = try frames.next() else { return }
        guard frame.kind == .report else { throw WireError("a frame of kind \(frame.kind) in answer to a query") }
        answer.succeed(ClusterAnswer(respondent: respondent, report: try ClusterReport(decoding: frame.payload)))
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        end(WireError("the connection was closed"), context)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { end(error, context) }

    private func end(_ error: any Error, _ context: ChannelHandlerContext) {
        answer.fail(error)
        context.close(promise: nil)
    }
}
