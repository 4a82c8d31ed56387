import TLS

extension ProxyCommand {
    /// Reads the TLS of grpc-proxy's own port.
    static func listenerSecurity(_ settings: Settings) throws(ConfigurationError) -> TransportSecurity {
        var security = TransportSecurity()
        security.keyPair = try settings.keyPair("cert-file", "key-file")
        security.isAutomatic = security.keyPair == nil && settings.isOn("auto-tls")
        security.authoritiesFile = settings.optionalText("trusted-ca-file")
        security.revocationsFile = settings.optionalText("client-crl-file")
        security.protocols = try TLSProtocols(
            minimumVersion: settings.text("tls-min-version"), maximumVersion: settings.text("tls-max-version"),
            cipherSuites: settings.text("listen-cipher-suites"), suitesFlag: "listen-cipher-suites")
        // Refuse these flags without TLS. They would have no effect, and the port would admit the clients that they are
        // meant to keep out.
        for flag in ["trusted-ca-file", "client-crl-file"] where settings.optionalText(flag) != nil {
            guard security.keyPair != nil || security.isAutomatic else {
                throw ConfigurationError("--\(flag) needs TLS; give --cert-file and --key-file, or --auto-tls")
            }
        }
        guard security.revocationsFile == nil || security.authoritiesFile != nil else {
            throw ConfigurationError(
                "--client-crl-file needs --trusted-ca-file, without which no certificate is asked for")
        }
        return security
    }

    /// Reads how grpc-proxy reaches the members. These flags have etcdctl's names.
    static func storeAccess(_ settings: Settings) -> StoreAccessSettings {
        var access = StoreAccessSettings()
        for name in ["cacert", "cert", "key", "user", "password-file"] {
            access.values[name] = settings.optionalText(name)
        }
        if settings.isOn("insecure-skip-tls-verify") { access.values["insecure-skip-tls-verify"] = "true" }
        return access
    }
}
