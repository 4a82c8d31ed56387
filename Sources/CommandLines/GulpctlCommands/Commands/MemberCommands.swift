import EtcdAPI
import GRPC
import MemberIdentity
import TextParsing

/// `gulpctl member …`.
enum MemberCommands {
    static let command = Command.group(
        "member", "List and change the cluster's members",
        [add, RoleCommands.demote, list, promote, remove, update, RoleCommands.voters])

    private static let peerURLsFlag = CommandFlag.string("peer-urls", "", "the member's peer URLs, separated by commas")

    private static let add = Command(
        name: "member add", summary: "Add a member to the cluster", arguments: "NAME",
        details: "Prints the settings with which to start the member, on an empty data directory.",
        flags: [peerURLsFlag, .bool("learner", "add it without a vote, to be promoted when it has caught up")]
    ) { invocation in
        let words = invocation.flags.arguments.indices.map(invocation.argument)
        guard let name = words.first else { throw CommandFailure("member name not provided", .badArguments) }
        guard words.count == 1 else {
            let hints = words.filter { $0.lowercased().hasPrefix("http") }.map { ", did you mean --peer-urls=\($0)" }
            throw CommandFailure("too many arguments" + hints.joined(), .badArguments)
        }
        var request = Etcdserverpb_MemberAddRequest()
        request.peerUrls = try peerURLs(invocation)
        request.isLearner = invocation.flags.bool("learner")
        try await change(invocation) { .added(name: name, try await $0.call(.memberAdd, request)) }
    }

    private static let remove = Command(
        name: "member remove", summary: "Remove a member from the cluster", arguments: "MEMBER",
        details: "MEMBER is its id, as member list prints it. The member stops.", flags: []
    ) { invocation in
        var request = Etcdserverpb_MemberRemoveRequest()
        request.id = try memberID(invocation)
        try await change(invocation) { .removed(request.id, try await $0.call(.memberRemove, request)) }
    }

    private static let update = Command(
        name: "member update", summary: "Change a member's peer URLs", arguments: "MEMBER",
        details: "MEMBER is its id, as member list prints it. The others dial the new URLs at once.",
        flags: [peerURLsFlag]
    ) { invocation in
        var request = Etcdserverpb_MemberUpdateRequest()
        request.id = try memberID(invocation)
        request.peerUrls = try peerURLs(invocation)
        try await change(invocation) { .updated(request.id, try await $0.call(.memberUpdate, request)) }
    }

    private static let promote = Command(
        name: "member promote", summary: "Make a learner or a proxy a voter", arguments: "MEMBER",
        details: """
            MEMBER is a learner's id, as member list prints it; it must have caught up. Or it is the name of a proxy
            or a learner: the command then adds it as a learner if need be, waits until it has caught up, and
            promotes it.
            """,
        flags: [RoleCommands.waitTimeoutFlag]
    ) { invocation in
        var request = Etcdserverpb_MemberPromoteRequest()
        do { request.id = try memberID(invocation) } catch  where invocation.flags.arguments.count == 1 {
            return try await RoleCommands.promote(invocation, orFailWith: CommandFailure(error))
        }
        do {
            try await change(invocation) { .promoted(request.id, try await $0.call(.memberPromote, request)) }
        } catch let error as RPCError where error.code == .notFound {
            // A name such as db1 is a hexadecimal number too.
            try await RoleCommands.promote(invocation, orFailWith: CommandFailure(error))
        }
    }

    private static let list = Command(
        name: "member list", summary: "Print the cluster's members", arguments: "",
        details: """
            The simple format's columns are: id, started or unstarted, name, addresses for peers, addresses for
            clients, whether it is a learner. With --hex, JSON has the ids in hexadecimal.
            """,
        flags: []
    ) { invocation in
        let (format, connection) = try invocation.open()
        invocation.console.write(try format.bytes(try await members(connection)))
    }

    static func members(_ connection: any EtcdConnection) async throws -> Etcdserverpb_MemberListResponse {
        var request = Etcdserverpb_MemberListRequest()
        request.linearizable = true
        return try await connection.call(.memberList, request)
    }

    private static func change(
        _ invocation: Invocation, _ call: (any EtcdConnection) async throws -> MemberChangeAnswer
    ) async throws {
        let (format, connection) = try invocation.open()
        // A format that cannot show the answer must fail before anything has changed.
        _ = try format.bytes(MemberChangeAnswer.removed(0, Etcdserverpb_MemberRemoveResponse()))
        invocation.console.write(try format.bytes(try await call(connection)))
    }

    private static func memberID(_ invocation: Invocation) throws -> UInt64 {
        guard invocation.flags.arguments.count == 1 else {
            throw CommandFailure("member ID is not provided", .badArguments)
        }
        do { return try GoSyntax.uint64(invocation.argument(0), base: 16) } catch {
            throw CommandFailure("bad member ID arg (\(error.text)), expecting ID in Hex", .badArguments)
        }
    }

    private static func peerURLs(_ invocation: Invocation) throws -> [String] {
        let text = invocation.flags.string("peer-urls")
        guard !text.isEmpty else { throw CommandFailure("member peer urls not provided", .badArguments) }
        return try MemberURL.list(text).map(\.text)
    }
}
