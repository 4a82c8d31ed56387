/// The verdict on each key of one kind of mapping in a compose file: it is taken, it warns, or it is refused.
///
/// A key that no list has is refused as unknown. The tests have a sample with the verdict of each.
package struct ComposeKeys: Sendable {
    /// Names the kind of mapping.
    package let section: String
    let taken: [String]
    /// The reason why each has no effect.
    let idle: [String: String]
    /// The fix for each.
    let refused: [String: String]

    /// Each text of keys may list several.
    private init(
        _ section: String, taken: String, idle: KeyValuePairs<String, String> = [:],
        refused: KeyValuePairs<String, String> = [:]
    ) {
        self.section = section
        self.taken = taken.split(separator: " ").map(String.init)
        self.idle = Self.table(idle)
        self.refused = Self.table(refused)
    }

    package var keys: Set<String> { Set(taken).union(idle.keys).union(refused.keys) }

    package static let all: [ComposeKeys] = [
        file, include, service, extends, build, buildSecret, deploy, update, resources, resourceGroup, restartPolicy,
        dependency, healthCheck, envFile, hook, limit, device, port, networkUse, network, mount, mountDetails, volume,
        volumeOptions, grant, secret, config, generatedInput, variables,
    ]

    /// These are on unless a file says otherwise, so only `false` asks for something.
    static let usuallyOn: Set<String> = ["attach", "create_host_path", "enable_ipv4", "use_service_name_alias"]

    private static func table(_ rows: KeyValuePairs<String, String>) -> [String: String] {
        var texts: [String: String] = [:]
        for (keys, text) in rows { for key in keys.split(separator: " ") { texts[String(key)] = text } }
        return texts
    }
}

// MARK: The project

extension ComposeKeys {
    static let file = ComposeKeys(
        "file", taken: "name include services volumes networks secrets configs x-megam",
        idle: ["version": "Compose ignores it too, so remove it"],
        refused: [
            "models": "run the model as a service",
            "jobs": "write a service with `x-megam: {kind: job}`, or with `x-megam: {schedule: …}`",
        ])

    static let include = ComposeKeys("include", taken: "path project_directory env_file")
    static let extends = ComposeKeys("extends", taken: "service file")
    static let generatedInput = ComposeKeys("input", taken: "generate")

    /// The variables that steer Compose itself.
    static let variables = ComposeKeys(
        "variable", taken: "COMPOSE_FILE COMPOSE_PATH_SEPARATOR COMPOSE_PROFILES COMPOSE_PROJECT_NAME",
        idle: [
            "COMPOSE_ENV_FILES COMPOSE_DISABLE_ENV_FILE": "megam reads .env, and megam env import takes another file",
            "COMPOSE_IGNORE_ORPHANS COMPOSE_REMOVE_ORPHANS":
                "an update always removes the services that the file lacks",
            "COMPOSE_CONVERT_WINDOWS_PATHS": "write paths that start at the project's folder",
            """
            COMPOSE_ANSI COMPOSE_BAKE COMPOSE_COMPATIBILITY COMPOSE_EXPERIMENTAL COMPOSE_MENU COMPOSE_PARALLEL_LIMIT \
            COMPOSE_PROGRESS COMPOSE_STATUS_STDOUT
            """: "it concerns only the command docker compose",
        ])
}

// MARK: Services

extension ComposeKeys {
    static let service = ComposeKeys(
        "service",
        taken: """
            image build environment volumes volumes_from ports expose depends_on healthcheck command entrypoint restart user \
            working_dir container_name networks secrets env_file hostname stop_signal stop_grace_period deploy links configs \
            cpus mem_limit mem_reservation network_mode profiles pull_policy scale shm_size init ulimits tmpfs extends \
            read_only cap_add cap_drop security_opt pids_limit extra_hosts dns dns_opt dns_search group_add sysctls devices \
            privileged pid ipc cpu_shares tty stdin_open post_start pre_stop x-megam
            """,
        idle: [
            "platform":
                "each node runs the image of its own architecture, and `x-megam: {requirements: {labels: {…}}}` chooses nodes",
            "logging attach": "the nodes keep and rotate the output, and megam logs shows it",
            "labels label_file annotations": "for a proxy's host name write `x-megam: {routes: [HOST]}`",
            "domainname external_links mac_address": "the cluster gives containers their names and addresses",
            """
            oom_kill_disable oom_score_adj memswap_limit mem_swappiness blkio_config storage_opt cpu_count cpu_percent \
            cpu_period cpu_quota
            """: "`cpus` and `mem_limit` limit a container",
            "cpuset": "the numbers of CPUs differ from node to node, so limit it by `cpus`",
            "develop": "only docker compose watch reads it, and megam deploy sends your changes",
            "pull_refresh_after": "each megam update looks the tag up again",
        ],
        refused: [
            "device_cgroup_rules gpus runtime cpu_rt_period cpu_rt_runtime":
                "name the `devices`, or write `privileged: true`",
            "uts userns_mode cgroup cgroup_parent": "remove it, or run the program as a process in megam's own form",
            "use_api_socket": "mount /var/run/docker.sock",
            "credential_spec isolation models provider": "remove it",
            "umask": "set it in the command, as in sh -c 'umask 027; exec PROGRAM'",
            "pre_start": "make each step a service, and depend on it with service_completed_successfully",
        ])

    static let build = ComposeKeys(
        "build", taken: "context dockerfile dockerfile_inline target args additional_contexts secrets pull",
        idle: [
            "cache_from cache_to labels tags network shm_size ulimits platforms no_cache no_cache_filter provenance sbom":
                "a node builds the image for the cluster"
        ],
        refused: [
            "ssh": "give a key or a token by `secrets`",
            "entitlements privileged extra_hosts isolation":
                "remove it, or build the image yourself and push it to a registry",
        ])

    static let buildSecret = ComposeKeys(
        "build-secret", taken: "source target", idle: ["uid gid mode": "set it in the Dockerfile's --mount"])

    static let healthCheck = ComposeKeys(
        "healthcheck", taken: "test interval timeout retries start_period disable",
        idle: ["start_interval": "a new run is probed every second, and its dependants start as if this were 5s"])

    static let envFile = ComposeKeys(
        "env_file", taken: "path required", refused: ["format": "remove it, and put the values in single quotes"])

    static let dependency = ComposeKeys("depends_on", taken: "condition required restart")
    static let hook = ComposeKeys("hook", taken: "command user privileged working_dir environment")
    static let limit = ComposeKeys("ulimit", taken: "soft hard")
    static let device = ComposeKeys("device", taken: "source target permissions")
}

// MARK: deploy

extension ComposeKeys {
    static let deploy = ComposeKeys(
        "deploy", taken: "replicas resources restart_policy mode update_config",
        idle: [
            "labels": "for a proxy's host name write `x-megam: {routes: [HOST]}`",
            "endpoint_mode": "a name has one address, which leads to the healthy replicas",
            "rollback_config": "a rollback proceeds as `update_config` says",
        ],
        refused: ["placement": "write `x-megam: {requirements: {zone: …, labels: {…}}}`"])

    static let update = ComposeKeys(
        "update_config", taken: "order parallelism monitor",
        idle: [
            "delay failure_action max_failure_ratio":
                "an update waits until each run is healthy, and goes back if one fails"
        ])

    static let resources = ComposeKeys("resources", taken: "limits reservations")

    static let resourceGroup = ComposeKeys(
        "resource", taken: "cpus memory pids",
        refused: ["devices": "name them in the service's `devices`", "generic_resources": "remove it"])

    static let restartPolicy = ComposeKeys(
        "restart_policy", taken: "condition max_attempts",
        idle: ["delay window": "Compose ignores it too, so write `x-megam: {restart: {backoff: 5s}}`"])
}

// MARK: Ports and networks

extension ComposeKeys {
    private static let nodesChooseAddresses = "the nodes choose the addresses, so use the services' names"

    static let port = ComposeKeys(
        "port", taken: "target published host_ip protocol name mode",
        idle: ["app_protocol": "for HTTP write `x-megam: {routes: [HOST]}`"])

    /// A service's entry for one of its networks.
    static let networkUse = ComposeKeys(
        "network-use", taken: "aliases",
        idle: [
            "priority gw_priority": "a container has one interface for all its networks",
            "use_service_name_alias": "a service has its name on all its networks",
            "external internal ipam enable_ipv4 enable_ipv6": "write it under the top-level `networks`",
            "driver_opts ipv4_address ipv6_address link_local_ips mac_address interface_name": nodesChooseAddresses,
        ])

    static let network = ComposeKeys(
        "network", taken: "driver",
        idle: [
            "external name attachable": "another assembly's component is reached as COMPONENT.ASSEMBLY",
            "internal": "containers can always reach the outside",
            "labels": "a network is only a group of services here",
            "ipam driver_opts enable_ipv4 enable_ipv6 ipv4_address ipv6_address link_local_ips mac_address interface_name":
                nodesChooseAddresses,
        ])
}

// MARK: Volumes, secrets and configs

extension ComposeKeys {
    static let mount = ComposeKeys(
        "mount", taken: "type source target read_only volume bind tmpfs",
        idle: ["consistency": "it concerns only Docker Desktop"],
        refused: ["image": "copy the files into the service's image by COPY --from"])

    /// A mount's `volume`, `bind` or `tmpfs`.
    static let mountDetails = ComposeKeys(
        "mount-details", taken: "nocopy subpath size mode",
        idle: [
            "propagation": "mounts that come later are not passed on", "recursive": "all is mounted",
            "selinux": "the nodes set no labels of SELinux", "labels": "a volume is a directory on its node",
            "create_host_path": "a missing folder becomes an empty volume",
        ])

    static let volume = ComposeKeys(
        "volume", taken: "driver driver_opts",
        idle: [
            "name": "the volume belongs to this assembly, and is named by its key",
            "labels": "a volume is a directory on its node",
            "external": "the volume belongs to this assembly and begins empty, and megam volumes import fills it",
        ])

    static let volumeOptions = ComposeKeys("driver_opts", taken: "type o device")

    /// A service's entry for a secret or a config.
    static let grant = ComposeKeys("grant", taken: "source target uid gid mode")

    static let secret = ComposeKeys(
        "secret", taken: "file environment external name", idle: ["labels": "a secret is only a value here"],
        refused: ["driver driver_opts template_driver": "give the value by `file` or `environment`"])

    static let config = ComposeKeys(
        "config", taken: "file environment content", idle: ["name labels": "a config is only a file here"],
        refused: ["external template_driver": "give the content by `file`, `content` or `environment`"])
}
