/// A key of ``KeyKind``'s table, with the names in it as values. The views of the engine, the gateway and `megam` switch on it.
package enum StoreKey: Hashable, Sendable {
    case engineCandidate
    case engineStatus
    case cluster
    case node(String)
    case alive(node: String)
    case assignment(node: String, InstanceID)
    case deletion(node: String, Deletion.Subject)
    case refusal(node: String)
    case adoption(node: String)
    case kept(node: String, KeptDirectory.ID)
    case report(node: String, InstanceID)
    case specification(assembly: String)
    case wanted(assembly: String)
    case state(assembly: String)
    case event(assembly: String, sequence: Int)
    case revision(assembly: String, number: Int)
    case steering(assembly: String)
    case volume(node: String, VolumeRecord.ID)
    case drain(node: String)
    case request(id: String)
    case preflight(node: String, InstanceID)
    case formerAssignment(node: String, InstanceID)
    case ownership(assembly: String)
    case routes(assembly: String)
    case door(node: String)
    case rules(organisation: String)
    case registries(organisation: String)
    /// A key for `HostState`, with its last name.
    case hosts(KeyKind, String)
    /// A key for `CloudView`, with its last name.
    case cloud(KeyKind, String)
    /// A key that no view decodes.
    case other(KeyKind)

    /// Returns nil for bytes that are no key of the platform.
    package init?(key: [UInt8]) {
        guard let text = String(validating: key, as: UTF8.self) else { return nil }
        self.init(text)
    }

    /// Returns nil if the table lacks the key, or if a name in it is invalid.
    package init?(_ key: String) {
        guard let (kind, names) = KeyKind.match(key) else { return nil }
        let first = names.first ?? ""
        let last = names.last ?? ""
        switch kind {
        case .engineCandidate: self = .engineCandidate
        case .engineStatus: self = .engineStatus
        case .cluster: self = .cluster
        case .node:
            guard Names.complaint(aboutNode: first) == nil else { return nil }
            self = .node(first)
        case .alive:
            guard Names.complaint(aboutNode: first) == nil else { return nil }
            self = .alive(node: first)
        case .assignment:
            guard let second = InstanceID(last) else { return nil }
            self = .assignment(node: first, second)
        case .deletion:
            guard let second = Deletion.Subject(last) else { return nil }
            self = .deletion(node: first, second)
        case .refusal: self = .refusal(node: first)
        case .adoption: self = .adoption(node: first)
        case .kept:
            guard let second = KeptDirectory.ID(last) else { return nil }
            self = .kept(node: first, second)
        case .report:
            guard let second = InstanceID(last) else { return nil }
            self = .report(node: first, second)
        case .specification: self = .specification(assembly: first)
        case .wanted: self = .wanted(assembly: first)
        case .state: self = .state(assembly: first)
        case .event:
            guard let second = Int(last) else { return nil }
            self = .event(assembly: first, sequence: second)
        case .revision:
            guard let second = Int(last), second > 0, String(second) == last else { return nil }
            self = .revision(assembly: first, number: second)
        case .steering: self = .steering(assembly: first)
        case .volume:
            guard let second = VolumeRecord.ID(last) else { return nil }
            self = .volume(node: first, second)
        case .drain: self = .drain(node: first)
        case .request: self = .request(id: first)
        case .preflight:
            guard let second = InstanceID(last) else { return nil }
            self = .preflight(node: first, second)
        case .formerAssignment:
            guard let second = InstanceID(last) else { return nil }
            self = .formerAssignment(node: first, second)
        case .ownership: self = .ownership(assembly: first)
        case .routes: self = .routes(assembly: first)
        case .door: self = .door(node: first)
        case .rules:
            guard Names.complaint(about: first) == nil else { return nil }
            self = .rules(organisation: first)
        case .registries: self = .registries(organisation: first)
        case .claim, .host, .ownCertificate, .acme, .account, .entrance, .authority, .domain, .gateway, .privateKey:
            self = .hosts(kind, last)
        case .cloudOwner, .address, .creatorKey, .cloud, .credentials, .pool, .poolStatus, .machine, .machineOrder,
            .userData, .createdCluster, .sshKeys:
            self = .cloud(kind, last)
        case .doorCertificate, .doorChallenge, .source, .plan, .formerSecrets, .secret, .names, .ticket, .analytics,
            .analyticsAlive, .maintenance, .rollout, .releaseKey, .recovery, .offsite, .offsiteTurn, .incident,
            .channel,
            .channelStatus, .delivery, .gatewayFailures, .network, .subnet, .builder, .deployment, .deploymentOrder,
            .deploymentLog, .waitingSettings, .trial, .trialRevision, .drill, .oldestRelease, .gitSource, .gitLogin,
            .gitStatus, .gitNudge, .previewSettings:
            self = .other(kind)
        }
    }
}
