import ArgumentParser
import Deployments
import LaunchModel
import Waiting

struct GitCommand: ParsableCommand {
    static let configuration = command(
        "git", "Show and change the repositories that assemblies follow. megam deploy URL adds one.",
        [List.self, Show.self, Change.self, Deploy.self, Look.self, Hook.self, Remove.self])

    /// The arguments that name one source.
    struct Target: ParsableArguments {
        @Argument(help: "The assembly (default: that of the project in this folder).")
        var name: String?

        @Option(help: "The organisation, if the assembly is not launched.")
        var organisation: String?

        func validate() throws {
            try ProjectFolder.validate(given: name)
            if let name, GitURL.isMeant(name) {
                throw ValidationError("give the assembly's name; megam deploy URL makes one follow a repository")
            }
            try DeploymentChoice.validate(name: name, organisation: organisation)
            if let name, TrialID(ofAssembly: name) != nil {
                throw ValidationError(
                    "\(printable(name)) is a copy, and has no repository of its own; to deploy a preview again, "
                        + "push to its pull request, or repeat megam preview KEY")
            }
        }
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List the repositories, with their last commits.")

        @Option(help: "Only those of this organisation.")
        var organisation: String?

        @OptionGroup var global: GlobalOptions

        func validate() throws { try NameOptions.validate(organisation: organisation) }

        func run(in session: Session) async throws {
            let rows = try await session.cluster.gitSources(in: organisation)
            var table = Table("NAME", "REPOSITORY", "FOLLOWS", "COMMIT", "DEPLOYMENT", "STATE")
            for row in rows {
                let number: String = row.deployment.map { "\($0)" } ?? "-"
                let commit: String = row.head?.shortID ?? "-"
                let source = row.source
                table.add(source.assembly, source.url, source.followed, commit, number, row.state, notes: row.notes)
            }
            let absence = "no assembly follows a repository; megam deploy URL makes one\n"
            try session.print(rows) { rows.isEmpty ? absence : table.text(within: session.console.width) }
        }
    }

    struct Show: StoreCommand {
        static let configuration = command("show", "Show an assembly's repository, its faults and its deploy key.")

        @OptionGroup var target: Target
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name)
            let detail = try await session.cluster.gitSource(of: name, organisation: target.organisation)
            try session.print(detail) { detail.fieldText }
        }
    }

    struct Change: StoreCommand {
        static let configuration = command(
            "set", "Change the branch, the token or another choice. An empty value resets one.")

        @OptionGroup var target: Target
        @OptionGroup var repository: RepositoryOptions

        @Option(help: "The repository's new address on the same host, after it was renamed or moved.")
        var url: String?

        @Flag(help: "Trust the key that the SSH host shows now.")
        var resetHostKey = false

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            var change = try repository.change(in: session)
            guard repository.firstGiven != nil || change.token != nil || resetHostKey || url != nil else {
                throw CommandFailure(.usage, "give something to change, such as --branch or --token-file")
            }
            change.resetsHostKey = resetHostKey ? true : nil
            change.organisation = target.organisation
            change.url = url
            let name = try await session.assembly(named: target.name, announcing: true)
            // With a URL, the change would otherwise make a source of a mistyped name.
            if url != nil { _ = try await session.cluster.gitSource(of: name, organisation: target.organisation) }
            let detail = try await session.changeGitSource(of: name, change)
            session.warn(detail.warnings)
            if let key = detail.missingKey { session.showDeployKey(key) }
            session.report(detail, "\(name) follows \(detail.source.followed) of \(detail.source.url)")
        }
    }

    struct Deploy: StoreCommand {
        static let configuration = command("deploy", "Deploy the head again, also after a failure or a rollback.")

        @OptionGroup var target: Target

        @Flag(name: [.short, .long], help: "Wait only until the deployment is stored.")
        var detach = false

        @Option(help: "How long to wait (default: until the deployment ends).", transform: duration)
        var waitTimeout: Duration?

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name, announcing: true)
            var change = GitChange()
            change.organisation = target.organisation
            try await SourceWait(session: session, detaches: detach, limit: waitTimeout).deploy(name, with: change)
        }
    }

    struct Look: StoreCommand {
        static let configuration = command("look", "Make the cluster look for new commits now, as a webhook does.")

        @OptionGroup var target: Target
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name)
            try await session.cluster.lookAtGitSource(of: name, organisation: target.organisation)
            let document: [String: String] = ["assembly": name]
            session.report(
                document, "the cluster looks at the repository of \(name); megam git show \(name) has the result")
        }
    }

    struct Hook: StoreCommand {
        static let configuration = command("hook", "Print the URL and the secret for the repository's webhook.")

        @OptionGroup var target: Target

        @Flag(help: "Replace the secret. The forge then needs the new one.")
        var renew = false

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name, announcing: renew)
            let hook = try await session.cluster.gitHook(of: name, organisation: target.organisation, renewing: renew)
            let signing: String = hook.signingToken.map { "Signing token (GitLab): \(printable($0))\n" } ?? ""
            try session.print(hook) { "URL: \(printable(hook.url))\nSecret: \(printable(hook.secret))\n" + signing }
            if hook.url.hasPrefix("/") { session.warn(["put the gateway's address before this path"]) }
            if session.format == .table {
                session.inform(
                    "enter the URL and the secret or the signing token at the forge, and choose the events for pushes, tags and pull requests"
                )
            }
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command(
            "remove", "Stop following the repository, and remove its pull requests' previews. The assembly stays.")

        @OptionGroup var target: Target

        @Option(help: "How long to wait (default: 5m).", transform: duration)
        var waitTimeout: Duration = .seconds(300)

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name, announcing: true)
            let removed = try await session.cluster.removeGitSource(of: name, organisation: target.organisation)
            if let warning = await session.cluster.engineWarning() { session.warn([warning]) }
            let isGone = try await poll(every: .milliseconds(200), atMost: waitTimeout) { () async throws -> Bool in
                do {
                    let now = try await session.cluster.gitSource(of: name, organisation: removed.source.organisation)
                    // Somebody may have added a new source of this name already.
                    return now.source.removedAt == nil
                } catch let error where error.isNotFound {
                    return true
                }
            }
            guard isGone else {
                throw CommandFailure(
                    .timedOut, "the wait has ended after \(Words.duration(waitTimeout)); the removal goes on")
            }
            session.report(removed, "\(name) no longer follows \(removed.source.url)")
        }
    }
}
