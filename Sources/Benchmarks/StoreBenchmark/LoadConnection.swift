import ByteCoding
import Glibc

struct BenchError: Error, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
}

/// Nanoseconds of the monotonic clock.
func now() -> Int64 {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
}

/// One connection of the load generator: gRPC calls over a socket, many at a time. Everything happens on one thread, when
/// `receive` and `flush` are called.
final class LoadConnection {
    /// A call under way.
    struct Call {
        var stream: Int32 = 0
        var isOpen = false
        /// The caller's own data: `tag` identifies the request, and `startedAt` is the time from which its latency counts.
        var tag = 0
        var startedAt: Int64 = 0
        var isStreaming = false
        fileprivate var received: [UInt8] = []
        fileprivate var sendWindow = 0
        fileprivate var receivedBytes = 0
    }

    private static let largestWindow = 0x7fff_ffff
    private static let inputBytes = 1 << 17

    let descriptor: Int32
    /// A fixed table of calls. A call's index, called its place, is computed from its stream id.
    private(set) var calls: [Call]
    private(set) var openCalls = 0
    private var tls: SecureSocket?
    private var head: RequestHeadEncoder
    private var nextStream: Int32 = 1
    private var output: [UInt8] = []
    private var sent = 0
    private let input = UnsafeMutableRawBufferPointer.allocate(byteCount: inputBytes, alignment: 8)
    private var filled = 0
    private var sendWindow = 65_535
    private var streamWindow = 65_535
    private var receivedBytes = 0
    /// The buffers of finished calls, reused newest first. With a fixed buffer for each slot of `calls`, a buffer would have
    /// left the CPU's cache before its next use.
    private var spareBuffers: [[UInt8]] = []
    /// Bodies that the server's windows hold back.
    private var waiting: [(place: Int, bytes: ArraySlice<UInt8>, ends: Bool)] = []

    /// Receives an answer's message, or nil for a call that ended without one. For a streaming call it comes with each
    /// message.
    var onAnswer: (_ place: Int, _ message: UnsafeRawBufferPointer?) -> Void = { _, _ in }

    /// - Parameter places: calls at a time, a power of two.
    init(to endpoint: Endpoint, places: Int = 1024) throws {
        let port = endpoint.port
        calls = [Call](repeating: Call(), count: places)
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        self.descriptor = descriptor
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(port).bigEndian)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        let connected = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        head = RequestHeadEncoder(for: endpoint)
        guard connected == 0 else {
            // No cleanup is needed here: all properties are set, so `deinit` runs.
            throw BenchError("connecting to 127.0.0.1:\(port): \(String(cString: strerror(errno)))")
        }
        var one: Int32 = 1
        setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &one, socklen_t(MemoryLayout<Int32>.size))
        tls = try endpoint.certificates.map { try SecureSocket(descriptor, $0) }
        _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK)

        output += HTTP2Frame.preface
        output.appendFrame(HTTP2Frame.settings, stream: 0, length: 12)
        // No pushed streams, and the largest window for each.
        output += [0, 2, 0, 0, 0, 0, 0, 4]
        output.appendBigEndian(UInt32(Self.largestWindow))
        output.appendFrame(HTTP2Frame.windowUpdate, stream: 0, length: 4)
        output.appendBigEndian(UInt32(Self.largestWindow - 65_535))
    }

    deinit {
        close(descriptor)
        input.deallocate()
    }

    // MARK: Asking

    /// Begins a call; its place, by which it is known until it ends.
    func open(_ method: Method, tag: Int = 0, startedAt: Int64 = 0, isStreaming: Bool = false) throws -> Int {
        guard openCalls < calls.count else { throw BenchError("\(openCalls) calls of a connection are under way") }
        while calls[place(of: nextStream)].isOpen { nextStream += 2 }
        let place = place(of: nextStream)
        calls[place].stream = nextStream
        calls[place].isOpen = true
        calls[place].tag = tag
        calls[place].startedAt = startedAt
        calls[place].isStreaming = isStreaming
        calls[place].received = spareBuffers.popLast() ?? []
        calls[place].sendWindow = streamWindow
        calls[place].receivedBytes = 0
        openCalls += 1
        let start = output.count
        output.appendFrame(HTTP2Frame.headers, flags: HTTP2Frame.endHeaders, stream: nextStream, length: 0)
        head.encode(method, into: &output)
        output[start + 2] = UInt8(output.count - start - HTTP2Frame.headerBytes)
        nextStream += 2
        return place
    }

    /// Sends one message; `ends` when it is the last.
    func send(_ message: [UInt8], at place: Int, ends: Bool) {
        let size = message.count + 5
        if waiting.isEmpty, size <= min(sendWindow, calls[place].sendWindow, HTTP2Frame.largestPayload) {
            output.appendFrame(
                HTTP2Frame.data, flags: ends ? HTTP2Frame.endStream : 0, stream: calls[place].stream, length: size)
            output.append(0)
            output.appendBigEndian(UInt32(message.count))
            output += message
            sendWindow -= size
            calls[place].sendWindow -= size
        } else {
            var body: [UInt8] = [0]
            body.appendBigEndian(UInt32(message.count))
            waiting.append((place, (body + message)[...], ends))
            sendWaiting()
        }
    }

    /// Notes another start for a streaming call's next message.
    func restart(_ place: Int, tag: Int, startedAt: Int64) {
        calls[place].tag = tag
        calls[place].startedAt = startedAt
    }

    private func sendWaiting() {
        while let (place, bytes, ends) = waiting.first {
            let size = min(bytes.count, sendWindow, calls[place].sendWindow, HTTP2Frame.largestPayload)
            guard size > 0 else { return }
            let isLast = size == bytes.count
            output.appendFrame(
                HTTP2Frame.data, flags: isLast && ends ? HTTP2Frame.endStream : 0, stream: calls[place].stream,
                length: size)
            output += bytes.prefix(size)
            sendWindow -= size
            calls[place].sendWindow -= size
            if isLast { waiting.removeFirst() } else { waiting[0].bytes = bytes.dropFirst(size) }
        }
    }

    private func place(of stream: Int32) -> Int { Int(stream >> 1) & (calls.count - 1) }

    // MARK: The socket

    /// Writes what the socket takes. True when it took all.
    @discardableResult
    func flush() throws -> Bool {
        while sent < output.count {
            let written = output.withUnsafeBytes {
                let (start, count) = ($0.baseAddress! + sent, $0.count - sent)
                return tls?.write(start, count) ?? write(descriptor, start, count)
            }
            if written < 0 {
                if errno == EAGAIN { return false }
                if errno == EINTR { continue }
                throw BenchError("the connection broke: \(String(cString: strerror(errno)))")
            }
            sent += written
        }
        output.removeAll(keepingCapacity: true)
        sent = 0
        return true
    }

    /// Takes what has come, and tells `onAnswer` of it.
    func receive() throws {
        while true {
            let (free, room) = (input.baseAddress! + filled, input.count - filled)
            let count = tls?.read(free, room) ?? read(descriptor, free, room)
            if count == 0 { throw BenchError("the server closed the connection") }
            if count < 0 {
                if errno == EAGAIN { return }
                if errno == EINTR { continue }
                throw BenchError("the connection broke: \(String(cString: strerror(errno)))")
            }
            filled += count
            var start = 0
            while filled - start >= HTTP2Frame.headerBytes {
                let length = Int(input[start]) << 16 | Int(input[start + 1]) << 8 | Int(input[start + 2])
                let end = start + HTTP2Frame.headerBytes + length
                guard end <= filled else {
                    guard length < Self.inputBytes / 2 else { throw BenchError("a frame of \(length) bytes") }
                    break
                }
                try handleFrame(
                    type: input[start + 3], flags: input[start + 4],
                    stream: Int32(bitPattern: bigEndian(at: start + 5) & 0x7fff_ffff),
                    UnsafeRawBufferPointer(rebasing: input[(start + HTTP2Frame.headerBytes)..<end]))
                start = end
            }
            if start > 0 {
                memmove(input.baseAddress!, input.baseAddress! + start, filled - start)
                filled -= start
            }
            if count < input.count / 4, tls?.hasPending != true { return }
            // A fast server keeps this loop going, and the requests made meanwhile are already being timed.
            try flush()
        }
    }

    private func bigEndian(at offset: Int) -> UInt32 {
        UInt32(bigEndian: input.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }

    private func handleFrame(type: UInt8, flags: UInt8, stream: Int32, _ payload: UnsafeRawBufferPointer) throws {
        switch type {
        case HTTP2Frame.data:
            noteReceived(payload.count)
            let place = place(of: stream)
            guard calls[place].stream == stream, calls[place].isOpen else { return }
            takeData(payload, place)
            if flags & HTTP2Frame.endStream != 0 { end(place) }
        case HTTP2Frame.headers:
            let place = place(of: stream)
            if flags & HTTP2Frame.endStream != 0, calls[place].stream == stream, calls[place].isOpen { end(place) }
        case HTTP2Frame.resetStream:
            let place = place(of: stream)
            // The frames before the reset are the answer: a server may cut off a request that it does not need.
            if calls[place].stream == stream, calls[place].isOpen { end(place) }
        case HTTP2Frame.settings where flags & HTTP2Frame.acknowledgement == 0:
            for entry in stride(from: 0, to: payload.count - 5, by: 6) where payload[entry + 1] == 4 {
                let window = Int(UInt32(bigEndian: payload.loadUnaligned(fromByteOffset: entry + 2, as: UInt32.self)))
                for place in calls.indices where calls[place].isOpen {
                    calls[place].sendWindow += window - streamWindow
                }
                streamWindow = window
            }
            output.appendFrame(HTTP2Frame.settings, flags: HTTP2Frame.acknowledgement, stream: 0, length: 0)
            sendWaiting()
        case HTTP2Frame.ping where flags & HTTP2Frame.acknowledgement == 0:
            output.appendFrame(HTTP2Frame.ping, flags: HTTP2Frame.acknowledgement, stream: 0, length: payload.count)
            output.append(contentsOf: payload)
        case HTTP2Frame.windowUpdate:
            let more = Int(UInt32(bigEndian: payload.loadUnaligned(as: UInt32.self)))
            if stream == 0 { sendWindow += more } else { calls[place(of: stream)].sendWindow += more }
            if !waiting.isEmpty { sendWaiting() }
        case HTTP2Frame.goAway:
            throw BenchError("the server ends the connection (GOAWAY)")
        default: break
        }
    }

    private func takeData(_ payload: UnsafeRawBufferPointer, _ place: Int) {
        calls[place].received.append(contentsOf: payload)
        guard calls[place].isStreaming else { return }
        calls[place].receivedBytes += payload.count
        if calls[place].receivedBytes > Self.largestWindow / 2 {
            output.appendFrame(HTTP2Frame.windowUpdate, stream: calls[place].stream, length: 4)
            output.appendBigEndian(UInt32(calls[place].receivedBytes))
            calls[place].receivedBytes = 0
        }
        // Taken out, since `onAnswer` may send on this very call.
        var received: [UInt8] = []
        swap(&received, &calls[place].received)
        var start = 0
        received.withUnsafeBytes { bytes in
            while bytes.count - start >= 5 {
                let end =
                    start + 5 + Int(UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: start + 1, as: UInt32.self)))
                guard end <= bytes.count else { break }
                onAnswer(place, UnsafeRawBufferPointer(rebasing: bytes[(start + 5)..<end]))
                start = end
            }
        }
        if start == received.count { received.removeAll(keepingCapacity: true) } else { received.removeFirst(start) }
        swap(&received, &calls[place].received)
    }

    private func end(_ place: Int) {
        calls[place].isOpen = false
        openCalls -= 1
        var received: [UInt8] = []
        swap(&received, &calls[place].received)
        received.withUnsafeBytes { bytes in
            let isAnswered = !calls[place].isStreaming && bytes.count >= 5
            onAnswer(place, isAnswered ? UnsafeRawBufferPointer(rebasing: bytes[5...]) : nil)
        }
        received.removeAll(keepingCapacity: true)
        spareBuffers.append(received)
    }

    private func noteReceived(_ count: Int) {
        receivedBytes += count
        guard receivedBytes > Self.largestWindow / 2 else { return }
        output.appendFrame(HTTP2Frame.windowUpdate, stream: 0, length: 4)
        output.appendBigEndian(UInt32(receivedBytes))
        receivedBytes = 0
    }

    // MARK: One call at a time

    /// Makes a call and waits for its answer.
    func call(_ method: Method, _ message: ProtoMessage, timeout seconds: Double = 30) throws -> [UInt8] {
        let former = onAnswer
        defer { onAnswer = former }
        var answer: [UInt8]??
        let place = try open(method)
        onAnswer = { answered, message in if answered == place { answer = .some(message.map(Array.init)) } }
        send(message.bytes, at: place, ends: true)
        try wait(seconds) { answer != nil }
        guard case .some(.some(let bytes)) = answer else { throw BenchError("\(method) was refused") }
        return bytes
    }

    /// Serves the socket until the condition holds.
    func wait(_ seconds: Double, until condition: () -> Bool) throws {
        let end = now() + Int64(seconds * 1e9)
        while !condition() {
            let isFlushed = try flush()
            var event = pollfd(fd: descriptor, events: Int16(isFlushed ? POLLIN : POLLIN | POLLOUT), revents: 0)
            guard now() < end else { throw BenchError("no answer within \(seconds) s") }
            if poll(&event, 1, 100) > 0, event.revents & Int16(POLLIN | POLLHUP | POLLERR) != 0 { try receive() }
        }
    }
}
