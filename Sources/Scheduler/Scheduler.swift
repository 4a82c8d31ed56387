// # Scheduler: decides where instances run, and how they are updated
//
// The module compares what is wanted with what the agents report, and returns the transactions that bring the two
// closer. It does no I/O and reads no clock, so a simulation runs the code that ships.
//
// ```
//   ClusterView ──changes──▶ Planner ──one assembly──▶ AssemblyPlanning ──edits──▶ StepDraft ──▶ Step
//                             ├ Agenda: which assemblies need a look
//                             ├ Liveness: lost nodes and the brake
//                             └ Ledger: the capacity on the nodes, and each organisation's usage
// ```
//
// `State/` holds the engine's copy of the keys under `/megam/` and the steps in flight, and decides nothing.
// `Assemblies/` plans one assembly's round, `Placement/` chooses the nodes, and `Steps/` packs edits into transactions.
// `Requests/` decides when a person's request has ended, and `NetworkPaths/` finds the node at fault for a broken path.
// `TrialCopies/` launches and removes the copies of drills and rehearsals.
// `DryRun/` runs the same planner in memory for `megam plan` and `megam why`.
// `AdmissionReader/`, `PolicyPlanning/` and `PoolPlanning/` are modules of their own.
//
// No list of steps is stored for an update or a drain. Each round derives the next step from the assignments and the
// reports, so a new leader resumes anywhere, and a change of mind needs no case of its own. Only waiting times are
// kept in memory. A new leader starts them again, so they may end late but never early.
