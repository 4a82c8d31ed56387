"""Every field by which an organisation names an address or a port, and the calls of test_reach.py that try it.

test_reach_fields.py fails for a field of the gateway's API that is in no list here.
"""

#: A component names a port of its node, and a door, a check, the gateway or a client calls it.
ROUTES = ["http-route", "http-route-command", "tcp-route", "tcp-route-command", "added-route", "container-route"]
CHECKS = ["health-tcp", "health-http", "health-host", "health-named", "primary-tcp", "primary-http", "primary-host"]
CLIENTS = ["binding", "name", "offer"]
PORT_CALLS = [*ROUTES, *CHECKS, *CLIENTS, "why"]
#: The organisation names a whole address.
TRANSFERS = ["backup", "restore", "look-up", "pull", "plain-pull", "preflight", "build-from", "build-add", "build-run", "build-unclosed"]
TRANSFERS += ["git", "git-redirect", "forge"]
CHANNELS = ["mail", "slack", "ntfy", "webhook", "heartbeat"]
#: Root's calls show that each place leads to its listener, and a component's show the organisation's limit.
COMPARISONS = ["root", "component"]
CALLS = [*PORT_CALLS, *TRANSFERS, *CHANNELS, "login", *COMPARISONS]

#: The calls that try each field.
CALLED = {
    "PortSpecification.number": [*ROUTES, *CLIENTS, "health-named", "why"],
    "RouteSpecification.port": ROUTES,
    "RouteOrder.port": ["added-route"],
    "HealthCheck.port": CHECKS,
    "HealthCheck.host": ["health-host", "primary-http", "primary-host"],
    "Binding.component": ["binding", "offer"],
    "Offer.environment": ["offer"],
    "query.probe": ["why"],
    "BackupSpecification.to": ["backup", "restore"],
    "ContainerSpecification.image": ["look-up", "pull", "plain-pull", "preflight"],
    "ImageBuild.dockerfile": ["build-from", "build-add", "build-run", "build-unclosed"],
    **dict.fromkeys(["ImageBuild.inline", "ImageBuildNamedContext.image"], ["build-from"]),
    "GitChange.url": ["git", "git-redirect"],
    "GitChange.forgeURL": ["forge"],
    "NewRegistryLogin.registry": ["login"],
    "ChannelOrder.url": CHANNELS,
}

#: These name an address, a port or a node, and the platform calls nothing of the organisation's choice by them.
NEVER_CALLED = {
    **dict.fromkeys(["PortSpecification.inside", "NetworkPort.number"], "the port in the container, or at the component's name"),
    **dict.fromkeys(["PortSpecification.lowest", "PortSpecification.highest"], "the agent takes only a port that is free, as for `auto`"),
    **dict.fromkeys(["RouteSpecification.host", "RouteSpecification.tcp", "RouteOrder.address"], "the doors listen there"),
    **dict.fromkeys(["RouteSpecification.allowFrom", "RouteOrder.allowFrom"], "the doors compare their clients with it"),
    **dict.fromkeys(["RouteSpecification.redirectTo", "RouteOrder.redirectTo", "ChannelOrder.page"], "only a client follows it"),
    **dict.fromkeys(["ContainerOptions.dns", "ContainerOptions.extraHosts"], "only the container calls it"),
    **dict.fromkeys(["ChannelOrder.from", "ChannelOrder.to"], "only the channel's mail server gets it"),
    **dict.fromkeys(
        ["BundleRelayStep.nodes", "ExportOrder.node", "LaunchesDeletionOrder.node", "LaunchesDestination.to", "RestoreOrder.to", "query.node"],
        "a node's name leads to its agent",
    ),
    "ImageBuild.args": "it acts only through the Dockerfile",
    "CommandRequest.port": "only a socket that the run itself holds is called, which test_shell.py tries",
    "query.address": "it chooses a route to remove",
}

#: The other fields of each type. Those that hold a file become a specification, whose fields are listed.
NO_PLACE = {
    "ArchiveRule": "reads",
    "AssemblySpecification": "givenInputs inputs keepRevisions name outputs workflows",
    "BackupSetting": "component keep schedule volumes",
    "BackupSpecification": "accessKey before formerComponents keep password region schedule secretKey timeZone verify",
    "BackupSpecificationVolume": "copy name",
    "Binding": "replicasOf signal",
    "BundleRelayStep": "data offset parts upload",
    "CertificateUpload": "name organisation pem",
    "ChannelOrder": "login name organisation secret",
    "CodeEntry": "code",
    "CommandInput": "data id sequence",
    "CommandRequest": "command instance",
    "ComponentSpecification": """aliases arguments awaitsStartOf command count dependsOn environment name networks restartedByRevision
        platformValues scriptInputs stopSignal templatedVariables user workingDirectory""",
    "ComposeExcerpt": "absent files listFolder overlays reading variables workingFolder",
    "ContainerHook": "command environment user workingDirectory",
    "ContainerOptions": "capAdd capDrop cpuShares devices dnsOpt dnsSearch groupAdd hostname nodeNamespaces pidsLimit securityOpt sysctls tmpfs",
    "ContainerOptionsLimit": "hard name soft",
    "ContainerSpecification": "digest imageId networkOwner",
    "DeployRequest": "base64 entry fileName inputs leftOut name organisation resetInputs text token",
    "DockerfileValues": "arguments secrets",
    "DrillCommand": "component words",
    "Excerpt": "content fileName",
    "ExcerptNewer": "content fileName",
    "ExcerptTemplate": "entry existing files folders root",
    "FileBundle": "bytes digest",
    "GitChange": "branch file folder forge organisation tags token user",
    "HealRule": "brakePercent replacements restarts",
    "HealthCheck": "command headers path threshold",
    "ImageBuild": "architecture secretTexts target",
    "ImageBuildNamedContext": "component name",
    "ImportPiece": "data offset",
    "JobSchedule": "cron timeZone",
    "KeptValues": "lines madeFrom missingFiles secretFiles secretNames variables",
    "LaunchesDeletionOrder": "directories",
    "LaunchesLogOrder": "since subject tail",
    "LaunchesMessageChoice": "group position",
    "LaunchesNextFile": "base64 entry fileName inputs leftOut name organisation resetInputs text",
    "LaunchesPolicyFile": "base64 fileName text",
    "LaunchesPolicyOrder": "base64 fileName remove text",
    "LaunchesRollbackOrder": "to",
    "LaunchesScaleOrder": "counts",
    "LaunchesSilence": "seconds",
    "LaunchesStartOrder": "again",
    "LaunchesTrialOrder": "base64 fileName policy recording since text",
    "LogPosition": "cursor",
    "LogPositionMark": "nanoseconds number",
    "LogProgress": "launch",
    "Login": "approval code email password token",
    "MountSpecification": "file gid mode nodePath path uid variable volume",
    "NewCatalogueEntry": "base64 description entry fileName name organisation text",
    "NewProgramKey": "assemblies expiresAt name organisation",
    "NewRegistryLogin": "organisation password user",
    "NewSSHKey": "name publicKey",
    "Offer": "organisations",
    "PasswordChange": "currentPassword password",
    "PersonChange": "email name",
    "PlaceRule": "by",
    "Policy": "components name",
    "PortSpecification": "name",
    "PreviewChange": "file limit",
    "PreviewRequest": "base64 entry token",
    "PrimaryRule": "handOver",
    "Requirements": "labels machine zone",
    "Resources": "millicores",
    "RestartOrder": "components",
    "RestartPolicy": "attempts",
    "RestoreOrder": "from",
    "RouteOrder": "component",
    "RoutePassword": "hash user",
    "RouteSpecification": "path",
    "ScaleRule": "maximum metric minimum",
    "ScaleRuleSchedule": "days from maximum minimum timeZone until",
    "SecretReference": "location variable",
    "SecretValue": "organisation value",
    "SettingChanges": "unsetBackups",
    "SettingChangesImport": "component content file importedFrom",
    "SettingChangesName": "component file name",
    "SettingChangesValue": "component file importedFrom name storedSecret value",
    "SettingsRequest": "organisation token",
    "SignOnReturn": "code secret state",
    "Terminal": "columns rows type",
    "UpdateRule": "maxUnavailable",
    "Upload": "base64 entry fileName inputs leftOut name organisation text",
    "UploadPiece": "data offset",
    "VariableSetting": "addedTo component file name replacesFileOf storedSecret",
    "VolumeSpecification": "holder name path",
    "WorkflowInputs": "inputs",
    "query": """action after all assembly by component cursor email evenIfUsed follow from group id instance launch level limit line lines
        lose metric name namespace order organisation outcome points queue shipped since strict subject tail text to until upload
        volumes wait""",
}
