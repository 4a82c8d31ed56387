"""Runs `gulpctl secure` on a site, under a client that writes and one that asks a component."""

import contextlib
import json
import subprocess
import threading
import urllib.request
from pathlib import Path
from typing import Self

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Member, built, clean_environment
from launch_harness import Site, live_runs, process_environment
from live_folder import contents_in
from secure_cluster import Credentials
from waiting import Complaint, no_complaint, wait_until

SECRET = "planted-3f9c1e7a5b"
# The pause makes two restarts at once show as an outage.
WEB = ["/bin/sh", "-c", 'sleep 1; exec /usr/bin/python3 -S -m http.server --bind 127.0.0.1 "$PORT" 2>/dev/null']


def on(machine: Member) -> dict[str, str]:
    """Returns the variable by which a program runs on this machine."""
    return {"GULP_CREDENTIALS": str(machine.data / "credentials")}


class Root:
    """The administrator on one member, who types the same commands before and after."""

    def __init__(self, site: Site, member: Member) -> None:
        self.site, self.member = site, member

    def argv(self, program: str, *arguments: object) -> list[str]:
        return [built(program), "--endpoints", self.site.store.endpoints, *map(str, arguments)]

    def attempt(self, program: str, *arguments: object, stdin: str = "") -> subprocess.CompletedProcess:
        environment = clean_environment(**on(self.member))
        return subprocess.run(self.argv(program, *arguments), input=stdin, capture_output=True, text=True, timeout=280, env=environment)

    def run(self, program: str, *arguments: object, stdin: str = "") -> str:
        patience = ["--command-timeout=30s"] if program == "gulpctl" else []
        done = self.attempt(program, *patience, *arguments, stdin=stdin)
        assert done.returncode == 0, f"it ended with {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout

    def keys(self, prefix: str) -> list[str]:
        return self.run("gulpctl", "get", "--prefix", "--keys-only", prefix).split()

    def records(self, prefix: str) -> list[dict]:
        return [json.loads(line) for line in self.run("gulpctl", "get", "--prefix", "--unseal", "--print-value-only", prefix).splitlines()]

    def launch_shop(self, count: int) -> str:
        """Launches a web server that has the secret in its specification and in a key of its own."""
        name = self.site.name("shop")
        self.run("megam", "secrets", "set", name, "token", stdin=SECRET)
        web = {"name": "web", "command": WEB, "count": count, "ports": ["http"], "health": {"tcp": "http"},
               "env": {"PASSWORD": SECRET}, "secrets": {"TOKEN": {"secret": "token"}}}  # fmt: skip
        self.run("megam", "launch", self.site.write({"name": name, "components": [web]}), "--wait")
        return name


class Background:
    """Repeats `step` on a thread, from the start of a `with` block to its end."""

    def __init__(self) -> None:
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self._repeat)
        self.rounds = 0

    def step(self) -> None:
        raise NotImplementedError

    def wait_rounds(self, count: int) -> None:
        wanted = self.rounds + count
        wait_until(lambda: self.rounds >= wanted or Complaint(f"it has done {self.rounds} of {wanted}"), type(self).__name__)

    def __enter__(self) -> Self:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.thread.join()

    def _repeat(self) -> None:
        while not self.is_over.wait(0.05):
            self.step()


class Writer(Background):
    """Writes numbered keys in plain text for as long as a member takes them, and then with root's credentials."""

    PREFIX = "/written/"

    def __init__(self, root: Root) -> None:
        super().__init__()
        self.root, self.acknowledged = root, []
        self.channels = [member.channel for member in root.site.store.members]
        self.has_credentials = False

    def step(self) -> None:
        key = f"{self.PREFIX}{self.rounds:06}"
        for channel in self.channels:
            with contextlib.suppress(grpc.RpcError):
                rpc_pb2_grpc.KVStub(channel).Put(rpc_pb2.PutRequest(key=key.encode(), value=b"1"), timeout=3)
                self.acknowledged.append(key)
                self.rounds += 1
                return
        folder = self.root.member.data / "credentials"
        if not self.has_credentials and (folder / "cluster.json").exists():
            admin = Credentials(folder / "ca.crt", folder / "admin.pem", folder / "admin.pem").grpc_credentials()
            options = [("grpc.max_reconnect_backoff_ms", 500)]
            self.channels += [grpc.secure_channel(member.endpoint, admin, options) for member in self.root.site.store.members]
            self.has_credentials = True

    def assert_nothing_is_lost(self) -> None:
        assert not set(self.acknowledged) - set(self.root.keys(self.PREFIX))


class Visitor(Background):
    """Asks the web servers of a site, and counts the rounds in which none has answered."""

    def __init__(self, site: Site) -> None:
        super().__init__()
        self.site, self.outages = site, 0

    def step(self) -> None:
        # The list of processes may be out of date when this thread has stalled.
        if not self._is_served() and not self._is_served():
            self.outages += 1
        self.rounds += 1
        self.is_over.wait(0.2)

    def _is_served(self) -> bool:
        for environment in web_environments(self.site):
            with contextlib.suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:{environment['PORT']}", timeout=10):
                return True
        return False


def web_environments(site: Site) -> list[dict[str, str]]:
    """Returns the environment of each live run of the site's own assemblies."""
    found = [process_environment(run.pids[0]) for runs in live_runs(site.tag).values() for run in runs if run.pids]
    return [environment for environment in found if "PORT" in environment]


def files_with_secret(members: list[Member]) -> list[Path]:
    """Returns the files of the members' states and logs that have the secret in plain text."""
    return [path for member in members for path, content in contents_in(member.data / "member").items() if SECRET.encode() in content]


def assert_secure(root: Root, instances: int) -> None:
    """Checks the store and the shop after the command."""
    members = root.site.store.members
    assert root.records("/gulp/trust/public/state")[0]["stage"] == 4
    assert root.keys("/gulp/trust/public/securing/") == []
    assert "http://" not in root.run("gulpctl", "member", "list")
    # The URLs for one use, and those that were made while the network was open, are gone.
    assert sorted((each["terms"]["role"], each["terms"]["isForOneUse"]) for each in root.records("/gulp/trust/tickets/")) == [
        ("voter", False), ("worker", False),
    ]  # fmt: skip
    for member in members:
        assert member.revision(timeout=2) is None, f"{member.name} serves a plain caller"
    assert files_with_secret(members) == []

    def unfit() -> str:
        runs = [(each.get("TOKEN"), each.get("PASSWORD"), "ETCDCTL_CERT" in each) for each in web_environments(root.site)]
        return "" if runs == [(SECRET, SECRET, True)] * instances else f"they have {runs}"

    wait_until(lambda: no_complaint(unfit()), "the runs to have their secrets and credentials")
