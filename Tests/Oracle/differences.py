"""Where a cluster differs from Docker: the accepted differences, and the known faults.

A pattern matches the end of a line such as `launch web.0 variable PORT: none -> 80`, which has Docker's value first. Each pattern must
match in the project under which it stands, so an entry must go when its reason has gone. docs/reference/docker-differences.md shows
both lists, which test_differences.py checks.
"""

from comparer import Listed

REFUSED = ["deploy: done -> refused"]
OLD_PODMAN, NEW_PODMAN = ("4.3",), ("5.4",)

# These follow from the design. The text for megam gives the reason.
ACCEPTED = [
    Listed(
        "the platform's variables",
        "sets none",
        "sets `MEGAM_…`, `GULP_RUN` and `ETCDCTL_…`, so that a program can [use the cluster](components.md)",
        {"plain": [r"variable (MEGAM_\w+|GULP_RUN|ETCDCTL_(CACERT|CERT|KEY|ENDPOINTS)): none -> .*"]},
        is_general=True,
    ),
    Listed(
        "trusted certificates",
        "leaves them to the image",
        "sets `SSL_CERT_FILE`, `CURL_CA_BUNDLE` and `NODE_EXTRA_CA_CERTS`, so that a program trusts the cluster too",
        {"plain": [r"variable (SSL_CERT_FILE|CURL_CA_BUNDLE|NODE_EXTRA_CA_CERTS): none -> /megam/credentials/\w+\.crt"]},
        is_general=True,
    ),
    Listed(
        "`/megam`",
        "has no such folder",
        "mounts [credentials, outputs and a socket](containers.md#directories) there",
        {"plain": [r"file /megam: none -> d.*", r"mount /megam/\w+: none -> .*"]},
        is_general=True,
    ),
    Listed(
        "`PORT`",
        "does not set it",
        "sets it to the first of `ports`, as for every component",
        {"port-published": [r"variable PORT: none -> \d+"]},
        is_general=True,
    ),
    Listed(
        "the default host name",
        "is the container's id",
        "is like `web-0`, which stays when the container is replaced",
        {"plain": [r"variable HOSTNAME: ID -> [\w-]+-\d+"], "network-of-service": ["variable HOSTNAME: [0-9a-f]{12} -> owner-0"]},
        is_general=True,
    ),
    Listed(
        "the engine's own marks",
        "adds `/.dockerenv`",
        "has podman's: `/run/.containerenv` and the variable `container`",
        {"plain": [r"file /\.dockerenv: .* -> none", r"file /run(/\.containerenv)?: none -> .*", r"mount /run/\.containerenv: none -> .*",
                   r"variable container: none -> podman"]},
        is_general=True,
    ),
    Listed(
        "`init: true`", "runs `/sbin/docker-init`", "runs podman's `/run/podman-init`",
        {"init": [r"process command: /sbin/docker-init (-- .*) -> /run/podman-init \1", r"(mount|file) /(usr/)?sbin/docker-init: .* -> none",
                  r"file /sbin: d.* -> none", r"(mount|file) /run/podman-init: none -> .*"]},
        is_general=True,
    ),
    Listed(
        "`/etc/hostname`", "ends with a line feed", "has none, as podman writes it",
        {"hostname": ["output postbox: 2 -> 1"]}, podman=OLD_PODMAN,
    ),
    Listed(
        "a `user` that the image does not know", "leaves `/etc/passwd` and `/etc/group` alone", "adds the user to both, as podman does",
        {"user-by-number": [r"content /etc/passwd: \w+ -> \w+", "file /etc/group: none -> .*"]},
    ),
    Listed(
        "raw sockets", "allows them", "drops `NET_RAW`, with which a container could [forge its address](containers.md#in-a-secure-cluster)",
        {"plain": ["capability NET_RAW: allowed -> none"]}, is_general=True,
    ),
    Listed(
        "a limit of memory", "allows as much swap again", "counts swap in, so that the limit is all that a node must have",
        {"limits-of-deploy": [r"limit memory\.(memsw\.limit_in_bytes|swap\.max): \d{1,13} -> \d{1,13}"]}, is_general=True,
    ),
    Listed(
        "a reservation of memory",
        "makes it a soft limit, if the kernel has those",
        "sets no soft limit, and instead [places the instance where that much is free](../guides/scaling.md#reserve-and-limit-cpu-and-memory)",
        {"limits-of-deploy": [r"limit memory\.soft_limit_in_bytes: \d{1,13} -> \d{19}", r"limit memory\.low: \d+ -> 0"]},
        is_general=True,
        is_sporadic=True,
    ),
    Listed(
        "an unquoted `>` in a command", "ends the command there, silently", "refuses the file, because no shell would read the sign",
        {"command-redirect": REFUSED},
    ),
    Listed(
        "unquoted `010` and `1.10` as variables", "makes them `8` and `1.1`", "keeps them as they are written",
        {"variables-as-yaml": ["variable OCTAL: 8 -> 010", r"variable VERSION: 1\.1 -> 1\.10"]},
    ),
    Listed(
        "a restart", "keeps the container's files", "makes a new container, as a move to another node must",
        {"restart-keeps-files": ["file /tmp/first: .* -> none"]},
    ),
    Listed(
        "an unchanged job at an update", "runs it again", "does not, because an update touches only what has changed",
        {"depends-on-job": [r"update migrate\.0 starts: 1 -> 0", r"update app\.0 content /data/log: .*"]},
    ),
    Listed(
        "`depends_on` without a condition", "waits for the start", "waits up to 30 s more for the health check, which spares many a first crash",
        {"depends-on-slow-health": [r"order start and \S+ was healthy: before -> after"]}, is_general=True, is_sporadic=True,
    ),
    Listed(
        "a change in a mounted folder", "shows it in the running container", "restarts the container with a new copy, since the folder is on another machine",
        {"mount-folder": [r"update app\.0 starts: 0 -> 1"], "mount-project": [r"update app\.0 starts: 0 -> 1"]},
    ),
    Listed(
        "a change in a writable folder", "shows it in the running container", "does not, because [the folder has become a volume](compose.md#volumes-and-folders)",
        {"mount-writable-folder": [r"update app\.0 content /data/seed: .*"]},
    ),
    Listed(
        "an empty volume with `nocopy`", "belongs to root", "belongs to the container's user, who could not write there otherwise",
        {"volume-from-image": ["file /bare: drwxr-xr-x 0:0 -> drwxr-xr-x 4711:4712"]},
    ),
    Listed(
        "`:ro` in `volumes_from`", "ignores it, in Compose 2.26", "keeps it, as the specification says",
        {"volumes-from": [r"guest\.0 mount /data: writable -> read-only"]},
    ),
    Listed(
        "a config from `content`, a secret from `environment`", "copies it into the container", "mounts it read-only, like those from files",
        {"configs": [r"mount /etc/inline\.conf: none -> read-only"], "config-mode": ["mount /script: none -> read-only"],
         "secrets": ["mount /run/secrets/renamed: none -> read-only"]},
    ),
    Listed(
        "the mode of a secret", "is that of your file", "is 0444, because your file's owner means nothing on a node",
        {"secrets": [r"file /run/secrets/\S+: -\S+ \S+ -> -r--r--r-- 0:0"]}, is_general=True,
    ),
    Listed(
        "the name of a service that does not run", "is unknown", "resolves and refuses connections, so that [its address never changes](names.md)",
        {"replicas": [r"name \S+ \(not running\): none -> known"]}, is_general=True,
    ),
    Listed(
        "the name of a service with replicas",
        "has the address of each",
        "has one address, which [outlasts updates and moves](names.md#replicas) and leads to the healthy replicas",
        {"name-of-replicas": [r"address count of \S+: \d+ -> 1", "output addresses 3: 1 -> none", "output addresses 1: none -> 1"]},
        is_general=True,
    ),
    Listed(
        "a replica's own name", "leads to its own address, among the others",
        "leads to the service's one address, so a replica [cannot listen there](names.md#its-own-name)",
        {"replicas": [r"address of shared name \S+: own -> other"]}, is_general=True,
    ),
    Listed(
        "the name of a file's only service", "leads to its own address",
        "leads to its loopback, because a single service gets [names](names.md) only by `x-megam: {names: true}`",
        {"plain": [r"address of lone name \S+: own -> loopback"]}, is_general=True,
    ),
    Listed(
        "`ipv4_address`", "gives the container that address", "has no effect, with a warning, because [each node has its own subnet](names.md#containers-addresses)",
        {"address-fixed": [r"address [\d.]+: own -> other"]}, is_general=True,
    ),
    Listed(
        "a published port on the node itself", "answers at `127.0.0.1` too",
        "answers only at [the node's address](containers.md#networks), unless the node is behind NAT",
        {"port-published": [r"published \S+ on loopback: open -> none"]}, is_general=True,
    ),
    Listed(
        "a port at `127.0.0.1`", "is published on loopback", "is only exposed, with a warning, because a node's loopback is not yours",
        {"port-on-loopback": ["published 8103/tcp on loopback: open -> none"]},
    ),
    Listed(
        "an unchanged update while an image's registry does not answer", "succeeds, because it does not ask for an image that it has",
        "exits with 1 and leaves the containers alone, because it cannot tell whether [the tag has moved](containers.md#pinned-builds)",
        {"update-without-registry": ["exit: success -> failed look-up"]}, is_general=True,
    ),
    Listed(
        "`pre_stop` at an update", "skips it, in Compose 5.5", "runs it before every stop, as the specification says",
        {"hook-pre-stop": ["file /state/stopped: none -> .*"]},
    ),
    Listed(
        "an alias in `links`", "is known to the service that links", "is known to all services, like every other name",
        {"names": [r"main-db\.0 name linked: none -> known", r"main-db\.0 reaches linked:\d+/tcp: none -> (open|refused at 9)"]},
    ),
    Listed(
        "busybox's `ping`, also as root", "is answered", "is denied, because it knows only raw sockets; a `ping` that uses ICMP sockets works",
        {"ping": ["output answered: 1 -> none", "output denied: none -> 1"]},
    ),
    Listed(
        "the capability `MKNOD`", "gives it", "adds it only in an open cluster, because a device in a volume would outlast the container",
        {"plain": ["capability MKNOD: allowed -> none"]}, is_general=True, podman=NEW_PODMAN,
    ),
    Listed(
        "`AUDIT_WRITE` for a user other than root", "keeps it for set-user-ID programs", "lacks it, because podman would give it to the user itself",
        {"user-by-name": ["capability AUDIT_WRITE: allowed -> none"]}, is_general=True, podman=NEW_PODMAN,
    ),
    Listed(
        "`cpuset`", "ties the container to those CPUs", "has no effect, with a warning, because the next node may lack them",
        {"limits-finer": [r"process Cpus_allowed_list: 0 -> \S+"]},
    ),
    Listed(
        "`/tmp`, `/var/tmp` and `/run` with `read_only`", "are the image's folders", "are read-only copies in memory, because podman always mounts them",
        {"read-only": ["mount /(run|tmp|var/tmp): none -> read-only tmpfs.*", "file /var: none -> d.*"]},
    ),
    Listed(
        "modes in a mounted folder", "stay", "become 0644 or 0755, because the owners do not travel, and 0600 would lock the container's user out",
        {"mount-modes": ["file /files/private: -rw------- 0:0 -> -rw-r--r-- 0:0"]},
    ),
]  # fmt: skip

# These should behave as on Docker, and do not yet.
FAULTS: list[Listed] = []
