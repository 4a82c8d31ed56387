import LaunchModel
import Refusals
import SecretRedaction

extension AssemblySpecification {
    /// The names of its bindings to organisations other than its own. Each is also the name of a secret.
    func bindings(beyond organisation: String) -> Set<String> {
        let all = components.flatMap(\.foreignBindings)
        return Set(all.filter { ($0.organisation ?? organisation) != organisation }.map(\.description))
    }
}

extension SecretRecord {
    /// Throws if the value is too short to be hidden in the logs of another organisation's provider.
    func checkAsForeignPassword(named name: String) throws(OperationError) {
        guard value.count(where: { !$0.isWhitespace }) < Offer.shortestForeignPassword else { return }
        throw OperationError(
            .invalid,
            "the secret \(name) is the password of a binding to another organisation, and needs at least "
                + "\(Offer.shortestForeignPassword) characters; `openssl rand -hex 16` makes a good one",
            cause: RefusalCause(.invalid, .secret, name))
    }
}
