"""Two ways to use a cloud's driver in tests: call by call, and through megam and an engine."""

import json
import os
import subprocess
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from harness import ROOT, VERSION, Processes, Server, built, clean_environment
from launch_harness import Programs, running_site
from waiting import Complaint, no_complaint, wait_until

DEADLINE = 200


def installed(name: str) -> Path:
    """Returns the folder of a cloud's servers."""
    folder = ROOT / ".build-clouds" / name
    if not folder.exists():
        pytest.fail(f"{folder} is missing; make test-long installs it")
    return folder


def forget_real_clouds(monkeypatch: pytest.MonkeyPatch, home: Path) -> None:
    """Hides the developer's own keys and clouds from the programs that a test starts."""
    for name in [name for name in os.environ if name.startswith(("AWS_", "OS_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@dataclass
class Driver:
    """The driver of one cluster. Every call is a process of its own, as after a change of the leading engine."""

    kind: str
    owner: str
    size: str
    settings: dict[str, str] = field(default_factory=dict)

    def __call__(self, name: str, fails: str | None = None, **fields: object) -> Any:
        """Returns the result, or the message of the error of kind `fails`."""
        call = {"name": name, "kind": self.kind, "owner": self.owner, "settings": self.settings, "size": self.size} | fields
        done = subprocess.run(
            [built("cloud-call")], input=json.dumps(call), capture_output=True, text=True, env=clean_environment(), timeout=DEADLINE
        )
        assert done.returncode == (1 if fails else 0), done.stdout + done.stderr
        assert not fails or json.loads(done.stdout)["kind"] == fails, done.stderr
        return done.stderr if fails else json.loads(done.stdout)

    def create(self, name: str, fails: str | None = None, **fields: object) -> Any:
        request = {"name": name, "pool": "web", "size": self.size, "userData": "#cloud-config\n# é+&\n", "publicPorts": []} | fields
        return self("create", fails, request=request | {"image": request.get("image") or self("image")})

    def wait_state(self, machine: dict, *states: str) -> Any:
        def other() -> str:
            state = (self("machine", id=machine["id"]) or {"state": "gone"})["state"]
            return "" if state in states else state

        wait_until(lambda: no_complaint(other()), f"{machine['name']} to be {states}", seconds=DEADLINE)
        return self("machine", id=machine["id"])

    def destroy(self) -> None:
        machines = self("list")
        for machine in machines:
            self("delete", id=machine["id"])
        for machine in machines:
            self.wait_state(machine, "gone")
        self("cleanUp")


def keep_a_pool(server: Server, programs: Programs, processes: Processes, kind: str, size: str, running: Callable[[], int]) -> None:
    """Adds the cloud of the environment to a cluster, lets its engine make two machines, and removes all again."""
    packages = processes.directory / "packages"
    packages.mkdir()
    for architecture in ("amd64", "arm64"):
        (packages / f"gulpd_{VERSION}_{architecture}.deb").write_text("never installed")

    def prepare(site: Any) -> None:
        site.engines[0].flags = ("--packages", str(packages))

    with running_site(server, programs, processes, prepare, agents=0, engines=1) as site:
        site.megam("clouds", "add", "lab", "--kind", kind)
        pool = ["pools", "set", "web", "--size", size, "--minimum", 2, "--maximum", 2]
        assert "has no image nothing" in site.megam(*pool, "--image", "nothing", expect=None).err
        site.megam(*pool)
        wait_until(lambda: running() == 2 or Complaint(site.megam("machines").text), "two machines", seconds=DEADLINE)
        wait_until(lambda: site.megam("machines").out.count("booting") == 2, "the engine to know both", seconds=DEADLINE)
        site.megam("pools", "rm", "web", "--yes")
        wait_until(lambda: no_complaint(running()), "the machines to go", seconds=DEADLINE)
        # The records outlast the cloud's listing delay, and `megam clouds rm` would wait for them.
        Driver(kind, site.keys("/megam/cloud/owner")["/megam/cloud/owner"].value["id"], size)("cleanUp")
