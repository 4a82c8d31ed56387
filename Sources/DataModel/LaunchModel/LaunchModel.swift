@_exported import LaunchRecords

/// # LaunchModel: the records that the agents, the engine and the command line exchange through the store
///
/// This module has the specification of an assembly, and the records that hold one. It exports `LaunchRecords`, which has the
/// keys, the causes and the other records.
///
/// ```
///   megam ──spec, wanted──▶ /megam/assemblies/NAME/ ◀──state, events── megamd
///                                                                        │
///   gulpd's agent ◀──assignments── /megam/agents/NODE/ ◀──assignments────┘
///        └──report──▶ /megam/reports/NODE/ ──────────────▶ megamd, megam
/// ```
///
/// Each key has one writer: users write `spec` and `wanted`, the leading engine writes `state`, `events` and the
/// assignments, and an agent writes its node's record, its presence and its reports.
///
/// The module decides nothing and does no I/O. It defines what the three programs agree on, and rejects an invalid
/// value with a sentence that names the field (``Record/init(json:)``).
enum LaunchModel {}
