import NIOCore
import NIOPosix

/// How a call's messages look to an HTTP/1.1 client. Asked on any thread.
public protocol HTTPCallForm: Sendable {
    /// Whether the method answers with any number of messages.
    var isStream: Bool { get }
    /// Sent with every answer.
    var headers: [(String, String)] { get }
    /// The body for one message: the whole of an answer, or the next piece of a stream's.
    func body(of message: ByteBuffer) throws(GRPCStatus) -> ByteBuffer
    /// Returns the HTTP status and the body that report an error to the client.
    func failure(_ status: GRPCStatus) -> (httpStatus: Int, body: ByteBuffer)
}

/// The code in this process that takes a call's answers in the client's place. Its closures run on the event loop.
package struct HTTPCallReceiver {
    /// Stands for the request's token, if any. The call keeps the rest of the request's identity, such as its certificate.
    let token: String?
    let receive: (ByteBuffer) -> Void
    let end: (GRPCStatus) -> Void

    package init(token: String?, receive: @escaping (ByteBuffer) -> Void, end: @escaping (GRPCStatus) -> Void) {
        self.token = token
        self.receive = receive
        self.end = end
    }
}

/// An HTTP/1.1 request that is served as a call of one of the service's methods: made into an ``RPCCall``, it takes
/// the same way as those of HTTP/2, and the service need not tell them apart.
///
/// It lives on its exchange's event loop. Messages too long to be put into their form there without holding up
/// others are so on a thread of the pool; what follows waits for them.
///
/// `@unchecked Sendable` for the same reason as `HTTPExchange`: other threads may hold and compare it; every member that
/// touches its state runs on the loop, checked.
public final class HTTPCall: @unchecked Sendable {
    let exchange: HTTPExchange
    let method: Int
    private let start = NIODeadline.now()

    private enum Destination {
        case client(any HTTPCallForm)
        case receiver(HTTPCallReceiver)
    }
    private let destination: Destination

    private enum Step {
        case message(ByteBuffer)
        case end(GRPCStatus)
    }
    private var steps: [Step] = []
    private var isForming = false
    /// Bytes of messages that are not in their form yet.
    private var formingBytes = 0
    private var isAnswered = false
    private var headIsSent = false
    private var cancelAction: (() -> Void)?
    private var drainAction: (() -> Void)?
    private var deadline: Scheduled<Void>?

    /// A longer message is put into its form on another thread.
    private static let largestInlineMessage = 64 << 10

    /// - Parameter method: its place in the list that the server was made with.
    public convenience init(_ exchange: HTTPExchange, method: Int, form: any HTTPCallForm) {
        self.init(exchange, method: method, .client(form))
    }

    /// Makes a call on behalf of the request's client, and leaves the request unanswered. A request may make many.
    ///
    /// Its maker reports each message with ``release(_:)``, and calls ``cancel()`` if the client goes away.
    package convenience init(_ exchange: HTTPExchange, method: Int, receiver: HTTPCallReceiver) {
        self.init(exchange, method: method, .receiver(receiver))
    }

    private init(_ exchange: HTTPExchange, method: Int, _ destination: Destination) {
        exchange.eventLoop.preconditionInEventLoop()
        self.method = method
        self.exchange = exchange
        self.destination = destination
        exchange.counters.noteStart(method, version: clientVersion)
    }

    private var clientVersion: Int {
        let version = header(exchange.counters.versionField.description) ?? ""
        return Array(version.utf8).withUnsafeBytes(exchange.counters.number)
    }

    /// Begins to watch over the call's end.
    /// - Parameter action: told once, on the loop, if the call ends without the service's doing: the client went away,
    ///   or the time it gave in `Grpc-Timeout` is over.
    public func whenCancelled(_ action: @escaping () -> Void) {
        exchange.eventLoop.preconditionInEventLoop()
        cancelAction = action
        exchange.whenClosed { self.cancel() }
        guard var text = exchange.header("grpc-timeout"),
            let timeout = text.withUTF8({ RPCTimeout.decode(UnsafeRawBufferPointer($0)) })
        else { return }
        deadline = exchange.eventLoop.assumeIsolated().scheduleTask(in: timeout) {
            guard !self.isAnswered else { return }
            let action = self.cancelAction
            self.finish(GRPCStatus(.deadlineExceeded, "context deadline exceeded"))
            action?()
        }
    }

    /// Returns the service's event for a message in the request.
    public func event(of message: ByteBuffer) -> RPCEvent {
        exchange.counters.noteReceived(method, bytes: message.readableBytes)
        return .message(RPCCall(self), message)
    }

    /// Says that the receiver is done with a message. Until then it counts as backlog, for which a service pauses a stream.
    package func release(_ message: ByteBuffer) {
        exchange.eventLoop.preconditionInEventLoop()
        formingBytes = max(0, formingBytes - message.readableBytes)
        if let action = drainAction { whenDrained(action) }
    }

    // MARK: For RPCCall

    var isOpen: Bool {
        exchange.eventLoop.preconditionInEventLoop()
        return !isAnswered
    }

    var bufferedBytes: Int {
        exchange.eventLoop.preconditionInEventLoop()
        return formingBytes + exchange.unsentBytes
    }

    /// A field of the request's metadata: what the client sent as `Grpc-Metadata-NAME`; its authorization as it is.
    func header(_ name: String) -> String? {
        if case .receiver(let receiver) = destination, name == "token" || name == "authorization" {
            return receiver.token
        }
        return exchange.header("grpc-metadata-" + name) ?? (name == "authorization" ? exchange.header(name) : nil)
    }

    func send(ending: GRPCStatus?, _ write: (inout ByteBuffer) -> Void) {
        exchange.eventLoop.preconditionInEventLoop()
        guard !isAnswered else { return }
        var message = ByteBuffer()
        write(&message)
        formingBytes += message.readableBytes
        exchange.counters.noteSent(method, bytes: message.readableBytes)
        steps.append(.message(message))
        if let ending { end(ending) }
        advance()
    }

    func finish(_ status: GRPCStatus) {
        exchange.eventLoop.preconditionInEventLoop()
        guard !isAnswered else { return }
        end(status)
        advance()
    }

    func whenDrained(_ action: @escaping () -> Void) {
        exchange.eventLoop.preconditionInEventLoop()
        guard !isAnswered else { return }
        drainAction = action
        exchange.whenDrained { self.drained() }
    }

    // MARK: Towards the client

    private func end(_ status: GRPCStatus) {
        steps.append(.end(status))
        settle(status.code)
    }

    private func settle(_ code: GRPCStatus.Code) {
        if !isAnswered {
            exchange.counters.noteEnd(method, code)
            exchange.timeCall?(method, code, (.now() - start).nanoseconds)
        }
        isAnswered = true
        cancelAction = nil
        drainAction = nil
        deadline?.cancel()
        deadline = nil
    }

    /// Ends the call because nobody waits for its answers.
    package func cancel() {
        exchange.eventLoop.preconditionInEventLoop()
        steps = []
        formingBytes = 0
        guard !isAnswered else { return }
        let action = cancelAction
        settle(.cancelled)
        action?()
    }

    private func drained() {
        if bufferedBytes == 0 { drainAction.take()?() }
    }

    private func advance() {
        switch destination {
        case .client(let form): advance(in: form)
        case .receiver(let receiver):
            while !steps.isEmpty {
                switch steps.removeFirst() {
                case .message(let message): receiver.receive(message)
                case .end(let status): receiver.end(status)
                }
            }
        }
    }

    /// Takes the steps in their order, as far as none has to wait.
    private func advance(in form: any HTTPCallForm) {
        while !isForming, !steps.isEmpty {
            switch steps.removeFirst() {
            case .end(let status): writeEnd(status, in: form)
            case .message(let message) where message.readableBytes <= Self.largestInlineMessage:
                write(Result { () throws(GRPCStatus) in try form.body(of: message) }, of: message, in: form)
            case .message(let message):
                isForming = true
                NIOSingletons.posixBlockingThreadPool.runIfActive(eventLoop: exchange.eventLoop) {
                    Result { () throws(GRPCStatus) in try form.body(of: message) }
                }.assumeIsolated().whenComplete { outcome in
                    self.isForming = false
                    self.write((try? outcome.get()) ?? .failure(GRPCStatus(.unavailable)), of: message, in: form)
                    self.advance()
                    // The socket may have drained while this message was formed, and it says so only once.
                    if let action = self.drainAction { self.whenDrained(action) }
                }
            }
        }
    }

    private func write(_ body: Result<ByteBuffer, GRPCStatus>, of message: ByteBuffer, in form: any HTTPCallForm) {
        formingBytes = max(0, formingBytes - message.readableBytes)
        switch body {
        case .failure(let status):
            steps = []
            settle(status.code)
            writeEnd(status, in: form)
        case .success(let body) where form.isStream:
            startStream(in: form)
            exchange.write(body)
        case .success(let body):
            exchange.respond(status: 200, headers: form.headers, body: body)
        }
    }

    private func startStream(in form: any HTTPCallForm) {
        guard !headIsSent else { return }
        headIsSent = true
        exchange.startStreaming(status: 200, headers: form.headers)
    }

    private func writeEnd(_ status: GRPCStatus, in form: any HTTPCallForm) {
        guard status.code != .ok else {
            // An answer that is no stream is complete with its message.
            if form.isStream {
                startStream(in: form)
                exchange.finish()
            }
            return
        }
        let failure = form.failure(status)
        if headIsSent {
            exchange.write(failure.body)
            exchange.finish()
        } else {
            exchange.respond(status: failure.httpStatus, headers: form.headers, body: failure.body)
        }
    }
}
