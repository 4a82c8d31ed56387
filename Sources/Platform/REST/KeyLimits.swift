/// The part of its person's rights to which a key is limited.
public struct KeyLimits: Codable, Hashable, Sendable {
    /// Something that a limited key may do to an assembly. Each includes ``read``, which a change needs to wait for its end.
    public enum Verb: String, Codable, Sendable, CaseIterable {
        case read, logs, launch, update, scale, restart, rollback, start, stop, destroy, exec, secrets, backup
        /// Reads the platform's metrics, if the key is an admin's.
        case metrics
    }

    /// nil for all assemblies of the person.
    public var assemblies: [String]?
    /// nil for all verbs.
    public var verbs: [Verb]?

    public init(assemblies: [String]?, verbs: [Verb]?) {
        self.assemblies = assemblies
        self.verbs = verbs
    }
}

extension Caller {
    /// Whether the caller's key, if it is limited, is for this assembly.
    public func mayName(_ assembly: String) -> Bool { limits?.assemblies?.contains(assembly) ?? true }

    /// Throws a 403 unless the caller ``mayName(_:)``.
    public func requireAssembly(_ name: String) throws {
        guard !mayName(name) else { return }
        let names = (limits?.assemblies ?? []).joined(separator: ", ")
        throw Problem.forbidden("this key is limited to \(names); make one for this assembly with megam keys add")
    }

    /// Throws a 403 unless the caller has no limits, or one of a route's verbs. A route without any is closed to such keys.
    func require(oneOf needed: [KeyLimits.Verb]) throws {
        guard let limits else { return }
        guard let first = needed.first else {
            throw Problem.forbidden("a limited key cannot do this; log in as a person")
        }
        guard let verbs = limits.verbs, first != .read, !needed.contains(where: verbs.contains) else { return }
        throw Problem.forbidden("this key lacks the verb \(first.rawValue); make one that has it with megam keys add")
    }
}
