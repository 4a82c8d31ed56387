import GRPC
import NIOCore

/// etcd's JSON gateway, for clients without gRPC such as `curl`. A POST to a method's path carries its request as
/// proto3 JSON, and a stream answers with one object a line. Each request becomes an ordinary call of the method, so it
/// behaves as it does over gRPC.
package protocol JSONGateway: RPCLoopService {
    /// The limit on a request in its protobuf form.
    var maxReceiveBytes: Int { get }
    /// Whether the request is refused because its client might expect the certificate's name to log it in.
    func wouldIgnoreName(of exchange: HTTPExchange) -> Bool
}

extension CallRouter: JSONGateway {
    var maxReceiveBytes: Int { calls.member.configuration.maxReceiveBytes }

    func wouldIgnoreName(of exchange: HTTPExchange) -> Bool {
        calls.access.refresh()
        return calls.access.wouldIgnoreName(of: exchange)
    }
}

extension JSONGateway {
    package func wouldIgnoreName(of exchange: HTTPExchange) -> Bool { false }

    package func isGateway(_ path: Substring) -> Bool { GatewayRoute.isGateway(path) }

    package func handleGateway(_ exchange: HTTPExchange, path: Substring) {
        if wouldIgnoreName(of: exchange) {
            let text =
                "CommonName of client sending a request against gateway will be ignored and not used as expected\n"
            return exchange.respond(400, "text/plain; charset=utf-8", text)
        }
        guard let route = GatewayRoute.at(path) else {
            exchange.respond(404, "text/plain; charset=utf-8", "Not Found\n")
            return
        }
        if exchange.offersWebSocket { return handleWebSocket(exchange, route) }
        guard exchange.method == "POST" else {
            exchange.respond(405, "text/plain; charset=utf-8", "Method Not Allowed\n")
            return
        }
        do {
            let messages = try gatewayMessages(exchange.body, route)
            let carrier = HTTPCall(exchange, method: route.index, form: route)
            let call = RPCCall(carrier)
            carrier.whenCancelled { [unowned self] in handle([.cancelled(call)]) }
            var events = messages.map(carrier.event)
            if route.method.isClientStream { events.append(.requestEnd(call)) }
            handle(events)
        } catch {
            // No stream has begun, so the error has the plain form.
            exchange.respond(
                status: error.code.httpStatus.code, headers: route.headers, body: GatewayRoute.plainFailure(error))
        }
    }

    /// Serves a call over a WebSocket, with one message for each request and answer, as etcd does. A web page can use
    /// this to watch keys and to change its watches.
    private func handleWebSocket(_ exchange: HTTPExchange, _ route: GatewayRoute) {
        let carrier = HTTPCall(exchange, method: route.index, form: route)
        let call = RPCCall(carrier)
        var hasBegun = false
        carrier.whenCancelled { [unowned self] in if hasBegun { handle([.cancelled(call)]) } }
        exchange.acceptWebSocket { [unowned self] message in
            // A method with a single request ignores all messages after the first.
            guard call.isOpen, !hasBegun || route.method.isClientStream else { return }
            do throws(GRPCStatus) {
                var objects = JSONObjects(message)
                let event = carrier.event(of: try route.message(of: objects.next() ?? [], limit: maxReceiveBytes))
                hasBegun = true
                handle([event])
            } catch {
                if hasBegun { handle([.cancelled(call)]) }
                call.finish(error)
            }
        }
    }

    /// The limit on requests in one body. They are all decoded at once, and a request can be as short as two bytes.
    private static var mostStreamedObjects: Int { 1000 }

    private func gatewayMessages(_ body: ByteBuffer, _ route: GatewayRoute) throws(GRPCStatus) -> [ByteBuffer] {
        let limit = maxReceiveBytes
        var objects = JSONObjects(body)
        guard route.method.isClientStream else {
            // Read one message, which is empty if there is no body. As in etcd, ignore the rest.
            return [try route.message(of: objects.next() ?? [], limit: limit)]
        }
        var messages: [ByteBuffer] = []
        do {
            while messages.count <= Self.mostStreamedObjects, let object = try objects.next() {
                messages.append(try route.message(of: object, limit: limit))
            }
        } catch {
            // An unreadable object ends the requests. As in etcd, that is an error only for the first object.
            if messages.isEmpty { throw error.code == .invalidArgument ? GRPCStatus(.unknown, error.message) : error }
        }
        guard messages.count <= Self.mostStreamedObjects else {
            throw GRPCStatus(.invalidArgument, "more than \(Self.mostStreamedObjects) requests in one body")
        }
        return messages
    }
}

/// Cuts a request's body into its JSON objects: a client of a stream sends several, one after the other.
struct JSONObjects {
    private let bytes: [UInt8]
    private var position = 0

    init(_ body: ByteBuffer) { bytes = Array(body.readableBytesView) }

    /// The next object, not yet known to be well-formed; nil at the end.
    mutating func next() throws(GRPCStatus) -> [UInt8]? {
        while position < bytes.count, [0x20, 0x09, 0x0a, 0x0d].contains(bytes[position]) { position += 1 }
        guard position < bytes.count else { return nil }
        guard bytes[position] == UInt8(ascii: "{") else {
            let found = String(decoding: bytes[position...].prefix(12), as: UTF8.self)
            throw GRPCStatus(
                .invalidArgument, "the body must be a JSON object, which begins with '{'; found '\(found)'")
        }
        let start = position
        position = end(from: start)
        return Array(bytes[start..<position])
    }

    /// Returns the index after the object's closing brace, or the end of the body if there is none.
    private func end(from start: Int) -> Int {
        var depth = 0
        var isInString = false
        var index = start
        while index < bytes.count {
            switch bytes[index] {
            case UInt8(ascii: "\\") where isInString: index += 1
            case UInt8(ascii: "\""): isInString.toggle()
            case UInt8(ascii: "{") where !isInString: depth += 1
            case UInt8(ascii: "}") where !isInString:
                depth -= 1
                if depth == 0 { return index + 1 }
            default: break
            }
            index += 1
        }
        return bytes.count
    }
}
