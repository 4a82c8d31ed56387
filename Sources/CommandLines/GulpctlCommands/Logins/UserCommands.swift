import EtcdAPI
import EtcdClient

/// `gulpctl user …`: the store's users.
enum UserCommands {
    static let command = Command.group(
        "user", "Add users, and give them roles", [add, delete, get, grantRole, list, changePassword, revokeRole])

    private static let interactive = CommandFlag(
        name: "interactive", defaultValue: .bool(true),
        help: "ask for the password twice; false: take the first word of standard input")

    private static let add = Command(
        name: "user add", summary: "Add a user without roles", arguments: "NAME[:PASSWORD]",
        details: "Without a password on the command line it asks for one.",
        flags: [
            interactive, .string("new-user-password", "", "the password; NAME may then hold a colon"),
            .bool("no-password", "the user logs in only by the common name of its certificate"),
        ]
    ) { invocation in
        try invocation.requireArguments(1...1, "user add command requires user name as its argument")
        let request = try additionRequest(invocation)
        try await invocation.change(.userAdd, request, saying: "User \(request.name) created")
    }

    private static let delete = Command(
        name: "user delete", summary: "Delete a user, and end its logins", arguments: "NAME", flags: []
    ) { invocation in
        try invocation.requireArguments(1...1, "user delete command requires user name as its argument")
        let name = invocation.argument(0)
        try await invocation.change(.userDelete, .with { $0.name = name }, saying: "User \(name) deleted")
    }

    private static let get = Command(
        name: "user get", summary: "Print a user's roles", arguments: "NAME",
        flags: [.bool("detail", "print the permissions of each role")]
    ) { invocation in
        try invocation.requireArguments(1...1, "user get command requires user name as its argument")
        let name = invocation.argument(0)
        let (format, connection) = try invocation.open()
        let user = try await connection.call(.userGet, .with { $0.name = name })
        guard invocation.flags.bool("detail") else {
            return invocation.console.write(try format.bytes(AuthAnswer.user(name, user)))
        }
        invocation.console.write("User: \(name)\n")
        for role in user.roles {
            invocation.console.write("\n")
            let answer = try await connection.call(.roleGet, .with { $0.role = role })
            invocation.console.write(try format.bytes(AuthAnswer.role(role, answer)))
        }
    }

    private static let list = Command(name: "user list", summary: "Print all users", arguments: "", flags: []) {
        invocation in
        try invocation.requireArguments(0...0, "user list command requires no arguments")
        try await invocation.show(.userList, .init(), AuthAnswer.users)
    }

    private static let changePassword = Command(
        name: "user passwd", summary: "Change a user's password, and end its logins", arguments: "NAME",
        flags: [interactive]
    ) { invocation in
        try invocation.requireArguments(1...1, "user passwd command requires user name as its argument")
        var request = Etcdserverpb_AuthUserChangePasswordRequest()
        request.name = invocation.argument(0)
        request.password = try newPassword(for: request.name, invocation)
        try await invocation.change(.userChangePassword, request, saying: "Password updated")
    }

    private static let grantRole = Command(
        name: "user grant-role", summary: "Give a role to a user", arguments: "NAME ROLE", flags: []
    ) { invocation in
        try invocation.requireArguments(2...2, "user grant command requires user name and role name as its argument")
        var request = Etcdserverpb_AuthUserGrantRoleRequest()
        request.user = invocation.argument(0)
        request.role = invocation.argument(1)
        try await invocation.change(
            .userGrantRole, request, saying: "Role \(request.role) is granted to user \(request.user)")
    }

    private static let revokeRole = Command(
        name: "user revoke-role", summary: "Take a role from a user", arguments: "NAME ROLE", flags: []
    ) { invocation in
        try invocation.requireArguments(2...2, "user revoke-role requires user name and role name as its argument")
        var request = Etcdserverpb_AuthUserRevokeRoleRequest()
        request.name = invocation.argument(0)
        request.role = invocation.argument(1)
        try await invocation.change(
            .userRevokeRole, request, saying: "Role \(request.role) is revoked from user \(request.name)")
    }

    private static func additionRequest(_ invocation: Invocation) throws(CommandFailure)
        -> Etcdserverpb_AuthUserAddRequest
    {
        var request = Etcdserverpb_AuthUserAddRequest()
        request.name = invocation.argument(0)
        request.options.noPassword = invocation.flags.bool("no-password")
        if request.options.noPassword { return request }
        request.password = invocation.flags.string("new-user-password")
        guard request.password.isEmpty else { return request }
        let parts = request.name.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else {
            request.password = try newPassword(for: request.name, invocation)
            return request
        }
        guard !parts[0].isEmpty else { throw CommandFailure("empty user name is not allowed", .badArguments) }
        request.name = String(parts[0])
        request.password = String(parts[1])
        return request
    }

    private static func newPassword(for user: String, _ invocation: Invocation) throws(CommandFailure) -> String {
        try PasswordPrompt.new(for: user, isInteractive: invocation.flags.bool("interactive"), invocation.console)
    }
}
