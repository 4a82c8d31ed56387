/// The counters and histograms of a member. `MemberRuntime` and `EtcdServer` update them from any thread, and `EtcdServer`
/// prints them at `/metrics` under etcd's names.
@_exported import Prometheus
