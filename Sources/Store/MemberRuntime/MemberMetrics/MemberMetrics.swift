/// The counters and histograms of a member. `MemberRuntime` and `Server` update them from any thread, and `Server`
/// prints them at `/metrics` under etcd's names.
@_exported import Prometheus
