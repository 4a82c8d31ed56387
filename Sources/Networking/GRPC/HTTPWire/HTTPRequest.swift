/// The head of an HTTP/1.1 request.
package struct HTTPRequest {
    /// How the end of the body is known. (RFC 9112, 6.3)
    package enum Body: Equatable {
        /// A body of this many bytes; 0 for none.
        case length(Int)
        case chunked
    }

    package var method: String
    /// Path and query as sent, also of a request to a proxy; `*` for the server itself; the address to reach for CONNECT.
    package var target: String
    /// 0 for HTTP/1.0.
    package var minorVersion: Int
    /// Names as sent, in order.
    package var headers: [(name: String, value: String)] = []
    package var body = Body.length(0)

    package init(method: String, target: String, minorVersion: Int, headers: [(name: String, value: String)] = []) {
        self.method = method
        self.target = target
        self.minorVersion = minorVersion
        self.headers = headers
    }

    /// The values of all headers of this (lower-case) name, cut at their commas, without the spaces around them.
    func elements(_ name: String) -> [String] {
        headers.filter { $0.name.lowercased() == name }.flatMap { header in
            header.value.split(separator: ",").map { $0.trimmingBlanks() }.filter { !$0.isEmpty }
        }
    }

    func has(_ element: String, in name: String) -> Bool { elements(name).contains { $0.lowercased() == element } }

    /// Whether the client wants to use the connection again. (RFC 9112, 9.3)
    package var keepsAlive: Bool {
        if has("close", in: "connection") { return false }
        return minorVersion > 0 || has("keep-alive", in: "connection")
    }

    /// Whether the client waits for a word before it sends the body. (RFC 9110, 10.1.1)
    package var expectsContinue: Bool { minorVersion > 0 && has("100-continue", in: "expect") }
}

extension Substring {
    /// Without the spaces and tabulators around it.
    func trimmingBlanks() -> String {
        var text = self
        while let first = text.first, first == " " || first == "\t" { text.removeFirst() }
        while let last = text.last, last == " " || last == "\t" { text.removeLast() }
        return String(text)
    }
}
