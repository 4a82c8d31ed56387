import EtcdAPI
import EtcdClient
import Foundation

/// `gulpctl role …`: the roles of users, and their permissions. The roles of members are in `RoleCommands`.
enum UserRoleCommands {
    static let command = Command.group(
        "role", "Add roles, and give them rights to keys", [add, delete, get, grant, list, revoke])

    private static let rangeFlags: [CommandFlag] = [
        .bool("prefix", "all keys that begin with KEY"), .bool("from-key", "KEY and all keys after it"),
    ]

    private static let add = Command(
        name: "role add", summary: "Add a role without permissions", arguments: "ROLE", flags: []
    ) { invocation in
        try invocation.requireArguments(1...1, "role add command requires role name as its argument")
        let role = invocation.argument(0)
        try await invocation.change(.roleAdd, .with { $0.name = role }, saying: "Role \(role) created")
    }

    private static let delete = Command(
        name: "role delete", summary: "Delete a role, and take it from its users", arguments: "ROLE", flags: []
    ) { invocation in
        try invocation.requireArguments(1...1, "role delete command requires role name as its argument")
        let role = invocation.argument(0)
        try await invocation.change(.roleDelete, .with { $0.role = role }, saying: "Role \(role) deleted")
    }

    private static let get = Command(
        name: "role get", summary: "Print a role's permissions", arguments: "ROLE", flags: []
    ) { invocation in
        try invocation.requireArguments(1...1, "role get command requires role name as its argument")
        let role = invocation.argument(0)
        try await invocation.show(.roleGet, .with { $0.role = role }) { .role(role, $0) }
    }

    private static let list = Command(name: "role list", summary: "Print all roles", arguments: "", flags: []) {
        invocation in
        try invocation.requireArguments(0...0, "role list command requires no arguments")
        try await invocation.show(.roleList, .init(), AuthAnswer.roles)
    }

    private static let grant = Command(
        name: "role grant-permission", summary: "Let a role read or write a key or a range",
        arguments: "ROLE read|write|readwrite KEY [RANGE_END]", flags: rangeFlags
    ) { invocation in
        try invocation.requireArguments(
            3 ... .max, "role grant command requires role name, permission type, and key [endkey] as its argument")
        let kinds: [String: Authpb_Permission.TypeEnum] = ["read": .read, "write": .write, "readwrite": .readwrite]
        guard let kind = kinds[invocation.argument(1).lowercased()] else {
            throw CommandFailure("invalid permission type: \(invocation.argument(1))", .badArguments)
        }
        var request = Etcdserverpb_AuthRoleGrantPermissionRequest()
        request.name = invocation.argument(0)
        request.perm.permType = kind
        (request.perm.key, request.perm.rangeEnd) = try range(from: 2, invocation.flags)
        try await invocation.change(.roleGrantPermission, request, saying: "Role \(request.name) updated")
    }

    private static let revoke = Command(
        name: "role revoke-permission", summary: "Take from a role the permission for exactly this key or range",
        arguments: "ROLE KEY [RANGE_END]", flags: rangeFlags
    ) { invocation in
        try invocation.requireArguments(
            2 ... .max, "role revoke-permission command requires role name and key [endkey] as its argument")
        var request = Etcdserverpb_AuthRoleRevokePermissionRequest()
        request.role = invocation.argument(0)
        (request.key, request.rangeEnd) = try range(from: 1, invocation.flags)
        var sentence = Array("Permission of \(request.rangeEnd.isEmpty ? "key" : "range") ".utf8)
        sentence += SimpleFormat.range(Data(invocation.flags.arguments[1]), request.rangeEnd)
        sentence += " is revoked from role \(request.role)".utf8
        try await invocation.show(.roleRevokePermission, request) { .changed($0.header, sentence: sentence) }
    }

    /// Reads `KEY [RANGE_END]` from the arguments at `index`. The empty key stands for the least one, a zero byte.
    private static func range(from index: Int, _ flags: ParsedFlags) throws(CommandFailure) -> (key: Data, end: Data) {
        let (isPrefix, isFromKey) = (flags.bool("prefix"), flags.bool("from-key"))
        let key = Data(flags.arguments[index])
        let end = key.isEmpty ? nil : flags.arguments.dropFirst(index + 1).first
        if end != nil, isPrefix || isFromKey {
            let flag = isPrefix ? "--prefix" : "--from-key"
            throw CommandFailure("unexpected endkey argument with \(flag) flag", .badArguments)
        }
        guard !(isPrefix && isFromKey) else {
            throw CommandFailure("--from-key and --prefix flags are mutually exclusive", .badArguments)
        }
        if key.isEmpty { return (Data([0]), isPrefix || isFromKey ? KeyArguments.toTheEnd : Data()) }
        if isPrefix { return (key, KeyArguments.end(ofPrefix: key)) }
        return (key, isFromKey ? KeyArguments.toTheEnd : Data(end ?? []))
    }
}
