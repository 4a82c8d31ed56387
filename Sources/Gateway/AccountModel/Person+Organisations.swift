import LaunchModel
import REST

extension Person {
    /// The organisations that the person may mean when they name none, in order. With several, they have no default.
    package var usualOrganisations: [String] {
        let operated = organisations.filter { $0.role >= .operator }
        let names = (operated.isEmpty ? organisations : operated).map(\.name)
        return admin || names.isEmpty || names.contains(Ownership.standard) ? [Ownership.standard] : names.sorted()
    }
}
