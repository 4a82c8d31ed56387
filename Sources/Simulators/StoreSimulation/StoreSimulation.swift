// Whole clusters of the real `Replica` in virtual time, every accident of which follows from one seed.
//
// ```
//   clients ──► MemberLife ──parcels──► SimulatedNetwork ──► MemberLife ...
//                │  consensus, log and apply threads of the real machines,
//                │  interleaved by the Agenda
//                ▼
//           SimulatedDisk (survives a crash, less what was not synced)
//
//   everything that happens ──► Oracle (invariants), Census (how often), trace digest
//   all that clients saw    ──► ClientHistory (an independent model of the store)
// ```
//
// `MemberLife` plays the edges that `MemberRuntime` plays in production: three threads joined by mailboxes, a log whose
// writes are synced in groups, a state that is flushed now and then, a transport. `SimulatedOperator` changes the members,
// replaces those whose disks are damaged and makes space. `Swarm` draws from the seed which faults a run knows and how hard they
// strike, so that different seeds search different corners; `FaultSchedule` holds them, and can be thinned out. `Oracle` sees every
// entry a member applies and every answer a client gets, and says what must never be. `Workload` makes up what the clients ask for;
// `ClientHistory` keeps what they were answered, to be judged at the end. With logins, `AccessDraws` adds auth commands and
// callers, and every verdict of a member is compared with that of `AccessModel`.
//
// When the faults are over, the cluster must come to rest (`SimulatedCluster+Rest`): with everything healed, or first with no
// more than a quorum. The healed cluster must then outlast a sick member (`SimulatedCluster+Sickness`).
//
// A run depends on its options alone: no clock, no address, no order of a `Set` or `Dictionary` enters it. The trace
// digest covers every message, write, applied entry and answer; equal options give equal digests.
