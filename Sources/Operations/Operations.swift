/// # Operations: everything that a person can ask of a cluster
///
/// ```
///                            ┌─ Reading/     list, show, history, requests, nodes, volumes
///   megam ──▶ LaunchStore ───┼─ Changing/    launch, stop, update, rollback, scale, drain, move …
///                            ├─ Explaining/  plan and why: pure functions of the store's records
///                            └─ Inspecting/  asks the agents too: logs, feedback, ports, queues
/// ```
///
/// The module prints nothing, so that a command line and a server can share it. Results are `Codable`, and their shape
/// is that of `megam -o json`. A call throws ``OperationError``, or `EtcdError` if a read fails.
///
/// A change reads, decides, and writes one transaction that compares what it read; if somebody else was faster, it
/// decides again. The transaction holds the `Request` for the engine, whose random id makes it safe to send twice.
enum Operations {}
