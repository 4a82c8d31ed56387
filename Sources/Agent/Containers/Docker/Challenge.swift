/// A registry's `WWW-Authenticate` header, such as `Bearer realm="https://auth.example/token",service="example"`.
struct Challenge: Hashable {
    /// The scheme and the names of the parameters are in lower case.
    var scheme: String
    var parameters: [String: String] = [:]

    init(_ header: String) {
        var rest = header.unicodeScalars.drop { $0 == " " }
        func take(while belongs: (Unicode.Scalar) -> Bool) -> String {
            let taken = rest.prefix(while: belongs)
            rest = rest[taken.endIndex...]
            return String(taken)
        }
        scheme = take { $0 != " " }.lowercased()
        while !rest.isEmpty {
            _ = take { $0 == " " || $0 == "," }
            let name = take { $0 != "=" }.lowercased()
            guard rest.popFirst() != nil else { return }
            let isQuoted = rest.first == "\""
            if isQuoted { rest.removeFirst() }
            parameters[name] = take { $0 != (isQuoted ? "\"" : ",") }
            _ = rest.popFirst()
        }
    }
}
