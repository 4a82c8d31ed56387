import TLS

/// The families of TLS and logins, for which etcd has none.
extension Metrics {
    func setSource(tls: MemberTLS) {
        let read: @Sendable () -> [SecureListenerFigures] = {
            [("client", tls.clients), ("peer", tls.peers)].compactMap { name, server in
                guard let server else { return nil }
                // Peers keep their connections for months. Without this, a renewed certificate would seem to expire.
                server.reloadFiles()
                return SecureListenerFigures(
                    name: name, certificateExpiry: server.certificateExpiry,
                    rejectedConnections: server.rejectedConnections)
            }
        }
        secureListeners.withLock { $0 = read }
    }

    func addSecurity(to page: inout MetricsPage) {
        let listeners = secureListeners.withLock { $0 }()
        page.add(
            "gulpd_tls_certificate_expiry_timestamp_seconds", .gauge,
            "The time at which a listener's certificate expires.",
            listeners.compactMap { listener in listener.certificateExpiry.map { ([("listener", listener.name)], $0) } })
        page.add(
            "gulpd_tls_rejected_connections_total", .counter, "The connections that a listener's TLS has refused.",
            listeners.map { ([("listener", $0.name)], $0.rejectedConnections) })
        page.add(
            "gulpd_logins_total", .counter, "The logins by password that this member has answered, by outcome.",
            LoginMetrics.Outcome.allCases.map { ([("outcome", $0.rawValue)], logins.total($0)) })
    }
}
