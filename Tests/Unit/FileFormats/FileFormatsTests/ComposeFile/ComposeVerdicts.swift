/// The verdict on each attribute of the Compose specification, on each form of its value, and on each `COMPOSE_…` variable.
///
/// A row is a verdict and an entry, which is put in the place of the `@` of its project:
///
///     effect    the assembly differs from the one without the entry, and nothing warns
///     same      the entry asks for what holds anyway
///     warns     a warning names it
///     refused   an error says what to write instead
///
/// The verdict on a key that warns or is refused holds for all keys below it.
struct ComposeVerdicts: Sendable {
    /// See `ComposeKeys.section`.
    let section: String
    let project: String
    /// The entries that the mapping has unless a row replaces them.
    var usual: [String] = []
    let rows: String

    /// The files of each project, beside the folder `html`.
    static let files: [String: String] = [
        "one.env": "A=1", "two.env": "A=2", "one.txt": "first secret", "two.txt": "second secret",
        "one.yaml": "services: {base: {image: 'box:${A:-0}', user: one}, more: {build: .}}",
        "two.yaml": "services: {base: {image: box, user: two}}",
    ]

    static let all: [ComposeVerdicts] = project + services + deployment + networks + storage

    /// Returns a project whose service `app` has these entries.
    private static func app(_ entries: String, _ top: String = "") -> String {
        "{services: {app: {image: box, \(entries)}, db: {image: box, container_name: store, volumes: [/kept]}}, \(top)}"
    }

    private static let project: [ComposeVerdicts] = [
        .init(
            section: "file", project: "{@}", usual: ["services: {app: {image: box}}"],
            rows: """
                effect name: other
                same name: ''
                effect services: {web: {image: box}}
                effect include: [two.yaml]
                effect include: [{path: two.yaml}]
                effect x-megam: {keep-revisions: 5}
                same x-anything: 1
                same volumes: {unused: }
                same networks: {unused: }
                same secrets: {unused: {file: one.txt}}
                same configs: {unused: {file: one.txt}}
                warns version: '3.8'
                refused models: {chat: {model: small}}
                refused jobs: {nightly: {image: box}}
                """),
        .init(
            section: "include", project: "{include: [{@}]}", usual: ["path: one.yaml"],
            rows: """
                effect path: two.yaml
                effect path: [one.yaml, two.yaml]
                effect env_file: two.env
                effect env_file: [one.env, two.env]
                effect project_directory: html
                """),
        .init(
            section: "extends", project: app("extends: {@}"), usual: ["service: base", "file: one.yaml"],
            rows: "effect service: more\neffect file: two.yaml"),
        .init(
            section: "input", project: app("environment: {A: '${A:-}'}", "x-megam: {inputs: {A: {@}}}"),
            rows: "effect generate: true\nrefused generate: false"),
        .init(
            section: "variable", project: "{services: {app: {image: box}, tool: {image: box, profiles: [tools]}}}",
            rows: """
                effect COMPOSE_FILE=compose.yaml:two.yaml
                effect COMPOSE_PROFILES=tools
                effect COMPOSE_PROJECT_NAME=other
                same COMPOSE_PROJECT_NAME=
                same COMPOSE_FILE=
                warns COMPOSE_ENV_FILES=one.env
                warns COMPOSE_DISABLE_ENV_FILE=1
                warns COMPOSE_IGNORE_ORPHANS=1
                warns COMPOSE_REMOVE_ORPHANS=1
                warns COMPOSE_CONVERT_WINDOWS_PATHS=1
                warns COMPOSE_ANSI=never
                warns COMPOSE_BAKE=1
                warns COMPOSE_COMPATIBILITY=1
                warns COMPOSE_EXPERIMENTAL=0
                warns COMPOSE_MENU=0
                warns COMPOSE_PARALLEL_LIMIT=1
                warns COMPOSE_PROGRESS=plain
                warns COMPOSE_STATUS_STDOUT=1
                warns COMPOSE_OF_NEXT_YEAR=1
                """),
        .init(
            section: "variable", project: "{services: {app: {image: box}}}",
            usual: ["COMPOSE_FILE=compose.yaml,two.yaml"],
            rows: "effect COMPOSE_PATH_SEPARATOR=,"),
    ]

    private static let services: [ComposeVerdicts] = [
        .init(
            section: "service",
            project: """
                {services: {app: {@}, db: {image: box, container_name: store, volumes: [/kept]}, base: {image: box, user: base}},
                 volumes: {data: }, networks: {back: }, secrets: {key: {file: one.txt}}, configs: {site: {file: two.txt}}}
                """, usual: ["image: box"],
            rows: """
                effect image: other
                effect build: .
                effect build: {context: html}
                effect pull_policy: always
                effect pull_policy: never
                same pull_policy: missing
                same pull_policy: if_not_present
                warns pull_policy: daily
                warns pull_policy: weekly
                warns pull_policy: every_12h
                warns pull_policy: refresh
                refused pull_policy: build
                warns pull_refresh_after: 12h
                warns platform: linux/amd64
                effect extends: base
                effect extends: {service: base}
                effect profiles: [tools]
                effect scale: 2
                effect deploy: {replicas: 2}
                effect x-megam: {stop-grace: 3s}

                effect command: serve --fast
                effect command: [serve, --fast]
                same command: null
                warns command: []
                warns command: ''
                same entrypoint: null
                refused entrypoint: []
                effect entrypoint: /start now
                effect entrypoint: [/start, now]
                effect environment: {A: 1}
                effect environment: [A=1]
                effect environment: [OF_THE_SHELL]
                effect environment: [COMPOSE_PROJECT_NAME]
                effect env_file: one.env
                effect env_file: [one.env, {path: two.env}]
                effect user: '1:2'
                effect group_add: [audio, 7]
                effect working_dir: /work
                effect init: true
                same init: false
                effect tty: true
                effect stdin_open: true
                effect stop_signal: SIGINT
                effect stop_grace_period: 1m30s
                effect post_start: [{command: warm}]
                effect pre_stop: [{command: flush}]
                refused pre_start: [{command: prepare}]
                refused umask: '027'
                effect healthcheck: {test: check}
                warns healthcheck: {interval: 5s}
                same restart: 'no'
                effect restart: always
                effect restart: unless-stopped
                effect restart: on-failure
                effect restart: 'on-failure:3'
                effect depends_on: [db]
                effect depends_on: {db: {condition: service_healthy}}

                effect ports: [80]
                effect ports: ['8080:80']
                effect ports: ['8080-8081:80-81/udp']
                effect ports: ['0.0.0.0:8080:80']
                effect ports: [{target: 80}]
                warns ports: ['127.0.0.1:8080:80']
                warns ports: ['::1:8080:80', '[::1]:8081:81']
                refused ports: ['80/sctp']
                refused ports: ['192.0.2.1:8080:80']
                effect expose: [80, '90-91/udp']
                effect networks: [back]
                effect networks: {back: }
                same network_mode: bridge
                effect network_mode: host
                effect network_mode: none
                effect network_mode: 'service:db'
                effect network_mode: 'container:store'
                refused network_mode: 'container:elsewhere'
                effect links: ['db:database']
                effect container_name: shop
                effect hostname: shop
                effect dns: 192.0.2.1
                effect dns: [192.0.2.1]
                effect dns_search: example.test
                effect dns_search: [example.test]
                effect dns_opt: [use-vc]
                effect extra_hosts: ['mail=192.0.2.1']
                effect extra_hosts: ['mail:192.0.2.1', 'six=[::1]', 'other:::1']
                effect extra_hosts: {mail: 192.0.2.1}
                effect extra_hosts: {mail: [192.0.2.1, 192.0.2.2]}
                warns domainname: example.test
                warns external_links: [other]
                warns mac_address: '02:00:00:00:00:01'

                effect volumes: [/scratch]
                effect volumes: ['data:/data']
                effect volumes: ['data:/data:ro,nocopy']
                effect volumes: ['./html:/www:ro']
                effect volumes: ['${PWD}/html:/www:ro']
                effect volumes: ['/srv/media:/media']
                effect volumes: [{type: volume, target: /data}]
                warns volumes: ['./html:/www']
                warns volumes: ['~/html:/www']
                warns volumes: ['data:/data:z']
                warns volumes: ['data:/data:cached']
                warns volumes: ['/srv:/srv:rshared']
                effect volumes_from: [db]
                effect volumes_from: ['db:ro']
                refused volumes_from: ['container:elsewhere']
                effect tmpfs: /run
                effect tmpfs: ['/run:size=1m']
                effect secrets: [key]
                effect secrets: [{source: key}]
                effect configs: [site]
                effect configs: [{source: site}]
                effect read_only: true
                warns storage_opt: {size: 1G}

                effect cpus: 0.5
                same cpus: 0.000
                effect cpu_shares: 512
                effect mem_limit: 64m
                effect mem_limit: 1gb
                effect mem_limit: 67108864b
                same mem_limit: 0
                effect mem_reservation: 64m
                effect shm_size: 128m
                same shm_size: 0
                effect pids_limit: 100
                same pids_limit: -1
                effect ulimits: {nofile: 1024}
                effect ulimits: {nofile: {soft: 1024, hard: 2048}}
                warns cpuset: '0'
                warns cpu_count: 1
                warns cpu_percent: 50
                warns cpu_period: 1000
                warns cpu_quota: 500
                warns memswap_limit: 1g
                warns mem_swappiness: 0
                warns oom_kill_disable: true
                warns oom_score_adj: 100
                warns blkio_config: {weight: 300}
                refused cpu_rt_period: 1ms
                refused cpu_rt_runtime: 1ms

                effect privileged: true
                effect cap_add: [NET_ADMIN]
                effect cap_drop: [ALL]
                effect security_opt: ['no-new-privileges:true']
                refused security_opt: ['seccomp:profile.json']
                effect sysctls: {net.core.somaxconn: 1024}
                effect sysctls: [net.core.somaxconn=1024]
                effect devices: ['/dev/fuse:/dev/fuse']
                refused devices: ['vendor.test/device=gpu']
                effect devices: [{source: /dev/fuse}]
                effect pid: host
                refused pid: 'service:db'
                effect ipc: host
                same ipc: shareable
                refused ipc: 'service:db'
                refused uts: host
                refused userns_mode: host
                refused cgroup: host
                refused cgroup_parent: shop
                refused device_cgroup_rules: ['c 1:3 mr']
                refused gpus: all
                refused gpus: [{count: 1}]
                refused runtime: runc
                refused isolation: process
                refused credential_spec: {file: account.json}
                refused use_api_socket: true
                refused models: [chat]
                refused provider: {type: cloud}

                same attach: true
                warns attach: false
                warns logging: {driver: syslog}
                warns labels: {team: shop}
                warns labels: [team=shop]
                warns label_file: labels.txt
                warns annotations: {team: shop}
                warns develop: {watch: [{path: html, action: rebuild}]}
                """),
        .init(
            section: "service", project: "{services: {app: {build: ., @}}}",
            rows: "same pull_policy: build\nwarns pull_policy: always\nwarns pull_policy: missing"),
        .init(
            section: "service", project: "{services: {app: {image: box, @}}}",
            rows: """
                effect hostname: shop
                same container_name: app
                warns container_name: shop
                warns networks: {default: {aliases: [shop]}}
                """),
        .init(
            section: "service", project: "{services: {app: {image: box, @}}, x-megam: {names: true}}",
            rows: "effect container_name: shop\neffect networks: {default: {aliases: [shop]}}"),
        .init(
            section: "service",
            project: app("deploy: {replicas: 2, resources: {limits: {cpus: 1, memory: 64m, pids: 50}}}, @"),
            rows: """
                same scale: 2
                warns scale: 3
                same cpus: 1
                warns cpus: 2
                warns mem_limit: 1g
                warns pids_limit: 100
                """),
        .init(
            section: "service",
            project: """
                {services: {app: {image: box, volumes: ['fast:/fast']}, other: {image: box, @}},
                 volumes: {fast: {driver_opts: {type: tmpfs, device: tmpfs}}}}
                """, rows: "warns volumes: ['fast:/fast']"),
        .init(
            section: "build", project: app("build: {@}", "secrets: {key: {file: one.txt}}"),
            rows: """
                effect context: html
                effect context: '${PWD}/html'
                effect dockerfile: Other
                same dockerfile: ''
                effect dockerfile_inline: FROM box
                effect target: last
                effect args: {A: 1}
                effect args: [A=1]
                effect additional_contexts: {pages: html}
                effect additional_contexts: ['base=docker-image://box']
                effect secrets: [key]
                effect pull: true
                same no_cache: false
                warns no_cache: true
                warns no_cache_filter: [last]
                warns cache_from: [box]
                warns cache_to: [box]
                warns labels: {team: shop}
                warns tags: [other]
                warns network: host
                warns shm_size: 1g
                warns ulimits: {nofile: 1024}
                warns platforms: [linux/arm64]
                warns provenance: true
                warns sbom: true
                refused ssh: [default]
                refused entitlements: [network.host]
                refused privileged: true
                refused extra_hosts: ['mail=192.0.2.1']
                refused isolation: process
                """),
        .init(
            section: "build-secret",
            project: app("build: {secrets: [{@}]}", "secrets: {key: {file: one.txt}, other: {file: two.txt}}"),
            usual: ["source: key"],
            rows: "effect source: other\neffect target: token\nwarns uid: '1'\nwarns gid: '1'\nwarns mode: 0400"),
        .init(
            section: "healthcheck", project: app("healthcheck: {@}"), usual: ["test: check"],
            rows: """
                effect test: [CMD, check]
                effect test: [CMD-SHELL, other]
                effect test: [NONE]
                effect interval: 5s
                effect timeout: 5s
                effect retries: 5
                effect start_period: 5s
                effect disable: true
                warns start_interval: 1s
                """),
        .init(
            section: "env_file", project: app("env_file: [{@}]"), usual: ["path: one.env"],
            rows: "effect path: two.env\neffect path: '${PWD}/two.env'\nsame required: true\nrefused format: raw"),
        .init(
            section: "env_file", project: app("env_file: [{@}]"), usual: ["path: none.env"],
            rows: "effect required: false"),
        .init(
            section: "depends_on", project: app("depends_on: {db: {@}}"), usual: ["condition: service_healthy"],
            rows: """
                effect condition: service_started
                effect condition: service_completed_successfully
                same required: true
                warns required: false
                same restart: false
                warns restart: true
                """),
        .init(section: "depends_on", project: app("depends_on: {absent: {@}}"), rows: "effect required: false"),
        .init(
            section: "hook", project: app("post_start: [{@}]"), usual: ["command: warm"],
            rows: """
                effect command: [warm, up]
                effect user: root
                effect privileged: true
                effect working_dir: /work
                effect environment: {A: 1}
                effect environment: [A=1]
                """),
        .init(
            section: "ulimit", project: app("ulimits: {nofile: {@}}"), usual: ["soft: 1024", "hard: 2048"],
            rows: "effect soft: 512\neffect hard: 4096"),
        .init(
            section: "device", project: app("devices: [{@}]"), usual: ["source: /dev/fuse"],
            rows: "effect source: /dev/kvm\neffect target: /dev/other\neffect permissions: r"),
    ]

    private static let deployment: [ComposeVerdicts] = [
        .init(
            section: "deploy", project: app("deploy: {@}"),
            rows: """
                effect replicas: 2
                effect resources: {limits: {cpus: 1}}
                effect restart_policy: {condition: any}
                effect update_config: {parallelism: 2}
                same mode: replicated
                refused mode: global
                refused mode: replicated-job
                refused mode: global-job
                refused placement: {constraints: [disktype=ssd]}
                warns labels: {team: shop}
                warns endpoint_mode: dnsrr
                warns rollback_config: {parallelism: 2}
                """),
        .init(
            section: "update_config", project: app("deploy: {update_config: {@}}"),
            rows: """
                effect order: start-first
                effect order: stop-first
                effect parallelism: 2
                effect monitor: 1m
                warns delay: 5s
                warns failure_action: pause
                warns max_failure_ratio: 0.5
                """),
        .init(
            section: "resources", project: app("deploy: {resources: {@}}"),
            rows: "effect limits: {memory: 64m}\neffect reservations: {memory: 64m}"),
        .init(
            section: "resource", project: app("deploy: {resources: {limits: {@}}}"),
            rows: "effect cpus: 0.5\neffect memory: 64m\neffect pids: 100"),
        .init(
            section: "resource", project: app("deploy: {resources: {reservations: {@}}}"),
            rows: """
                effect cpus: 0.5
                effect memory: 64m
                refused devices: [{capabilities: [gpu]}]
                refused generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]
                """),
        .init(
            section: "restart_policy", project: app("deploy: {restart_policy: {@}}"), usual: ["condition: on-failure"],
            rows: """
                effect condition: none
                effect condition: any
                effect max_attempts: 3
                warns delay: 5s
                warns window: 1m
                """),
        .init(section: "restart_policy", project: app("deploy: {restart_policy: {@}}"), rows: "warns max_attempts: 3"),
    ]

    private static let networks: [ComposeVerdicts] = [
        .init(
            section: "port", project: app("ports: [{@}]"), usual: ["target: 80"],
            rows: """
                effect target: 81
                effect published: 8080
                effect published: 8080-8082
                effect protocol: udp
                effect name: web
                same host_ip: 0.0.0.0
                warns host_ip: 127.0.0.1
                refused host_ip: 192.0.2.1
                same mode: host
                same mode: ingress
                warns app_protocol: http
                """),
        .init(
            section: "network-use", project: app("networks: {default: {@}}"),
            rows: """
                effect aliases: [shop]
                same use_service_name_alias: true
                warns use_service_name_alias: false
                warns priority: 10
                warns gw_priority: 10
                warns driver_opts: {a: b}
                warns ipv4_address: 192.0.2.1
                warns ipv6_address: '2001:db8::1'
                warns link_local_ips: [169.254.1.1]
                warns mac_address: '02:00:00:00:00:01'
                warns interface_name: eth1
                warns external: true
                warns internal: true
                warns ipam: {driver: default}
                warns enable_ipv4: false
                warns enable_ipv6: true
                """),
        .init(
            section: "network", project: app("networks: [back]", "networks: {back: {@}}"),
            rows: """
                same driver: bridge
                same driver: overlay
                refused driver: macvlan
                warns name: shared
                warns external: true
                warns external: {name: shared}
                warns attachable: true
                warns internal: true
                warns labels: {team: shop}
                warns ipam: {config: [{subnet: 192.0.2.0/24}]}
                warns driver_opts: {a: b}
                same enable_ipv4: true
                warns enable_ipv4: false
                warns enable_ipv6: true
                warns ipv4_address: 192.0.2.1
                warns ipv6_address: '2001:db8::1'
                warns link_local_ips: [169.254.1.1]
                warns mac_address: '02:00:00:00:00:01'
                warns interface_name: eth1
                """),
    ]

    private static let storage: [ComposeVerdicts] = [
        .init(
            section: "mount", project: app("volumes: [{@}]", "volumes: {data: , other: }"),
            usual: ["type: volume", "source: data", "target: /data"],
            rows: """
                effect type: tmpfs
                refused type: image
                refused type: npipe
                refused type: cluster
                effect source: other
                effect target: /other
                effect read_only: true
                effect volume: {nocopy: true}
                warns bind: {propagation: rshared}
                warns tmpfs: {size: 1m}
                warns consistency: cached
                refused image: {subpath: www}
                """),
        .init(
            section: "mount-details",
            project: app("volumes: [{type: volume, source: data, target: /data, volume: {@}}]", "volumes: {data: }"),
            rows: "effect nocopy: true\neffect subpath: part\nwarns subpath: /part\nwarns labels: {team: shop}"),
        .init(
            section: "mount-details",
            project: app("volumes: [{type: bind, source: '${PWD}/html', target: /www, read_only: true, bind: {@}}]"),
            rows: """
                same create_host_path: true
                warns create_host_path: false
                warns propagation: rshared
                warns recursive: disabled
                warns selinux: z
                """),
        .init(
            section: "mount-details", project: app("volumes: [{type: tmpfs, target: /run, tmpfs: {@}}]"),
            rows: "effect size: 1m\neffect mode: 0700"),
        .init(
            section: "mount", project: app("volumes: [{type: tmpfs, target: /run, @}]"), rows: "effect read_only: true"),
        .init(
            section: "volume", project: app("volumes: ['data:/data']", "volumes: {data: {@}}"),
            rows: """
                same driver: local
                refused driver: cloud
                effect driver_opts: {type: tmpfs}
                refused driver_opts: {type: nfs, device: ':/export'}
                warns name: shared
                warns labels: {team: shop}
                warns external: true
                warns external: {name: shared}
                """),
        .init(
            section: "driver_opts", project: app("volumes: ['data:/data']", "volumes: {data: {driver_opts: {@}}}"),
            usual: ["type: none", "o: bind", "device: /srv/data"],
            rows: "same type: btrfs\neffect device: /srv/other\nsame o: 'bind,rw'\nwarns o: 'bind,ro'"),
        .init(
            section: "grant", project: app("configs: [{@}]", "configs: {site: {content: one}, other: {content: two}}"),
            usual: ["source: site"],
            rows: "effect source: other\neffect target: /etc/site\neffect uid: '1'\neffect gid: '1'\neffect mode: 0400"),
        .init(
            section: "grant", project: app("secrets: [{source: key, @}]", "secrets: {key: {file: one.txt}}"),
            rows: "effect target: token\nwarns uid: '1'\nwarns gid: '1'\nwarns mode: 0400"),
        .init(
            section: "secret", project: app("secrets: [key]", "secrets: {key: {@}}"), usual: ["file: one.txt"],
            rows: """
                effect file: two.txt
                effect file: '${PWD}/two.txt'
                effect environment: OF_THE_SHELL
                effect external: true
                refused external: {name: shared}
                warns name: shared
                warns labels: {team: shop}
                refused driver: vault
                refused driver_opts: {a: b}
                refused template_driver: golang
                """),
        .init(
            section: "secret", project: app("secrets: [key]", "secrets: {key: {external: true, @}}"),
            rows: "effect name: shared"),
        .init(
            section: "config", project: app("configs: [site]", "configs: {site: {@}}"),
            rows: "effect file: one.txt\neffect content: hello\neffect environment: OF_THE_SHELL"),
        .init(
            section: "config", project: app("configs: [site]", "configs: {site: {content: hello, @}}"),
            rows:
                "warns name: shared\nwarns labels: {team: shop}\nrefused external: true\nrefused template_driver: golang"
        ),
    ]
}
