import NIOCore
import Testing

@testable import GRPC

/// A client's frame, masked as it must be.
private func frame(_ first: UInt8, _ payload: [UInt8], mask: [UInt8] = [1, 2, 3, 4]) -> [UInt8] {
    let length: [UInt8] =
        payload.count < 126
        ? [0x80 | UInt8(payload.count)] : [0x80 | 126, UInt8(payload.count >> 8), UInt8(payload.count & 255)]
    return [first] + length + mask + payload.enumerated().map { $1 ^ mask[$0 & 3] }
}

private func read(_ bytes: [UInt8], step: Int = .max) -> [WebSocketReader.Step] {
    var reader = WebSocketReader(maxMessageBytes: 1000)
    var steps: [WebSocketReader.Step] = []
    var input = ByteBuffer()
    for start in stride(from: 0, to: bytes.count, by: min(step, bytes.count)) {
        input.writeBytes(bytes[start..<(step == .max ? bytes.count : min(start + step, bytes.count))])
        reading: while true {
            let next = reader.next(from: &input)
            switch next {
            case .needsMore: break reading
            case .close, .failure: return steps + [next]
            default: steps.append(next)
            }
        }
    }
    return steps
}

@Suite struct WebSocketTests {
    @Test func theHandshakeIsThatOfTheRFC() {
        #expect(WebSocketOffer.accept("dGhlIHNhbXBsZSBub25jZQ==") == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
    }

    @Test(arguments: [Int.max, 1, 2, 3, 5])
    func messagesAreReadHoweverTheyArrive(step: Int) {
        let long = Array(repeating: UInt8(ascii: "x"), count: 300)
        // In two parts with a ping between them, one with a long length, one of bytes, and the end.
        let bytes =
            frame(0x01, Array("he".utf8)) + frame(0x89, [7]) + frame(0x8a, []) + frame(0x80, Array("llo".utf8))
            + frame(0x81, long)
            + frame(0x82, []) + frame(0x88, [3, 232])
        #expect(
            read(bytes, step: step) == [
                .ping(ByteBuffer(bytes: [7])), .message(ByteBuffer(string: "hello")), .message(ByteBuffer(bytes: long)),
                .message(ByteBuffer()), .close,
            ])
    }

    @Test(
        arguments: [
            ([0x81, 1, 0x61], 1002), (frame(0xc1, [0x61]), 1002), (frame(0x83, []), 1002), (frame(0x80, []), 1002),
            (frame(0x01, []) + frame(0x81, []), 1002), (frame(0x09, []), 1002),
            (frame(0x89, Array(repeating: 0, count: 126)), 1002),
            (frame(0x81, Array(repeating: 0, count: 1001)), 1009),
            ([0x81, 0xff, 255, 255, 255, 255, 255, 255, 255, 255, 1, 2, 3, 4], 1009),
            (frame(0x01, Array(repeating: 0, count: 600)) + frame(0x80, Array(repeating: 0, count: 600)), 1009),
        ] as [([UInt8], UInt16)])
    func whatBreaksTheProtocolEndsIt(bytes: [UInt8], code: UInt16) {
        #expect(read(bytes).last == .failure(code: code))
    }

    @Test func aConnectionGoesOnAsAWebSocketAndEndsByItself() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(
                "GET /socket HTTP/1.1\r\nhost: x\r\nConnection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\n"
                    + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
                    + "Sec-WebSocket-Protocol: Bearer, secret\r\n\r\n")
            // The first message may come before the answer.
            try await connection.send(
                frame(0x81, Array("one".utf8)) + frame(0x89, [7]) + frame(0x81, Array("end".utf8)))
            try await eventually("the connection is closed") { connection.isClosed }
            let head =
                "HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: Upgrade\r\n"
                + "sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\nsec-websocket-protocol: Bearer\r\n\r\n"
            let bytes =
                Array(head.utf8) + [0x81, 13] + Array("Bearer secret".utf8) + [0x81, 3] + Array("one".utf8) + [
                    0x8a, 1, 7, 0x88, 2, 3, 232,
                ]
            #expect(connection.bytes == bytes, "\(connection.text)")
        }
    }

    @Test func theServiceHearsThatAWebSocketsClientHasGone() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(
                "GET /socket HTTP/1.1\r\nhost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                    + "Sec-WebSocket-Key: a\r\n\r\n")
            try await connection.send(frame(0x88, [3, 232]))
            try await eventually("its end is told") { server.journal.count("client gone") == 1 }
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(Array(connection.bytes.suffix(4)) == [0x88, 2, 3, 232])
        }
    }
}
