import Digests

/// A request by which a client offers to go on as a WebSocket. (RFC 6455, 4.2)
package struct WebSocketOffer {
    /// The headers that accept it.
    package let answer: [(String, String)]
    /// A browser cannot set headers, so a page passes its token this way: `new WebSocket(url, ["Bearer", token])`.
    package let authorization: String?

    /// nil for any other request.
    package init?(_ request: HTTPRequest) {
        guard request.method == "GET", request.minorVersion > 0, request.body == .length(0),
            request.has("upgrade", in: "connection"), request.has("websocket", in: "upgrade"),
            request.elements("sec-websocket-version") == ["13"],
            let key = request.elements("sec-websocket-key").first
        else { return nil }
        // A browser gives up if none of the protocols is chosen that it names.
        let protocols = request.elements("sec-websocket-protocol")
        answer =
            [("upgrade", "websocket"), ("connection", "Upgrade"), ("sec-websocket-accept", Self.accept(key))]
            + protocols.prefix(1).map { ("sec-websocket-protocol", $0) }
        authorization = protocols.count == 2 && protocols[0] == "Bearer" ? "Bearer \(protocols[1])" : nil
    }

    /// Proves that the server knows what it was asked. (4.2.2)
    static func accept(_ key: String) -> String {
        base64(Digest.sha1(Array((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").utf8)))
    }

    private static func base64(_ bytes: [UInt8]) -> String {
        let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/")
        var text = ""
        for start in stride(from: 0, to: bytes.count, by: 3) {
            let group = bytes[start..<min(start + 3, bytes.count)]
            let value = group.reduce(0) { $0 << 8 | Int($1) } << (8 * (3 - group.count))
            for place in 0...group.count { text.append(letters[value >> (18 - 6 * place) & 63]) }
            text += String(repeating: "=", count: 3 - group.count)
        }
        return text
    }
}
