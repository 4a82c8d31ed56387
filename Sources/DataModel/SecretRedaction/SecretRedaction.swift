// # SecretRedaction: finds the secret inputs, and removes their values from texts
//
//   declaration in the file ──┐
//                             ├─ SecretInputs ──▶ secret values ──▶ SecretFilter ──▶ text with "(secret)"
//   otherwise SecretNames ────┘
//
// Inputs are substituted before an assembly is stored, so a secret is found by its value. Hiding applies to answers and
// logs. It never changes a specification or what runs.
//
// The gateway and the analytics redact with a `SecretFilter`. The engine and the agents use `LogSecrets` for their logs.
