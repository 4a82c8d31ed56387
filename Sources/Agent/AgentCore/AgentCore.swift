// # AgentCore: the agent's decisions
//
// This module decides when a node's runs start, stop and restart, what is reported, and which directories are deleted.
// It does no I/O, reads no clock and knows no runtime, so tests drive it in virtual time from a seed.
//
// ```
//   Event ──► NodePlan ──► Effect
//               ├── InstanceMachine, one for each instance
//               │     ├── StoreKnowledge   the assignment, and whether the store has confirmed it
//               │     ├── InstanceState    idle, waiting, preparing, starting, up, stopping, clearing
//               │     └── InstanceRecord   the part that is saved for the next agent
//               ├── Volumes                the volumes on disk and in the store, their sizes and deletion
//               └── Leftovers              kept directories and the orders to delete them
// ```
//
// An instance has at most one live run, and its record is saved before the effect that depends on it. The module Agent
// produces the events and performs the effects. A `HealthJudge` travels with each checked run, so that only changes of
// health pass through the plan.
