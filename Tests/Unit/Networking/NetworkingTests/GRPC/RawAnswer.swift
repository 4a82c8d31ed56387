import CNghttp2
import Testing

/// A server's output on one stream so far.
struct RawAnswer: Equatable {
    /// The head, and the trailers if they came apart from it.
    var heads: [[String: String]] = []
    var body: [UInt8] = []
    /// Of its RST_STREAM.
    var resetCode: UInt32?
    var isEnded = false

    subscript(_ field: String) -> String? { heads.last { $0[field] != nil }?[field] }

    /// HTTP's status, gRPC's and its text, for comparison.
    var summary: [String] { [self[":status"] ?? "-", self["grpc-status"] ?? "-", self["grpc-message"] ?? ""] }
}

extension RawConnection {
    /// The answers, by stream. Every header block is decoded anew, since each builds on those before it.
    var answers: [Int32: RawAnswer] {
        let decoder = HeaderDecoder()
        var answers: [Int32: RawAnswer] = [:]
        for frame in frames {
            switch frame.type {
            case Frame.headers:
                answers[frame.streamID, default: RawAnswer()].heads.append(decoder.decode(frame.payload))
            case Frame.data: answers[frame.streamID, default: RawAnswer()].body += frame.payload
            case Frame.reset:
                let code = frame.payload.reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
                answers[frame.streamID, default: RawAnswer()].resetCode = code
            default: continue
            }
            if frame.type <= Frame.headers, frame.flags & Frame.endStream != 0 {
                answers[frame.streamID]?.isEnded = true
            }
        }
        return answers
    }

    /// The answer on a stream once it has ended, one way or the other.
    func answer(_ streamID: Int32) async throws -> RawAnswer {
        func ended() -> RawAnswer? { answers[streamID].flatMap { $0.isEnded || $0.resetCode != nil ? $0 : nil } }
        try await eventually("stream \(streamID) ends") { ended() != nil || isClosed }
        return ended() ?? RawAnswer()
    }

    /// The error code and the text of the first GOAWAY that has one.
    var complaint: (code: UInt8, text: String)? {
        frames.first { $0.type == Frame.goAway && $0.payload[7] != 0 }
            .map { ($0.payload[7], String(decoding: $0.payload[8...], as: UTF8.self)) }
    }
}

/// HPACK, by nghttp2.
private final class HeaderDecoder {
    private var inflater: OpaquePointer?

    init() { nghttp2_hd_inflate_new(&inflater) }
    deinit { nghttp2_hd_inflate_del(inflater) }

    func decode(_ block: [UInt8]) -> [String: String] {
        var fields: [String: String] = [:]
        block.withUnsafeBufferPointer { block in
            var position = 0
            while true {
                var field = nghttp2_nv()
                var flags: CInt = 0
                let count = nghttp2_hd_inflate_hd2(
                    inflater, &field, &flags, block.baseAddress.map { $0 + position }, block.count - position, 1)
                guard count >= 0 else { return }
                position += count
                if flags & CInt(NGHTTP2_HD_INFLATE_EMIT.rawValue) != 0 {
                    let name = UnsafeBufferPointer(start: field.name, count: field.namelen)
                    let value = UnsafeBufferPointer(start: field.value, count: field.valuelen)
                    fields[String(decoding: name, as: UTF8.self)] = String(decoding: value, as: UTF8.self)
                }
                if flags & CInt(NGHTTP2_HD_INFLATE_FINAL.rawValue) != 0 { break }
            }
            nghttp2_hd_inflate_end_headers(inflater)
        }
        return fields
    }
}
