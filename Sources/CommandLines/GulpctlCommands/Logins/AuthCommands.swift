import EtcdAPI
import EtcdClient
import GRPC

/// `gulpctl auth …`: whether the store demands logins.
enum AuthCommands {
    static let command = Command.group("auth", "Switch logins on or off", [disable, enable, status])

    private static let enable = Command(
        name: "auth enable", summary: "Demand a login for every call", arguments: "",
        details: "The user root must exist. It gets the role root if it lacks it.", flags: []
    ) { invocation in
        try invocation.requireArguments(0...0, "auth enable command does not accept any arguments")
        let (_, connection) = try invocation.open()
        do { _ = try await connection.call(.authEnable, .init()) } catch let error as RPCError
            where error.loginReason == .rootRoleMissing
        {
            try await grantRootRole(connection)
            _ = try await connection.call(.authEnable, .init())
        }
        invocation.console.write("Authentication Enabled\n")
    }

    private static let disable = Command(
        name: "auth disable", summary: "Let anybody do anything; users and roles stay", arguments: "", flags: []
    ) { invocation in
        try invocation.requireArguments(0...0, "auth disable command does not accept any arguments")
        _ = try await invocation.open().1.call(.authDisable, .init())
        invocation.console.write("Authentication Disabled\n")
    }

    private static let status = Command(
        name: "auth status", summary: "Print whether logins are on", arguments: "", flags: []
    ) { invocation in
        try invocation.requireArguments(0...0, "auth status command does not accept any arguments")
        try await invocation.show(.authStatus, .init(), AuthAnswer.status)
    }

    private static func grantRootRole(_ connection: any EtcdConnection) async throws {
        do { _ = try await connection.call(.roleAdd, .with { $0.name = "root" }) } catch let error as RPCError
            where error.loginReason == .roleExists
        {
            // The role exists already, so go on to grant it. etcdctl fails here, although only the grant is missing.
        }
        var grant = Etcdserverpb_AuthUserGrantRoleRequest()
        grant.user = "root"
        grant.role = "root"
        _ = try await connection.call(.userGrantRole, grant)
    }
}

extension Invocation {
    func requireArguments(_ counts: ClosedRange<Int>, _ complaint: String) throws(CommandFailure) {
        guard counts.contains(flags.arguments.count) else { throw CommandFailure(complaint, .badArguments) }
    }

    /// Makes one call of the Auth service, and prints its answer.
    func show<Request, Response>(
        _ method: EtcdMethod<Request, Response>, _ request: Request, _ answer: (Response) -> AuthAnswer
    ) async throws {
        let (format, connection) = try open()
        console.write(try format.bytes(answer(try await connection.call(method, request))))
    }

    /// Makes one change of a user or a role, and confirms it.
    func change<Request, Response: AuthChangeResponse>(
        _ method: EtcdMethod<Request, Response>, _ request: Request, saying sentence: String
    ) async throws {
        try await show(method, request) { .changed($0.header, sentence: Array(sentence.utf8)) }
    }
}

/// An answer that has only a header.
protocol AuthChangeResponse {
    var header: Etcdserverpb_ResponseHeader { get }
}

extension Etcdserverpb_AuthUserAddResponse: AuthChangeResponse {}
extension Etcdserverpb_AuthUserDeleteResponse: AuthChangeResponse {}
extension Etcdserverpb_AuthUserChangePasswordResponse: AuthChangeResponse {}
extension Etcdserverpb_AuthUserGrantRoleResponse: AuthChangeResponse {}
extension Etcdserverpb_AuthUserRevokeRoleResponse: AuthChangeResponse {}
extension Etcdserverpb_AuthRoleAddResponse: AuthChangeResponse {}
extension Etcdserverpb_AuthRoleDeleteResponse: AuthChangeResponse {}
extension Etcdserverpb_AuthRoleGrantPermissionResponse: AuthChangeResponse {}
