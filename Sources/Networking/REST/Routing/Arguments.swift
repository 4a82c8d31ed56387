import Foundation
import Refusals
import TextParsing

/// The decoded texts of a call's parameters, all of them declared and valid.
struct Arguments: Sendable {
    private var path: [String: [String]] = [:]
    private var query: [String: [String]] = [:]

    /// - Parameter bodyFields: the fields of the route's JSON, which people put into the query by mistake.
    init(captures: [PathPattern.Capture], query text: Substring, route: Route, bodyFields: [String]) throws {
        for (name, value) in captures { path[name] = [try Self.decode(value, field: name)] }
        let known = route.queryNames
        var mistakes: [Problem.Detail] = []
        for pair in String(text.map { $0 == "+" ? " " : $0 }).split(separator: "&") {
            let name = try Self.decode(pair.prefix { $0 != "=" }, field: "query")
            if known.contains(name) {
                query[name, default: []].append(try Self.decode(pair.drop { $0 != "=" }.dropFirst(), field: name))
            } else if bodyFields.contains(name) {
                mistakes.append(.misplaced(name, .field))
            } else if name == Route.upload.declaration.name, route.bodySchema != nil {
                throw Problem.tooLarge(limitBytes: route.maxBodyBytes)
            } else if !route.ignoresUnknownParameters, mistakes.count < Problem.mostDetails {
                mistakes.append(.unknown(name, .parameter, known: known))
            }
        }
        for parameter in route.allParameters {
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
    /// - Parameter parent: the path of the object that has the field, with a dot at its end.
    static func unknown(_ name: String, _ kind: RefusalCause.Subject, in parent: String = "", known: [String]) -> Self {
        let name = String(name.unicodeScalars.prefix(100))
        let nearest = Spelling.nearest(to: name, among: known.sorted())
        let all = known.isEmpty ? "leave it out" : "known are " + known.sorted().joined(separator: ", ")
        return Self(
            field: parent + name,
            message: "is an unknown \(kind.rawValue); \(nearest.map { "did you mean \($0)?" } ?? all)",
            cause: RefusalCause(.unknownName, kind, name, suggestion: nearest))
    }

    /// - Parameter kind: `parameter` for a name of the query, and `field` for one of the body.
    static func misplaced(_ name: String, _ kind: RefusalCause.Subject) -> Self {
        let place = kind == .parameter ? "the query (?\(name)=…), not in the body" : "the JSON body, not in the query"
        return Self(field: name, message: "belongs in \(place)", cause: RefusalCause(.misplaced, kind, name))
    }
}
