// # Controllers: how a loop's lasting failure reaches the incidents
//
// ```
//                                      ┌─ the engine: in memory ─────────────┐
//   ControlLoop ──▶ ControllerBoard ───┼─ an agent: in its node's record ────┼──▶ Notifier ──▶ one incident for each controller
//                                      └─ a gateway: in a key under a lease ─┘
// ```
//
// Each program has one board, and gets its loops from it. Nothing is written while all of them succeed.
// docs/contributing/decisions/development.md gives the reasons.
