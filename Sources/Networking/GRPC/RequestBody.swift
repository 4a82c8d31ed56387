import NIOCore

/// The request side of one call after its head: messages out of DATA, and how many there may be.
///
/// A method that takes one message gets it when the client has half-closed, so that a call with a
/// second one never reaches the service.
struct RequestBody {
    enum Step: Equatable {
        case message(ByteBuffer)
        /// The client has half-closed a stream of messages.
        case end
        case failure(GRPCStatus)
        case needsMore
    }

    private var clientStreaming: Bool
    private var reader: MessageReader
    private var held: ByteBuffer?
    private var keptBytes = 0

    init(clientStreaming: Bool, maxMessageBytes: Int) {
        self.clientStreaming = clientStreaming
        reader = MessageReader(maxMessageBytes: maxMessageBytes)
    }

    /// Resets it for another call.
    mutating func renew(clientStreaming: Bool, isGzip: Bool = false) {
        self.clientStreaming = clientStreaming
        reader.isGzip = isGzip
        discard()
    }

    /// Lets go of what it holds.
    mutating func discard() {
        reader.discard()
        held = nil
        keptBytes = 0
    }

    /// The message is whole, but the client has not half-closed with it and may take its time: what is held is a copy
    /// from now on, since a slice would keep all that was read with it.
    mutating func keep() {
        guard let slice = held, keptBytes == 0, slice.readableBytes > 0 else { return }
        let copy = ByteBuffer(bytes: slice.readableBytesView)
        held = copy
        keptBytes = copy.storageCapacity
    }

    /// Bytes of memory that messages take while the client goes on sending.
    var bufferedBytes: Int { reader.bufferedBytes + keptBytes }

    /// Takes the next step off `chunk`. Call until it answers `.needsMore` or `.failure`.
    mutating func next(from chunk: inout ByteBuffer) -> Step {
        while true {
            switch reader.next(from: &chunk) {
            case .needsMore: return .needsMore
            case .failure(let status): return .failure(status)
            case .message(let message):
                if clientStreaming { return .message(message) }
                guard held == nil else {
                    return .failure(GRPCStatus(.internal, "the method takes one message and got a second"))
                }
                held = message
            }
        }
    }

    /// The client has half-closed.
    mutating func end() -> Step {
        // Code and text are grpc-go's.
        if reader.isWithinMessage {
            return .failure(GRPCStatus(clientStreaming ? .internal : .unknown, "unexpected EOF"))
        }
        if clientStreaming { return .end }
        guard let message = held.take() else { return .failure(GRPCStatus(.unknown, "EOF")) }
        return .message(message)
    }
}
