import ArgumentParser
import AssemblySources
import Deployments
import Foundation
import LaunchModel
import Operations

/// The arguments and the work that `deploy` and `up` share.
struct DeployOptions: ParsableArguments {
    @Argument(
        help: "The project's folder, its file or a repository's URL (default: this folder); - reads standard input.")
    var path: String?

    @Option(help: "The assembly's name, in place of the file's. Later commands in the folder use it too.")
    var name: String?

    @Option(
        help: "The organisation, if the assembly is not launched yet (default: \"default\", or else your only one).")
    var organisation: String?

    @OptionGroup var inputs: InputOptions
    @OptionGroup var imports: ImportOptions

    @Option(
        help: ArgumentHelp(
            "An input that returns to the file's default; may be given several times.", valueName: "name"))
    var resetInput: [String] = []

    @Flag(help: "As for megam launch, if the assembly is not launched yet.")
    var ownMachines = false

    @Flag(
        inversion: .prefixedNo, exclusivity: .exclusive,
        help: "Try the update on a copy with the newest backup first (default: as megam deployments rehearse has set).")
    var rehearse: Bool?

    @Flag(help: "Keep the copy of a failed rehearsal for some hours, for megam logs and megam exec.")
    var keep = false

    @Flag(name: .customLong("plan"), help: "Only show what would change.")
    var onlyPlans = false

    @Flag(name: [.short, .long], help: "Store the deployment, and do not wait for it.")
    var detach = false

    @Option(help: "How long to wait (default: until the deployment ends).", transform: duration)
    var waitTimeout: Duration?

    @OptionGroup(title: "With a repository's URL")
    var repository: RepositoryOptions

    // Habits from Docker Compose and from megam launch. A deployment does both anyway.
    @Flag(help: .private)
    var build = false

    @Flag(help: .private)
    var wait = false

    private var place: String { path ?? imports.files.first ?? "." }

    func validate() throws {
        try NameOptions.validate(name: name, organisation: organisation)
        if detach, waitTimeout != nil { throw ValidationError("--detach does not wait; leave --wait-timeout out") }
        if let address { return try validate(address: address) }
        if lacksScheme {
            throw ValidationError(
                "there is no such file or folder, and a repository's URL needs its scheme; \(GitURL.advice)")
        }
        if let flag = repository.firstGiven {
            throw ValidationError(
                "\(flag) is for a repository's URL; give one, or name a folder or a file without a flag")
        }
        if keep, rehearse == false { throw ValidationError("--no-rehearse makes no copy; leave --keep out") }
        try inputs.validate(besides: place)
        guard place == "-" || access(place, F_OK) == 0 else {
            throw ValidationError(
                "there is no file or folder \(printable(place)); give the project's folder, and a name by --name")
        }
        if isFolder, !SourceFile.isProject(folder: place) {
            let folder = place == "." ? "this folder" : printable(place)
            throw ValidationError(
                "\(folder) has no compose.yaml, megam.yaml or Dockerfile, or several files could be meant; "
                    + "go to the project's folder, or name its file"
            )
        }
    }

    private var isFolder: Bool { access(place + "/.", F_OK) == 0 }

    /// The argument, if it is meant as a repository's URL and names nothing on this machine.
    private var address: String? {
        guard let path, GitURL.isMeant(path), access(path, F_OK) != 0 else { return nil }
        return path
    }

    /// The argument begins like a host, as in `example.com/acme/shop`, and no folder has that name.
    private var lacksScheme: Bool {
        guard let path, let slash = path.firstIndex(of: "/") else { return false }
        let start = String(path[..<slash])
        let isLikeHost: Bool = start.contains(".") || start.contains(":")
        return isLikeHost && !start.hasPrefix(".") && access(start, F_OK) != 0
    }

    private func validate(address: String) throws {
        // The text may have a password, so it is not quoted.
        guard let url = GitURL(address) else {
            throw ValidationError("the URL cannot be used; \(GitURL.advice); a token is given by --token-file")
        }
        guard inputs.isEmpty, resetInput.isEmpty else {
            throw ValidationError("a repository takes no inputs; set values by megam env set --name NAME")
        }
        guard imports.files.isEmpty else {
            throw ValidationError("-f is for local files; name the repository's by --file")
        }
        let flags: [(name: String, isGiven: Bool)] = [
            ("--plan", onlyPlans), ("--import-map", !imports.importMap.isEmpty), ("--own-machines", ownMachines),
            ("--rehearse", rehearse == true), ("--no-rehearse", rehearse == false), ("--keep", keep),
        ]
        if let flag = flags.first(where: { $0.isGiven }) {
            throw ValidationError(
                "\(flag.name) is for a folder or a file, and not for a repository's URL; leave it out")
        }
        guard name != nil || Names.complaint(about: repository.assemblyName(for: url)) == nil else {
            throw ValidationError("no name can be made of this URL; give --name NAME")
        }
    }

    func deploy(in session: Session) async throws {
        guard let address, let url = GitURL(address) else { return try await deployFiles(in: session) }
        var change = try repository.change(in: session)
        change.url = url.description
        change.organisation = organisation
        let assembly: String = name ?? repository.assemblyName(for: url)
        try await SourceWait(session: session, detaches: detach, limit: waitTimeout).deploy(assembly, with: change)
    }

    private func deployFiles(in session: Session) async throws {
        let note = SourceFile.projectFolder(of: place).flatMap { NotedName(ofFolder: $0, session.environment) }
        let noted: String? = try name == nil ? note?.read() : nil
        if let noted { session.inform("using the name \(noted), which --name last gave to this folder") }

        var source = try imports.open(place)
        if name == nil, noted == nil { source = try await session.keepingName(of: source) }
        let values = try inputs.values(for: source, on: session.console)
        let ownName: String? = (try? source.outline())?.name
        let folderName: String? = ownName == nil ? source.nameOfFolder : nil
        var follower: String?
        if name == nil, noted == nil, let own = ownName ?? folderName, let folder = SourceFile.projectFolder(of: place)
        {
            follower = await session.follower(ofClone: folder, named: own)
            if let follower { session.inform("using the name \(follower), which follows this repository") }
        }
        let chosen: String? = name ?? noted ?? follower ?? folderName
        let own: Result<Excerpt.Reading, any Error>
        do {
            let reading = try await session.cluster.packing(&source, bundles: \Excerpt.Reading.bundles) {
                try read($0, name: chosen, inputs: values)
            }
            own = .success(reading)
        } catch { own = .failure(error) }
        let (reading, planned): (Excerpt.Reading, DeploymentPlan)
        do {
            (reading, planned) = try await plan(own, of: source, name: chosen, inputs: values, in: session)
        } catch {
            // A checkout may have another folder's name, or lack the `.env` that names the project.
            if name == nil, noted == nil, CommandFailure(known: error)?.status == .usage,
                let assembly = try? own.get().name, await session.lacksAssembly(assembly)
            {
                session.inform("\(assembly) would be a new assembly; to update one with another name, give --name")
            }
            throw error
        }
        let order: DeploymentOrder = self.order(of: reading, inputs: values)
        try show(planned, of: reading, in: session)
        if planned.hasGitSource != false { await warnIfFollowing(reading.name, in: session) }
        if onlyPlans { return }

        let stored = try await session.cluster.deploy(order, reading: reading, organisation: organisation) {
            session.warn([$0])
        }
        if let name, let note { remember(name, unless: ownName ?? folderName, in: note, session) }
        if detach {
            await session.announce("\(stored.title) is stored; \(stored.pathsOn)\n")
            return session.conclude(stored)
        }
        let ended = try await session.awaitEnd(
            of: stored, limit: waitTimeout, hasShownPlan: planned.plan != nil,
            shownWarnings: planned.plan?.warnings ?? [])
        try session.reportEnd(of: ended)
        if planned.plan?.revision == nil, ended.addresses?.isEmpty == false { await session.noteUntestedOutside() }
    }

    private func read(_ source: SourceFile, name: String?, inputs: [String: String]) throws -> Excerpt.Reading {
        let reading = try source.excerptToDeploy(name: name, inputs: inputs)
        guard Names.complaint(about: reading.name) == nil else {
            throw CommandFailure(.usage, "\(source.displayName) has no valid name; give --name NAME")
        }
        return reading
    }

    /// Asks the cluster for the plan of the project's own reading, or else for that of an ``AcceptedOffer``.
    private func plan(
        _ own: Result<Excerpt.Reading, any Error>, of source: SourceFile, name: String?, inputs: [String: String],
        in session: Session
    ) async throws -> (Excerpt.Reading, DeploymentPlan) {
        func ask(_ reading: Excerpt.Reading) async throws -> DeploymentPlan {
            let order: DeploymentOrder = self.order(of: reading, inputs: inputs)
            return try await session.cluster.planDeployment(order, of: reading.name, organisation: organisation)
        }
        let answer: Result<DeploymentPlan, any Error>
        do {
            let planned: DeploymentPlan = try await ask(own.get())
            answer = .success(planned)
        } catch { answer = .failure(error) }
        var refusal: (any Error)?
        switch answer {
        case .failure(let error): refusal = error
        // While another deployment is open, the cluster answers a refused file with a note and no plan. So a missing plan
        // counts as a refusal.
        case .success(let planned): if planned.plan != nil { return (try own.get(), planned) }
        }
        let accepted: AcceptedOffer? = await AcceptedOffer.find(of: source, after: refusal) {
            try await ask(read($0, name: name, inputs: inputs)).plan
        }
        guard let accepted else { return (try own.get(), try answer.get()) }
        session.warn(accepted.warnings)
        var offered: SourceFile = accepted.source
        let reading = try await session.cluster.packing(&offered, bundles: \Excerpt.Reading.bundles) {
            try read($0, name: name, inputs: inputs)
        }
        return (reading, try await ask(reading))
    }

    private func order(of reading: Excerpt.Reading, inputs: [String: String]) -> DeploymentOrder {
        var order = DeploymentOrder(RevisionOrder(excerpt: reading.excerpt, inputs: inputs.isEmpty ? nil : inputs))
        order.revision.resetInputs = resetInput.isEmpty ? nil : resetInput
        order.revision.ownMachines = ownMachines ? true : nil
        order.rehearses = rehearse
        order.keepsFailedCopy = keep ? true : nil
        return order
    }

    /// Throws for a plan that the cluster will refuse, before any files are sent.
    private func show(_ planned: DeploymentPlan, of reading: Excerpt.Reading, in session: Session) throws {
        let lines = planned.lines(name: reading.name)
        if onlyPlans {
            try session.print(planned) { lines.map { $0 + "\n" }.joined() }
        } else {
            for line in lines { session.inform(line) }
        }
        let warnings: [String] = planned.plan?.warnings ?? []
        session.warn(reading.warnings.filter { !warnings.contains($0) } + warnings)
        if let refusal = planned.plan?.refusals?.first {
            throw CommandFailure(.failed, "\(reading.name) cannot be deployed: \(printable(refusal.sentence))")
        }
    }

    /// A limited key cannot ask, and an older gateway cannot answer. Neither stops the deployment.
    private func warnIfFollowing(_ assembly: String, in session: Session) async {
        guard let detail = try? await session.cluster.gitSource(of: assembly, organisation: organisation),
            detail.source.removedAt == nil
        else { return }
        let advice = "megam git remove \(detail.arguments) ends that"
        session.warn(["\(assembly) follows \(detail.source.url), so the next push replaces these files; \(advice)"])
    }

    /// The deployment is stored by now, so a failure here is only a warning.
    private func remember(_ name: String, unless usual: String?, in note: NotedName, _ session: Session) {
        do { try note.write(name == usual ? nil : name) } catch {
            session.warn(["\(error.text); give --name \(name) to later commands too"])
        }
    }
}

extension Session {
    /// Prints the result of a deployment that has ended, and throws unless it has ended well.
    func reportEnd(of ended: Deployment) throws {
        conclude(ended)
        if let failure = ended.failure { throw failure }
        let addresses: [String] = ended.state == .succeeded ? ended.addresses ?? [] : []
        if ended.state == .succeeded, addresses.isEmpty {
            inform("\(ended.assembly) has no address; megam routes add \(ended.assembly).COMPONENT HOST gives it one")
        }
        for line in [ended.outcome] + addresses { progress(printable(line)) }
    }
}
