/// An organisation's permissions and quota, as an admin has set them. Without this record it has neither.
public struct OrganisationRules: Record {
    /// They count only in a secure cluster. An admin may grant them before the cluster becomes secure.
    public var permissions: Permissions
    public var quota: Quota

    public init(permissions: Permissions = Permissions(), quota: Quota = Quota()) {
        self.permissions = permissions
        self.quota = quota
    }

    /// Returns the organisation whose ``Keys/rules(of:)`` this is; nil for any other key.
    public static func organisation(ofKey key: String) -> String? {
        if case .rules(let name) = StoreKey(key) { name } else { nil }
    }
}
