import Foundation

/// The decoded texts of a call's parameters, all of them declared and valid.
struct Arguments: Sendable {
    private var path: [String: [String]] = [:]
    private var query: [String: [String]] = [:]

    init(captures: [PathPattern.Capture], query text: Substring, route: Route) throws {
        for (name, value) in captures { path[name] = [try Self.decode(value, field: name)] }
        let known = route.parameters.filter { !$0.declaration.isInPath }.map { $0.declaration.name }
        var mistakes: [Problem.Detail] = []
        for pair in String(text.map { $0 == "+" ? " " : $0 }).split(separator: "&") {
            let name = try Self.decode(pair.prefix { $0 != "=" }, field: "query")
            if known.contains(name) {
                query[name, default: []].append(try Self.decode(pair.drop { $0 != "=" }.dropFirst(), field: name))
            } else if !route.ignoresUnknownParameters {
                mistakes.append(.unknown(name, "parameter", known: known))
            }
        }
        for parameter in route.parameters {
            do { try parameter.check(texts(of: parameter.declaration)) } catch let problem as Problem {
                mistakes += problem.errors ?? []
            }
        }
        guard mistakes.isEmpty else { throw Problem.invalid(mistakes) }
    }

    func texts(of parameter: ParameterDeclaration) -> [String] {
        (parameter.isInPath ? path : query)[parameter.name] ?? []
    }

    static func decode(_ text: Substring, field: String) throws -> String {
        // A NUL would end the text early in a C library.
        guard let decoded = text.contains("%") ? text.removingPercentEncoding : String(text), !decoded.utf8.contains(0)
        else { throw Problem.invalid(field, "must be percent-encoded UTF-8 without NUL") }
        return decoded
    }
}

extension Problem.Detail {
    static func unknown(_ field: String, _ kind: String, known: [String]) -> Self {
        let hint = known.isEmpty ? "leave it out" : "known are " + known.sorted().joined(separator: ", ")
        return Self(field: field, message: "is an unknown \(kind); \(hint)")
    }
}
