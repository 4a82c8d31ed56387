import Authentication
import EtcdAPI
import Foundation
import GRPC
import NIOCore
import Replica

/// `etcdserverpb.Auth`, except for the login itself (``LoginService``): lists and changes users and roles.
///
/// Every call begins with a linearizable read of the users and roles. A query is answered from it. A change learns from
/// it that all members can read the command, and that its caller is worth a password's hash.
final class AuthService: APIService {
    static var methods: [ServiceMethod<AuthService>] {
        [
            .init(
                "/etcdserverpb.Auth/AuthEnable", enable, needs: .authChange,
                json: (["auth/enable"], Etcdserverpb_AuthEnableRequest.self, Etcdserverpb_AuthEnableResponse.self)),
            .init(
                "/etcdserverpb.Auth/AuthDisable", disable, needs: .authChange,
                json: (["auth/disable"], Etcdserverpb_AuthDisableRequest.self, Etcdserverpb_AuthDisableResponse.self)),
            .init(
                "/etcdserverpb.Auth/AuthStatus", status, needs: .right(.authStatus),
                json: (["auth/status"], Etcdserverpb_AuthStatusRequest.self, Etcdserverpb_AuthStatusResponse.self)),
            .init(
                "/etcdserverpb.Auth/UserAdd", addUser, needs: .authChange,
                json: (["auth/user/add"], Etcdserverpb_AuthUserAddRequest.self, Etcdserverpb_AuthUserAddResponse.self)),
            .init(
                "/etcdserverpb.Auth/UserGet", getUser, needs: .rightsOfRequest,
                json: (["auth/user/get"], Etcdserverpb_AuthUserGetRequest.self, Etcdserverpb_AuthUserGetResponse.self)),
            .init(
                "/etcdserverpb.Auth/UserList", listUsers, needs: .right(.userList),
                json: (
                    ["auth/user/list"], Etcdserverpb_AuthUserListRequest.self, Etcdserverpb_AuthUserListResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/UserDelete", deleteUser, needs: .authChange,
                json: (
                    ["auth/user/delete"], Etcdserverpb_AuthUserDeleteRequest.self,
                    Etcdserverpb_AuthUserDeleteResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/UserChangePassword", changePassword, needs: .authChange,
                json: (
                    ["auth/user/changepw"], Etcdserverpb_AuthUserChangePasswordRequest.self,
                    Etcdserverpb_AuthUserChangePasswordResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/UserGrantRole", grantRole, needs: .authChange,
                json: (
                    ["auth/user/grant"], Etcdserverpb_AuthUserGrantRoleRequest.self,
                    Etcdserverpb_AuthUserGrantRoleResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/UserRevokeRole", revokeRole, needs: .authChange,
                json: (
                    ["auth/user/revoke"], Etcdserverpb_AuthUserRevokeRoleRequest.self,
                    Etcdserverpb_AuthUserRevokeRoleResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/RoleAdd", addRole, needs: .authChange,
                json: (["auth/role/add"], Etcdserverpb_AuthRoleAddRequest.self, Etcdserverpb_AuthRoleAddResponse.self)),
            .init(
                "/etcdserverpb.Auth/RoleGet", getRole, needs: .rightsOfRequest,
                json: (["auth/role/get"], Etcdserverpb_AuthRoleGetRequest.self, Etcdserverpb_AuthRoleGetResponse.self)),
            .init(
                "/etcdserverpb.Auth/RoleList", listRoles, needs: .right(.roleList),
                json: (
                    ["auth/role/list"], Etcdserverpb_AuthRoleListRequest.self, Etcdserverpb_AuthRoleListResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/RoleDelete", deleteRole, needs: .authChange,
                json: (
                    ["auth/role/delete"], Etcdserverpb_AuthRoleDeleteRequest.self,
                    Etcdserverpb_AuthRoleDeleteResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/RoleGrantPermission", grantPermission, needs: .authChange,
                json: (
                    ["auth/role/grant"], Etcdserverpb_AuthRoleGrantPermissionRequest.self,
                    Etcdserverpb_AuthRoleGrantPermissionResponse.self
                )),
            .init(
                "/etcdserverpb.Auth/RoleRevokePermission", revokePermission, needs: .authChange,
                json: (
                    ["auth/role/revoke"], Etcdserverpb_AuthRoleRevokePermissionRequest.self,
                    Etcdserverpb_AuthRoleRevokePermissionResponse.self
                )),
        ]
    }

    private typealias Header = Etcdserverpb_ResponseHeader

    /// The work that follows the read.
    private enum Step {
        case answer((AuthState, Header) -> Result<any SwiftProtobuf.Message, AuthError>)
        case propose(AuthCommand, requestBytes: Int)
        case hash(Password, of: AuthName, command: @Sendable (_ hash: [UInt8]) -> AuthCommand)
    }

    private let calls: PendingCalls
    private let jobs: PasswordJobs
    private var steps: [RPCCall: Step] = [:]
    private var isStopped = false

    init(_ calls: PendingCalls) {
        self.calls = calls
        jobs = PasswordJobs(calls.member.authenticator.hashing)
    }

    // MARK: Queries

    private func status(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_AuthStatusRequest.self, message)
        query(.authStatus, call) { state, header in
            .success(
                Etcdserverpb_AuthStatusResponse.with {
                    $0.header = header
                    $0.enabled = state.isEnabled
                    $0.authRevision = state.revision
                })
        }
    }

    private func listUsers(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_AuthUserListRequest.self, message)
        query(.userList, call) { state, header in
            .success(
                Etcdserverpb_AuthUserListResponse.with {
                    $0.header = header
                    $0.users = state.userNames.map(\.text)
                })
        }
    }

    private func listRoles(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_AuthRoleListRequest.self, message)
        query(.roleList, call) { state, header in
            .success(
                Etcdserverpb_AuthRoleListResponse.with {
                    $0.header = header
                    $0.roles = state.roleNames.map(\.text)
                })
        }
    }

    private func getUser(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let name = AuthName(try decode(Etcdserverpb_AuthUserGetRequest.self, message).name)
        query(.userGet(name), call) { state, header in
            state.roles(ofUser: name).map { roles in
                Etcdserverpb_AuthUserGetResponse.with {
                    $0.header = header
                    $0.roles = roles.map(\.text)
                }
            }
        }
    }

    private func getRole(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let name = AuthName(try decode(Etcdserverpb_AuthRoleGetRequest.self, message).role)
        query(.roleGet(name), call) { state, header in
            state.permissions(ofRole: name).map { permissions in
                Etcdserverpb_AuthRoleGetResponse.with {
                    $0.header = header
                    $0.perm = permissions.map(\.message)
                }
            }
        }
    }

    private func query(
        _ request: AccessRequest, _ call: RPCCall,
        answer: @escaping (AuthState, Header) -> Result<any SwiftProtobuf.Message, AuthError>
    ) {
        steps[call] = .answer(answer)
        calls.read(.authState(for: request), for: call)
    }

    // MARK: Changes

    private func enable(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_AuthEnableRequest.self, message)
        try change(.enable, message, call)
    }

    private func disable(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_AuthDisableRequest.self, message)
        guard !calls.access.isClosed else {
            throw GRPCStatus(.failedPrecondition, "logins cannot be switched off in a secure cluster")
        }
        try change(.disable, message, call)
    }

    private func addUser(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthUserAddRequest.self, message)
        let name = AuthName(request.name)
        if request.options.noPassword { return try change(.addUser(name, passwordHash: nil), message, call) }
        try setPassword(request.password, of: name, message, call) { .addUser(name, passwordHash: $0) }
    }

    private func changePassword(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthUserChangePasswordRequest.self, message)
        let name = AuthName(request.name)
        if !request.password.isEmpty, request.hashedPassword.isEmpty {
            return try setPassword(request.password, of: name, message, call) {
                .changePassword(name, passwordHash: $0)
            }
        }
        // As in etcd, a request without either field stores an empty hash, which no password matches.
        guard let hash = Data(base64Encoded: request.hashedPassword) else { throw GRPCStatus(AuthError.noPasswordUser) }
        try change(.changePassword(name, passwordHash: Array(hash)), message, call)
    }

    private func deleteUser(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthUserDeleteRequest.self, message)
        try change(.deleteUser(AuthName(request.name)), message, call)
    }

    private func grantRole(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthUserGrantRoleRequest.self, message)
        try change(.grantRole(user: AuthName(request.user), role: AuthName(request.role)), message, call)
    }

    private func revokeRole(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthUserRevokeRoleRequest.self, message)
        try change(.revokeRole(user: AuthName(request.name), role: AuthName(request.role)), message, call)
    }

    private func addRole(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthRoleAddRequest.self, message)
        try change(.addRole(AuthName(request.name)), message, call)
    }

    private func deleteRole(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthRoleDeleteRequest.self, message)
        try change(.deleteRole(AuthName(request.role)), message, call)
    }

    private func grantPermission(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthRoleGrantPermissionRequest.self, message)
        guard request.hasPerm else { throw GRPCStatus(AuthError.permissionNotGiven) }
        guard let kind = UInt8(exactly: request.perm.permType.rawValue).flatMap(Permission.Kind.init) else {
            throw GRPCStatus(.invalidArgument, "permType must be READ, WRITE or READWRITE")
        }
        let permission = Permission(kind, key: Array(request.perm.key), rangeEnd: Array(request.perm.rangeEnd))
        try change(.grantPermission(role: AuthName(request.name), permission), message, call)
    }

    private func revokePermission(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AuthRoleRevokePermissionRequest.self, message)
        let role = AuthName(request.role)
        try change(
            .revokePermission(role: role, key: Array(request.key), rangeEnd: Array(request.rangeEnd)), message, call)
    }

    private func change(_ command: AuthCommand, _ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        try begin(.propose(command, requestBytes: message.readableBytes), towards: command, message, call)
    }

    private func setPassword(
        _ text: String, of user: AuthName, _ message: ByteBuffer, _ call: RPCCall,
        by command: @escaping @Sendable ([UInt8]) -> AuthCommand
    ) throws(GRPCStatus) {
        let password = Password(text)
        guard password.byteCount <= Password.longestBytes else { throw GRPCStatus(AuthError.passwordTooLong) }
        try begin(.hash(password, of: user, command: command), towards: command([]), message, call)
    }

    private func begin(
        _ step: Step, towards command: AuthCommand, _ message: ByteBuffer, _ call: RPCCall
    ) throws(GRPCStatus) {
        guard !isStopped else { throw .serverStopped }
        try calls.refuseIfTooMuch(message.readableBytes)
        if let error = command.validate() { throw GRPCStatus(error) }
        steps[call] = step
        call.weigh(bytes: message.readableBytes)
        calls.read(.authState(for: .auth(command)), for: call)
    }

    // MARK: Answers

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        let call = waiting.call
        guard let step = steps[call] else { return }
        switch (body, step) {
        case (.authState(let state, _), .answer(let answer)):
            switch answer(state, header.message) {
            case .success(let response): respond(response, to: call)
            case .failure(let error): end(call, GRPCStatus(error))
            }
        // The answers to all changes hold only a header, so `AuthEnableResponse` serves them all. The second pattern is an
        // AuthDisable while some member may be too old for logins (a `LoginsObstacle`). Logins cannot be on in such a
        // cluster, so the call succeeds without a proposal.
        case (.authChanged, _), (.authState(_, .some), .propose(.disable, _)):
            respond(Etcdserverpb_AuthEnableResponse.with { $0.header = header.message }, to: call)
        // Refuse the change while some member may be unable to read auth commands. A secure cluster skips this check: all
        // its peers support logins, even a founder that has not started and so has not published its version.
        case (.authState(_, let obstacle?), _) where !calls.access.isClosed: end(call, GRPCStatus(obstacle))
        case (.authState, .propose(let command, let bytes)): propose(command, requestBytes: bytes, for: call)
        case (.authState, .hash(let password, let user, let command)): hash(password, of: user, for: call, command)
        default: end(call, body.failure)
        }
    }

    private func hash(
        _ password: Password, of user: AuthName, for call: RPCCall,
        _ command: @escaping @Sendable ([UInt8]) -> AuthCommand
    ) {
        if password.byteCount < Password.shortestAdvisedBytes {
            calls.member.authenticator.logger.warning(
                "a password has fewer than \(Password.shortestAdvisedBytes) bytes; choose a longer one",
                metadata: ["user": "\(user.text.prefix(AuthLimits.nameBytes))"])
        }
        let cost = calls.member.configuration.logins.bcryptCost
        // Changes have their own turn, so that a flood of logins from the same host cannot hold them up.
        jobs.start(for: call, from: "changes") {
            password.hash(cost: cost).map(command)
        } finish: { [unowned self] outcome in
            switch outcome {
            case let command??: propose(command, requestBytes: 1, for: call)
            case .some(nil): end(call, GRPCStatus(.internal, "the system's libcrypt cannot compute bcrypt hashes"))
            case nil: end(call, .tooManyRequests)
            }
        }
    }

    private func propose(_ command: AuthCommand, requestBytes: Int, for call: RPCCall) {
        do {
            try calls.propose(.auth(command), by: calls.access.caller(of: call), for: call, requestBytes: requestBytes)
            calls.submit()
        } catch {
            end(call, error)
        }
    }

    private func respond(_ response: any SwiftProtobuf.Message, to call: RPCCall) {
        steps[call] = nil
        call.respond(response)
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        steps[call] = nil
        jobs.cancel(call)
        if let status { call.finish(status) }
    }

    func endAll(_ status: GRPCStatus) {
        isStopped = true
        for call in steps.keys { end(call, status) }
    }
}

extension Permission {
    fileprivate var message: Authpb_Permission {
        .with {
            $0.permType = Authpb_Permission.TypeEnum(rawValue: Int(kind.rawValue)) ?? .read
            $0.key = Data(key)
            $0.rangeEnd = Data(rangeEnd)
        }
    }
}
