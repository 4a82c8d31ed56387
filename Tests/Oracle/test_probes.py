"""The probes see every aspect: two projects that differ in all of them run on Docker, and each difference must be found."""

from pathlib import Path

import pytest
from comparer import compare
from compose_projects import Project
from facts import Aspect, Key
from oracle import Oracle

pytestmark = pytest.mark.long("oracle")

# The image of `bare` has neither a shell nor /etc/passwd.
ONE = """
services:
  job: {image: localhost/box:1, command: echo one}
  db: {image: localhost/box:1, healthcheck: {test: "sleep 4", interval: 1s}, command: httpd -f -p 8000, ports: ["8201:8000"]}
  udp: {image: localhost/box:1, volumes: ["./udp.conf:/udp.conf"], command: udhcpd -f /udp.conf}
  bare: {build: ., depends_on: {db: {condition: service_healthy}}, environment: {A: one}}
  idle: {image: localhost/box:1, ports: ["8202:9229", "127.0.0.1:8203:9229"], networks: {default: {ipv4_address: 172.29.8.8}}}
  peer: {image: localhost/box:1, scale: 2}
  bound: {image: localhost/box:1, command: httpd -f -p 8000}
networks: {default: {ipam: {config: [{subnet: 172.29.8.0/24, ip_range: 172.29.8.128/25}]}}}
-- Dockerfile --
FROM scratch
COPY --from=localhost/box:1 /bin/busybox /sleep
COPY note /
CMD ["/sleep", "9000"]
-- note 0644 --
one
-- udp.conf --
interface eth0
start 192.0.2.1
end 192.0.2.2
"""
OTHER = """
services:
  job: {image: localhost/box:1, command: [sh, -c, "exit 3"]}
  db: {image: localhost/box:1, healthcheck: {test: "false", interval: 1s, retries: 1}, command: "httpd -f -p 127.0.0.1:8000"}
  udp: {image: localhost/box:1, networks: [apart], command: [sh, -c, "echo other; exec sleep 9000"]}
  bare:
    build: .
    depends_on: [db]
    environment: {A: other}
    user: "7"
    read_only: true
    pids_limit: 9
    cap_drop: [CHOWN]
    sysctls: {net.core.somaxconn: 9}
  idle: {image: localhost/box:1, ports: ["8202:9230"], extra_hosts: ["idle:127.0.0.1"]}
  peer: {image: localhost/box:1}
  bound: {image: localhost/box:1, command: [sh, -c, "exec httpd -f -p $$(hostname -i):8000"]}
networks: {apart: }
""" + ONE[ONE.index("-- Dockerfile") :].replace("0644 --\none", "0600 --\nother")
FOUND = [
    "project exit: success -> failure",
    "project published 8201/tcp: open -> none",
    "project published 8202/tcp: refused at 9229 -> refused at 9230",
    "project published 8203/tcp on loopback: open -> none",
    "idle.0 address of name idle: own -> loopback",
    "bound.0 listens 8000/tcp: any -> own",
    "bare.0 address count of peer: 2 -> 1",
    "bare.0 reaches idle:9229/tcp: refused at 9229 -> none",
    "bare.0 reaches the address of udp.0: refused at 9 -> none",
    "job.0 state: exited with 0 -> exited with 3",
    "db.0 health: good -> failing",
    "db.0 listens 8000/tcp: any -> loopback",
    "udp.0 listens 67/udp: any -> none",
    "udp.0 output other: none -> 1",
    "bare.0 order start and db was healthy: after -> before",
    "bare.0 process Uid: 0 -> 7",
    "bare.0 capability CHOWN: allowed -> none",
    "bare.0 variable A: one -> other",
    "bare.0 limit pids.max: max -> 9",
    "bare.0 sysctl core/somaxconn: 4096 -> 9",
    "bare.0 mount /: writable -> read-only",
    "bare.0 file /note: -rw-r--r-- 0:0 -> -rw------- 0:0",
    "bare.0 content /note: 2c8b08da5ce6 -> 7e4fa2eb8c7a",
    "bare.0 name udp: known -> none",
    "bare.0 reaches db:8000/tcp: open -> refused at 8000",
    "bare.0 reaches udp:67/udp: open -> none",
]


def test_each_planted_difference_is_found(oracle: Oracle, tmp_path: Path) -> None:
    for name, text in {"one": ONE, "other": OTHER}.items():
        (tmp_path / f"planted-{name}.txt").write_text(text)
    one, other = (oracle.ask(Project(tmp_path / f"planted-{name}.txt")).deploys for name in ("one", "other"))
    found = [str(difference).removeprefix("launch ") for difference in compare(one, other)]
    assert [line for line in FOUND if line not in found] == [], found
    assert {Aspect.SECONDS, Aspect.MODIFIED, Aspect.STARTS} <= {key.aspect for key in one[0]}
    assert one[0][Key("idle.0", Aspect.ADDRESS, "172.29.8.8")] == "own"
