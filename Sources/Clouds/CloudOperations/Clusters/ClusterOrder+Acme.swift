import ClusterPlanning
import IngressModel
import LaunchModel
import Operations

extension ClusterOrder {
    /// Returns the ACME service with which the cluster begins; nil if the order has no word on one.
    ///
    /// - Throws: the refusal that `megam certificates acme set` would give.
    package func acmeSettings() throws -> AcmeSettings? {
        guard agree == true || acme != nil || contact != nil || trusted != nil else { return nil }
        var choice = AcmeChoice(directory: acme ?? "letsencrypt", agree: agree == true)
        choice.contact = contact
        choice.trusted = trusted
        return try choice.checked(at: .now)
    }
}
