import LaunchModel
import Operations

/// The things that a destroy would delete, and those that it would leave.
public struct DestroyPlan: Codable, Sendable {
    public var name: String
    public var deletes: [String] = []
    public var keeps: [String] = []
    /// The assemblies that bind it; nil for none.
    public var usedBy: [String]?
    public var volumes: [NodeData]
    /// The working directories that instances have left behind, which are always deleted.
    public var directories: [NodeData]

    public init(of name: String, withVolumes: Bool, in snapshot: ClusterSnapshot) {
        self.name = name
        let clients = snapshot.inventory.clients(of: name)
        usedBy = clients.isEmpty ? nil : clients
        let data = snapshot.data.filter { $0.instance.assembly == name && $0.state != .foreign }
        volumes = data.filter { $0.kind == .volume }
        directories = data.filter { $0.kind == .directory }
        let nodes = Set(snapshot.inventory.slots(of: name).map(\.node) + directories.map(\.node)).sorted()
            .map { snapshot.inventory.presences[$0] == nil ? "\($0) (when it is back)" : $0 }
        deletes = ["its specification, revisions, policies and timeline"]
        if !nodes.isEmpty { deletes.append("its working directories and logs on \(nodes.joined(separator: ", "))") }
        let lasting =
            volumes.map { "the volume \($0.directory) on \($0.node)" }
            + ["its keys, queues and secrets under \(Keys.application(name))"]
        let isCopy = snapshot.inventory.marks[name] != nil
        if withVolumes || isCopy || snapshot.inventory.wanted[name]?.value.deletesVolumes == true {
            deletes += lasting
        } else {
            keeps = lasting
        }
    }
}
