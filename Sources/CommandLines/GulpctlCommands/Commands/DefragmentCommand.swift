import EtcdAPI

/// `gulpctl defrag`.
enum DefragmentCommand {
    static let command = Command(
        name: "defrag", summary: "Have each endpoint free the disk space that it no longer needs", arguments: "",
        details: "One endpoint after the other. A gulpd serves meanwhile; an etcd stops until it is done.",
        flags: EndpointCommands.flags + [
            .string("data-dir", "", "accepted for etcdctl's sake; refused: a gulpd needs no stop for this").path
        ],
        run: run)

    private static func run(_ invocation: Invocation) async throws {
        guard invocation.flags.string("data-dir").isEmpty else {
            throw CommandFailure(
                "gulpd is defragmented while it runs; start the member, and leave --data-dir out",
                .badFeature)
        }
        let (_, connection) = try invocation.open()
        var hasFailed = false
        for endpoint in try await EndpointCommands.endpoints(invocation, connection) {
            let member = "etcd member[\(endpoint.text)]"
            do {
                _ = try await connection.call(
                    .defragment, Etcdserverpb_DefragmentRequest(), mayRepeat: false, at: endpoint.address)
                invocation.console.write("Finished defragmenting \(member)\n")
            } catch {
                hasFailed = true
                invocation.console.writeError("Failed to defragment \(member) (\(CommandFailure(error).text))\n")
            }
        }
        if hasFailed { throw SilentFailure() }
    }
}
