import AssemblySources
import LaunchModel

/// The work of a deployment. It has secrets, so no route answers with it.
public struct DeploymentOrder: Record {
    /// The limits of the caller's key, which the engine cannot look up.
    public struct Rights: Record {
        public var mayLaunch: Bool
        public var mayUpdate: Bool
        /// The assemblies, as `ORGANISATION/NAME`, that the revision may newly bind or read archives of; nil for all.
        public var providers: [String]?
        /// The gateway's name for the key, by which its revocation finds this order.
        public var credentialID: String?

        public init(mayLaunch: Bool, mayUpdate: Bool, providers: [String]?) {
            self.mayLaunch = mayLaunch
            self.mayUpdate = mayUpdate
            self.providers = providers
        }
    }

    public var revision: RevisionOrder
    /// nil unless a limited key has given the order.
    public var rights: Rights?
    /// Whether it is rehearsed on a copy first; nil lets the assembly's settings decide.
    public var rehearses: Bool?
    /// The copy of a failed rehearsal stays for a while; nil for false.
    public var keepsFailedCopy: Bool?
    /// The store's revision at which a free name was found to have no other organisation's data; nil for the deployment's own.
    public var checkedAt: Int64?
    /// The warnings of a reading that no person has watched, such as that of a commit.
    public var warnings: [String]?

    public init(_ revision: RevisionOrder, rights: Rights? = nil) {
        self.revision = revision
        self.rights = rights
    }
}
