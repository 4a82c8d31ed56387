import MemberIdentity
import TLS
import Trust

extension MemberConfiguration {
    /// The hosts for which this machine asks to be certified.
    package var certifiedHosts: [String] {
        let urls = allClientURLs + advertiseClientURLs + listenPeerURLs + initialAdvertisePeerURLs
        var hosts = urls.map { $0.scheme.isLocalSocket ? TLSClient.host(ofSocket: $0.host) : $0.host }
        if let agent = agentAddress { hosts += [agent.listen.host, agent.node, agent.service.host] }
        return Set(hosts + ["127.0.0.1", "::1", "localhost"]).subtracting(["0.0.0.0", "::"]).sorted()
    }

    /// Whether the cluster's members are dialled by TLS, whatever scheme an address was written with.
    package var dialsOnlyTLS: Bool { trust.map { $0.stage >= .encrypted } ?? (discovery.joinURL != nil) }

    /// Returns the settings of an admitted machine: its name, `https` URLs, and its files in place of the flags of TLS.
    ///
    /// The metrics URLs keep their scheme, because they serve no data and probes have no certificate.
    package func secured(by trust: MachineTrust) throws(ConfigurationError) -> MemberConfiguration {
        // Refuse the operator's own certificates only at the last stage. A cluster that is still being secured has run with
        // those flags so far, and must be able to restart with them.
        if trust.stage == .secure { try refuseOwnCredentials() }
        let machine = trust.machine
        guard !isNamed || name == machine.name else {
            throw ConfigurationError(
                "--name is \(name), but \(trust.directory.path) belongs to the machine \(machine.name); "
                    + "keep that name, or join with a new --data-dir")
        }
        var secured = trust.stage >= .encrypted ? try advertisingTLS() : self
        secured.trust = trust
        secured.name = machine.name
        secured.isNamed = true
        if !discovery.hasListOfFounders {
            secured.initialCluster = .single(name: machine.name, peerURLs: secured.initialAdvertisePeerURLs)
        }
        // The engine believes only the recorded labels of a worker.
        if machine.role == .worker { secured.agent?.labels = [:] }
        secured.agent?.labels.merge(trust.membership.labels) { _, recorded in recorded }
        secured.listenClientURLs = try listenClientURLs.overTLS()
        secured.listenClientHTTPURLs = try listenClientHTTPURLs.overTLS()
        secured.listenPeerURLs = try listenPeerURLs.overTLS()

        let files = trust.directory
        var security = TransportSecurity()
        security.keyPair = TLSKeyPair(certificateFile: files.certificateFile, keyFile: files.keyFile)
        security.authoritiesFile = files.authoritiesFile
        security.protocols = clientTLS.protocols
        secured.clientTLS = security
        secured.peerTLS = security
        if trust.stage >= .encrypted {
            secured.storeAccess.values = [
                "cacert": files.authoritiesFile, "cert": files.certificateFile, "key": files.keyFile,
            ]
        }
        return secured
    }

    /// Returns the settings with `https` in the URLs that others dial.
    package func advertisingTLS() throws(ConfigurationError) -> MemberConfiguration {
        var secured = self
        secured.advertiseClientURLs = try advertiseClientURLs.overTLS()
        secured.initialAdvertisePeerURLs = try initialAdvertisePeerURLs.overTLS()
        var founders = initialCluster.members
        for index in founders.indices { founders[index].peerURLs = try founders[index].peerURLs.overTLS() }
        do { secured.initialCluster = try InitialCluster(founders) } catch {
            throw ConfigurationError("--initial-cluster: \(error)")
        }
        return secured
    }

    /// Refuses the flags that the cluster's authority replaces. Ignoring them would let in callers whom they keep out.
    package func refuseOwnCredentials() throws(ConfigurationError) {
        var given = storeAccess.values.filter { !["", "false"].contains($0.value) }.keys.sorted().map { "store-" + $0 }
        for (side, security) in [(TransportSecurity.Side.client, clientTLS), (.peer, peerTLS)] {
            let flags = [
                (side.flag("cert-file"), security.keyPair != nil),
                (side.flag("client-cert-file"), security.clientKeyPair != nil),
                (side.flag("trusted-ca-file"), security.authoritiesFile != nil),
                (side.flag("client-cert-auth"), security.requiresClientCertificate),
                (side.flag("auto-tls"), security.isAutomatic), ("\(side)-crl-file", security.revocationsFile != nil),
                ("\(side)-cert-allowed-…", security.allowedNames != .any),
            ]
            given += flags.filter(\.1).map(\.0)
        }
        guard given.isEmpty else {
            throw ConfigurationError(
                "a machine of a secure cluster gets its certificates from the cluster; remove --"
                    + given.joined(separator: ", --") + ". `gulpctl authority rotate` installs an authority of your own"
            )
        }
    }
}

extension MemberURL {
    /// Returns the same address with `https` or `unixs`.
    package func overTLS() throws(ConfigurationError) -> MemberURL {
        guard !scheme.isSecure else { return self }
        do { return try MemberURL(scheme.rawValue + "s" + text.dropFirst(scheme.rawValue.count)) } catch {
            throw ConfigurationError("\(error)")
        }
    }
}

extension [MemberURL] {
    /// An address that is listed with both schemes counts once.
    fileprivate func overTLS() throws(ConfigurationError) -> [MemberURL] {
        var urls: [MemberURL] = []
        for url in self {
            let secured = try url.overTLS()
            if !urls.contains(secured) { urls.append(secured) }
        }
        return urls
    }
}
