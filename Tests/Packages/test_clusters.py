"""Whole clusters from one command, in the cloud `local`: real packages, cloud-init, sshd and systemd."""

import json
import re
import ssl
import subprocess
import time
import urllib.request

import pytest
from laptop import PATIENCE, Laptop
from waiting import wait_until

# Each machine has two cores, so only three of the instances fit.
HEAVY = """
name: heavy
components:
  main:
    command: [sleep, infinity]
    count: 4
    requirements: {cores: 1.5}
    ready-after: 100ms
"""


def call(url: str, authority: ssl.SSLContext, path: str, body: dict | None = None, token: str = "") -> dict:
    headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
    request = urllib.request.Request(f"{url}/v2/{path}", None if body is None else json.dumps(body).encode(), headers)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=authority))
    with opener.open(request, timeout=120) as answer:
        return json.load(answer)


def is_healthy(url: str, authority: ssl.SSLContext) -> bool:
    return {part["state"] for part in call(url, authority, "health")["parts"].values()} == {"ok"}


def follow(link: str, authority: ssl.SSLContext) -> str:
    """Logs in as a browser would, and returns the session's token."""
    url, token = link.split("/#/login?token=")
    return call(url, authority, "session", {"token": token})["token"]


@pytest.mark.long("clusters")
def test_a_cluster_is_created_grows_heals_shrinks_and_is_destroyed(laptop: Laptop, capsys: pytest.CaptureFixture) -> None:
    began = time.monotonic()
    interrupted = laptop.start(*laptop.create, "--machines", "3", until="installing")
    interrupted.kill()
    interrupted.wait()
    made = laptop.json(*laptop.create, "--machines", "3")
    creation_seconds = time.monotonic() - began

    authority = ssl.create_default_context(cafile=made["authorityFile"])
    follow(made["link"], authority)
    wait_until(lambda: is_healthy(made["url"], authority), "the gateway to reach the store and the analytics")
    founder, *others = names = laptop.wait_for_machines(3, 0)
    machines = laptop.cloud.machines()
    wait_until(lambda: all(machines[name].is_active("megamd") for name in names), "an engine on each machine", seconds=PATIENCE)
    assert "voters: 3" in laptop.megam("clusters", "ssh", "shop", "--", "gulpctl", "member", "voters").stdout
    for name in names:
        assert laptop.megam("clusters", "ssh", "shop", "--machine", name, "--", "hostname").stdout == f"{name}\n"
        [backup] = wait_until(lambda: list(machines[name].path("/var/backups/gulpd").glob("*.db")), f"{name} to have a backup", seconds=PATIENCE)
        assert backup.stat().st_mode & 0o077 == 0
        machines[name].run("gulpctl", "snapshot", "status", f"/var/backups/gulpd/{backup.name}")
    host_key = machines[founder].read("/etc/ssh/ssh_host_ed25519_key.pub").split()[1]
    user_data = machines[founder].run("cat", "/var/lib/cloud/instance/user-data.txt").stdout
    assert "ed25519_public" in user_data and host_key not in user_data

    (laptop.folder / "heavy.yaml").write_text(HEAVY)
    began = time.monotonic()
    laptop.megam("launch", str(laptop.folder / "heavy.yaml"), "--wait", "--wait-timeout", f"{PATIENCE}s")
    with capsys.disabled():
        print(f"\na cluster of three: {creation_seconds:.0f} s; from a launch to its run on a new machine: {time.monotonic() - began:.0f} s")
    worker = laptop.wait_for_machines(3, 1)[-1]
    assert laptop.megam("clusters", "ssh", "shop", "--machine", worker, "--", "hostname").stdout == f"{worker}\n"
    laptop.megam("destroy", "heavy", "--wait", "--wait-timeout", f"{PATIENCE}s")

    laptop.megam("pools", "set", "workers", "--idle-timeout", "1s")
    machines[others[0]].kill()
    names = laptop.wait_for_machines(3, 0, without=others[0])
    assert {founder, others[1]} < set(names)

    said = laptop.megam("clusters", "destroy", "shop", "--yes").stderr
    assert all(name in said for name in names)
    laptop.assert_nothing_left()


@pytest.mark.long("clusters")
def test_a_platform_creates_a_cluster_by_rest(laptop: Laptop) -> None:
    made = laptop.json(*laptop.create, "--machines", "1")
    authority = ssl.create_default_context(cafile=made["authorityFile"])
    token = follow(made["link"], authority)
    [platform] = laptop.cloud.machines().values()

    def wait_for_child(field: str, text: str) -> None:
        def has_come() -> bool:
            child = call(made["url"], authority, "clusters/child", token=token)
            assert "message" not in child, child
            return text in child[field]

        wait_until(has_come, f"the cluster to be {text}", seconds=PATIENCE)

    call(made["url"], authority, "clusters", {"name": "child", "cloud": "here", "machines": 2}, token)
    wait_for_child("doing", "installing")
    platform.run("systemctl", "kill", "--signal=KILL", "megamd")
    wait_for_child("state", "ready")
    entry = call(made["url"], authority, "clusters/child/entry", {}, token)
    follow(entry["link"], ssl.create_default_context(cadata=entry["authority"]))
    assert len(laptop.cloud.machines()) == 3 and len(laptop.json("machines")) == 1
    assert laptop.megam("clusters", "ssh", "child", "--platform", "--", "hostname").stdout.strip() == entry["machine"]

    laptop.megam("clusters", "destroy", "child", "--platform", "--yes")
    assert list(laptop.cloud.machines()) == [platform.name]

    (laptop.folder / "own.yaml").write_text(HEAVY.replace("count: 4", "count: 1"))
    laptop.megam("launch", str(laptop.folder / "own.yaml"), "--own-machines", "--wait", "--wait-timeout", f"{PATIENCE}s")
    laptop.wait_for_machines(1, 1)
    # The machine cannot be told to stop its pools.
    platform.run("systemctl", "stop", "ssh")
    laptop.megam("clusters", "destroy", "shop", "--yes")
    laptop.assert_nothing_left()


@pytest.mark.long("clusters")
def test_ssh_goes_through_a_jump_host(laptop: Laptop) -> None:
    cloud, key = laptop.cloud, laptop.folder / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    user_data = "#cloud-config\n" + json.dumps({"ssh_authorized_keys": [key.with_suffix(".pub").read_text()], "runcmd": ["echo BOOTED"]})
    cloud.call("create", machine={"name": "bastion", "pool": "none", "size": "small", "image": "debian-12", "userData": user_data})
    bastion = cloud.machines()["bastion"]
    cloud.wait_for_console(bastion, "BOOTED")
    # ssh finds the user's settings without $HOME, so a wrapper names them.
    (laptop.folder / "ssh_config").write_text(f"IdentityFile {key}\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n")
    (laptop.folder / "ssh").write_text('#!/bin/sh\nexec /usr/bin/ssh -F "$HOME/ssh_config" "$@"\n')
    (laptop.folder / "ssh").chmod(0o755)
    laptop.environment["PATH"] = f"{laptop.folder}:{laptop.environment['PATH']}"
    only_bastion = f"type filter hook output priority 0; ip daddr != {bastion.address} tcp dport 22 reject;"
    subprocess.run(["nft", f"table ip office {{ chain out {{ {only_bastion} }}; }}"], check=True)

    laptop.megam(*laptop.create, "--machines", "2", "--jump", f"debian@{bastion.address}")
    for name in cloud.machines().keys() - {"bastion"}:
        assert laptop.megam("clusters", "ssh", "shop", "--machine", name, "--", "hostname").stdout == f"{name}\n"
    laptop.megam("clusters", "destroy", "shop", "--yes")
    assert list(cloud.machines()) == ["bastion"]


@pytest.mark.long("clusters")
def test_a_machine_that_cannot_reach_the_cluster(laptop: Laptop) -> None:
    creation = laptop.start(*laptop.create, "--machines", "2", "--join-timeout", "90s", until="installing")
    [founder] = laptop.cloud.machines().values()
    # The founder answers only the host, which is the first address of the network.
    network = founder.address.rpartition(".")[0]
    founder.run("ip", "rule", "add", "priority", "10", "to", f"{network}.1", "lookup", "main")
    founder.run("ip", "rule", "add", "priority", "11", "to", f"{network}.0/24", "blackhole")
    assert creation.wait(PATIENCE) == 1
    said = (laptop.folder / "log").read_text()
    assert re.search(rf"(?m)^megam: voters-\S+\| megam-boot: .*{re.escape(founder.address)}", said), said
    assert re.search("has not joined the cluster; check that the machines reach each other.*Nothing is left", said), said
    laptop.assert_nothing_left()
