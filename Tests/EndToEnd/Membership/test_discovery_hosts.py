"""Discovery between hosts: SRV records, the address that gulp-join chooses, and cluster/local."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from certificates import Authority
from discovery_harness import run
from harness import READY, ROOT, Processes, Server
from hosts import Host, ip
from identity import give_to_user
from waiting import wait_until

pytestmark = [
    pytest.mark.needs_root("it makes hosts out of network namespaces"),
    pytest.mark.gulpd_only("it tests gulp's own tools"),
]


def test_srv_records_list_the_founders(hosts: list[Host], server: Server, processes: Processes, gulpctl: str) -> None:
    first = hosts[0]
    resolver = processes.directory / "resolv.conf"
    resolver.write_text(f"nameserver {first.address}\n")

    def start(host: Host, name: str, advertised: str) -> subprocess.Popen:
        gulpd = host.inside([
            server.binary, "--name", host.name, "--data-dir=data", "--discovery-srv=gulp.test", f"--discovery-srv-name={name}",
            f"--listen-peer-urls=http://{host.address}:2380", f"--initial-advertise-peer-urls=http://{advertised}:2380",
        ])  # fmt: skip
        script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'
        return processes.start(["unshare", "--mount", "sh", "-c", script, resolver, *gulpd], host.name, cwd=host.directory)

    def log(host: Host) -> str:
        return (processes.directory / f"{host.name}.log").read_text()

    start(first, "blue", "vm1.gulp.test")
    wait_until(lambda: "trying again" in log(first), "the first member to miss the name server")
    zone = {f"{host.name}.gulp.test": host.address for host in hosts}
    records = [[name, 2380] for name in zone]
    zone |= {f"_etcd-server{name}._tcp.gulp.test": found for name, found in {"-blue": records, "": records[:1], "-ssl-red": records}.items()}
    name_server = [sys.executable, Path(__file__).parents[1] / "name_server.py", first.address, json.dumps(zone)]
    processes.start(["nsenter", f"--target={first.holder.pid}", "--net", *name_server], "dns")

    for name, error in {"green": "has no SRV records", "": "exactly one SRV record", "red": "or advertise https"}.items():
        assert start(hosts[1], name, hosts[1].address).wait(60) == 1
        assert error in log(hosts[1]) and not (hosts[1].directory / "data").exists()
    for host in hosts[1:]:
        start(host, "blue", host.address)
    wait_until(lambda: all(READY in log(host) for host in hosts), "all members")
    members = first.run(gulpctl, "member", "list").stdout
    assert all(f"started, {host.name}, http://{host.name}.gulp.test:2380" in members for host in hosts)


@pytest.mark.long("store")
def test_ssl_records_and_gulp_join_make_a_secured_cluster(hosts: list[Host], server: Server, processes: Processes, gulpctl: str) -> None:
    *founders, late = hosts
    resolver = processes.directory / "resolv.conf"
    resolver.write_text(f"nameserver {late.address}\n")
    zone = {f"{host.name}.gulp.test": host.address for host in hosts}
    records = [[f"{host.name}.gulp.test", 2380] for host in founders]
    zone |= {"_etcd-server-ssl._tcp.gulp.test": records, "_etcd-server-ssl._tcp.other.test": records}
    name_server = [sys.executable, Path(__file__).parents[1] / "name_server.py", late.address, json.dumps(zone)]
    processes.start(["nsenter", f"--target={late.holder.pid}", "--net", *name_server], "dns")
    authority = Authority(processes.directory / "authority")

    def start(host: Host, *argv: object, trusts: bool = True) -> subprocess.Popen:
        own = authority.issue(host.name, (f"IP:{host.address}", f"DNS:{host.name}.gulp.test", "IP:127.0.0.1"))
        give_to_user(own.key)
        files = {"CERT": own.cert, "KEY": own.key} | ({"TRUSTED_CA": own.ca} if trusts else {})
        variables = [f"GULPD_{side}{name}_FILE={path}" for name, path in files.items() for side in ("", "PEER_")]
        variables += [f"PATH={Path(server.binary).parent}:{os.environ['PATH']}", "GULPD_DATA_DIR=data", f"GULPD_NAME={host.name}"]
        script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'
        inside = host.inside(["env", *variables, *argv])
        return processes.start(["unshare", "--mount", "sh", "-c", script, resolver, *inside], host.name, cwd=host.directory)

    def found(host: Host, domain: str, trusts: bool = True) -> subprocess.Popen:
        peer, client = (f"https://{host.address}:{port}" for port in (2380, 2379))
        urls = [f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"]
        urls += [f"--listen-client-urls={client}", f"--advertise-client-urls={client}"]
        return start(host, server.binary, f"--discovery-srv={domain}", *urls, trusts=trusts)

    def log(host: Host) -> str:
        return (processes.directory / f"{host.name}.log").read_text()

    assert found(founders[0], "other.test", trusts=False).wait(60) == 1 and "outside the domain" in log(founders[0])
    for host in founders:
        found(host, "gulp.test")
    start(late, ROOT / "cluster/gulp-join", "--foreground", "--no-agent", founders[0].address)
    wait_until(lambda: all(READY in log(host) for host in hosts), "the members and the proxy")
    give_to_user(authority.anonymous.key)

    def ask(*arguments: str) -> str:
        return late.run(gulpctl, "--endpoints=https://127.0.0.1:2379", *authority.anonymous.client_flags(), *arguments).stdout

    wait_until(lambda: f"https://{late.address}:2380" in ask("get", "--prefix", "/gulp/standbys/"), "the proxy's offer")
    assert "vm1, https://vm1.gulp.test:2380" in ask("member", "list")


def test_gulp_join_finds_the_private_address(hosts: list[Host]) -> None:
    host = hosts[0]

    def join(*options: str, service: str = "203.0.113.9", expect: int = 0) -> str:
        return run(*host.inside([ROOT / "cluster/gulp-join", "--print", *options, f"http://{service}:2379/token"]), expect=expect)

    def add(interface: str, address: str) -> None:
        for command in (f"link add {interface} type bridge", f"address add {address} dev {interface}", f"link set {interface} up"):
            ip(host.holder, command)

    add("docker0", "172.17.0.1/16")
    add("public", "203.0.113.1/24")
    ip(host.holder, "route add default dev public")
    assert "GULPD_NAME=vm1\nGULPD_LISTEN_PEER_URLS=http://10.77.0.1:2380\n" in join()
    add("second", "192.168.5.1/24")
    assert "several addresses" in join(expect=1)
    assert "//192.168.5.1:2380" in join(service="192.168.5.9")
    assert "//192.168.5.1:2380" in join("--address=second")
    assert "cannot reach this machine at 10.77.0.2" in join("--address", "10.77.0.2", expect=1)
    assert "--name" in join("--name", "a\nGULPD_AGENT=false", expect=1)
    assert join("--zone=west", "--no-agent", "--address=eth0").endswith("GULPD_AGENT=false\nGULPD_AUTOPILOT_ZONE=west")
    assert join("--address=eth0", "--container-engine=unix:///e.sock").endswith("GULPD_AGENT_CONTAINER_ENGINE=unix:///e.sock")
    assert "discovery URL" in join(service="two words", expect=2)
    for interface in ("eth0", "second"):
        ip(host.holder, f"link set {interface} down")
    assert "--insecure-public" in join(expect=1)
    assert "//203.0.113.1:2380" in join("--insecure-public")
    if Path("/proc/net/if_inet6").exists():
        add("six", "fd00::1/64")
        assert "//[fd00::1]:2380" in join()


# The fixture skips the test where no namespaces can be made.
@pytest.mark.long("features")
@pytest.mark.usefixtures("hosts")
def test_cluster_local_boots_hosts_by_one_url(server: Server, processes: Processes) -> None:
    state = processes.directory / "local"

    def local(command: str, expect: int = 0) -> str:
        variables = [f"PROGRAMS={Path(server.binary).parent}", f"GULP_LOCAL={state}", "GULPCTL_COMMAND_TIMEOUT=30s"]
        return run("env", *variables, ROOT / "cluster/local", *command.split(), expect=expect)

    try:
        local("up 3")
        [mark] = state.glob("gulp-*")
        assert "exists" in local("up", expect=1)
        local("run 1 gulpctl put greeting hello")
        wait_until(lambda: "zone3" in local("run 2 megam nodes"), "the third node")
        local("unplug 3")
        local("run 1 gulpctl --endpoints 10.79.0.3:2379 --command-timeout 300ms get greeting", expect=1)
        for command in ("kill 3", "plug 3", "boot 3"):
            local(command)
        assert "hello" in local("run 3 gulpctl get greeting")
    finally:
        local("down")
    assert not state.exists() and mark.name not in run("ip", "netns")
