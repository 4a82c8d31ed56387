/// # Operations: everything that a person can ask of a cluster
///
/// `megam`, the gateway and the engine call it through ``LaunchStore``. Each subject has a folder:
///
/// - `Assemblies/` stops, starts, scales, rolls back and destroys assemblies.
/// - `Releases/` checks and builds a file, and writes its revision. `Images/` pins the images.
/// - `Status/` lists assemblies, their history, requests and queues.
/// - `Explanations/` answers `megam plan` and `megam why`.
/// - `Logs/`, `Exec/` and `Git/` call the agents for logs, commands and repositories.
/// - `Nodes/` lists, drains and retires nodes, and moves instances.
/// - `Routes/` manages routes, the domain and certificates. `Network/` changes and tests the network.
/// - `Volumes/` backs up, restores, exports and imports volumes, and orders drills.
/// - `Incidents/`, `Organisations/`, `Policies/` and `Secrets/` read and change those records.
///
/// `AssemblySources/` and `Deployments/` are modules of their own, which build on this one.
///
/// The module prints nothing, so that a command line and a server can share it. Results are `Codable`, and their shape
/// is that of `megam -o json`. A call throws ``OperationError``, or `EtcdError` if a read fails.
///
/// A change reads, decides, and writes one transaction that compares what it read; if somebody else was faster, it
/// decides again. The transaction holds the `Request` for the engine, whose random id makes it safe to send twice.
enum Operations {}
