// # IngressPlanning: the decisions about a cluster's public side
//
// `CertificatePlanning` decides which certificate each host name gets. `EntrancePlanning` decides which door holds the public
// address, and which ports the firewall opens. Neither does I/O: `CertificateManager` and `PoolManager` act on their plans.
