import ClusterPlanning
import MachineBoot

extension ClusterCommandContext {
    /// Checks the signature of an order's packages, and returns the order with the key that the builder must insist on.
    ///
    /// - Parameter wish: from the flags of this command. The order may be that of an earlier one.
    func trusting(_ given: ClusterOrder, as wish: PackageTrust) async throws -> ClusterOrder {
        var order = given
        let place = order.packages ?? MachineBoot.standardFolder
        // The builder reads the place again, and explains why it cannot.
        let offer = try? await PackageOffer.read(at: place, environment: environment)
        let key = try PinnedKey(environment, console).check(offer, at: place, wish: wish, clusterKey: order.releaseKey)
        if key == nil, offer?.files.isEmpty == false { tell("note: \(wish.notice)") }
        order.releaseKey = key ?? order.releaseKey
        order.allowUntrusted = wish.allowsUntrusted ? true : nil
        return order
    }
}

extension ClusterOrder {
    /// The trust that `--release-key` and `--allow-untrusted` ask for. Use it only on the order that the present command has
    /// made from its flags, and not on a saved order.
    var wishedTrust: PackageTrust { PackageTrust(key: releaseKey, allowsUntrusted: allowUntrusted == true) }
}
