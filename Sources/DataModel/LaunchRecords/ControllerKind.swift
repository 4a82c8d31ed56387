/// A loop of the platform that works in the background. An incident opens when one keeps failing.
package enum ControllerKind: String, Codable, Sendable, CaseIterable {
    // The leading engine's
    case placement, policies, rollout, pools, clusters, certificates, incidents, subnets, deployments, trials, git
    case volumeMoves = "volume-moves"
    case routePasswords = "route-passwords"
    case publicAddress = "public-address"
    // An agent's
    case maintenance, names, credentials, queues, bundles, images, containers, firewall
    case offsiteBackups = "offsite-backups"
    case storeUploads = "store-uploads"
    case doorStatus = "door-status"
    case metadataFilter = "metadata-filter"
    case trialWalls = "trial-walls"
    // A gateway's
    case accounts, sealing, audit, checkpoints
    case sshKeys = "ssh-keys"
    case gatewayRecord = "gateway-record"
    case gatewayHosts = "gateway-hosts"
    case gatewayCertificate = "gateway-certificate"
    case other

    package enum Program: String, Sendable {
        case engine = "megamd"
        case agent = "gulpd"
        case gateway = "megam-gateway"
    }

    /// A later release may add controllers.
    package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }

    /// The program that runs it; nil if this release does not know it.
    package var program: Program? {
        switch self {
        case .placement, .policies, .rollout, .pools, .clusters, .certificates, .incidents, .volumeMoves,
            .routePasswords, .publicAddress, .subnets, .deployments, .trials, .git:
            .engine
        case .maintenance, .names, .credentials, .queues, .bundles, .images, .containers, .offsiteBackups,
            .storeUploads, .doorStatus, .metadataFilter, .firewall, .trialWalls:
            .agent
        case .accounts, .sealing, .audit, .checkpoints, .sshKeys, .gatewayRecord, .gatewayHosts, .gatewayCertificate:
            .gateway
        case .other: nil
        }
    }

    /// Completes "cannot", in the log and in an incident.
    package var task: String {
        switch self {
        case .placement: "store its plans for assemblies"
        case .policies: "store the decisions of policies"
        case .rollout: "go on with the upgrade or the reboots"
        case .pools: "store the state of the pools"
        case .clusters: "create or destroy a cluster"
        case .certificates: "store certificates"
        case .incidents: "record the incidents and their messages"
        case .volumeMoves: "order the moves of volumes"
        case .routePasswords: "repair the route passwords of release 0.4"
        case .publicAddress: "store the ingress nodes' addresses"
        case .subnets: "give each node a subnet for its containers"
        case .deployments: "go on with a deployment"
        case .trials: "go on with a drill or a rehearsal"
        case .git: "follow a git repository"
        case .maintenance: "follow the orders to upgrade or reboot"
        case .names: "install the names"
        case .credentials: "renew the credentials of a component"
        case .queues: "open the port of the components' queues"
        case .bundles: "maintain the packed files"
        case .images: "collect unused images"
        case .containers: "tidy containers"
        case .offsiteBackups: "schedule the off-site backups"
        case .storeUploads: "upload the store's backups"
        case .doorStatus: "report the ingress node's status"
        case .metadataFilter: "close the cloud's metadata addresses"
        case .trialWalls: "isolate the trial copies"
        case .firewall: "keep its rules in the machine's firewall"
        case .accounts: "keep the accounts current"
        case .sealing: "seal the database's secrets"
        case .audit: "delete old entries of the audit"
        case .checkpoints: "write a checkpoint of the accounts"
        case .sshKeys: "copy the SSH keys for new machines"
        case .gatewayRecord: "check the gateway's record for the ingress nodes"
        case .gatewayHosts: "reserve the gateway's host names"
        case .gatewayCertificate: "renew the certificate for HTTPS"
        case .other: "do some of its work"
        }
    }
}

/// A controller whose rounds keep failing. It has no time and no count, so a lasting failure is written once.
package struct ControllerFailure: Record {
    package var controller: ControllerKind
    /// nil if the error's text could quote a secret. Then only the program's log has it.
    package var reason: String?

    package init(_ controller: ControllerKind, reason: String?) {
        self.controller = controller
        self.reason = reason
    }
}

/// The failing controllers of one process.
package struct ControllerReport: Record {
    /// The name of the engine or the node, or the host name of a gateway.
    package var host: String
    package var failures: [ControllerFailure]

    package init(host: String, failures: [ControllerFailure]) {
        self.host = host
        self.failures = failures
    }
}
