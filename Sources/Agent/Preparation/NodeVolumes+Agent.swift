import AgentCore
import Dispatch
import Isolation
import LaunchModel
import LocalNode
import SecretRedaction
import Waiting

extension NodeVolumes {
    /// Makes the service with the agent's own secrets, runtimes and redaction.
    convenience init(
        _ context: NodeContext, runtimes: Runtimes, commands: InstanceCommands, isolation: Isolation?,
        emit: @escaping @Sendable (Event) -> Void
    ) {
        let services = Services(
            secret: { name, assembly in
                guard let id = SecretID(assembly: assembly, name: name) else { throw AgentError(SecretID.nameRule) }
                return try await SecretReference(variable: name, source: .key, location: id.valueKey)
                    .read(for: assembly, context.client)
            },
            command: { key, words, timeout in
                try await DispatchQueue.global().result { try commands.admitHook(in: key) }
                return try await runtimes.of(key).check(key, command: words, timeout: timeout)
            },
            processes: { await runtimes.of($0).processes(of: $0) },
            hide: { text, instance, secrets in
                let short = Redaction(secrets).hiding(text, limitBytes: 4_000)
                return Redaction(of: instance, in: context.data).hiding(short, limitBytes: 600)
            },
            report: { emit(.volumeOpened($0, $1)) })
        self.init(context, services: services, isolation: isolation)
    }
}
