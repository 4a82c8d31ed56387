import NIOCore

/// Separates standard output from standard error in an engine's stream.
///
/// A frame begins with eight bytes: the stream's number, three zeros, and the length in big-endian order. Its content
/// is passed on as it arrives, so a frame of any length takes no memory.
struct OutputFrames {
    private var header: [UInt8] = []
    private var bytesLeft = 0
    private var isError = false

    /// Returns false if the bytes are no frames.
    mutating func read(_ bytes: ByteBuffer, emit: (ByteBuffer, _ isError: Bool) -> Void) -> Bool {
        var bytes = bytes
        while bytes.readableBytes > 0 {
            if bytesLeft > 0, let content = bytes.readSlice(length: min(bytesLeft, bytes.readableBytes)) {
                bytesLeft -= content.readableBytes
                emit(content, isError)
                continue
            }
            header += bytes.readBytes(length: min(8 - header.count, bytes.readableBytes)) ?? []
            guard header.count == 8 else { break }
            guard header[0] <= 3, header[1...3] == [0, 0, 0] else { return false }
            isError = header[0] >= 2
            bytesLeft = header[4...].reduce(0) { $0 << 8 | Int($1) }
            header.removeAll(keepingCapacity: true)
        }
        return true
    }
}
