extension Launches {
    /// Whether the cluster has a cloud, as far as the gateway's watch has come. It asks the store nothing.
    public var hasClouds: Bool {
        get async { await view.latest?.hasClouds == true }
    }
}
