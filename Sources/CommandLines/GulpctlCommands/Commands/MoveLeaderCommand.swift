import EtcdAPI
import EtcdClient
import TextParsing

/// `gulpctl move-leader`.
enum MoveLeaderCommand {
    static let command = Command(
        name: "move-leader", summary: "Have the leader hand over to another member", arguments: "MEMBER",
        details: "MEMBER is its id, in hexadecimal, as member list prints it. The leader must be among --endpoints.",
        flags: [], run: run)

    private static func run(_ invocation: Invocation) async throws {
        guard invocation.flags.arguments.count == 1 else {
            throw CommandFailure("move-leader command needs 1 argument", .badArguments)
        }
        var request = Etcdserverpb_MoveLeaderRequest()
        do { request.targetID = try GoSyntax.uint64(invocation.argument(0), base: 16) } catch {
            throw CommandFailure(error.text, .badArguments)
        }
        let (format, connection) = try invocation.open()
        let endpoints = try Endpoint.list(invocation.options.endpoints)
        for endpoint in endpoints {
            let status = try await connection.call(
                .status, Etcdserverpb_StatusRequest(), mayRepeat: false, at: endpoint.address)
            guard status.leader == status.header.memberID else { continue }
            let response = try await connection.call(.moveLeader, request, mayRepeat: false, at: endpoint.address)
            return invocation.console.write(try format.bytes(response, from: status.leader, to: request.targetID))
        }
        let asked = endpoints.map(\.text).joined(separator: " ")
        throw CommandFailure("no leader endpoint given at [\(asked)]", .badArguments)
    }
}
