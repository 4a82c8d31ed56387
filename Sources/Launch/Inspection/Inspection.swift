/// # Inspection: the operations that need more than the platform's records
///
/// ```
///                               ┌─ Logs/      lines from the agents, merged by time and followed
///   megam, megam-gateway ──▶ ───┼─ Policies/  feedback from the agents; policies, and their replay on it
///                               └─ the components' queues and ports, and the progress of a change
/// ```
///
/// It extends `LaunchStore` and keeps the promises of Operations: it prints nothing, results are `Codable` in the shape
/// of `megam -o json`, and a call throws `OperationError`, or `EtcdError` if a read fails.
enum Inspection {}
