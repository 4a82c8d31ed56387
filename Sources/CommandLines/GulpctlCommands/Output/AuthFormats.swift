import EtcdAPI
import Foundation
import TextParsing

/// An answer of the Auth service, with the names that its output repeats.
enum AuthAnswer {
    /// A user or a role was changed. The simple format prints the sentence.
    case changed(Etcdserverpb_ResponseHeader, sentence: [UInt8])
    case status(Etcdserverpb_AuthStatusResponse)
    case user(String, Etcdserverpb_AuthUserGetResponse)
    case users(Etcdserverpb_AuthUserListResponse)
    case role(String, Etcdserverpb_AuthRoleGetResponse)
    case roles(Etcdserverpb_AuthRoleListResponse)

    fileprivate var header: Etcdserverpb_ResponseHeader {
        switch self {
        case .changed(let header, _): header
        case .status(let response): response.header
        case .user(_, let response): response.header
        case .users(let response): response.header
        case .role(_, let response): response.header
        case .roles(let response): response.header
        }
    }
}

/// The part of a format that shows users and roles.
protocol AuthFormat: Sendable {
    func bytes(_ answer: AuthAnswer) throws(CommandFailure) -> [UInt8]
}

extension SimpleFormat {
    func bytes(_ answer: AuthAnswer) -> [UInt8] {
        switch answer {
        case .changed(_, let sentence): return sentence + [UInt8(ascii: "\n")]
        case .status(let status):
            return Array("Authentication Status: \(status.enabled)\nAuthRevision: \(status.authRevision)\n".utf8)
        case .user(let name, let user):
            return Array("User: \(name)\nRoles:\(user.roles.map { " " + $0 }.joined())\n".utf8)
        case .users(let list): return list.users.flatMap { "\($0)\n".utf8 }
        case .roles(let list): return list.roles.flatMap { "\($0)\n".utf8 }
        case .role(let name, let role):
            var text = Array("Role \(name)\nKV Read:\n".utf8)
            text += role.perm.filter { [.read, .readwrite].contains($0.permType) }.flatMap(Self.line)
            text += "KV Write:\n".utf8
            text += role.perm.filter { [.write, .readwrite].contains($0.permType) }.flatMap(Self.line)
            return text
        }
    }

    /// Writes `KEY`, `[KEY, END)` or `[KEY, <open ended>`.
    static func range(_ key: Data, _ end: Data) -> [UInt8] {
        guard !end.isEmpty else { return Array(key) }
        var text = Array("[".utf8)
        text += key
        text += ", ".utf8
        text += end == KeyArguments.toTheEnd ? Array("<open ended>".utf8) : Array(end) + [UInt8(ascii: ")")]
        return text
    }

    private static func line(_ permission: Authpb_Permission) -> [UInt8] {
        var line = [UInt8(ascii: "\t")] + range(permission.key, permission.rangeEnd)
        if !permission.key.isEmpty, permission.rangeEnd == KeyArguments.end(ofPrefix: permission.key) {
            line += " (prefix ".utf8
            line += permission.key
            line += ")".utf8
        }
        return line + [UInt8(ascii: "\n")]
    }
}

extension FieldsFormat {
    func bytes(_ answer: AuthAnswer) throws(CommandFailure) -> [UInt8] {
        var text = ""
        switch answer {
        case .changed: break
        case .status, .user, .users: throw CommandFailure("fields not supported as output format", .badFeature)
        case .roles(let list): text = "\"Roles\" :\(list.roles.map { " " + QuotedBytes.quote($0) }.joined())\n"
        case .role(_, let role):
            for permission in role.perm {
                text += "\"PermType\" :  \(Self.name(of: permission.permType))\n"
                text += "\"Key\" : \(QuotedBytes.quote(Array(permission.key)))\n"
                text += "\"RangeEnd\" : \(QuotedBytes.quote(Array(permission.rangeEnd)))\n"
            }
        }
        return FieldLines(answer.header).bytes + Array(text.utf8)
    }

    private static func name(of kind: Authpb_Permission.TypeEnum) -> String {
        switch kind {
        case .read: "READ"
        case .write: "WRITE"
        case .readwrite: "READWRITE"
        case .UNRECOGNIZED(let number): "\(number)"
        }
    }
}

extension JSONFormat {
    func bytes(_ answer: AuthAnswer) -> [UInt8] {
        var object = JSONObject()
        object.add("header", answer.header.json)
        func add(_ name: String, _ texts: [String]) {
            if !texts.isEmpty { object.add(name, JSONObject.array(of: texts)) }
        }
        switch answer {
        case .changed: break
        case .status(let status):
            if status.enabled { object.add("enabled", "true") }
            object.add("authRevision", status.authRevision)
        case .user(_, let user): add("roles", user.roles)
        case .users(let list): add("users", list.users)
        case .roles(let list): add("roles", list.roles)
        case .role(_, let role):
            if !role.perm.isEmpty { object.add("perm", JSONObject.array(role.perm.map(Self.json))) }
        }
        return object.line
    }

    private static func json(_ permission: Authpb_Permission) -> String {
        var object = JSONObject()
        object.add("permType", permission.permType.rawValue)
        object.add("key", permission.key)
        object.add("range_end", permission.rangeEnd)
        return object.text
    }
}

extension ProtobufFormat {
    func bytes(_ answer: AuthAnswer) throws(CommandFailure) -> [UInt8] {
        switch answer {
        // The answers to all changes have the same encoding.
        case .changed(let header, _): try encode(Etcdserverpb_AuthUserAddResponse.with { $0.header = header })
        case .status(let response): try encode(response)
        case .user(_, let response): try encode(response)
        case .users(let response): try encode(response)
        case .role(_, let response): try encode(response)
        case .roles(let response): try encode(response)
        }
    }
}

extension TableFormat {
    func bytes(_ answer: AuthAnswer) throws(CommandFailure) -> [UInt8] { throw Self.refusal }
}
