// # LaunchRoutes: everything that `megam` does, as REST
//
// ```
//   route ──▶ Grant (organisation, role) ──┬─ reads ───▶ LiveView, agents ─┬─▶ Redaction ──▶ answer
//                                          └─ changes ─▶ Operations ───────┘
// ```
//
// A route reaches an assembly only through a `Grant`. An assembly of another organisation looks like one that does not
// exist, except that its name cannot be launched.
