import MemberIdentity

extension MemberConfiguration {
    /// Returns the configuration with the peer URLs that `--initial-cluster` lists for this member, if it joins a
    /// running cluster and advertises none of its own. etcd does not read that flag when it joins.
    public func advertisingListedPeerURLs() -> MemberConfiguration {
        guard initialClusterState == .existing,
            initialAdvertisePeerURLs == MemberConfiguration().initialAdvertisePeerURLs,
            let listed = initialCluster[name]?.peerURLs, listed.allSatisfy({ !$0.host.isEmpty })
        else { return self }
        var configuration = self
        configuration.initialAdvertisePeerURLs = listed
        return configuration
    }
}
