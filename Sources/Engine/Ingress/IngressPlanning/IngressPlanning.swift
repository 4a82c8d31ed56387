// # IngressPlanning: the decisions about a cluster's public side
//
// `CertificatePlanning/` decides which certificate each host name gets. `PublicAddressPlanning/` decides which ingress node
// holds the public address, and which ports the firewall opens. Neither does I/O: the engine's `CertificateManager` and
// `PublicAddressController` act on their plans.
