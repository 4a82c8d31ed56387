import AgentCore
import Guard
import LocalNode

extension ContainerRuntime {
    /// Returns the DNS servers that a run's container got at its start; none if the engine has chosen them. It blocks.
    package static func resolvers(of key: RunKey, in data: DataDirectory) -> [String] {
        guard let run = try? RunDirectory(adopting: data.run(key)) else { return [] }
        return (try? ContainerPlan(environment: run.specification.environment))?.nameServers ?? []
    }
}
