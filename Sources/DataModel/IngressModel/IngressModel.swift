// # IngressModel: the records of host names and their certificates
//
// ```
//   a launch or an update ──▶ RouteClaim ───┐
//   an admin ───────────────▶ AcmeSettings ─┼─▶ the leading engine ──▶ HostRecord, keys ──▶ a copy for each ingress node
//   an operator ────────────▶ certificate ──┘
// ```
//
// Private keys are stored apart from the records that describe them, so a listing never reads one. The manual is
// docs/reference/certificates.md.
