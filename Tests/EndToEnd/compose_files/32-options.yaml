services:
  app:
    image: app
    hostname: postbox
    init: true
    read_only: true
    privileged: false
    tmpfs: [/tmp, "/run:size=1m,mode=755"]
    ulimits: {nofile: {soft: 1024, hard: 4096}, memlock: -1}
    pids_limit: 200
    cap_drop: [ALL]
    cap_add: [NET_ADMIN]
    security_opt: ["no-new-privileges:true"]
    extra_hosts: ["files:10.0.0.9", "host.docker.internal=host-gateway"]
    dns: 10.0.0.2
    group_add: [video, 44]
    sysctls: [net.core.somaxconn=1024]
    devices: ["/dev/fuse"]
    ports: ["10000-10099:10000-10099/udp"]
