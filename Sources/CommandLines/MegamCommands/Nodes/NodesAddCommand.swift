import ArgumentParser
import CloudOperations

struct NodesAddCommand: ClustersSubcommand {
    static let configuration = command(
        "add",
        "Add your own servers to a cluster that megam clusters create --ssh has made, or one that was installed anew.")

    @Argument(help: "The servers with commas between, each as [USER@]HOST[:PORT] or a host of your ~/.ssh/config.")
    var servers: String
    @Flag(help: "Make them voters, with ingress, an engine and a gateway. Voters are fully trusted.") var voter = false
    @Option(help: ArgumentHelp(ServerCreator.addressHelp)) var address: String?
    @Option(
        help: ArgumentHelp(
            "Forget this node, which is down, and give its place to the server that was installed anew. It cannot be undone.",
            valueName: "node"))
    var replace: String?
    @Option(help: "The cluster (default: this computer's only cluster of servers).") var cluster: String?
    @Option(help: "The folder or URL of the Debian packages (default: that of the creation).") var packages: String?
    @OptionGroup var trustFlags: TrustFlags
    @OptionGroup var options: ClustersCommand.Options

    func run(_ creator: any ClusterCreator, _ desk: ClusterCommandContext) async throws {
        let choice = try ServerCreator.Choice(servers, addresses: address, field: "the servers")
        guard replace == nil || choice.destinations.count == 1 else {
            throw CommandFailure(.usage, "--replace: give only the one server that takes the node's place")
        }
        let laptop = try creator.onThisComputer
        let names = try cluster.map { [$0] } ?? desk.files.list().filter { $0.servers != nil }.map(\.name)
        guard let name = names.first else {
            throw CommandFailure(
                .failed,
                "this computer has no cluster of servers; megam clusters recover fetches one. In a cloud, megam pools adds machines"
            )
        }
        guard names.count == 1 else { throw CommandFailure(.usage, "--cluster: choose among \(some(names))") }
        let added = try await ServerCreator(laptop).add(
            choice, to: name, asVoters: voter, replacing: replace, packages: packages, trust: trustFlags.trust())
        try desk.print(added.servers) { added.lines.map { printable($0) + "\n" }.joined() }
    }
}
