import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import NIOCore
import Proxy
import SwiftProtobuf
import Trust

/// One node's calls to the store. A call is repeated until it is answered, unless the store refuses it for good.
final class NodeStore {
    let proxy: BareProxy
    private let loop: any EventLoop
    /// The first thing that has gone wrong for the node. It fails the measurement, so the node need not recover.
    private(set) var failure: String?

    init(_ proxy: BareProxy, loop: any EventLoop) {
        self.proxy = proxy
        self.loop = loop
    }

    func fail(_ reason: String) { failure = failure ?? reason }

    func schedule(at deadline: NIODeadline, _ work: @escaping () -> Void) {
        loop.assumeIsolated().scheduleTask(deadline: deadline, work)
    }

    /// Runs `work` after the pause that an agent makes before it repeats a renewal.
    func retry(_ work: @escaping () -> Void) { schedule(at: .now() + .milliseconds(.random(in: 250...500)), work) }

    /// - Parameter answered: also gets the time at which the answered attempt began.
    func call<Answer: Message>(
        _ path: String, _ request: some Message, answered: @escaping (Answer, NIODeadline) -> Void
    ) {
        let sentAt = NIODeadline.now()
        proxy.call(path, ByteBuffer(encoding: request)) { [self] outcome in
            switch outcome {
            case .success(let bytes):
                if let answer: Answer = decode(bytes) { answered(answer, sentAt) }
            case .failure(let status) where [.unavailable, .deadlineExceeded, .resourceExhausted].contains(status.code):
                retry { self.call(path, request, answered: answered) }
            case .failure(let status): fail("\(path): \(status.message)")
            }
        }
    }

    func commit(_ transaction: Transaction, answered: @escaping (Etcdserverpb_TxnResponse) -> Void) {
        call("/etcdserverpb.KV/Txn", transaction.message) { answer, _ in answered(answer) }
    }

    /// Asks the authority.
    func ask<Call: TrustCall>(_ question: Call, answered: @escaping (Result<Call.Answer, TrustRefusal>) -> Void) {
        guard let json = try? TrustJSON.bytes(of: question) else { return fail("cannot encode \(Call.method.path)") }
        call(Call.method.path, Google_Protobuf_BytesValue(Data(json))) {
            [self] (bytes: Google_Protobuf_BytesValue, _) in
            switch try? TrustJSON.value(TrustOutcome<Call.Answer>.self, from: Array(bytes.value)) {
            case .answer(let answer): answered(.success(answer))
            case .refusal(let refusal) where refusal.isTransient: retry { self.ask(question, answered: answered) }
            case .refusal(let refusal): answered(.failure(refusal))
            case nil: fail("cannot read the answer to \(Call.method.path)")
            }
        }
    }

    func decode<Answer: Message>(_ bytes: ByteBuffer) -> Answer? {
        do { return try Answer(serializedBytes: Array(bytes.readableBytesView)) } catch {
            fail("cannot read a \(Answer.protoMessageName): \(error)")
            return nil
        }
    }
}

extension ByteBuffer {
    /// Encoding fails only for a message with required fields, which etcd's do not have.
    init(encoding message: some Message) { self.init(bytes: (try? message.serializedBytes() as [UInt8]) ?? []) }
}
