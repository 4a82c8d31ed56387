import LaunchModel
import Refusals
import SecretRedaction

extension LaunchStore {
    /// Refuses a file that would put a secret input where a secure cluster cannot seal it.
    ///
    /// - Parameter current: the launched revision. A secret that it exposes already does not block an update.
    func requireSealedSecrets(
        in next: AssemblySpecification, from source: RevisionSource, replacing current: AssemblySpecification?
    ) async throws {
        let found = SecretPlaces.exposures(in: next, file: source.written)
        guard !found.isEmpty, try await enforcedPermissions(of: nil) != nil else { return }
        let known = Set(current.map { SecretPlaces.exposures(in: $0, file: []) } ?? [])
        guard let first = found.first(where: { !known.contains($0) }) else { return }
        let hiding = SecretFilter(SecretInputs.values(of: [next]))
        let field = hiding.hide(first.field)
        throw OperationError(
            .invalid,
            "\(field): this field is stored and shown unsealed, and it has the value of the secret input \(first.input); "
                + "give that input another value, or if it is no secret, rename it or write its value into the file",
            cause: RefusalCause(.invalid, .field, field))
    }
}
