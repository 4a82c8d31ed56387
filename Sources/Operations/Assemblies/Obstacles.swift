import LaunchModel

extension LaunchStore {
    /// Returns the reasons for which the cluster cannot take a new revision, apart from the organisation's rules.
    ///
    /// A launch and a plan both go by this list, so that the plan foresees the launch's answer.
    ///
    /// - Parameter current: nil for a launch.
    func obstacles(
        to next: AssemblySpecification, organisation: String?, replacing current: Assembly?, isPreview: Bool = false
    ) async throws
        -> [OperationError]
    {
        var found: [OperationError] = []
        do {
            try next.requireSound()
            if !isPreview { try OperationError.refuseCopy(next.name) }
            if current == nil {
                try await requireFreeName(next.name)
                _ = try await requireOwnSecrets(of: next.name, organisation: organisation)
            }
        } catch let error as OperationError {
            found.append(error)
        }
        if let complaint = try await bucketComplaint(about: next) { found.append(OperationError(.refused, complaint)) }
        return found
    }
}
