"""Runs projects by `megam launch` and `megam update` on a secure cluster of two nodes."""

import json
import re
import subprocess
from datetime import datetime
from pathlib import Path

from builder_image import builder_archive
from compose_projects import Project
from engines import REGISTRY, Engine, Run
from facts import FAILED_LOOKUP
from harness import Processes
from hosts import Host
from launch_harness import Programs
from network_fleet import NetworkFleet
from side import Deployment, Instance, Side

INSTANCE = "io.megam.instance"
# A project that is not up by then is observed as it is.
OWN_WAIT, OTHER_WAIT = "150s", "600s"
TRUSTED = "trusted"
LOOKUP_REFUSAL = re.compile(r"is up to date, because the look-up of image (\S+) has failed")
POWERFUL_KEYS = {"cap_add", "devices", "ipc", "pid", "privileged", "security_opt", "sysctls"}


class TwoNodes(NetworkFleet):
    """vm1 is the voter and vm2 a worker. Both run containers."""

    def __init__(self, hosts: list[Host], programs: Programs, processes: Processes, engines: list[Engine]) -> None:
        super().__init__(hosts, programs, processes)
        self.nodes = [hosts[1]]
        self.engines = {host.name: engine for host, engine in zip(hosts, engines)}

    def flags(self, host: Host) -> list:
        """The command of a node's gulpd."""
        return ["env", f"GULPD_AGENT_BUILDER_IMAGE={builder_archive()}", *super().flags(host)]


class MegamSide(Side):
    """One cluster for all projects. They have the permissions of a created cluster's `default`, unless they ask for power over their node."""

    def __init__(self, fleet: TwoNodes, engines: list[Engine]) -> None:
        super().__init__([fleet.first, *fleet.nodes], engines, fleet.outsider)
        self.fleet = fleet
        fleet.megam("organisations", "grant", "default", "container-engine")
        fleet.megam("organisations", "grant", TRUSTED, "privileged")

    def up(self, deployment: Deployment, is_first: bool) -> subprocess.CompletedProcess[str]:
        """Builds happen before the wait begins."""
        patience = OWN_WAIT if deployment.project.is_own else OTHER_WAIT
        verb = ["launch", "--organisation", TRUSTED if needs_privileges(deployment) else "default"] if is_first else ["update"]
        return self._megam(deployment.folder, *verb, ".", "--name", deployment.project.name, "--wait", "--wait-timeout", patience)

    def exit_of(self, done: subprocess.CompletedProcess[str]) -> str:
        """An update that changes nothing fails if it cannot ask an image's registry, and the hosts reach only their own."""
        refusal = LOOKUP_REFUSAL.search(done.stderr)
        if done.returncode == 1 and refusal and not refusal[1].startswith((f"{REGISTRY}/", "localhost/")):
            return FAILED_LOOKUP
        return super().exit_of(done)

    def down(self, deployment: Deployment) -> None:
        """Waits, because the next project may need the ports."""
        self._megam(deployment.folder, "destroy", deployment.project.name, "--volumes", "--wait")

    def runs(self, project: Project) -> dict[str, list[Run]]:
        """Leaves out the containers in which the agent runs commands."""
        found: dict[str, list[Run]] = {}
        for run in sorted((run for engine in self.engines for run in engine.runs()), key=lambda run: run.started):
            assembly, _, name = run.labels.get(INSTANCE, "").partition(".")
            if assembly == project.name and "io.megam.command" not in run.labels:
                found.setdefault(name, []).append(run)
        return found

    def instances(self, deployment: Deployment) -> dict[str, Instance]:
        """An instance is `running` from the moment at which its health check has passed."""
        assembly = deployment.project.name
        shown = self._megam(deployment.folder, "show", assembly, "--json")
        assert shown.returncode == 0, shown.stderr
        logs = self._megam(deployment.folder, "logs", assembly, "--json")
        lines = [line for line in map(json.loads, logs.stdout.splitlines()) if line["stream"] != "agent"]
        instances, runs = {}, self.runs(deployment.project)
        for found in json.loads(shown.stdout)["instances"]:
            name, report = found["instance"].partition(".")[2], found.get("report") or {}
            is_good = report.get("state") == "running" and not report.get("unhealthy")
            # Docker's log begins anew with a new container, so the last words of a replaced one do not count.
            since = next((run.created for run in runs.get(name, []) if run.started > deployment.began), deployment.began)
            texts = [line["text"] for line in lines if line["instance"] == found["instance"] and seconds(line["time"]) >= since]
            output = "".join(f"{text}\n" for text in texts).splitlines()
            instances[name] = Instance("good" if is_good else "failing", seconds(report["since"]) if is_good else None, output)
        return instances

    def _megam(self, folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
        return self.command([*map(str, self.fleet.client(self.fleet.programs.megam)), "--timeout", "60s", *arguments], folder)


def needs_privileges(deployment: Deployment) -> bool:
    """Whether a service has a key that an admin must allow, the node's network, or a path of the node."""
    for service in deployment.model.services.values():
        sources = [mount["source"] for mount in service.get("volumes", []) if mount["type"] == "bind"]
        has_node_path = any(f"/projects/{deployment.project.name}/" not in f"{source}/" for source in sources)
        if POWERFUL_KEYS & service.keys() or service.get("network_mode") == "host" or has_node_path:
            return True
    return False


def seconds(time: str) -> float:
    """A time of megam's documents, as seconds since 1970."""
    return datetime.fromisoformat(time).timestamp()
