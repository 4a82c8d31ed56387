// # Deployments: a launch or an update as a stored record that the cluster carries out
//
//   megam deploy ─┐   the agents: bundles           the leading engine
//   megam env ────┼─▶ the store:  Deployment ─────▶ read ─▶ build ─▶ rollout ─▶ check
//   the web UI ───┘               DeploymentOrder     │
//         ▲                       DeploymentLogPiece ◀┘
//         └───────────────────────────┘
//
// A caller sends the files, writes the record with its order in one transaction, and may then leave. The deployments of
// one assembly run in the order of their numbers. The record and the log have no secrets. The order has some, and is
// deleted as soon as it has become a revision.
//
// `Records/` has the stored types, and `Submissions/` the callers' part. `Planning/` chooses steps, cuts logs and picks old
// records without I/O, for the engine's `DeploymentDriver`.
// `Git/` turns the commits of a repository into deployments, and reports their outcomes to its forge.
// `Activity/` picks what people are shown beside an application: its notable deployment and its previews.
// `Previews/` deploys to trial copies.
//
// docs/contributing/decisions/updates.md has the reasons.
