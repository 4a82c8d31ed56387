// # HTTPWire: HTTP/1.1 requests and WebSocket frames, read from bytes
//
//     bytes ─▶ HTTPRequestReader ─▶ HTTPRequest ─▶ WebSocketOffer (if the client asks for an upgrade)
//     bytes ─▶ WebSocketReader ─▶ messages          WebSocketFrame ─▶ bytes
//
// The readers do no I/O. They accept their input in pieces of any size, keep to the limits that they are given, and answer bad input
// with a status for the client. `GRPC` owns the sockets, the timeouts and the answers.
