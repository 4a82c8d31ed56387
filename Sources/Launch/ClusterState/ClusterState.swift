/// # ClusterState: the store as the leading engine knows it
///
/// ``ClusterView`` is the engine's copy of the keys under `/megam/`, a ``Step`` is a transaction that changes them, and
/// `StepBook` tracks the steps in flight. The module decides nothing and does no I/O.
enum ClusterState {}
