import EtcdAPI
import EtcdClient
import Foundation
import NIOCore

/// The v3 API as one request's client may use it. Only that request's task uses it.
final class Caller {
    /// An open watch. The store pauses it while its messages are not dealt with.
    final class Watch {
        private let port: ClientPort
        private let call: ClientPort.Call
        private var messages: AsyncThrowingStream<ByteBuffer, any Error>.Iterator
        private var current: ByteBuffer?

        fileprivate init(_ call: ClientPort.Call, on port: ClientPort) {
            self.port = port
            self.call = call
            messages = call.messages.makeAsyncIterator()
        }

        deinit { port.cancel(call) }

        /// Returns the next answer. Throws when the watch has ended, unless a compaction ended it.
        func next() async throws -> Etcdserverpb_WatchResponse {
            if let current { port.release(current, of: call) }
            current = try await messages.next()
            guard let current else { throw CancellationError() }
            let answer = try Etcdserverpb_WatchResponse(serializedBytes: Array(buffer: current))
            if answer.canceled, answer.compactRevision == 0 {
                throw EtcdError(watchCancelledBecause: answer.cancelReason)
            }
            return answer
        }
    }

    let port: ClientPort
    private let service: V2Service
    private let credentials: Credentials
    private var token: String?

    init(_ credentials: Credentials, on port: ClientPort, of service: V2Service) async throws {
        self.port = port
        self.service = service
        self.credentials = credentials
        switch credentials {
        case .none: break
        case .token(let given): token = given
        case .password(let user, let password):
            token = service.logins[user: user, password: password]
            if token == nil { try await logIn(user, password) }
        }
    }

    func call<Answer: SwiftProtobuf.Message>(_ method: String, _ request: some SwiftProtobuf.Message) async throws
        -> Answer
    {
        try await renewingLogin { try await callOnce(method, request) }
    }

    func commit(_ transaction: Transaction) async throws -> TransactionResult {
        TransactionResult(try await call("KV/Txn", transaction.message))
    }

    /// Reads by a transaction, because a proxy would cache a plain range.
    func get(_ range: KeyRange, _ options: GetOptions) async throws -> GetResponse {
        let result = try await commit(Transaction().then(.get(range, options: options)))
        guard var found = result.get(0) else { throw EtcdError(.internal, "the store has not answered a read") }
        // Only the outer header names the cluster and the term.
        found.header = result.header
        return found
    }

    /// Returns a watch, with previous records, once the store has accepted it.
    func watch(_ range: KeyRange, from revision: Int64) async throws -> Watch {
        var request = Etcdserverpb_WatchRequest()
        request.createRequest.key = Data(range.key)
        request.createRequest.rangeEnd = Data(range.end)
        request.createRequest.startRevision = revision
        request.createRequest.prevKv = true
        return try await renewingLogin {
            let watch = Watch(try start("Watch/Watch", request), on: port)
            _ = try await watch.next()
            return watch
        }
    }

    private func start(_ method: String, _ request: some SwiftProtobuf.Message) throws -> ClientPort.Call {
        guard let number = service.methods["/etcdserverpb." + method] else {
            preconditionFailure("the API has no method \(method)")
        }
        let bytes: [UInt8] = try request.serializedBytes()
        guard bytes.count <= service.maxMessageBytes else {
            throw EtcdError(.invalidArgument, EtcdError.Reason.requestTooLarge.rawValue)
        }
        return port.call(method: number, ByteBuffer(bytes: bytes), token: token)
    }

    private func callOnce<Answer: SwiftProtobuf.Message>(
        _ method: String, _ request: some SwiftProtobuf.Message
    ) async throws -> Answer {
        for try await message in try start(method, request).messages {
            return try Answer(serializedBytes: Array(buffer: message))
        }
        throw CancellationError()
    }

    /// A call that is refused for its token has changed nothing, so it is safe to make it again.
    private func renewingLogin<Value>(_ call: () async throws -> Value) async throws -> Value {
        do {
            return try await call()
        } catch let error as EtcdError where error.needsNewLogin {
            guard case .password(let user, let password) = credentials else { throw error }
            service.logins[user: user, password: password] = nil
            try await logIn(user, password)
            return try await call()
        }
    }

    private func logIn(_ user: String, _ password: String) async throws {
        var request = Etcdserverpb_AuthenticateRequest()
        request.name = user
        request.password = password
        token = nil
        do {
            let answer: Etcdserverpb_AuthenticateResponse = try await callOnce("Auth/Authenticate", request)
            token = answer.token
            service.logins[user: user, password: password] = token
        } catch let error as EtcdError where error.loginReason == .authenticationNotEnabled {
            // As in etcd, a password is ignored while logins are off.
        }
    }
}
