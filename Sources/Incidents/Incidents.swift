// # Incidents: what is wrong now, and what a loss would cost
//
// ```
//   the engine's view ─┬─▶ Symptoms ──▶ IncidentPlanner ──▶ one Step: incidents, and their messages in the outbox
//   Surroundings ──────┘                      ▲
//                                        IncidentView
//
//   a copy of the view ──▶ LossForecaster ──▶ LossForecast of some nodes, or the Outlook for each
// ```
//
// The module does no I/O and reads no clock. `Notifier` runs it in the leading engine and sends the messages, and
// `Operations` serves people. The manual is docs/operate/incidents.md, and docs/contributing/decisions/monitoring.md gives
// the reasons.
