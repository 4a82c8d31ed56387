/// The table of all keys under `/megam/`. ``Keys`` builds keys from it, and ``StoreKey`` parses them by it.
///
/// A test holds docs/contributing/data-model.md and the rights of a secure cluster's identities to this table.
package enum KeyKind: Int, CaseIterable, Sendable {
    // Nodes
    case cluster, node, alive, assignment, deletion, preflight, refusal, adoption, doorCertificate, doorChallenge
    case maintenance
    case report, kept, volume, formerAssignment, drain, door
    // Assemblies
    case specification, revision, source, steering, wanted, state, event, ownership, plan, formerSecrets, secret
    case network, subnet, names, routes
    // Deployments
    case deployment, deploymentOrder, deploymentLog, waitingSettings
    // Trials
    case trial, trialRevision, drill
    // Git and previews
    case gitSource, gitLogin, gitStatus, gitNudge, previewSettings
    // The cluster
    case request, ticket, rules, registries, engineCandidate, engineStatus, analytics, analyticsAlive
    // Host names and certificates
    case claim, host, ownCertificate, acme, account, entrance, authority, domain, gateway, privateKey
    // Clouds
    case cloudOwner, address, creatorKey, cloud, credentials, pool, poolStatus, machine, machineOrder, userData
    case createdCluster, sshKeys
    // Upkeep
    case rollout, recovery, offsite, offsiteTurn, builder, oldestRelease, releaseKey
    // Incidents
    case incident, channel, channelStatus, delivery, gatewayFailures

    package struct Row: Sendable {
        /// A part in capitals stands for a name, and `…` for all that follows.
        package let pattern: String
        /// The type of its JSON; nil for another kind of value.
        package let record: String?
        /// The programs that put the key. The engine and users also delete the keys of others, when their subject is gone.
        package let writers: [Writer]
        /// The workers that read it. Engines, gateways, the analytics and voters read every key.
        package let workers: Readers

        fileprivate init(_ pattern: String, _ record: String?, by writers: Writer..., workers: Readers = .none) {
            self.pattern = pattern
            self.record = record
            self.writers = writers
            self.workers = workers
        }
    }

    package enum Writer: Sendable {
        /// A gateway, or `megam` with the store's endpoints.
        case user
        case engine
        /// The agent of the node that the key names.
        case agent
        /// An agent, with only the transaction that the store allows it for this key.
        case agentByRule
        /// The agent of any voter.
        case voter
        case analytics
    }

    package enum Readers: Sendable {
        case none
        /// The node that the key names.
        case own
        /// The nodes with an instance of the assembly that the key names.
        case ofAssembly
        case doors
        case all
    }

    package var row: Row {
        switch self {
        case .cluster: Row("/megam/cluster", "ClusterIdentity", by: .agentByRule, workers: .all)
        case .node: Row("/megam/nodes/NODE", "NodeRecord", by: .agent, workers: .all)
        case .alive: Row("/megam/agents/NODE/alive", "NodePresence", by: .agent, workers: .own)
        case .assignment: Row("/megam/agents/NODE/assignments/INSTANCE", "Assignment", by: .engine, workers: .own)
        case .deletion: Row("/megam/agents/NODE/deletions/SUBJECT", "Deletion", by: .engine, .user, workers: .own)
        case .preflight:
            Row("/megam/agents/NODE/preflights/INSTANCE", "Preflight", by: .engine, .agentByRule, workers: .own)
        case .refusal: Row("/megam/agents/NODE/refusal", "NodeRefusal", by: .agent, workers: .own)
        case .adoption: Row("/megam/agents/NODE/adoption", "NodeAdoption", by: .user, workers: .own)
        case .doorCertificate:
            Row("/megam/agents/NODE/certificates/HOST", "IngressCertificate", by: .engine, workers: .own)
        case .doorChallenge: Row("/megam/agents/NODE/acme", "IngressChallenge", by: .engine, workers: .own)
        case .maintenance: Row("/megam/agents/NODE/maintenance", "MaintenanceOrder", by: .engine, workers: .own)
        case .report: Row("/megam/reports/NODE/INSTANCE", "Report", by: .agent, workers: .own)
        case .kept: Row("/megam/kept/NODE/INSTANCE@TOKEN", "KeptDirectory", by: .agent, workers: .own)
        case .volume: Row("/megam/volumes/NODE/INSTANCE:VOLUME", "VolumeRecord", by: .agent, workers: .own)
        case .formerAssignment: Row("/megam/former-assignments/NODE/INSTANCE", "FormerAssignment", by: .engine)
        case .drain: Row("/megam/drains/NODE", "Drain", by: .user, .engine)
        case .door: Row("/megam/doors/NODE", "IngressStatus", by: .agent, workers: .own)

        case .specification: Row("/megam/assemblies/NAME/spec", "AssemblySpecification", by: .user, .engine)
        case .revision: Row("/megam/assemblies/NAME/revisions/N", "AssemblySpecification", by: .user, .engine)
        case .source: Row("/megam/assemblies/NAME/sources/N", "KeptFile", by: .user)
        case .steering: Row("/megam/assemblies/NAME/steering", "Steering", by: .engine)
        case .wanted: Row("/megam/assemblies/NAME/wanted", "Wanted", by: .user, .engine)
        case .state: Row("/megam/assemblies/NAME/state", "AssemblyRecord", by: .engine)
        case .event: Row("/megam/assemblies/NAME/events/SEQUENCE", "AssemblyEvent", by: .engine, workers: .ofAssembly)
        case .ownership:
            Row("/megam/assemblies/NAME/organisation", "Ownership", by: .user, .engine, workers: .ofAssembly)
        case .plan: Row("/megam/assemblies/NAME/camp", nil, by: .user)
        case .formerSecrets: Row("/megam/assemblies/NAME/former-secrets", "FormerSecrets", by: .user, .engine)
        case .secret: Row("/megam/secrets/NAME/SECRET", "SecretRecord", by: .user, .engine, workers: .ofAssembly)
        // These keys are under `/megam/names/` because workers of every release may read that prefix. No assembly's name
        // begins with an underscore, so they collide with none.
        case .network: Row("/megam/names/_network", "NetworkSettings", by: .user, workers: .all)
        case .subnet: Row("/megam/names/_subnets/NODE", "ContainerSubnet", by: .engine, workers: .all)
        case .names: Row("/megam/names/NAME", "NameRecord", by: .engine, workers: .all)
        case .routes: Row("/megam/routes/NAME", "PublishedRoutes", by: .engine, workers: .doors)

        case .deployment: Row("/megam/deployments/ORGANISATION/NAME/N", "Deployment", by: .user, .engine)
        case .deploymentOrder: Row("/megam/deployment-orders/ORGANISATION/NAME/N", "DeploymentOrder", by: .user)
        case .deploymentLog:
            Row("/megam/deployment-logs/ORGANISATION/NAME/N/SEQUENCE", "DeploymentLogPiece", by: .engine)
        case .waitingSettings: Row("/megam/waiting-settings/ORGANISATION/NAME", "WaitingSettings", by: .user)

        case .trial: Row("/megam/trials/ID", "Trial", by: .user, .engine)
        case .trialRevision: Row("/megam/trial-revisions/NAME/ID", "AssemblySpecification", by: .engine)
        case .drill: Row("/megam/assemblies/NAME/drill", "DrillStatus", by: .engine)

        case .gitSource: Row("/megam/git-sources/ORGANISATION/NAME", "GitSource", by: .user, .engine)
        case .gitLogin: Row("/megam/git-logins/ORGANISATION/NAME", "GitLogin", by: .user)
        case .gitStatus: Row("/megam/git-statuses/ORGANISATION/NAME", "GitStatus", by: .engine)
        case .gitNudge: Row("/megam/git-nudges/ORGANISATION/NAME", "GitNudge", by: .user)
        case .previewSettings: Row("/megam/assemblies/NAME/previews", "PreviewSettings", by: .user)

        case .request: Row("/megam/requests/ID", "Request", by: .user, .engine)
        case .ticket: Row("/megam/tickets/HASH", nil, by: .user)
        case .rules: Row("/megam/organisations/ORGANISATION", "OrganisationRules", by: .user)
        case .registries: Row("/megam/registries/ORGANISATION", "RegistryLogins", by: .user)
        case .engineCandidate: Row("/megam/engine/leader/LEASE", nil, by: .engine)
        case .engineStatus: Row("/megam/engine/status", "EngineStatus", by: .engine)
        case .analytics: Row("/megam/analytics/record", "AnalyticsRecord", by: .analytics)
        case .analyticsAlive: Row("/megam/analytics/alive", nil, by: .analytics)

        case .claim: Row("/megam/hosts/claims/NAME", "RouteClaim", by: .user, .engine)
        case .host: Row("/megam/hosts/names/HOST", "HostRecord", by: .engine, .user)
        case .ownCertificate: Row("/megam/hosts/own/ORGANISATION/CERTIFICATE", "CertificateFacts", by: .user)
        case .acme: Row("/megam/hosts/acme", "AcmeSettings", by: .user)
        case .account: Row("/megam/hosts/account", "AcmeAccount", by: .engine)
        case .entrance: Row("/megam/hosts/entrance", "PublicAddress", by: .engine)
        case .authority: Row("/megam/hosts/authority", "RouteAuthority", by: .engine)
        case .domain: Row("/megam/hosts/domain", "DomainSettings", by: .user)
        case .gateway: Row("/megam/hosts/gateways/IP:PORT", "PageGateway", by: .user)
        case .privateKey: Row("/megam/hosts/keys/…", nil, by: .user, .engine)

        case .cloudOwner: Row("/megam/cloud/owner", "CloudOwner", by: .user, .engine)
        case .address: Row("/megam/cloud/address", "ClusterAddress", by: .user)
        case .creatorKey: Row("/megam/cloud/creator-key", "AuthorizedKeys", by: .user)
        case .cloud: Row("/megam/cloud/clouds/CLOUD", "Cloud", by: .user)
        case .credentials: Row("/megam/cloud/credentials/CLOUD", "CloudCredentials", by: .user)
        case .pool: Row("/megam/cloud/pools/POOL", "Pool", by: .user)
        case .poolStatus: Row("/megam/cloud/statuses/POOL", "PoolStatus", by: .engine)
        case .machine: Row("/megam/cloud/machines/MACHINE", "PoolMachine", by: .engine, .user)
        case .machineOrder: Row("/megam/cloud/orders/MACHINE", "MachineOrder", by: .user)
        case .userData: Row("/megam/cloud/boots/MACHINE", nil, by: .engine)
        case .createdCluster: Row("/megam/cloud/clusters/CLUSTER", "ClusterRecord", by: .user, .engine)
        case .rollout: Row("/megam/upkeep/rollout", "RollingMaintenance", by: .user, .engine)
        case .recovery: Row("/megam/upkeep/recovery", "RecoveryKit", by: .user)
        case .offsite: Row("/megam/upkeep/offsite", "OffsiteStatus", by: .user, .voter)
        case .offsiteTurn: Row("/megam/upkeep/turns/LEASE", nil, by: .voter)
        case .builder: Row("/megam/upkeep/builders/ARCHITECTURE", "BuilderImage", by: .voter)
        case .oldestRelease: Row("/megam/upkeep/oldest-release", "OldestRelease", by: .user)
        case .releaseKey: Row("/megam/upkeep/release-key", "ReleaseKey", by: .user)
        case .incident: Row("/megam/incidents/records/N", "Incident", by: .engine, .user)
        case .channel: Row("/megam/incidents/channels/OWNER/CHANNEL", "Channel", by: .user)
        case .channelStatus: Row("/megam/incidents/statuses/OWNER/CHANNEL", "ChannelStatus", by: .engine)
        case .delivery: Row("/megam/incidents/outbox/OWNER/CHANNEL/ID", "Delivery", by: .engine, .user)
        case .gatewayFailures: Row("/megam/incidents/gateways/LEASE", "ControllerReport", by: .user)
        case .sshKeys: Row("/megam/cloud/ssh-keys/ORGANISATION", "AuthorizedKeys", by: .user)
        }
    }
}
