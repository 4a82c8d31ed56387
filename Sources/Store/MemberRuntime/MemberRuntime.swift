/// A member without its API: the replica wired to threads, disk, clock and peers.
///
/// ```
///   client ──► event loops (GRPC, HTTP) ──proposals, reads──► consensus thread ──entries──► log thread
///     ▲              ▲                                           │      ▲                      │ one sync
///     │              │                              committed,   │      └──── appended ────────┤ a batch
///     │              │                         confirmed reads   ▼                             ▼
///     └── answers ───┴──────── batches, one per loop ─────── apply thread            messages after append
///
///   peers  ◄──────────────────────────── Transport (same event loops) ──────────────────────────►
/// ```
///
/// Work travels between the boxes in batches; no request passes an `async` hop. `Replica` decides what a command means
/// and in which order effects happen. This module decides on which thread they happen.
///
/// - `Start`: ``Bootstrap`` opens the data, and ``LocalMember`` starts and stops the threads.
/// - `Membership`: ``Enrolment`` decides who a member without data is; ``PeerRoster`` and ``PeerSurvey`` track the peers.
/// - `Port`: ``MemberPort`` takes all of the API's requests, and ``LoopOutlet`` returns the answers.
/// - `Threads`: ``Pipeline`` joins the three stages; a ``StageWorker`` decides which thread runs a stage's turn.
/// - `Drivers`: ``ConsensusDriver``, ``LogDriver`` and ``ApplyDriver`` perform the effects of one stage each.
/// - `Corruption`: ``CorruptionCheck`` decides when the members compare their data, and ``HashVerdict`` who is wrong.

@_exported import GulpdFlags
