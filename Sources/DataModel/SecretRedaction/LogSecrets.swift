import LaunchModel
import Logging
import Synchronization

/// The secrets that a program keeps out of its own log.
///
/// It remembers the secrets of destroyed assemblies too, because their last lines are logged after their records are gone.
public final class LogSecrets: Sendable {
    private struct Entry {
        var values: [String] = []
        var lastAddition = 0
        /// Made when a line needs it.
        var filter: SecretFilter?
    }

    private struct State {
        var assemblies: [String: Entry] = [:]
        var additions = 0
    }

    /// Beyond these limits the oldest secrets are forgotten.
    static let mostAssemblies = 10_000
    static let mostValuesPerAssembly = 4_000

    private let state = Mutex(State())

    public init() {}

    /// Adds secrets to those of an assembly.
    public func add(_ values: some Sequence<String>, of assembly: String) {
        let added = Set(values)
        guard !added.isEmpty else { return }
        state.withLock { state in
            let older = state.assemblies[assembly]?.values.filter { !added.contains($0) } ?? []
            state.additions += 1
            state.assemblies[assembly] = Entry(
                values: older.suffix(Self.mostValuesPerAssembly) + added, lastAddition: state.additions)
            guard state.assemblies.count > Self.mostAssemblies else { return }
            let oldest = state.assemblies.min { $0.value.lastAddition < $1.value.lastAddition }
            if let oldest { state.assemblies[oldest.key] = nil }
        }
    }

    /// Adds the secrets of a stored specification or revision. Other keys are ignored.
    public func add(key: [UInt8], value: [UInt8]) {
        struct Inputs: Record {
            var inputs: [String: String]
            var declaredSecrets: [String: Bool]?
        }
        guard key.starts(with: Keys.assemblies.utf8) else { return }
        switch StoreKey(key: key) {
        case .specification(let name), .revision(let name, _):
            guard let stored = try? Inputs(json: value) else { return }
            add(SecretInputs.values(among: stored.inputs, declared: stored.declaredSecrets), of: name)
        default: return
        }
    }

    /// Adds the secrets that an assignment lists.
    public func add(_ assignment: Assignment) { add(assignment.secretValues ?? [], of: assignment.instance.assembly) }

    /// Redacts a text about an assembly.
    public func hide(_ text: String, of assembly: String) -> String {
        let filter: SecretFilter? = state.withLock { state in
            guard let entry = state.assemblies[assembly] else { return nil }
            let filter = entry.filter ?? SecretFilter(Set(entry.values))
            state.assemblies[assembly]?.filter = filter
            return filter
        }
        return filter?.hide(text) ?? text
    }

    /// Returns a logger that redacts the metadata of every line that names an `instance`.
    public func redacting(_ logger: Logger) -> Logger {
        Logger(label: logger.label) { _ in RedactingHandler(inner: logger.handler, secrets: self) }
    }
}

private struct RedactingHandler: LogHandler {
    var inner: any LogHandler
    let secrets: LogSecrets

    var logLevel: Logger.Level {
        get { inner.logLevel }
        set { inner.logLevel = newValue }
    }

    var metadata: Logger.Metadata {
        get { inner.metadata }
        set { inner.metadata = newValue }
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { inner[metadataKey: key] }
        set { inner[metadataKey: key] = newValue }
    }

    func log(event: LogEvent) {
        var event = event
        if let metadata = event.metadata, let instance = metadata["instance"] {
            let assembly = String(instance.description.prefix { $0 != "." })
            for (key, value) in metadata where key != "instance" {
                event.metadata?[key] = .string(secrets.hide(value.description, of: assembly))
            }
        }
        inner.log(event: event)
    }
}
