import NIOCore

/// Reads what a client sends over a WebSocket (RFC 6455) from the bytes of its connection, without any I/O.
package struct WebSocketReader {
    package enum Step: Equatable {
        /// A whole message, of text or of bytes.
        case message(ByteBuffer)
        /// To be answered by a pong with the same bytes.
        case ping(ByteBuffer)
        /// The client is done.
        case close
        case needsMore
        /// The client's input breaks the protocol or a limit. The code is for the closing frame. (7.4.1)
        case failure(code: UInt16)
    }

    private enum Opcode: UInt8 {
        case continuation = 0
        case text, binary
        case close = 8
        case ping, pong
    }

    private let maxMessageBytes: Int
    /// The parts of a message that came so far; nil between messages.
    private var message: ByteBuffer?

    package init(maxMessageBytes: Int) { self.maxMessageBytes = maxMessageBytes }

    /// Takes the next step off `bytes`. Call until it answers `.needsMore`, `.close` or `.failure`.
    package mutating func next(from bytes: inout ByteBuffer) -> Step {
        while true {
            guard let head = Head(bytes) else { return .needsMore }
            // No extension was agreed on, and clients mask what they send. (5.1, 5.2)
            guard head.reservedBits == 0, head.isMasked, let opcode = Opcode(rawValue: head.opcode) else {
                return .failure(code: 1002)
            }
            let isControl = opcode.rawValue >= 8
            if isControl && (!head.isFinal || head.length > 125) { return .failure(code: 1002) }
            guard isControl || head.length + (message?.readableBytes ?? 0) <= maxMessageBytes else {
                return .failure(code: 1009)
            }
            guard var payload = bytes.getSlice(at: bytes.readerIndex + head.size, length: head.length) else {
                return .needsMore
            }
            bytes.moveReaderIndex(forwardBy: head.size + head.length)
            head.unmask(&payload)
            switch opcode {
            case .close: return .close
            case .ping: return .ping(payload)
            case .pong: continue
            case .text, .binary:
                guard message == nil else { return .failure(code: 1002) }
                message = payload
            case .continuation:
                guard message != nil else { return .failure(code: 1002) }
                message?.writeBuffer(&payload)
            }
            if head.isFinal, let whole = message.take() { return .message(whole) }
        }
    }

    /// A frame's head. (5.2)
    private struct Head {
        var isFinal: Bool
        var reservedBits: UInt8
        var opcode: UInt8
        var isMasked: Bool
        var length: Int
        var mask: (UInt8, UInt8, UInt8, UInt8) = (0, 0, 0, 0)
        /// The size of the head itself.
        var size = 2

        /// nil if it is not whole yet.
        init?(_ bytes: ByteBuffer) {
            let start = bytes.readerIndex
            guard let first = bytes.getInteger(at: start, as: UInt8.self),
                let second = bytes.getInteger(at: start + 1, as: UInt8.self)
            else { return nil }
            isFinal = first & 0x80 != 0
            reservedBits = first & 0x70
            opcode = first & 0x0f
            isMasked = second & 0x80 != 0
            switch second & 0x7f {
            case 126:
                guard let long = bytes.getInteger(at: start + 2, as: UInt16.self) else { return nil }
                length = Int(long)
                size += 2
            case 127:
                guard let long = bytes.getInteger(at: start + 2, as: UInt64.self) else { return nil }
                // Clamp the length to half of `Int.max`, so that later sums cannot overflow. Such a frame is refused as too
                // long anyway.
                length = Int(clamping: min(long, UInt64(Int.max / 2)))
                size += 8
            case let short: length = Int(short)
            }
            guard isMasked else { return }
            guard let key = bytes.getBytes(at: start + size, length: 4) else { return nil }
            mask = (key[0], key[1], key[2], key[3])
            size += 4
        }

        func unmask(_ payload: inout ByteBuffer) {
            let mask = [mask.0, mask.1, mask.2, mask.3]
            payload.withUnsafeMutableReadableBytes { bytes in
                for index in bytes.indices { bytes[index] ^= mask[index & 3] }
            }
        }
    }
}

/// The frames that a server sends over a WebSocket.
package enum WebSocketFrame {
    package static func text(_ bytes: ByteBuffer) -> ByteBuffer { frame(0x81, bytes) }
    package static func pong(_ bytes: ByteBuffer) -> ByteBuffer { frame(0x8a, bytes) }
    package static func close(code: UInt16) -> ByteBuffer { frame(0x88, ByteBuffer(integer: code)) }

    private static func frame(_ first: UInt8, _ payload: ByteBuffer) -> ByteBuffer {
        var frame = ByteBuffer()
        frame.reserveCapacity(payload.readableBytes + 10)
        frame.writeInteger(first)
        switch payload.readableBytes {
        case ...125: frame.writeInteger(UInt8(payload.readableBytes))
        case ...0xffff: frame.writeMultipleIntegers(UInt8(126), UInt16(payload.readableBytes))
        default: frame.writeMultipleIntegers(UInt8(127), UInt64(payload.readableBytes))
        }
        frame.writeImmutableBuffer(payload)
        return frame
    }
}
