/// # Prometheus: the text of `/metrics`
///
/// Each program keeps its own counters, and writes them into a ``MetricsPage`` when it is asked. There is no registry,
/// so counting costs no look-up. The programs serve the page themselves.
