// # APIHandlers: the REST API's handlers for everything that `megam` does
//
// ```
//   route ──▶ Grant (organisation, role) ──┬─ reads ───▶ LiveView, agents ─┬─▶ Redaction ──▶ answer
//                                          └─ changes ─▶ Operations ───────┘
// ```
//
// A route reaches an assembly only through a `Grant`. An assembly of another organisation looks like one that does not
// exist, except that its name cannot be launched.
