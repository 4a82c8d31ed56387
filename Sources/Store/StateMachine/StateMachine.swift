// The store's state machine: a multi-version map from keys to values with etcd's semantics, deterministic and without I/O of its own.
//
// ```
//   StoreCommand ──apply──▶ StoreCore ──rows, notes──▶ History (RocksDB or memory)
//                             │  index: key → newest and older revisions, newest records
//                             │  leases
//                             └─events──▶ WatchHub
//   RangeQuery ──range──▶ index, and the history for what is not cached
// ```
//
// Every member applies the same commands in the same order and comes to the same state: nothing here reads a clock or a
// source of randomness, or depends on the order of a `Dictionary` or `Set`. The writes of `apply` collect in the
// history's batch; its owner commits it together with the applied index. A thrown error is the disk's (or a damaged
// record) and fatal for the member; what a client did wrong is an outcome.
//
// One thread owns a store. Others read through a `StoreView`.
//
// The folders follow the diagram: `Commands`, `Index`, `History`, `Leases`, `Ranges` and `Watches`. `Maintenance` has compaction, alarms
// and hashes, and `Auth` has users, roles and the function that decides who may do what. They are one module, because every request passes several of them and the compiler optimises within a module best.
