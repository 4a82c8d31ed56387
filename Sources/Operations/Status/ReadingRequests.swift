import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import Trust

extension LaunchStore {
    /// Asks all ingress nodes for the latest requests to an assembly's routes.
    ///
    /// - Parameter count: the most requests in the answer.
    public func requestLog(of name: String, count: Int) async throws -> RequestLog {
        let (assembly, inventory) = try await read(name, with: Inventory.ingressRanges)
        guard assembly.specification.routes.contains(where: { $0.isLogged == true }) else {
            var log = RequestLog(requests: [])
            log.warnings = ["no route of \(name) keeps a log; give one `log: true`, or add it with --log"]
            return log
        }
        let query = RequestLog.Query(assembly: name, launch: assembly.launch)
        let ingressNodes = inventory.nodes.values.map(\.value).filter(\.isDoor)
        let logs = await withTaskGroup(of: RequestLog.self) { group in
            for ingress in ingressNodes {
                let isUp = inventory.doors[ingress.name] != nil
                group.addTask { isUp ? await ask(ingress, query) : Self.gap(at: ingress, "it is down") }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        var log = RequestLog(requests: logs.flatMap(\.requests).sorted { $0.time < $1.time }.suffix(max(0, count)))
        let warnings = logs.flatMap { $0.warnings ?? [] }.sorted()
        log.warnings = warnings.isEmpty ? nil : warnings
        return log
    }

    private func ask(_ ingress: NodeRecord, _ query: RequestLog.Query) async -> RequestLog {
        do {
            let endpoint = try EtcdEndpoint(ingress.agentAddress)
            let agent = try await client.connect(toAgentOf: ingress.name, at: endpoint, timeout: .seconds(3))
            defer { Task { await agent.close() } }
            let json = try await agent.unary(path: RequestLog.method, message: query.json, timeout: .seconds(10))
            var requests = Array(try RequestLog(json: json).requests.suffix(RequestLog.capacity))
            for index in requests.indices { requests[index].door = ingress.name }
            return RequestLog(requests: requests)
        } catch {
            return Self.gap(at: ingress, (error as? RPCError)?.message ?? "\(error)")
        }
    }

    private static func gap(at ingress: NodeRecord, _ reason: String) -> RequestLog {
        var log = RequestLog(requests: [])
        log.warnings = ["the requests of the ingress node on \(ingress.name) are missing: \(reason)"]
        return log
    }
}
