import LaunchModel

/// The effect that a rollback would have on an assembly's specification.
public struct RollbackPlan: Codable, Sendable {
    /// The current revision.
    public var revision: Int
    /// The revision to restore; nil if none was named and a plain rollback has no target.
    public var restores: Int?
    /// The differences from the current revision to that one.
    public var changes: [FieldChange] = []
    public var warnings: [String] = []
}

extension History {
    /// Compares the current revision with an earlier one.
    ///
    /// - Parameter number: nil for the target of a plain rollback.
    public func previewRollback(to number: Int?) throws(OperationError) -> RollbackPlan {
        guard let target = number ?? rollbackTarget else { return RollbackPlan(revision: current.revisionNumber) }
        guard let earlier = revisions[target]?.value else {
            throw OperationError(
                .notFound, "\(current.name) has no revision \(target); megam history \(current.name) lists them",
                cause: .init(.notFound, .revision, "\(target)"))
        }
        let failure = status(of: target) == .failed ? ["revision \(target) has failed before"] : []
        return RollbackPlan(
            revision: current.revisionNumber, restores: target, changes: FieldChange.between(current, earlier),
            warnings: failure + earlier.rollbackWarnings(replacing: current) + earlier.settingsTakenBack(from: current))
    }
}
