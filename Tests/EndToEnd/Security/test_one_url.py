"""Five hosts boot by one URL, lose a voter for good, and heal without a command."""

import json

import pytest
from harness import READY, Processes, Server, in_venv
from hosts import Host
from waiting import wait_until

pytestmark = [pytest.mark.needs_root("it makes hosts out of network namespaces"), pytest.mark.gulpd_only("etcd repairs nothing")]

# Puts numbered keys through each endpoint in turn, and prints those that were acknowledged.
WRITER = """
import base64, http.client, itertools, json, sys, time
for number, address in enumerate(itertools.cycle(sys.argv[1:])):
    time.sleep(0.02)
    try:
        connection = http.client.HTTPConnection(address, 2379, timeout=2)
        connection.request("POST", "/v3/kv/put", json.dumps({"key": base64.b64encode(b"w/%d" % number).decode()}))
        if connection.getresponse().status == 200:
            print(f"w/{number}", flush=True)
    except (OSError, http.client.HTTPException):
        pass
"""


def urls(host: Host) -> list[str]:
    client, peer = f"http://{host.address}:2379", f"http://{host.address}:2380"
    return [f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
            f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"]  # fmt: skip


@pytest.mark.parametrize("hosts", [6], indirect=True)
def test_five_hosts_become_three_voters_and_two_proxies_and_replace_a_dead_voter(
    server: Server, gulpctl: str, processes: Processes, hosts: list[Host]
) -> None:
    *machines, outside = hosts

    def log(name: str) -> str:
        return (processes.directory / f"{name}.log").read_text()

    def etcdctl(host: Host, *arguments: str) -> str:
        done = outside.run(in_venv("etcdctl"), f"--endpoints={host.address}:2379", "--command-timeout=30s", *arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def voters(host: Host) -> set[str]:
        members = json.loads(etcdctl(host, "member", "list", "-w=json"))["members"]
        assert not any(member.get("isLearner") for member in members)
        return {member["name"] for member in members}

    outside.start("service", server.binary, "--discovery-serve", *urls(outside))
    wait_until(lambda: READY in log("service"), "the discovery service")
    url = outside.run(gulpctl, f"--endpoints={outside.address}:2379", "discovery", "new", "--size=3").stdout.strip()
    running = {
        host: host.start(host.name, server.binary, f"--name={host.name}", f"--discovery={url}", *urls(host), "--agent",
                         f"--agent-listen-address={host.address}:2390", "--autopilot-dead-after=5s")
        for host in machines
    }  # fmt: skip
    wait_until(lambda: all(READY in log(host.name) for host in machines), "all five to be ready")

    founders = voters(machines[0])
    proxies = {host.name for host in machines if '"role":"proxy"' in log(host.name)}
    assert len(founders) == 3 and len(proxies) == 2 and not founders & proxies
    for host in machines:
        etcdctl(host, "put", "last", host.name)
        assert {etcdctl(other, "get", "last", "--print-value-only").strip() for other in machines} == {host.name}

    def write_more() -> None:
        wanted = log("writer").count("\n") + 20
        wait_until(lambda: log("writer").count("\n") >= wanted, "twenty more acknowledged writes")

    writer = outside.start("writer", "/usr/bin/python3", "-c", WRITER, *(host.address for host in machines))
    write_more()
    statuses = {host: json.loads(etcdctl(host, "endpoint", "status", "-w=json"))[0]["Status"] for host in machines if host.name in founders}
    leader = max(statuses, key=lambda host: statuses[host].get("leader") == statuses[host]["header"]["member_id"])
    running[leader].kill()
    machines.remove(leader)
    wait_until(lambda: any("self-repair has replaced a voter" in log(host.name) for host in machines), "the repair")
    write_more()
    writer.kill()
    writer.wait()

    now = voters(machines[0])
    assert now & founders == founders - {leader.name} and len(now & proxies) == 1
    etcdctl(machines[0], "endpoint", "health", "--cluster")
    for host in machines:
        assert set(log("writer").split()) <= set(etcdctl(host, "get", "--prefix", "w/", "--keys-only").split())
        assert running[host].poll() is None
    revision = json.loads(etcdctl(machines[0], "put", "last", "none", "-w=json"))["header"]["revision"]
    for host in machines:
        etcdctl(host, "get", "last")
    hashes = json.loads(etcdctl(machines[0], "endpoint", "hashkv", "--cluster", f"--rev={revision}", "-w=json"))
    assert len({entry["HashKV"]["header"]["member_id"] for entry in hashes}) == 3
    assert len({entry["HashKV"]["hash"] for entry in hashes}) == 1
