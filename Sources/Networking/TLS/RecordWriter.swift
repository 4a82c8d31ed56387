import NIOCore

/// Turns a connection's writes into as few records as possible.
///
/// A write that is alone in its flush is encrypted from where it is. Small writes are gathered until they fill a record.
struct RecordWriter {
    /// Records in the order in which they must leave.
    private(set) var ready = CircularBuffer<(records: ByteBuffer, promise: EventLoopPromise<Void>?)>(initialCapacity: 2)
    /// Less than one record of plain text. It is the caller's own buffer until a second write joins it.
    private var gathered: ByteBuffer?
    private var ownsGathered = false
    private var spare = SpareBuffer()

    /// Seven records fill a buffer of 128 KiB, and buffers grow in powers of two.
    private static let pieceBytes = 7 * TLSSession.recordBytes

    mutating func write(_ bytes: ByteBuffer, to session: TLSSession) throws(TLSError) {
        var rest = bytes
        if let count = gathered?.readableBytes {
            gather(rest.readSlice(length: min(rest.readableBytes, TLSSession.recordBytes - count)) ?? ByteBuffer())
            guard gathered?.readableBytes == TLSSession.recordBytes else { return }
            try finishRecord(to: session)
        }
        while rest.readableBytes >= TLSSession.recordBytes {
            let whole = rest.readableBytes - rest.readableBytes % TLSSession.recordBytes
            try encrypt(rest.readSlice(length: min(whole, Self.pieceBytes)) ?? ByteBuffer(), session)
        }
        if rest.readableBytes > 0 { gathered = rest }
    }

    /// Encrypts what was gathered.
    /// - Parameter promise: is kept when everything up to here has left.
    mutating func finishRecord(to session: TLSSession, promise: EventLoopPromise<Void>? = nil) throws(TLSError) {
        ownsGathered = false
        if let bytes = gathered.take() { try encrypt(bytes, session) }
        guard let promise else { return }
        if let last = ready.last, last.promise == nil {
            ready[ready.index(before: ready.endIndex)].promise = promise
        } else {
            ready.append((ByteBuffer(), promise))
        }
    }

    /// Queues the records that OpenSSL has written by itself: those of the handshake, and alerts.
    mutating func collect(from session: TLSSession) {
        guard session.outgoing.readableBytes > 0 else { return }
        ready.append((session.outgoing, nil))
        session.outgoing = ByteBuffer()
    }

    mutating func next() -> (records: ByteBuffer, promise: EventLoopPromise<Void>?)? { ready.popFirst() }

    private mutating func gather(_ bytes: ByteBuffer) {
        if !ownsGathered, let first = gathered {
            // Appending to the caller's buffer would copy its whole capacity.
            gathered = ByteBufferAllocator().buffer(capacity: first.readableBytes + bytes.readableBytes + 64)
            gathered?.writeImmutableBuffer(first)
            ownsGathered = true
        }
        gathered?.writeImmutableBuffer(bytes)
    }

    private mutating func encrypt(_ bytes: ByteBuffer, _ session: TLSSession) throws(TLSError) {
        collect(from: session)
        let records = bytes.readableBytes / TLSSession.recordBytes + 1
        session.outgoing = spare.take(capacity: bytes.readableBytes + records * TLSSession.recordOverheadBytes)
        try session.encrypt(bytes)
        spare.keep(session.outgoing)
        collect(from: session)
    }
}

/// A small buffer that is used again, so that small messages cost no allocation.
struct SpareBuffer {
    private var buffer: ByteBuffer?

    /// An idle connection keeps no more than this.
    private static let maxBytes = 8 << 10

    /// Returns an empty buffer. It is never much larger than needed, because its next holder may keep it for long.
    mutating func take(capacity: Int) -> ByteBuffer {
        guard var used = buffer.take(), (capacity...max(512, 4 * capacity)).contains(used.capacity) else {
            return ByteBufferAllocator().buffer(capacity: capacity)
        }
        // This allocates if somebody still holds the buffer.
        used.clear()
        return used
    }

    mutating func keep(_ used: ByteBuffer) {
        if used.capacity <= Self.maxBytes { buffer = used }
    }
}
