"""The manual's examples run, its advice works, and the names in it exist."""

import contextlib
import os
import re
import shlex
import subprocess

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, clean_environment, free_ports
from identity import USER
from launch_harness import running_site
from platform_harness import Gateway, Postgres
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("the manual describes gulp")

ASSEMBLIES = (ROOT / "docs/reference/assemblies.md").read_text()
OPERATING = "".join((ROOT / f"docs/operate/{page}.md").read_text() for page in ("operating", "monitoring", "recovery"))


def output(*argv):
    done = subprocess.run([str(word) for word in argv], capture_output=True, text=True, timeout=90, env=clean_environment())
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def test_the_examples_run_and_every_field_is_described(server, programs, processes):
    def label_the_node(site):
        site.agents[0].flags = ("--agent-zone", "west", "--agent-labels", "disk=ssd")

    file = processes.directory / "example.yaml"
    with running_site(server, programs, processes, label_the_node, agents=1, engines=1, lease=30) as site:
        (processes.directory / "pages").mkdir()
        (processes.directory / "pages/index.html").write_text("a page")
        site.store.leader().kv.Put(rpc_pb2.PutRequest(key=b"/app/library/token", value=b"secret"), timeout=30)
        for number, example in enumerate(re.findall(r"```yaml\n(.*?)```", ASSEMBLIES, re.DOTALL)):
            name = site.name(f"example{number}")
            file.write_text(example.replace(f"user: {USER}", f"user: {os.geteuid()}"))
            site.megam("launch", file, "--name", name, "--wait")
        shop, library = site.name("example1"), site.name("example2")
        wait_until(lambda: f"Welcome from {shop}.web.1" in site.megam("logs", shop).out, "the greeting")
        wait_until(lambda: re.search(r"web is at \S+:\d+,\S+:\d+", site.megam("logs", library).out), "both addresses")

        # megam lists the known fields when it meets an unknown one.
        component = "{name: a, components: {a: {command: a, %s}}}"
        parts = ("restart: {%s}", "requirements: {%s}", "health: {%s}", "update: {%s}", "ports: {a: {%s}}", "secrets: {A: {%s}}")
        for place in ("{%s}", component, *(component % part for part in parts)):
            file.write_text(place % "zzzzzzzz: 1")
            fields = site.megam("launch", file, expect=2).err.split("the fields here are ")[1].strip().split(", ")
            assert [field for field in fields if f"`{field}`" not in ASSEMBLIES] == []


def test_the_settings_and_metrics_for_operators_exist(server, three):
    flags = {"--" + name.lower().replace("_", "-") for name in re.findall(r"GULPD_([A-Z_]+)", OPERATING)}
    assert flags <= set(re.findall(r"--[a-z-]+", output(server.binary, "--help")))
    # test_metric_families.py checks the table of the families that are not served.
    metrics = re.findall(r"`((?:etcd|process)_\w+)`", re.sub(r"\| family \| reason \|\n(\|.*\n)+", "", OPERATING))
    wait_until(lambda: all(f"# TYPE {name} " in three.members[0].http("/metrics")[1] for name in metrics), f"all of {metrics}")


@pytest.mark.parametrize("tool", ["sqlite3", pytest.param("pg_", marks=pytest.mark.long("gateway"))])
def test_a_backup_of_the_gateways_database_comes_back(processes: Processes, tool: str) -> None:
    with Postgres() if tool == "pg_" else contextlib.nullcontext() as postgres:
        database = postgres.url if postgres else str(processes.directory / "gateway.db")
        commands = re.findall(rf"^    ({tool}.*)", OPERATING, re.MULTILINE)
        backup, restore = (shlex.split(re.sub(r"(/var/lib|postgres:)\S+", database, command)) for command in commands)
        gateway = Gateway(processes, f"127.0.0.1:{free_ports(1)[0]}", database).start()
        admin = gateway.client()
        admin.ok("POST", "/v2/organisations", json={"name": "before"})
        assert processes.start(backup, "backup").wait(60) == 0
        admin.ok("POST", "/v2/organisations", json={"name": "after"})
        gateway.kill()
        assert processes.start(restore, "restore").wait(60) == 0
        assert [each["name"] for each in gateway.start().client().items("/v2/organisations")] == ["before", "default"]


def fill(member, key):
    """Overwrites one key until the store has no room."""
    # Smaller and smaller values, so that no room is left for a small write either. An alarm may refuse a write early, so each size is repeated.
    for size in sorted([200_000, 10_000, 100] * 10, reverse=True):
        with pytest.raises(grpc.RpcError, match="database space exceeded"):
            for _ in range(20_000):
                member.kv.Put(rpc_pb2.PutRequest(key=key, value=os.urandom(size)), timeout=30)


@pytest.mark.long("features")
@pytest.mark.parametrize("filler", [b"filler", b"/megam/reports/filler"], ids=["by a client", "by reports"])
def test_a_full_store_lets_an_assembly_be_destroyed_and_gets_room_again(server, programs, processes, gulpctl, filler):
    def set_quota(site):
        for member in site.store.members:
            member.flags.append(f"--quota-backend-bytes={32 << 20}")

    with running_site(server, programs, processes, set_quota, agents=1, engines=1) as site:
        name = site.launch("full", site.shell("web", "exec sleep 1000", ready_after="0"))
        leader = site.store.leader()
        fill(leader, filler)
        # Its history stays, so this makes no room.
        leader.kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=filler), timeout=30)
        # A new engine needs a lease, which other clients do not get now.
        site.engines[0].stop()
        site.engines[0].start()
        site.megam("stop", name, "--wait")
        site.destroy_all()

        for command in (f"compaction --physical {site.revision()}", "defrag --cluster", "alarm disarm", "put room again"):
            output(gulpctl, "--endpoints", leader.endpoint, "--command-timeout", "60s", *command.split())
