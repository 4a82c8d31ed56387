import EtcdAPI
import NIOCore
import NIOEmbedded
import StateMachine
import SwiftProtobuf

@testable import EtcdServer
@testable import GRPC

/// Fuzzes the input from clients, and the input from a server to our client.
extension FuzzTarget {
    static let clientPort = [server, client, messages, gzip, requests, gateway]

    private static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + [0, 0, 0, 4, 0, 0, 0, 0, 0]

    /// A connection holds its loop, so the loop stays if a closed connection leaks.
    private static let server = FuzzTarget(name: "server") { bytes in
        weak var loop: RPCLoop?
        try serve(bytes) { loop = $0.loop }
        try expect(loop == nil, "a closed connection is freed")
    }

    /// The first byte tells whether HTTP/2's preface comes before the rest, and how the rest is cut into reads.
    private static func serve(_ bytes: [UInt8], onStart: (EmbeddedServer) -> Void) throws {
        var pieces = Pieces(bytes)
        let kind = pieces.byte()
        let input = (kind & 1 == 0 ? preface : []) + pieces.remainder()
        let server = EmbeddedServer()
        onStart(server)
        // The event loop and its pending timers hold each other.
        defer { try? server.eventLoop.syncShutdownGracefully() }
        let connection = try server.connect()
        let step = kind < 128 ? max(input.count, 1) : Int(kind & 0x7f) + 1
        for start in stride(from: 0, to: input.count, by: step) {
            // An error is the connection's end, and no finding.
            try? server.send(input[start..<min(start + step, input.count)], on: connection)
        }
        try server.close(connection)
    }

    /// A server's bytes, while some calls are under way.
    private static let client = FuzzTarget(name: "client") { bytes in
        let eventLoop = EmbeddedEventLoop()
        let ready = eventLoop.makePromise(of: NIOLoopBound<any CallCarrier>.self)
        var options = RPCClientOptions()
        options.maxReceiveBytes = 1 << 20
        let connection = ClientConnection(eventLoop: eventLoop, options: options, target: "x", ready: ready)
        let channel = EmbeddedChannel(handler: connection, loop: eventLoop)
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        try channel.writeInbound(ByteBuffer(bytes: [0, 0, 0, 4, 0, 0, 0, 0, 0]))
        let bound = NIOLoopBound<any CallCarrier>(connection, eventLoop: eventLoop)
        for _ in 0..<3 {
            let call = RPCClientStream(connection: bound, windowBytes: 1 << 20)
            connection.open(call, path: "/a.B/Echo", metadata: [], timeout: nil)
            connection.send(ByteBuffer(string: "hello"), on: call)
        }
        eventLoop.run()
        _ = try? channel.writeInbound(ByteBuffer(bytes: bytes))
        eventLoop.run()
        channel.close(promise: nil)
        eventLoop.run()
        try expect(connection.streams.isEmpty, "no call outlives its connection")
        try expect(connection.unsentBytes == 0, "nothing is counted as unsent when nothing can be sent")
    }

    /// A call's body means the same however it is cut: the first byte says into what.
    private static let messages = FuzzTarget(name: "messages") { bytes in
        var pieces = Pieces(bytes)
        let kind = pieces.byte()
        let body = pieces.remainder()
        func read(step: Int) -> [MessageReader.Element] {
            var reader = MessageReader(maxMessageBytes: 1000)
            reader.isGzip = kind & 1 == 1
            var elements: [MessageReader.Element] = []
            for start in stride(from: 0, to: body.count, by: step) {
                var chunk = ByteBuffer(bytes: body[start..<min(start + step, body.count)])
                reading: while true {
                    let element = reader.next(from: &chunk)
                    switch element {
                    case .needsMore: break reading
                    case .message: elements.append(element)
                    case .failure: return elements + [element]
                    }
                }
            }
            return elements + (reader.isWithinMessage ? [.needsMore] : [])
        }
        let whole = read(step: max(body.count, 1))
        let cut = read(step: Int(kind >> 1) + 1)
        try expect(whole == cut, "a body means the same however it arrives, but \(whole) became \(cut)")
    }

    private static let gzip = FuzzTarget(name: "gzip") { bytes in
        guard case .success(let text) = Gzip.decompress(ByteBuffer(bytes: bytes), maxBytes: 10_000) else { return }
        try expect(text.readableBytes <= 10_000, "no text is longer than it may be")
        guard let short = text.withUnsafeReadableBytes(Gzip.compress) else { return }
        try expect(Gzip.decompress(short, maxBytes: 10_000) == .success(text), "what is compressed comes back")
    }

    /// A JSON body for the path that the first byte stands for.
    private static let gateway = FuzzTarget(name: "gateway") { bytes in
        var pieces = Pieces(bytes)
        let paths = GatewayRoute.all.keys.sorted()
        let path = paths[Int(pieces.byte()) % paths.count]
        guard let route = GatewayRoute.all[path] else { return }
        var objects = JSONObjects(ByteBuffer(bytes: pieces.remainder()))
        do {
            while let object = try objects.next() {
                let message = try route.message(of: object, limit: 1 << 20)
                // Writing any parsed message must not crash, although it may fail.
                _ = try? route.body(of: message)
            }
        } catch let error as GRPCStatus {
            let failure = route.failure(error)
            try expect((400...599).contains(failure.httpStatus), "\(error) has an HTTP status of errors")
        }
    }

    /// The hand-written decoders must agree with swift-protobuf, which decodes the other requests, on every input that
    /// it accepts. (These take longer forms of a field's number, as etcd does.)
    private static let requests = FuzzTarget(name: "requests") { bytes in
        let message = ByteBuffer(bytes: bytes)
        let put = try? message.withProtoReader { reader throws(GRPCStatus) in try PutCommand(decoding: &reader) }
        if let request = try? Etcdserverpb_PutRequest(serializedBytes: bytes) {
            try expect(put == PutCommand(request), "\(String(describing: put)) is \(request)")
        }
        let range = try? message.withProtoReader { reader throws(GRPCStatus) in try RangeQuery(decoding: &reader) }
        if let request = try? Etcdserverpb_RangeRequest(serializedBytes: bytes) {
            try expect(range == RangeQuery(request), "\(String(describing: range)) is \(request)")
        }
        if let request = try? Etcdserverpb_DeleteRangeRequest(serializedBytes: bytes) {
            try expect(try DeleteRangeCommand(message: message) == DeleteRangeCommand(request), "\(request) is read")
        }
        if let request = try? Etcdserverpb_LeaseKeepAliveRequest(serializedBytes: bytes) {
            try expect(try decodeRenewal(message) == request.id, "\(request) is read")
        }
        // swift-protobuf merges the requests of one operation, and etcd takes the last. So only its own form is compared.
        _ = try? TransactionCommand(message: message, operationsAtMost: 128)
        if let request = try? Etcdserverpb_TxnRequest(serializedBytes: bytes) {
            let written = ByteBuffer(bytes: try request.serializedBytes() as [UInt8])
            let transaction = try? TransactionCommand(message: written, operationsAtMost: .max)
            try expect(transaction == TransactionCommand(request), "\(String(describing: transaction)) is \(request)")
        }
    }
}
