/// gulpd as a process: it reads the settings, handles signals, reports to systemd and chooses the exit code.
/// ``MemberProgram`` is the entry point. `StoreRoles` decides whether the process is a `Member` or a `ProxyServer`.

@_exported import EtcdServer
