/// The keys of Compose that megam takes, those that have no effect, and the fix for each one that it refuses.
enum ComposeKeys {
    static let taken =
        """
        image build environment volumes volumes_from ports expose depends_on healthcheck command entrypoint restart user \
        working_dir container_name networks secrets env_file hostname stop_signal stop_grace_period deploy links configs \
        cpus mem_limit mem_reservation network_mode profiles pull_policy scale shm_size develop attach init ulimits tmpfs \
        read_only cap_add cap_drop security_opt pids_limit extra_hosts dns dns_opt dns_search group_add sysctls devices \
        privileged pid ipc cpu_shares tty stdin_open post_start pre_stop x-megam
        """.split(separator: " ").map(String.init)

    /// The reason why each has no effect.
    static let idleInService = table([
        "platform": "each node pulls the image for its own architecture",
        "logging": "the nodes keep and rotate the output, and megam logs shows it",
        "labels label_file annotations": "for a proxy's host name write `x-megam: {routes: [HOST]}`",
        "domainname external_links mac_address": "the cluster gives containers their names and addresses",
        "oom_kill_disable oom_score_adj memswap_limit mem_swappiness blkio_config storage_opt cpu_count cpu_percent cpu_period cpu_quota":
            "`cpus` and `mem_limit` limit a container",
        "cpuset": "the numbers of CPUs differ from node to node, so limit it by `cpus`",
    ])

    static let refusedInFile = table(["models": "run the model as a service"])

    static let refusedInService = table([
        "device_cgroup_rules gpus runtime cpu_rt_period cpu_rt_runtime":
            "name the `devices`, or write `privileged: true`",
        "uts userns_mode cgroup cgroup_parent": "remove it, or run the program as a process in megam's own form",
        "use_api_socket": "mount /var/run/docker.sock",
        "credential_spec isolation models provider": "remove it",
    ])

    static let refusedInBuild = table([
        "ssh": "give a key or a token by `secrets`",
        "entitlements privileged extra_hosts isolation":
            "remove it, or build the image yourself and push it to a registry",
    ])

    static let refusedInDeploy = table(["placement": "write `x-megam: {requirements: {zone: …, labels: {…}}}`"])

    static let idleInNetwork = table([
        "external": "another assembly's component is reached as COMPONENT.ASSEMBLY",
        "internal": "containers can always reach the outside",
        "ipam driver_opts enable_ipv4 enable_ipv6 ipv4_address ipv6_address link_local_ips mac_address interface_name":
            "the nodes choose the addresses, so use the services' names",
    ])

    /// The variables by which `.env` steers Compose, apart from `COMPOSE_FILE`.
    static let takenVariables: Set<String> = ["COMPOSE_PROJECT_NAME", "COMPOSE_PROFILES", "COMPOSE_PATH_SEPARATOR"]

    static let idleVariables = table([
        "COMPOSE_ENV_FILES COMPOSE_DISABLE_ENV_FILE": "megam reads .env, and megam env import takes another file",
        "COMPOSE_IGNORE_ORPHANS COMPOSE_REMOVE_ORPHANS": "an update always removes the services that the file lacks",
        "COMPOSE_CONVERT_WINDOWS_PATHS": "write paths that start at the project's folder",
        "COMPOSE_ANSI COMPOSE_EXPERIMENTAL COMPOSE_MENU COMPOSE_PARALLEL_LIMIT COMPOSE_PROGRESS COMPOSE_STATUS_STDOUT":
            "it concerns only the command docker compose",
    ])

    private static func table(_ rows: KeyValuePairs<String, String>) -> [String: String] {
        var texts: [String: String] = [:]
        for (keys, text) in rows { for key in keys.split(separator: " ") { texts[String(key)] = text } }
        return texts
    }
}
