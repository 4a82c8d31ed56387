/// # HealthExport: the newest samples, for Prometheus and Ganglia
///
/// ```
///   [NodeHealth] ──▶ MetricsPage ◀── Prometheus
///        └──▶ [GangliaHost] ──▶ packets ──▶ GmondPush ──▶ gmond
///                   └─────────▶ XML ──▶ GangliaPort ◀── gmetad
/// ```
///
/// The encoders are pure; only ``GmondPush`` and ``GangliaPort`` do I/O, and neither reads from its peers. A silent node has
/// no figures, so that no graph goes on with old ones.
