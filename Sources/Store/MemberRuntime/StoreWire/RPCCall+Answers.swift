import EtcdAPI
import GRPC
import NIOCore
import Replica

extension RPCCall {
    /// Ends the call with an error, or with OK for a stream that is over.
    package func finish(_ status: GRPCStatus) { finish(code: status.code, message: status.message) }

    /// Answers a call with one message built by swift-protobuf.
    package func respond(_ message: some SwiftProtobuf.Message) {
        guard let bytes: [UInt8] = try? message.serializedBytes() else {
            finish(GRPCStatus(.internal, "the answer could not be encoded"))
            return
        }
        respond { $0.writeBytes(bytes) }
    }

    /// Answers with a `RangeResponse`.
    package func respond(_ result: RangeResult, _ header: ResponseHeader) {
        respond(header, recordBytes: result.recordBytes) { $0.write(result) }
    }

    /// Answers with the message that belongs to the result of a command.
    package func respond(_ result: CommandResult, _ header: ResponseHeader) {
        var header = header
        switch result {
        case .put(let result):
            header.revision = result.revision
            respond(header) { $0.write(result) }
        case .deleteRange(let result):
            header.revision = result.revision
            respond(header, recordBytes: result.recordBytes) { $0.write(result) }
        case .transaction(let result):
            header.revision = result.revision
            respond(header, recordBytes: result.recordBytes) { $0.write(result) }
        case .alarm(_, let alarms):
            respond(alarms, header)
        case .compact(let revision), .leaseRevoke(let revision), .leaseCheckpoint(let revision):
            header.revision = revision
            respond(header) { _ in }
        case .leaseGrant(let revision, let id, let ttl):
            header.revision = revision
            respond(header) { buffer in
                buffer.writeVarintField(2, UInt64(bitPattern: id))
                buffer.writeVarintField(3, UInt64(bitPattern: ttl))
            }
        }
    }

    /// Answers with the header and what `write` adds, unless that is more than an answer can hold.
    @inline(__always)
    private func respond(
        _ header: ResponseHeader, recordBytes: Int = 0, _ write: (inout ByteBuffer) -> Void
    ) {
        guard recordBytes < largestAnswerBytes else { return finish(.answerTooLarge) }
        respond { buffer in
            // Growing step by step would copy the records again and again. The eighth is for the fields around them.
            if recordBytes > 4_096 { buffer.reserveCapacity(minimumWritableBytes: recordBytes + recordBytes / 8) }
            header.write(into: &buffer)
            write(&buffer)
        }
    }

    /// Answers with an `AlarmResponse`.
    package func respond(_ alarms: [Alarm], _ header: ResponseHeader) {
        var response = Etcdserverpb_AlarmResponse()
        response.header = header.message
        response.alarms = alarms.map { alarm in
            .with {
                $0.memberID = alarm.member
                $0.alarm = alarm.kind == .noSpace ? .nospace : .corrupt
            }
        }
        respond(response)
    }

}
