import NIOCore

/// Cuts a call's body into gRPC messages: one byte of flags, four of length (big endian), the message.
///
/// DATA frames may split a message anywhere and may hold several. A message that lies within one
/// chunk is a slice of it, not a copy. A declared length is judged before any byte is reserved for it.
struct MessageReader {
    enum Element: Equatable {
        case message(ByteBuffer)
        /// The chunk is used up; the next one goes on where it ended.
        case needsMore
        /// The body cannot be read any further.
        case failure(GRPCStatus)
    }

    static let prefixBytes = 5

    /// The longest message accepted, in bytes.
    let maxMessageBytes: Int
    /// Whether messages may be compressed, as the head said.
    var isGzip = false
    /// The received part of an element that spans chunks.
    private var partial: ByteBuffer?

    init(maxMessageBytes: Int) { self.maxMessageBytes = maxMessageBytes }

    /// Whether the body stops within a message.
    var isWithinMessage: Bool { partial != nil }

    /// Bytes of memory that an unfinished message takes, which may be twice what has come of it.
    var bufferedBytes: Int { partial?.storageCapacity ?? 0 }

    /// Lets go of an unfinished message.
    mutating func discard() { partial = nil }

    /// Takes the next message off `chunk`. Call until it answers `.needsMore` or `.failure`.
    mutating func next(from chunk: inout ByteBuffer) -> Element {
        if partial != nil { return nextContinuingPartial(from: &chunk) }
        guard chunk.readableBytes > 0 else { return .needsMore }
        guard let flags = chunk.getInteger(at: chunk.readerIndex, as: UInt8.self),
            let declared = chunk.getInteger(at: chunk.readerIndex + 1, as: UInt32.self),
            chunk.readableBytes >= Self.prefixBytes
        else {
            partial = copy(of: &chunk, capacity: Self.prefixBytes)
            return .needsMore
        }
        if let refusal = judge(flags: flags, declaredBytes: Int(declared)) { return .failure(refusal) }
        guard chunk.readableBytes >= Self.prefixBytes + Int(declared) else {
            partial = copy(
                of: &chunk, capacity: min(Self.prefixBytes + Int(declared), max(4096, 2 * chunk.readableBytes)))
            return .needsMore
        }
        chunk.moveReaderIndex(forwardBy: Self.prefixBytes)
        return chunk.readSlice(length: Int(declared)).map { element($0, flags: flags) } ?? .needsMore
    }

    /// Copies the rest of `chunk`. A slice would keep the whole read buffer alive until the rest arrives.
    private func copy(of chunk: inout ByteBuffer, capacity: Int) -> ByteBuffer {
        var copy = ByteBufferAllocator().buffer(capacity: capacity)
        copy.writeBuffer(&chunk)
        return copy
    }

    private mutating func nextContinuingPartial(from chunk: inout ByteBuffer) -> Element {
        guard var held = partial.take() else { return .needsMore }
        if held.readableBytes < Self.prefixBytes {
            move(upTo: Self.prefixBytes - held.readableBytes, from: &chunk, to: &held)
        }
        guard held.readableBytes >= Self.prefixBytes,
            let flags = held.getInteger(at: held.readerIndex, as: UInt8.self),
            let declared = held.getInteger(at: held.readerIndex + 1, as: UInt32.self)
        else {
            partial = held
            return .needsMore
        }
        if let refusal = judge(flags: flags, declaredBytes: Int(declared)) { return .failure(refusal) }
        let whole = Self.prefixBytes + Int(declared)
        move(upTo: whole - held.readableBytes, from: &chunk, to: &held)
        guard held.readableBytes == whole else {
            partial = held
            return .needsMore
        }
        held.moveReaderIndex(forwardBy: Self.prefixBytes)
        return element(held, flags: flags)
    }

    @inline(__always)
    private func element(_ message: ByteBuffer, flags: UInt8) -> Element {
        flags == 0 ? .message(message) : decompress(message)
    }

    private func decompress(_ message: ByteBuffer) -> Element {
        switch Gzip.decompress(message, maxBytes: maxMessageBytes) {
        case .success(let text): return .message(text)
        case .failure(.malformed):
            return .failure(GRPCStatus(.internal, "grpc: failed to decompress the received message"))
        case .failure(.tooLong):
            return .failure(
                GRPCStatus(
                    .resourceExhausted,
                    "grpc: received message after decompression larger than max (\(maxMessageBytes + 1) vs. "
                        + "\(maxMessageBytes))"))
        }
    }

    private func move(upTo count: Int, from chunk: inout ByteBuffer, to held: inout ByteBuffer) {
        if var slice = chunk.readSlice(length: min(count, chunk.readableBytes)) { held.writeBuffer(&slice) }
    }

    /// The refusals are grpc-go's, code and text.
    private func judge(flags: UInt8, declaredBytes: Int) -> GRPCStatus? {
        switch flags {
        case 0: break
        case 1 where isGzip: break
        // A request with an unknown encoding is refused at its headers. So this message claims a compression that the
        // headers did not declare.
        case 1: return GRPCStatus(.internal, "grpc: compressed flag set with identity or empty encoding")
        default: return GRPCStatus(.internal, "grpc: received unexpected payload format \(flags)")
        }
        if declaredBytes > maxMessageBytes {
            return GRPCStatus(
                .resourceExhausted,
                "grpc: received message larger than max (\(declaredBytes) vs. \(maxMessageBytes))")
        }
        return nil
    }
}
