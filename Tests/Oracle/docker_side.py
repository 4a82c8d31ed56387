"""Runs projects by `docker compose up` on Debian 13's Docker."""

import json
import re
import shutil
import subprocess
import urllib.parse

from compose_model import Model, component_name
from compose_projects import Project
from engines import Engine, Run
from facts import DEPLOY, DONE, FAILURE, SUCCESS, UNKNOWN, Aspect, Facts
from harness import ROOT
from hosts import Host
from side import Deployment, Instance, Side
from waiting import wait_until

LABEL = "com.docker.compose."
# Debian's Compose ignores `post_start` and `pre_stop`, and refuses later keys. This one runs such projects.
NEWER_COMPOSE = ROOT / ".build-compose/bin/docker-compose"


def container_name(labels: dict[str, str]) -> str:
    """Compose counts a service's containers from 1, and megam from 0."""
    return f"{component_name(labels[LABEL + 'service'])}.{int(labels[LABEL + 'container-number']) - 1}"


class DockerSide(Side):
    """One daemon for all projects."""

    def __init__(self, engine: Engine, host: Host, outsider: Host) -> None:
        super().__init__([host], [engine], outsider)
        self.engine = engine
        self._too_new: set[Project] = set()

    def read(self, project: Project) -> Model:
        """Compose's reading of a project. It is empty if Compose refuses the files."""
        folder = self.folder_of(project)
        project.copy_to(folder)
        done = self._compose(project, "config", "--format=json")
        if done.returncode or re.search(r'"(post_start|pre_stop)":', done.stdout):
            assert NEWER_COMPOSE.exists(), f"no {NEWER_COMPOSE}; install micromamba, and run: bash cluster/install-deps.sh oracle"
            self._too_new.add(project)
            done = self._compose(project, "config", "--format=json")
        shutil.rmtree(folder)
        return Model(json.loads(done.stdout) if done.returncode == 0 else {})

    def run(self, project: Project, model: Model) -> tuple[list[Facts], str]:
        """Returns the facts of each deploy, and Compose's output."""
        with self.copy_of(project, model) as deployment:
            self.deploy(deployment)
            deploys = [self.observe(deployment)]
            if project.has_second_deploy and deploys[0][DEPLOY] == DONE:
                project.change(deployment.folder, deploys[0])
                self.deploy(deployment)
                deploys.append(self.observe(deployment))
            return deploys, deployment.log

    def up(self, deployment: Deployment, is_first: bool) -> subprocess.CompletedProcess[str]:
        """Compose's own `--wait` would give up at the first container that ends."""
        done = self._compose(deployment.project, "up", "--detach", "--build", "--remove-orphans")

        def has_verdicts() -> bool:
            return not any("health: starting" in found["Status"] for found in self._containers(deployment.project))

        wait_until(has_verdicts, f"the health checks of {deployment.project.name}", seconds=900)
        return done

    def outcome(self, deployment: Deployment, facts: Facts) -> str:
        """As with `--wait`, an unhealthy container fails the deploy. One that crashes does so only if it is quick, so then either exit is right."""
        states = {value for key, value in facts.items() if key.aspect in (Aspect.STATE, Aspect.HEALTH)}
        if deployment.exit == FAILURE or "failing" in states:
            return FAILURE
        return SUCCESS if states <= {"running", "good", "exited with 0"} else UNKNOWN

    def down(self, deployment: Deployment) -> None:
        """Stops without grace."""
        self._compose(deployment.project, "down", "--timeout=0", "--volumes", "--remove-orphans")

    def runs(self, project: Project) -> dict[str, list[Run]]:
        """Goes by Compose's labels."""
        found: dict[str, list[Run]] = {}
        for run in self.engine.runs():
            if run.labels.get(LABEL + "project") == project.name and LABEL + "container-number" in run.labels:
                found.setdefault(container_name(run.labels), []).append(run)
        return found

    def instances(self, deployment: Deployment) -> dict[str, Instance]:
        """A container without a health check counts as a healthy one, as it does for megam."""
        instances, runs = {}, self.runs(deployment.project)
        for found in self._containers(deployment.project):
            name = container_name(found["Labels"])
            health = "failing" if "(unhealthy)" in found["Status"] else "good"
            instances[name] = Instance(health, runs[name][-1].healthy if name in runs else None, self._output(found["Id"], deployment.began))
        return instances

    def _compose(self, project: Project, *arguments: str) -> subprocess.CompletedProcess[str]:
        folder = self.folder_of(project)
        program = [NEWER_COMPOSE] if project in self._too_new else ["docker", "compose"]
        compose = ["env", f"--chdir={folder}", f"DOCKER_HOST={self.engine.address}", *program, f"--project-name={project.name}"]
        return self.command(self.engine.inside(*compose, *arguments), folder)

    def _containers(self, project: Project) -> list[dict]:
        filters = urllib.parse.quote(json.dumps({"label": [f"{LABEL}project={project.name}"]}))
        return list(json.loads(self.engine.call("GET", f"/containers/json?all=1&filters={filters}")))

    def _output(self, container: str, since: float) -> list[str]:
        # With a logging driver that keeps nothing, Docker's refusal takes the place of the output.
        stream = self.engine.call("GET", f"/containers/{container}/logs?stdout=1&stderr=1&since={since:.6f}", check=False)
        pieces, offset = [], 0
        # Without a terminal, each piece follows a header with its stream and its length.
        while stream[offset : offset + 4] in (b"\1\0\0\0", b"\2\0\0\0"):
            end = offset + 8 + int.from_bytes(stream[offset + 4 : offset + 8])
            pieces.append(stream[offset + 8 : end])
            offset = end
        return b"".join([*pieces, stream[offset:]]).decode(errors="replace").splitlines()
