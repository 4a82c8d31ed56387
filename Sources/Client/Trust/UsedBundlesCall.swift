/// A worker asks which of its bundles a stored revision names, because it may not read the revisions itself.
package struct UsedBundlesCall: TrustCall {
    package typealias Answer = Set<String>
    package static var method: TrustMethod { .usedBundles }
    /// So many digests fit into one request.
    package static let maxDigests = 900

    package let digests: Set<String>

    package init(digests: Set<String>) { self.digests = digests }
}
