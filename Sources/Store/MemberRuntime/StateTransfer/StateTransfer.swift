// Brings a follower up to date when the leader's log no longer holds the entries that it lacks.
//
//       leader                                                    follower
//     StateSender ── a CatchUp for each follower
//                      1. the snapshot, paced ─────────────────▶ IncomingState, then installed
//                      2. entries from its EntrySpool, paced ──▶ Raft, as ordinary appends
//                      3. Raft goes on from the log in memory
//
// The leader cuts its log as usual during a transfer, so its memory does not depend on how long that takes. Raft sees
// the follower as waiting for a snapshot until it acknowledges an entry that the log in memory can continue.
//
// `CatchUpPlan`, `Pacer` and `ClientLoad` decide, without I/O. The form of a snapshot is the matter of `Storage`, its
// connection that of `Transport`, and its installation that of the member's stages.
