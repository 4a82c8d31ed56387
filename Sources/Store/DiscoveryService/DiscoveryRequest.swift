import Foundation
import MemberIdentity

/// A request whose path and values are valid.
enum DiscoveryRequest: Equatable {
    enum Action: Equatable {
        case list
        /// Reads the size, a note or a registration.
        case read(path: String)
        /// Waits for the first registration from an index on; 0 means from now on. An empty id matches all.
        case wait(id: String, from: Int64)
        case register(Registration)
        case unregister(id: String)
        case write(Note, String)
    }

    case newToken(size: Int)
    case token(String, Action)

    init(method: String, target: String, body: some Collection<UInt8>) throws(Reply) {
        guard target.utf8.count + body.count <= 16 << 10 else {
            throw Reply(.invalidField, "the request is longer than 16 KiB")
        }
        let path = target.prefix { $0 != "?" }
        let form = try Self.fields("\(target[path.endIndex...].dropFirst())&\(String(decoding: body, as: UTF8.self))")
        let parts = path.split(separator: "/")
        if path == "/new" {
            guard ["GET", "POST", "PUT"].contains(method) else { throw Self.wrongMethod }
            self = .newToken(size: try Self.count(form["size"] ?? "3", of: "size"))
        } else if let token = parts.first, DiscoveryProtocol.isToken(token) {
            self = .token(String(token), try Self.action(method, parts.dropFirst().joined(separator: "/"), form))
        } else {
            throw Reply(.keyNotFound, String(path))
        }
    }

    private static let wrongMethod = Reply(status: 405, text: "Method Not Allowed\n")

    private static func action(_ method: String, _ path: String, _ form: [String: String]) throws(Reply) -> Action {
        let value = form["value"] ?? ""
        let isMember = DiscoveryProtocol.isMemberID(path)
        switch (method, Note(path: path)) {
        case ("GET", _) where form["wait"] == "true":
            guard path.isEmpty || isMember, let index = Int64(form["waitIndex"] ?? "0"), index >= 0 else {
                throw Reply(.invalidField, "wait is for a token or a member, and waitIndex must be a number")
            }
            return .wait(id: path, from: index)
        case ("GET", _): return path.isEmpty ? .list : .read(path: path)
        case ("DELETE", _) where isMember: return .unregister(id: path)
        case ("PUT", _) where isMember:
            guard let registration = Registration(id: path, value: value) else {
                throw Reply(.invalidField, "value must be NAME=URL,NAME=URL with one name, in at most 2 KiB")
            }
            return .register(registration)
        case ("PUT", let note?):
            if case .maxVoters = note { return .write(note, "\(try count(value, of: "value"))") }
            guard (try? MemberURL.list(value)) != nil else {
                throw Reply(.invalidField, "value must be URLs separated by commas")
            }
            return .write(note, value)
        default: throw wrongMethod
        }
    }

    private static func count(_ text: String, of field: String) throws(Reply) -> Int {
        guard let count = Int(text), DiscoveryProtocol.sizes.contains(count) else {
            throw Reply(.invalidField, "\(field) must be a number from 1 to \(DiscoveryProtocol.sizes.upperBound)")
        }
        return count
    }

    private static func fields(_ form: String) throws(Reply) -> [String: String] {
        var fields: [String: String] = [:]
        for field in form.split(separator: "&") {
            let name = field.prefix { $0 != "=" }
            guard
                let value = String(field[name.endIndex...].dropFirst().map { $0 == "+" ? " " : $0 })
                    .removingPercentEncoding
            else {
                throw Reply(.invalidField, "\(name) is not percent-encoded UTF-8")
            }
            fields[String(name)] = value
        }
        return fields
    }
}
