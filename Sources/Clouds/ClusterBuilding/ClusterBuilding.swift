// # ClusterBuilding: performs the steps that create and destroy a cluster
//
// ```
//   megam clusters (a file) ──┐                     ┌─▶ Provisioner: the first machine; at the end, all machines
//                             ├─▶ ClusterBuilder ───┤
//   ClusterManager (the store)┘                     └─▶ Founder ─▶ ssh: packages, records, login links
// ```
//
// `ServerBuilder` does the same for a person's own servers, by their own SSH and without a provisioner. It keeps one connection to
// each (`SharedConnections`), and sends the files of `Scripts` past the login shell (`ShellSession`).
//
// `ClusterPlanning` decides. Credentials travel on ssh's standard input, to a machine whose host key is pinned.
