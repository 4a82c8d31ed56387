import ArgumentParser
import CloudModel
import CloudOperations
import LocalCredentials
import Operations
import Provisioners

/// A command about clouds, which works on a cluster's or on those that this machine keeps for `megam clusters`.
protocol CloudCommand: StoreCommand {
    var place: CloudPlace { get }
    func run(on desk: CloudCommandContext) async throws
}

struct CloudPlace: ParsableArguments {
    @Flag(help: "The clouds of this machine, for megam clusters create (default if there is no cluster to talk to).")
    var here = false
}

extension CloudCommand {
    func run(in session: Session) async throws {
        try await run(
            on: CloudCommandContext(
                clouds: session.clouds, environment: session.environment, console: session.console,
                format: session.format))
    }

    /// A cluster that is named, or that this machine belongs to, is meant even while it does not answer.
    func isForThisMachine(_ environment: [String: String]) async throws -> Bool {
        if place.here { return true }
        guard case .store(nil) = try Destination(global, environment), global.store.firstGiven == nil,
            environment.setting(CredentialsDirectory.variable) == nil, !CredentialsDirectory.wellKnown.exists
        else { return false }
        return await LaunchStore.probe("127.0.0.1", 2379) != nil
    }
}

extension Session {
    var clouds: any CloudAccess {
        switch (gateway, directStore) {
        case (let gateway?, _): gateway.clouds
        case (_, let store?): CloudStore(store, environment: environment)
        case (nil, nil): preconditionFailure("a session has a gateway or a store")
        }
    }
}

/// The clouds and the console of a ``CloudCommand``.
struct CloudCommandContext: Printing {
    let clouds: any CloudList
    let environment: [String: String]
    let console: any Console
    let format: OutputFormat

    /// Ends a sentence about a cloud that is not a cluster's.
    var whereabouts: String { clouds is CloudsOfThisMachine ? " on this machine, for megam clusters create" : "" }

    func report(_ checked: CheckedCloud, _ headline: String) throws {
        try print(checked) {
            let facts = checked.facts
            var lines = [headline, "account: \(facts.account)"]
            if !facts.zones.isEmpty { lines.append("zones: \(facts.zones.joined(separator: ", "))") }
            if let size = facts.defaultSize { lines.append("default size: \(size)") }
            return lines.map { printable($0) + "\n" }.joined()
        }
        for warning in checked.warnings { console.complain("warning: \(printable(warning))") }
    }
}

extension CloudCommandContext {
    init(keptIn environment: [String: String], _ options: GlobalOptions, _ console: any Console) throws {
        let environment = Provisioners.personal(environment)
        let clouds = CloudsOfThisMachine(kept: try KeptClouds(environment), environment: environment)
        self.init(clouds: clouds, environment: environment, console: console, format: options.output)
    }
}

/// The clouds in this machine's files.
private struct CloudsOfThisMachine: CloudList {
    let kept: KeptClouds
    let environment: [String: String]

    func clouds() async throws -> [CloudSummary] {
        try kept.list().map { cloud in
            let usesSession = try cloud.kind == .ec2 && read(cloud.name).credentials.values.isEmpty
            return CloudSummary(cloud, hasCredentials: !usesSession)
        }
    }

    func addCloud(_ name: String, _ definition: CloudDefinition) async throws -> CheckedCloud {
        let (cloud, credentials) = try definition.checked(as: name)
        var checked = try await check(cloud, credentials)
        checked.cloud.account = checked.facts.account
        try kept.keep(checked.cloud, credentials)
        return checked
    }

    func checkCloud(_ name: String) async throws -> CheckedCloud {
        let (cloud, credentials) = try read(name)
        return try await check(cloud, credentials)
    }

    /// Each cluster cleans up after itself when it is destroyed, so the cloud is not called.
    func removeCloud(_ name: String, skipsCloud: Bool) async throws -> CloudSummary {
        let cloud = try read(name).cloud
        try kept.remove(name)
        return CloudSummary(cloud, hasCredentials: false)
    }

    private func read(_ name: String) throws -> (cloud: Cloud, credentials: CloudCredentials) {
        if let found = try kept.read(name) { return found }
        throw OperationError.missing(
            "this machine keeps no cloud", name, among: try kept.list().map(\.name),
            otherwise: "megam clouds add adds one")
    }

    private func check(_ cloud: Cloud, _ credentials: CloudCredentials) async throws -> CheckedCloud {
        let connection = try CloudConnection(cloud, credentials: credentials, owner: .drawn(), environment: environment)
        return CheckedCloud(cloud, try await connection.call { try await $0.check() })
    }
}
