import ComponentFiles
import Dispatch
import Glibc
import Guard
import LaunchModel
import LocalNode
import Logging
import Trust
import Waiting

/// # Isolation: a component's user, limits and credentials in a secure cluster
///
/// ```
///   permissions ──▶ Confinement ──▶ Isolation ──▶ AssemblyUsers    the user that it runs as
///                                       ├───────▶ MountNamespace   the files that it sees (the guard builds it)
///                                       ├───────▶ MetadataFilter   the addresses that it may not call
///                                       └───────▶ RunCredentials   its identity in the store
/// ```
///
/// `Confinement` decides, and the others act. The agent's plan has checked the permissions before a run gets here. A part
/// that this machine cannot provide becomes an `IsolationGap`, and runs start without it, unless it is a packet filter that
/// has worked before. Runs that began in the open cluster are left alone.
/// docs/contributing/decisions/isolation.md gives the reasons.
package final class Isolation: Sendable {
    package let credentials: RunCredentials
    package let filter: MetadataFilter
    let context: NodeContext
    private let users: AssemblyUsers
    /// The data directory of gulpd, with the machine's key and the store.
    private let machineDirectory: String
    /// Whether assemblies get users of their own.
    package let changesUsers = geteuid() == 0 && ComponentUser.canBeChanged
    let encloses: Bool

    /// Returns nil unless the cluster has come far enough for runs to be isolated.
    package init?(_ context: NodeContext) {
        guard let trust = context.configuration.trust, trust.stage >= .encrypted else { return nil }
        self.context = context
        credentials = RunCredentials(context, trust: trust)
        users = AssemblyUsers(in: context.data)
        filter = MetadataFilter(context, mayInstall: changesUsers)
        encloses = changesUsers && MountNamespace.isPossible
        machineDirectory = (try? ComponentFile.realPath(trust.directory.path + "/..")) ?? context.data.path
    }

    /// Installs the packet filter, and logs the gaps. Call it once, before any run starts.
    package func start() async {
        if changesUsers { try? await DispatchQueue.global().result { self.filter.install() } }
        guard let gaps else { return }
        let all: String = gaps.map(\.description).joined(separator: "; ")
        let remedy = changesUsers ? "see docs/reference/components.md" : "run gulpd as root"
        context.logger.warning(
            "this node cannot isolate its components: \(all); \(remedy)",
            metadata: ["gaps": "\(gaps.map(\.rawValue).joined(separator: ","))"])
    }

    /// The present gaps; nil without any.
    package var gaps: [IsolationGap]? {
        guard changesUsers else { return [.users, .metadata] }
        var gaps: [IsolationGap] = encloses ? [] : [.files]
        if isEngineOpen { gaps.append(.engine) }
        if !filter.isInstalled { gaps.append(.metadata) }
        return gaps.isEmpty ? nil : gaps
    }

    /// Renews the credentials and keeps the filter in place until the task is cancelled.
    package func run() async {
        async let renewing: Void = credentials.run()
        await filter.run()
        await renewing
    }

    /// Chooses a run's user, and closes the metadata addresses and the instance's directory. It blocks.
    package func admit(_ run: inout PreparedRun, organisation: String?, permissions: Permissions) throws(AgentError) {
        let rights = Confinement(of: .run(run.component), granted: permissions)
        let assembly = run.key.instance.assembly
        run.limits = PreparedRun.Limits(isConfined: rights.user == .assembly, reachesMetadata: rights.reachesMetadata)
        run.limits?.lacksOnlyBridge = run.component.needsBridgeForImageUser(granted: permissions)
        guard changesUsers else { return }
        let own = try users.user(of: assembly, organisation: organisation ?? Ownership.standard)
        run.limits?.assemblyUser = own
        run.limits?.pinFolder = pinFolder
        switch rights.user {
        case .assembly: run.owner = own
        case .named(let name): run.owner = ComponentUser(name)
        case .root, .image: run.owner = nil
        }
        let unprivileged = run.owner.flatMap { $0.uid == 0 ? nil : $0 }
        try filter.set(
            assembly, closedFor: rights.reachesMetadata ? nil : [own.uid] + (unprivileged.map { [$0.uid] } ?? []))
        // The container engine needs no permission to enter, and a process of root may change to any user.
        let mode: mode_t = run.component.kind == .container ? 0o700 : unprivileged == nil ? 0o711 : 0o710
        let folder = context.data.folder(of: run.key.instance)
        guard chown(folder, 0, unprivileged?.gid ?? 0) == 0, chmod(folder, mode) == 0 else {
            throw AgentError(cannot: "set the rights of", folder)
        }
        if unprivileged != nil, run.component.kind == .process, !encloses { context.data.letOthersPass() }
    }

    /// Completes a run just before it is created: its credentials, and its view of the machine.
    package func finish(_ run: inout PreparedRun) throws(AgentError) {
        try credentials.publish(to: &run)
        guard encloses, run.component.kind == .process, let owner = run.owner, owner.uid != 0 else { return }
        let folder = context.data.folder(of: run.key.instance)
        var enclosure = MountNamespace(hidden: hiddenFolders, shown: [folder] + run.volumes.values.sorted())
        if run.component.runsLifecycle == true { enclosure.shown.append(context.configuration.ownExecutable) }
        if owner.isOfAssembly {
            // Programs such as PostgreSQL refuse to run as a user without a name.
            let home = run.work.contains { $0 == ":" || $0.isNewline } ? "/" : run.work
            let entry = "\(owner.name):x:\(owner.uid):\(owner.gid)::\(home):/bin/sh"
            enclosure.passwd = try copy("passwd", to: folder, adding: entry)
            enclosure.group = try copy("group", to: folder, adding: "\(owner.name):x:\(owner.gid):")
        }
        run.limits?.enclosure = enclosure
    }

    /// Closes the metadata addresses to a run's users before a command starts, if its organisation has lost them. It blocks.
    ///
    /// - Parameter user: the node's user that the run's specification names.
    package func admitCommand(of assignment: Assignment, as user: String?) throws(AgentError) {
        let confinement = Confinement(of: .run(assignment.component), granted: assignment.permissions ?? [])
        guard changesUsers, !confinement.reachesMetadata else { return }
        let assembly = assignment.instance.assembly
        let own = try users.user(of: assembly, organisation: assignment.organisation ?? Ownership.standard)
        let named = user.flatMap(ComponentUser.init).map { [$0.uid] } ?? []
        try filter.set(assembly, closedFor: [own.uid] + named.filter { $0 != 0 })
    }

    /// Says whose a user's socket is, as an organisation sees it. It blocks.
    package func destination(ofUser user: UInt32, for organisation: String?) -> Reach.Destination {
        guard let owner = try? users.organisation(of: user) else { return .machine }
        return owner == (organisation ?? Ownership.standard) ? .own : .otherOrganisation
    }

    /// Returns the group of the programs that call out for an organisation, and tells the filter of it. It blocks.
    package func callingGroup(of organisation: String) throws(AgentError) -> UInt32 {
        // No assembly has the empty name, so no run has this group.
        let group = try users.user(of: "", organisation: organisation).gid
        try filter.add(group: group)
        return group
    }

    /// Returns the id of an assembly's own user. It blocks.
    package func userID(of assembly: String, organisation: String) throws(AgentError) -> UInt32 {
        try users.user(of: assembly, organisation: organisation).uid
    }

    /// The folder for the mounts of components' files; nil if this node cannot mount.
    package var pinFolder: String? { encloses ? context.data.pins : nil }

    /// An operator may have linked one of the folders to another disk.
    var hiddenFolders: [String] {
        [machineDirectory, context.data.path] + ["runs", "volumes", "kept"].map { "\(context.data.path)/\($0)" }
    }

    private func copy(_ name: String, to folder: String, adding entry: String) throws(AgentError) -> String {
        let lines = (try readSmallFile("/etc/\(name)") ?? []).split(separator: 10) + [Array(entry.utf8)[...]]
        try replaceFile("\(folder)/\(name)", lines.flatMap { $0 + [10] }, mode: 0o644)
        return "\(folder)/\(name)"
    }

    /// Whether any user of the machine can give orders to the container engine.
    private var isEngineOpen: Bool {
        guard let address = context.configuration.containerEngine else { return false }
        guard address.hasPrefix("unix://") else { return true }
        var status = stat()
        return stat(String(address.dropFirst("unix://".count)), &status) == 0 && status.st_mode & S_IWOTH != 0
    }
}
