import AgentCore
import Containers
import LaunchModel
import LocalNode
import Waiting

/// Knows the ports of the node's runs, and where the container engine leads them. It asks about each container once.
struct RunSurvey: Equatable, Sendable {
    struct Run: Equatable, Sendable {
        var token: Int64
        var isOnBridge: Bool
        /// The ports at the node's address.
        var ports: Set<NetworkPort> = []
        /// All three are set while its container runs.
        var container: String?
        var address: IPAddress?
        var mappings: Set<HostFacts.Mapping> = []

        /// - Parameter numbers: by name. An exposed port is named by its description.
        init(_ component: ComponentSpecification, token: Int64, numbers: [String: Int]) {
            self.token = token
            isOnBridge = component.container?.network == .bridge
            let declared = component.ports ?? []
            let named = declared.compactMap { port in port.number.map { (port.name, $0) } }
            for (name, number) in named + numbers.map({ ($0, $1) }) where (1...65_535).contains(number) {
                let isUDP = declared.first { $0.name == name }?.isUDP ?? NetworkPort(name)?.isUDP ?? false
                ports.insert(NetworkPort(number, isUDP: isUDP))
            }
        }
    }

    private(set) var runs: [InstanceID: Run] = [:]

    /// Brings it up to date.
    ///
    /// - Parameters:
    ///   - admitted: the runs that have been prepared since the last call.
    ///   - isThorough: also checks that the known containers still run.
    mutating func refresh(
        _ context: NodeContext, admitted: [InstanceID: Run], engine: ContainerEngine?, isThorough: Bool
    ) async {
        let open = context.openRuns
        runs = runs.filter { open[$0.key] == $0.value.token }.merging(admitted) { $1 }
        for (instance, token) in open where runs[instance] == nil {
            guard let record = context.data.record(at: context.data.state(of: instance)),
                let assignment = record.assignment
            else { continue }
            runs[instance] = Run(assignment.component, token: token, numbers: record.ports ?? [:])
        }
        var engine = engine
        for (instance, known) in runs where known.isOnBridge && (isThorough || known.container == nil) {
            let id = context.data.runs(of: instance).last.flatMap {
                ContainerRuntime.container(of: $0, in: context.data)
            }
            guard id != known.container else { continue }
            var run = known
            (run.container, run.address, run.mappings) = (nil, nil, [])
            if let id, let asked = engine {
                let state = try? await within(.seconds(2)) { try await asked.state(of: id) }
                // An engine that hangs must not hold up the rules for long.
                if state == nil { engine = nil }
                if let found = state ?? nil, found.running { run.note(found, of: id) }
            }
            runs[instance] = run
        }
    }
}

extension RunSurvey.Run {
    fileprivate mutating func note(_ state: ContainerState, of id: String) {
        container = id
        guard let own = state.address.flatMap({ IPAddress($0) }) else { return }
        address = own
        for binding in state.bindings ?? [] {
            let host = IPAddress(binding.host)
            guard host != nil || binding.host.isEmpty else { continue }
            let port = NetworkPort(binding.port, isUDP: binding.inside.isUDP)
            mappings.insert(
                .init(port: port, host: host?.bits == 0 ? nil : host, container: own, inside: binding.inside.number))
        }
    }
}
