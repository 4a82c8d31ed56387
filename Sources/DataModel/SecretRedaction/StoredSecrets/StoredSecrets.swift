// # StoredSecrets: the keys and records of `megam secrets`
//
//   /app/ASSEMBLY/secrets/NAME                  the bare value, which an agent reads at each start of a run
//   /megam/secrets/ASSEMBLY/NAME                SecretRecord: the owner, and a copy of the value for hiding it
//   /megam/assemblies/ASSEMBLY/former-secrets   FormerSecrets: replaced values, which runs and logs may still hold
//
// A secret belongs to an assembly's name and to one organisation. It may be set before the first launch, and it stays
// after a destroy, as a volume does. These types do no I/O: Operations writes the keys, the agent reads the value, and the
// gateway and the analytics hide it. docs/contributing/decisions/secrets.md has the reasons.
