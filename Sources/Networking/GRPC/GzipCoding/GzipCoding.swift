import CZlib
import NIOCore

/// gRPC's message encoding `gzip` (RFC 1952), one message at a time.
///
/// This module wraps zlib and bounds how far a message may grow. `GRPC` negotiates the encoding and frames the messages.
package enum Gzip {
    package enum Failure: Error, Equatable {
        case malformed
        /// The decompressed message exceeds the limit. Decompression stops there, so its full size is unknown.
        case tooLong
    }

    /// As a `grpc-accept-encoding`: what this side reads.
    package static let acceptedEncodings = "identity,gzip"
    /// Compressing a shorter message gains nothing.
    package static let leastBytes = 256
    /// A longer message would block the event loop for too long, so it is sent uncompressed.
    package static let mostBytes = 256 << 10

    /// 15: the largest window; 16 more: gzip's head and checksum, not zlib's.
    private static let windowBits: CInt = 15 + 16
    private static let streamBytes = CInt(MemoryLayout<z_stream>.size)

    /// The text, as far as it is no longer than `maxBytes`: a few bytes may stand for a thousand times as many.
    package static func decompress(_ input: ByteBuffer, maxBytes: Int) -> Result<ByteBuffer, Failure> {
        var stream = z_stream()
        guard inflateInit2_(&stream, windowBits, ZLIB_VERSION, streamBytes) == Z_OK else { return .failure(.malformed) }
        defer { inflateEnd(&stream) }
        var output = ByteBuffer()
        return input.withUnsafeReadableBytes { bytes in
            stream.next_in = UnsafeMutablePointer(mutating: bytes.bindMemory(to: UInt8.self).baseAddress)
            stream.avail_in = UInt32(clamping: bytes.count)
            while true {
                switch inflateSome(&stream, into: &output, maxBytes: maxBytes) {
                case _ where output.readableBytes > maxBytes: return .failure(.tooLong)
                case Z_OK: continue
                case Z_STREAM_END where stream.avail_in == 0: return .success(output)
                // The input may hold several gzip members, whose contents are concatenated. (RFC 1952, 2.2)
                case Z_STREAM_END where inflateReset(&stream) == Z_OK: continue
                default: return .failure(.malformed)
                }
            }
        }
    }

    /// Fills the output up to twice its length, or one byte past what is allowed.
    private static func inflateSome(_ stream: inout z_stream, into output: inout ByteBuffer, maxBytes: Int) -> CInt {
        let wanted = min(max(output.readableBytes, 4096), maxBytes + 1 - output.readableBytes)
        var code = Z_OK
        output.writeWithUnsafeMutableBytes(minimumWritableBytes: wanted) { room in
            stream.next_out = room.bindMemory(to: UInt8.self).baseAddress
            stream.avail_out = UInt32(clamping: wanted)
            code = inflate(&stream, Z_NO_FLUSH)
            return wanted - Int(stream.avail_out)
        }
        return code
    }

    /// Nil if that would not be shorter.
    package static func compress(_ text: UnsafeRawBufferPointer) -> ByteBuffer? {
        guard let output = deflateAll(text, mayGrow: false), output.readableBytes < text.count else { return nil }
        return output
    }

    /// Compresses a text even if the result is longer, for a reader that takes only gzip.
    package static func compressAlways(_ text: UnsafeRawBufferPointer) -> ByteBuffer {
        guard let output = deflateAll(text, mayGrow: true) else { preconditionFailure("zlib is out of memory") }
        return output
    }

    /// Returns nil if the result does not fit, or zlib has no memory.
    private static func deflateAll(_ text: UnsafeRawBufferPointer, mayGrow: Bool) -> ByteBuffer? {
        var stream = z_stream()
        let made = deflateInit2_(
            &stream, Z_BEST_SPEED, Z_DEFLATED, windowBits, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION, streamBytes)
        guard made == Z_OK else { return nil }
        defer { deflateEnd(&stream) }
        let limit: Int = mayGrow ? Int(deflateBound(&stream, UInt(text.count))) : text.count
        stream.next_in = UnsafeMutablePointer(mutating: text.bindMemory(to: UInt8.self).baseAddress)
        stream.avail_in = UInt32(clamping: text.count)
        var output = ByteBuffer()
        var isWhole = false
        output.writeWithUnsafeMutableBytes(minimumWritableBytes: limit) { room in
            stream.next_out = room.bindMemory(to: UInt8.self).baseAddress
            stream.avail_out = UInt32(clamping: limit)
            isWhole = deflate(&stream, Z_FINISH) == Z_STREAM_END
            return limit - Int(stream.avail_out)
        }
        return isWhole ? output : nil
    }
}
