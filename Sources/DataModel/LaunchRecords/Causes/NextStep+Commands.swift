extension NextStep {
    /// The commands of megam that the step names, as their words. A word in capitals is for the person to fill in.
    package var commands: [[String]] {
        let (assembly, subject) = (assembly ?? "NAME", instance?.description ?? "INSTANCE")
        let (name, node) = (name ?? "", node ?? "NODE")
        let organisation = organisation ?? "ORGANISATION"
        return switch action {
        case .update: [["deploy"], ["update", "FILE"]]
        case .correctFile: [["events", assembly], ["deploy"], ["update", "FILE"]]
        case .start, .resume: [["start", assembly]]
        case .destroy: [["destroy", assembly]]
        case .move: [["move", subject]]
        case .readLogs: [["logs", instance == nil ? "\(assembly).\(name)" : subject]]
        case .followEvents: [["events", assembly, "-w"]]
        case .cancelUpdate: [["update", "--cancel", assembly]]
        case .moveWithoutData: [["move", subject, "--without-data"]]
        case .moveWithData: [["move", subject, "--with-data"]]
        case .backUp: [["backups", "run", subject]]
        case .repairBackups: [["backups", "run", subject, "--repair"]]
        case .restoreBackup: [["backups", "restore", subject]]
        // `--node` is needed, or these commands would act on the volume that is in use on another node.
        case .exportVolume:
            [
                ["volumes", "export", "\(subject):\(name)", "FILE", "--node", node],
                ["volumes", "rm", "\(subject):\(name)", "--node", node],
            ]
        case .noteLoss: [["incidents", "silence", incident.map { "\($0)" } ?? "NUMBER"]]
        case .inspectPolicy: [["top", assembly], ["policy", "set", assembly, "FILE"]]
        case .listNodes: [["nodes"]]
        case .freeDisk: self.node == nil ? [["nodes"]] : []
        case .forgetNode: [["nodes", "forget", node]]
        case .adoptNode: [["nodes", "adopt", node]]
        // A user's name comes from the file, and an admin will paste this command.
        case .grantPermission: [["organisations", "grant", organisation, Self.isPlain(name) ? name : "PERMISSION"]]
        case .freeQuota: [["organisations", "show", organisation]]
        case .raiseQuota: [["organisations", "set-quota", organisation, "--\(name)", "N"]]
        case .resetRules: [["organisations", "set-quota", organisation]]
        case .showPool: [name.isEmpty ? ["machines"] : ["pools", "show", name]]
        case .releaseHost: [["routes", "release", name]]
        case .setDNS: [["routes"]]
        case .showDomain: [["domain"]]
        case .setUpAcme: [["certificates", "acme", "set", "URL"]]
        case .addCertificate, .awaitRateLimit: [["certificates", "add", "CERTIFICATE", "KEY"]]
        case .renewCertificate: [["certificates", "renew", name]]
        case .useOwnDomain: [["domain", "set", "DOMAIN"]]
        case .changeWildcardService: [["domain", "set", "--wildcard-service", name]]
        case .explain: [["why", assembly]]
        case .backUpCluster: [["offsite", "run"]]
        case .drillAgain: [["backups", "drill", self.assembly ?? "--cluster"]]
        case .checkGit: [["git", "show", assembly], ["git", "set", assembly]]
        case .reclaimStore: [["store", "reclaim"]]
        case .checkCloud: [["clouds", "check", name]]
        case .awaitOwnMachine: [["pools"]]
        case .endDrain: [["drain", node, "--cancel"]]
        default: []
        }
    }

    private static func isPlain(_ word: String) -> Bool {
        word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-:".contains($0)) }
    }
}
