import AssemblyFile
import EtcdClient
import LaunchModel

extension LaunchStore {
    /// Orders the deletion of volumes and kept directories. One wrong name, or one volume in use, and nothing is deleted.
    ///
    /// - Parameter node: needed where several nodes have something of the same name.
    /// - Parameter isVisible: whether the caller may know of a row. The others are neither deleted nor suggested.
    public func deleteData(
        _ names: [String], on node: String? = nil, among isVisible: (NodeData) -> Bool = { _ in true }
    ) async throws -> [NodeData] {
        let inventory = try await inventory(Inventory.dataRanges + [.prefix(Keys.nodes)])
        let rows = inventory.data.filter(isVisible)
        var seen: Set<String> = []
        let found = try names.filter { seen.insert($0).inserted }.map { try Self.find($0, on: node, among: rows) }
        var ordered: [NodeData] = []
        for var row in found {
            guard try await client.change(order(deleting: row, inventory), mayRepeat: true).succeeded else {
                let done = ordered.isEmpty ? "" : "; the \(ordered.count) before it are being deleted"
                throw OperationError(
                    .refused, "\(row.directory) on \(row.node) is gone or was taken into use meanwhile\(done)",
                    cause: .init(.conflict, .volume, row.directory))
            }
            row.state = .deleting
            ordered.append(row)
        }
        return ordered
    }

    private func order(deleting row: NodeData, _ inventory: Inventory) throws(OperationError) -> Transaction {
        let subject = try Self.subject(row.directory)
        let put = Transaction().then(.put(Keys.deletion(row.node, subject), Deletion(since: .now, by: caller).json))
        guard case .volume(let id) = subject else { return put.and([.exists(Keys.kept(row.node) + row.directory)]) }
        let assignment = inventory.assignments[Slot(instance: row.instance, node: row.node)]
        let order = put.and([
            .modRevision(.key(Keys.assignment(row.node, row.instance)), .equal, assignment?.modRevision ?? 0)
        ])
        // No agent will remove the record of a forgotten node. The order stays in case the node returns.
        return inventory.nodes[row.node] == nil ? order.then(.delete(.key(Keys.volume(row.node, id)))) : order
    }

    private static func subject(_ name: String) throws(OperationError) -> Deletion.Subject {
        if let id = VolumeRecord.ID(name) { return .volume(id) }
        if let id = KeptDirectory.ID(name) { return .directory(id) }
        throw OperationError(
            .invalid, "\"\(name)\" is no directory such as hello.web.0@123 or hello.db.0:data; megam volumes lists them"
        )
    }

    private static func find(_ name: String, on node: String?, among rows: [NodeData]) throws(OperationError)
        -> NodeData
    {
        _ = try subject(name)
        let places = rows.filter { $0.directory == name && (node == nil || node == $0.node) }
        guard let place = places.first else {
            let near = Spelling.nearest(to: name, among: rows.map(\.directory).filter { $0 != name })
            let missing = node.map { "no directory \(name) is kept on \($0)" } ?? "no node keeps \(name)"
            throw OperationError(
                .notFound, "\(missing); \(near.map { "did you mean \($0)?" } ?? "megam volumes lists them")",
                cause: .init(.notFound, .volume, name, suggestion: near))
        }
        guard places.count == 1 else {
            let nodes = places.map(\.node).joined(separator: " and ")
            throw OperationError(
                .invalid, "\(nodes) keep a \(place.kind) \(name); say which by --node",
                cause: .init(.ambiguous, .volume, name))
        }
        guard place.state != .inUse else {
            throw OperationError(
                .refused,
                "\(name) is in use on \(place.node); first move or remove \(place.instance), or destroy \(place.instance.assembly)",
                cause: .init(.inUse, .volume, name))
        }
        return place
    }
}
