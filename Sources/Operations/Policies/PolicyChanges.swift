import AssemblyFile
import LaunchModel

extension LaunchStore {
    /// Adds the policies of a file, or replaces those of the same names.
    ///
    /// - Throws: also `AssemblyFileError`, which names `file`.
    public func setPolicies(of name: String, _ bytes: [UInt8], file: String) async throws -> Revised {
        try await setPolicies(of: name, bytes, file: file) { _ in }
    }

    /// - Parameter checkNames: gets the names of the file's policies, and refuses the change by throwing.
    public func setPolicies(of name: String, _ bytes: [UInt8], file: String, checkNames: ([String]) throws -> Void)
        async throws -> Revised
    {
        var warnings: [SettingWarning] = []
        var revised = try await revise(name, cause: .policy) { specification in
            let names = try AssemblyFile.readPolicies(bytes, file: file, into: &specification)
            try checkNames(names)
            warnings = specification.policyWarnings(only: names)
        }
        revised.warnings += warnings.map(\.description)
        return revised
    }

    /// Removes policies in one revision. If one name is wrong, none is removed.
    public func removePolicies(of name: String, _ policies: [String]) async throws -> Revised {
        try await revise(name, cause: .policy) { specification in
            let removed = try policies.map(specification.policy)
            specification.policies?.removeAll(where: removed.contains)
            if specification.policies?.isEmpty == true { specification.policies = nil }
        }
    }
}

extension AssemblySpecification {
    /// Returns the policy, or throws an error that lists the others.
    public func policy(named wanted: String) throws -> Policy {
        if let policy = policies?.first(where: { $0.name == wanted }) { return policy }
        let known = policies?.map(\.name).joined(separator: ", ") ?? "none"
        throw OperationError(
            .notFound, "\(name) has no policy \"\(wanted)\"; it has \(known)", cause: .init(.notFound, .policy, wanted))
    }
}
