import LaunchModel

/// The key whose packages a cluster takes. The cluster learns it from its first signed packages, or from an admin.
package struct ReleaseKey: Record {
    /// Its key in the store.
    package static let key = KeyKind.releaseKey.key()

    package var fingerprint: String

    package init(fingerprint: String) { self.fingerprint = fingerprint }
}
