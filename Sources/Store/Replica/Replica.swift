/// A member's replica, without I/O: consensus and apply as two machines joined by values.
///
/// ```
///        ticks, messages, proposals, reads                 committed entries, confirmed reads
///      ───────────────► ConsensusMachine ───────────────────────────────► ApplyMachine ──► answers,
///                        (Raft)  │  ▲                                       (Store)        deliveries
///                                ▼  │ appended(term, index)                    │
///                          entries to sync                                     └─► applied(upTo:)
/// ```
///
/// - ``ConsensusMachine`` decides what is replicated: it owns the Raft node, batches reads into
///   ReadIndex rounds, holds proposals back while there is no leader, and decides when the log is cut.
/// - ``ApplyMachine`` decides what a committed entry means: it owns the store, the watches, the leases
///   and the list of members.
///
/// The folder `Health` finds members that are alive but of no use, and ``LeaseTimer`` decides which time counts for leases.
///
/// Neither machine reads a clock, opens a socket, starts a task or draws a random number: time, identities and
/// randomness are handed in.
///
/// Safety also rests on the order in which effects are performed. The folder `Order` holds that order, and both
/// `MemberRuntime` (with threads) and `StoreSimulation` (in virtual time) run it:
/// - ``EffectOrder`` decides which effects of consensus happen at once and which wait for the log.
/// - ``LogMachine`` groups appends and lists the steps before and after each sync.
/// - ``StageReceipt`` carries finished work back to consensus.
/// - ``ReadGate`` holds reads until their index is applied.
/// - ``StageRunner`` takes a lone write through all stages on one thread.
///
/// A driver must finish each step before it asks for the next, and must store the applied index with the state's data.

@_exported import Raft
@_exported import StateMachine
