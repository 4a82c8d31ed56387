import EtcdClient
import Logging

/// Explains why an agent with `--agent-endpoints` gets nowhere in a secure cluster. Its own errors would only speak of
/// closed connections or of certificates.
enum LoneAgentCheck {
    static let advice =
        "a secure cluster admits no agent with --agent-endpoints; in its place, give --join the URL of `gulpctl join-url worker`"

    /// Returns when the store has served this agent once, or has turned out to be secure.
    static func run(_ configuration: MemberConfiguration, logger: Logger) async {
        guard let urls = configuration.agent?.endpoints, let access = try? configuration.clientAccess() else { return }
        let clients = OwnClients(
            access, dialsOnlyTLS: false, logger: Logger(label: "") { _ in SwiftLogNoOpLogHandler() })
        let secured = urls.map { $0.contains("://") ? $0 : "https://\($0)" }.endpoints(onlyTLS: true)
        var pause = Duration.seconds(1)
        while (try? await Task.sleep(for: pause)) != nil {
            pause = .seconds(30)
            let members = try? await clients.withClient(of: urls) {
                try await $0.members(isLinearizable: false, timeout: .seconds(3))
            }
            if members != nil { return }
            guard (try? await AuthorityCalls.atAny(of: secured) { _ in true }) == true else { continue }
            return logger.error("\(advice)")
        }
    }
}
