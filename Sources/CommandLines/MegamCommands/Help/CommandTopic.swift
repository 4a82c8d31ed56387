import ArgumentParser

/// A group of commands in the help. ``all`` is the one list of megam's commands, so the help cannot miss one.
struct CommandTopic: Sendable {
    /// Related commands that share a line of `megam --help`.
    struct Row: Sendable {
        let summary: String
        let commands: [any ParsableCommand.Type]

        init(_ summary: String, _ commands: any ParsableCommand.Type...) {
            self.summary = summary
            self.commands = commands
        }
    }

    let title: String
    let rows: [Row]

    init(_ title: String, _ rows: Row...) {
        self.title = title
        self.rows = rows
    }

    var commands: [any ParsableCommand.Type] { rows.flatMap { $0.commands } }

    static let all: [CommandTopic] = [
        CommandTopic(
            "Deploy",
            Row("Deploy this folder, or a repository's URL", DeployCommand.self, UpCommand.self),
            Row("Follow pushes; preview pull requests", GitCommand.self, PreviewCommand.self),
            Row("Launch a file, or a ready-made application", LaunchCommand.self, CatalogueCommand.self),
            Row("Check a file, or print it in megam's own form", CheckCommand.self, ConvertCommand.self),
            Row("Plan, roll out or undo a change", PlanCommand.self, UpdateCommand.self, RollbackCommand.self),
            Row("Set the number of instances, or autoscale", ScaleCommand.self, PolicyCommand.self),
            Row("Stop an application, or start it again", StopCommand.self, StartCommand.self, RestartCommand.self),
            Row("Run a command, or a TOSCA workflow", RunCommand.self, ExecCommand.self, WorkflowCommand.self),
            Row("Reach an instance's port from this computer", ForwardCommand.self),
            Row("Remove an application", DestroyCommand.self)),
        CommandTopic(
            "Inspect",
            Row("Show applications, and explain what is wrong", ListCommand.self, ShowCommand.self, WhyCommand.self),
            Row("List instances; open the application's address", PsCommand.self, OpenCommand.self),
            Row("List, follow and cancel deployments", DeploymentsCommand.self),
            Row("Read and search logs; show metrics", LogsCommand.self, SearchCommand.self, TopCommand.self),
            Row("Show what has happened", EventsCommand.self, HistoryCommand.self, RequestsCommand.self),
            Row("Show cron jobs and message queues", SchedulesCommand.self, QueuesCommand.self),
            Row("Show the cluster's health, or the cost of a loss", StatusCommand.self, WhatIfCommand.self),
            Row("Test the nodes, DNS, ports and certificates now", DoctorCommand.self),
            Row("List incidents, and send alerts", IncidentsCommand.self, NotifyCommand.self)),
        CommandTopic(
            "Ingress and network",
            Row("Give applications and the web UI their addresses", RoutesCommand.self, DomainCommand.self),
            Row("Manage HTTPS certificates and Let's Encrypt", CertificatesCommand.self),
            Row("Switch WireGuard and network isolation", NetworkCommand.self)),
        CommandTopic(
            "Data",
            Row(
                "Set variables, secrets and registry logins", EnvCommand.self, SecretsCommand.self,
                RegistriesCommand.self),
            Row("List, back up and restore volumes", VolumesCommand.self, BackupsCommand.self),
            Row("Back up the whole cluster to a bucket", OffsiteCommand.self)),
        CommandTopic(
            "Cluster",
            Row("Create a cluster on your servers or in a cloud", ClustersCommand.self),
            Row("Manage nodes, and move instances off them", NodesCommand.self, DrainCommand.self, MoveCommand.self),
            Row("Let the cluster make and delete VMs", CloudsCommand.self, PoolsCommand.self, MachinesCommand.self),
            Row(
                "Upgrade machines or BuildKit; maintain the store", UpgradeCommand.self, BuilderCommand.self,
                VoterCommands.self)),
        CommandTopic(
            "Access",
            Row("Choose the cluster that commands go to", LoginCommand.self, LogoutCommand.self, WhoamiCommand.self),
            Row("Manage users, teams and quotas", PeopleCommand.self, OrganisationsCommand.self),
            Row(
                "Protect logins: second factor, single sign-on", TOTPCommand.self, SignOnCommand.self,
                SessionsCommand.self),
            Row("Manage API and SSH keys; see who did what", KeysCommand.self, SSHKeysCommand.self, AuditCommand.self)),
    ]
}
