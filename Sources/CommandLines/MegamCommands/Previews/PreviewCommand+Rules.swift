import ArgumentParser
import Deployments
import LaunchModel

/// The commands that change the settings of an assembly's previews.
extension PreviewCommand {
    /// Names production by an argument.
    struct Target: ParsableArguments {
        @Argument(help: "The assembly (default: that of the project in this folder).")
        var name: String?

        func validate() throws {
            try ProjectFolder.validate(given: name)
            try DeploymentChoice.validate(name: name, organisation: nil)
        }
    }

    /// Names production by `--name`, in a command that has other arguments.
    struct NamedTarget: ParsableArguments {
        @Option(help: "The assembly (default: that of the project in this folder).")
        var name: String?

        func validate() throws {
            try NameOptions.validate(name: name, organisation: nil)
            guard name != nil || ProjectFolder.exists else {
                throw ValidationError("this folder has no project; give --name NAME, or go to the project's folder")
            }
        }
    }

    /// The flags that `on` and `set` share.
    struct RuleOptions: ParsableArguments {
        @Flag(
            inversion: .prefixedNo, exclusivity: .exclusive,
            help: "Begin with production's newest backup. Everybody who can push a branch can then read it.")
        var data: Bool?

        @Flag(inversion: .prefixedNo, exclusivity: .exclusive, help: "Let previews reach the internet.")
        var internet: Bool?

        @Flag(
            name: .customLong("public"), inversion: .prefixedNo, exclusivity: .exclusive,
            help: "Let visitors in without the password.")
        var isPublic: Bool?

        @Flag(
            inversion: .prefixedNo, exclusivity: .exclusive,
            help: "Preview the pull requests of bots too, which run unread code.")
        var bots: Bool?

        @Flag(
            inversion: .prefixedNo, exclusivity: .exclusive,
            help: "Set a commit status for each preview (default: except at GitLab).")
        var statuses: Bool?

        @Flag(
            inversion: .prefixedNo, exclusivity: .exclusive,
            help: "Let previews pull every image that the registry logins open, and not only production's.")
        var registryLogins: Bool?

        @Option(help: "The most previews at a time (default: 3).")
        var limit: Int?

        @Option(help: "How long a preview lasts after its last deployment (default: 7d).", transform: duration)
        var lifetime: Duration?

        @Option(help: "The project's file for previews; an empty value returns to production's.")
        var file: String?

        var isEmpty: Bool {
            let switches: [Bool?] = [data, internet, isPublic, bots, statuses, registryLogins]
            if switches.contains(where: { $0 != nil }) { return false }
            return limit == nil && lifetime == nil && file == nil
        }

        var change: PreviewChange {
            var change = PreviewChange()
            change.hasData = data
            change.hasInternet = internet
            change.isPublic = isPublic
            (change.bots, change.statuses) = (bots, statuses)
            change.registryLogins = registryLogins
            change.limit = limit
            change.lifetimeSeconds = lifetime.map { Int($0.components.seconds) }
            change.file = file
            return change
        }
    }

    struct SwitchOn: StoreCommand {
        static let configuration = command("on", "Give each open pull request a preview. Forks get none.")

        @OptionGroup var target: Target
        @OptionGroup var rules: RuleOptions
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            var change = rules.change
            change.pullRequests = true
            try await session.changePreviewRules(change, of: target.name)
        }
    }

    struct SwitchOff: StoreCommand {
        static let configuration = command("off", "Remove the previews of pull requests, and make no more.")

        @OptionGroup var target: Target
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            var change = PreviewChange()
            change.pullRequests = false
            try await session.changePreviewRules(change, of: target.name)
        }
    }

    struct Change: StoreCommand {
        static let configuration = command("set", "Change what previews get, their number, or their lifetime.")

        @OptionGroup var target: Target
        @OptionGroup var rules: RuleOptions
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            if rules.isEmpty { throw ValidationError("give something to change, such as --limit 5 or --no-data") }
        }

        func run(in session: Session) async throws {
            try await session.changePreviewRules(rules.change, of: target.name)
        }
    }

    struct Password: StoreCommand {
        static let configuration = command("password", "Print the login in front of the previews.")

        @OptionGroup var target: Target

        @Flag(help: "Replace the password. This ends the open previews.")
        var renew = false

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name, announcing: renew)
            if renew {
                var change = PreviewChange()
                change.renewsPassword = true
                let overview = try await session.cluster.changePreviews(of: name, change)
                session.warn(overview.warnings)
            }
            let login = try await session.cluster.previewLogin(of: name)
            try session.print(login) { "User: \(printable(login.user))\nPassword: \(printable(login.password))\n" }
        }
    }
}

extension Session {
    fileprivate func changePreviewRules(_ change: PreviewChange, of given: String?) async throws {
        let name = try await assembly(named: given, announcing: true)
        let overview = try await cluster.changePreviews(of: name, change)
        tell { try print(overview) { overview.rules.fieldText } }
        warn(overview.warnings)
    }
}

extension PreviewSettings.Rules {
    /// The rules for people, one a line.
    var fieldText: String {
        var fields: [(String, String?)] = [("pull requests", pullRequests ? "on" : "off")]
        fields.append(("visitors", isPublic ? "anybody" : "with the password (megam preview password)"))
        fields.append(("data", hasData ? "production's newest backup" : "empty volumes"))
        fields.append(("internet", hasInternet ? "on" : "off"))
        fields.append(("bots", bots == true ? "on" : nil))
        fields.append(("statuses", statuses.map { $0 ? "on" : "off" }))
        fields.append(("registry logins", hasAllLogins ? "for every image" : "for production's images"))
        fields.append(("limit", "\(limit)"))
        let (days, rest) = lifetimeSeconds.quotientAndRemainder(dividingBy: 86_400)
        fields.append(("lifetime", rest == 0 ? "\(days)d" : "\(lifetimeSeconds)s"))
        fields.append(("file", file))
        return Words.fields(fields)
    }
}
