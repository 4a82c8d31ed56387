/// The organisations whose assemblies somebody sees. People with the same scope share their answers.
public enum Scope: Hashable, Sendable, CustomStringConvertible {
    case everything
    case organisations(Set<String>)

    /// - Parameter organisation: nil for something whose owner is not known, which only admins see.
    public func includes(_ organisation: String?) -> Bool {
        guard case .organisations(let names) = self else { return true }
        return organisation.map(names.contains) ?? false
    }

    public var description: String { if case .organisations(let names) = self { "\(names.sorted())" } else { "*" } }
}
