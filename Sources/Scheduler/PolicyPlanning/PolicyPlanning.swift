// # PolicyPlanning: when to scale and when to heal
//
// ```
//   frames ──▶ Windows ──Load──▶ Scaler ─┐
//   the store ──▶ Situation ───▶ Healer ─┴─▶ PolicyController ──▶ the next Steering
// ```
//
// The module is pure. PolicyManager runs it in the leading engine, and ``Replay`` runs it on recorded feedback.
//
// A `PolicyController` steers one revision of one assembly. Everything that it has done is in the `Steering` that it
// returns, so it need not know whether that was written. It remembers only since when it has seen a condition. A new
// controller starts these times again, which can delay a step but never repeat one.
