import EtcdClient
import GRPC
import NIOCore
import Synchronization

/// Joins a request's task to its event loop: it makes v3 calls there, and writes the answer.
///
/// A call enters the router as one of the JSON gateway does, with the request's certificate. It is never a call of
/// this process, so the store judges it by the client's own rights.
final class ClientPort: Sendable {
    /// A call and its answers.
    struct Call {
        fileprivate let number: Int
        let messages: AsyncThrowingStream<ByteBuffer, any Error>
    }

    private struct LoopState {
        let router: any RPCLoopService
        var calls: [Int: HTTPCall] = [:]
    }

    private let exchange: HTTPExchange
    private let state: NIOLoopBoundBox<LoopState>
    private let callCount = Atomic(0)
    private let isClosed = Atomic(false)

    /// Call it on the exchange's event loop.
    init(_ exchange: HTTPExchange, router: any RPCLoopService) {
        self.exchange = exchange
        state = NIOLoopBoundBox(LoopState(router: router), eventLoop: exchange.eventLoop)
    }

    /// Cancels the open calls. Call it on the event loop.
    func close() {
        isClosed.store(true, ordering: .relaxed)
        for number in state.value.calls.keys { cancel(number) }
    }

    /// A loop may be gone soon after its connections have closed.
    private func onLoop(_ body: @escaping @Sendable () -> Void) {
        guard !isClosed.load(ordering: .relaxed) else { return }
        exchange.eventLoop.execute { if !self.isClosed.load(ordering: .relaxed) { body() } }
    }

    // MARK: Calls

    func call(method: Int, _ request: ByteBuffer, token: String?) -> Call {
        let number = callCount.add(1, ordering: .relaxed).newValue
        let (messages, continuation) = AsyncThrowingStream.makeStream(of: ByteBuffer.self)
        onLoop {
            let receiver = HTTPCallReceiver(token: token) {
                continuation.yield($0)
            } end: { status in
                self.state.value.calls[number] = nil
                continuation.finish(throwing: status.code == .ok ? nil : EtcdError(status.code, status.message))
            }
            let call = HTTPCall(self.exchange, method: method, receiver: receiver)
            self.state.value.calls[number] = call
            self.state.value.router.handle([call.event(of: request)])
        }
        return Call(number: number, messages: messages)
    }

    /// Says that a stream's message is dealt with, so that the store may send more.
    func release(_ message: ByteBuffer, of call: Call) {
        onLoop { [number = call.number] in self.state.value.calls[number]?.release(message) }
    }

    func cancel(_ call: Call) { onLoop { [number = call.number] in self.cancel(number) } }

    private func cancel(_ number: Int) {
        guard let call = state.value.calls.removeValue(forKey: number) else { return }
        call.cancel()
        state.value.router.handle([.cancelled(RPCCall(call))])
    }

    // MARK: The answer

    func startStream(headers: [(String, String)]) {
        onLoop { self.exchange.startStreaming(status: 200, headers: headers) }
    }

    func write(_ bytes: [UInt8]) { onLoop { self.exchange.write(ByteBuffer(bytes: bytes)) } }

    /// Sends the reply, or ends the stream if one has begun.
    func finish(_ reply: Reply) {
        let body = ByteBuffer(bytes: reply.body)
        onLoop {
            self.close()
            self.exchange.respond(status: reply.status, headers: reply.headers, body: body)
            self.exchange.finish()
        }
    }
}
