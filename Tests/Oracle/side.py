"""The steps that Docker and megam share: deploy a project, wait until it is at rest, and gather its facts."""

import contextlib
import re
import shutil
import subprocess
import threading
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from compose_model import Model
from compose_projects import Project
from engines import Engine, Run
from facts import DEPLOY, DONE, EXIT, FAILED_LOOKUP, FAILURE, REFUSED, SUCCESS, Aspect, ContainerFacts, Facts, Key
from file_probe import file_facts
from hosts import Host
from network_probe import listeners, network_facts
from process_probe import command_of, process_facts
from reach_probe import ReachProbe
from waiting import wait_until

COMMAND_SECONDS = 1800
# A project is at rest when nothing has changed for so long. Our own scripts end by `exec`, so their rest is easier to see.
SHORT_REST_SECONDS, LONG_REST_SECONDS = 2, 15
# A container that starts so often in one deploy counts as one that never stays up.
CRASH_LOOP_STARTS = 4


@dataclass
class Deployment:
    """One deploy of a project's copy."""

    project: Project
    model: Model
    folder: Path
    began: float = 0
    is_done: bool = False
    exit: str = FAILURE
    log: str = ""


@dataclass(frozen=True)
class Instance:
    """A container as Docker or megam reports it. The output is that of this deploy."""

    health: str
    healthy_since: float | None
    output: list[str]


class Rest:
    """Tells whether a value has stayed the same for long enough."""

    def __init__(self) -> None:
        self.value: object = None
        self.since = time.monotonic()

    def has_lasted(self, value: object, seconds: float) -> bool:
        """Notes the present value."""
        if value != self.value:
            self.value, self.since = value, time.monotonic()
        return time.monotonic() - self.since >= seconds


class Side(ABC):
    """Runs projects on `nodes`, several at once. `outsider` is a host that calls their published ports."""

    def __init__(self, nodes: list[Host], engines: list[Engine], outsider: Host) -> None:
        self.nodes, self.engines, self.outsider = nodes, engines, outsider
        self._claimed: set[str] = set()
        self._claims_changed = threading.Condition()

    @abstractmethod
    def up(self, deployment: Deployment, is_first: bool) -> subprocess.CompletedProcess[str]:
        """Builds and starts the project, and waits for its health checks."""

    @abstractmethod
    def down(self, deployment: Deployment) -> None:
        """Removes the project with its volumes."""

    @abstractmethod
    def runs(self, project: Project) -> dict[str, list[Run]]:
        """The starts of each container, such as `web.0`, the oldest first."""

    @abstractmethod
    def instances(self, deployment: Deployment) -> dict[str, Instance]:
        """The containers that belong to the project now."""

    def exit_of(self, done: subprocess.CompletedProcess[str]) -> str:
        """The meaning of the exit code of `up`."""
        return FAILURE if done.returncode else SUCCESS

    def outcome(self, deployment: Deployment, facts: Facts) -> str:
        """The exit of a deploy that waits for its containers. `facts` are those of the containers at rest."""
        return deployment.exit

    def folder_of(self, project: Project) -> Path:
        """The place of the project's copy."""
        return self.nodes[0].directory / "projects" / project.name

    def command(self, argv: list[str], folder: Path) -> subprocess.CompletedProcess[str]:
        """Runs a client. Compose files read its variables, so both sides get the same few."""
        variables = {"PATH": "/usr/sbin:/usr/bin", "HOME": str(self.outsider.directory), "PWD": str(folder)}
        return subprocess.run(argv, cwd=folder, env=variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
                              timeout=COMMAND_SECONDS)  # fmt: skip

    @contextlib.contextmanager
    def copy_of(self, project: Project, model: Model) -> Iterator[Deployment]:
        """Gives a project its folder and its ports, and removes all of it afterwards."""
        with self._claims_changed:
            self._claims_changed.wait_for(lambda: not model.claims & self._claimed)
            self._claimed |= model.claims
        deployment = Deployment(project, model, self.folder_of(project))
        with contextlib.ExitStack() as undo:
            undo.callback(self._release, model.claims)
            project.copy_to(deployment.folder)
            undo.callback(shutil.rmtree, deployment.folder)
            undo.callback(self.down, deployment)
            yield deployment

    def _release(self, claims: set[str]) -> None:
        with self._claims_changed:
            self._claimed -= claims
            self._claims_changed.notify_all()

    def deploy(self, deployment: Deployment) -> None:
        """A deploy whose containers fail is done too. Its exit and the facts of those containers tell the rest."""
        is_first = not deployment.began
        deployment.began = time.time()
        done = self.up(deployment, is_first)
        deployment.log += done.stdout + done.stderr
        for engine in self.engines:
            engine.catch_up()
        has_started = any(run.started > deployment.began for runs in self.runs(deployment.project).values() for run in runs)
        deployment.exit = self.exit_of(done)
        deployment.is_done = deployment.exit in (SUCCESS, FAILED_LOOKUP) or has_started

    def observe(self, deployment: Deployment, is_patient: bool = False) -> Facts:
        """Waits until the project is at rest, and returns its facts."""
        if not deployment.is_done:
            return {DEPLOY: REFUSED}
        rest = Rest()
        is_patient = is_patient or not deployment.project.is_own

        def facts_at_rest() -> Facts | None:
            # A process may end at any moment, and then the project is not at rest.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                outline = self._outline(deployment)
                has_script = any(re.match(r"(/bin/)?sh ", command) for _, command, _ in outline.values())
                if rest.has_lasted(outline, LONG_REST_SECONDS if is_patient or has_script else SHORT_REST_SECONDS):
                    return self._facts(deployment)
            return None

        return wait_until(facts_at_rest, f"{deployment.project.name} to come to rest", seconds=600)

    def _outline(self, deployment: Deployment) -> dict[str, tuple[float, str, object]]:
        outline: dict[str, tuple[float, str, object]] = {}
        for name, runs in self.runs(deployment.project).items():
            if _starts(runs, deployment) < CRASH_LOOP_STARTS:
                last = runs[-1]
                outline[name] = (last.started, "", None) if last.ended else (last.started, command_of(last.pid), listeners(last.pid))
        return outline

    def _facts(self, deployment: Deployment) -> Facts:
        instances, all_runs = self.instances(deployment), self.runs(deployment.project)
        facts: Facts = {DEPLOY: DONE}
        pids = {}
        for name, instance in instances.items():
            runs = all_runs.get(name, [])
            own: ContainerFacts = {(Aspect.STATE, ""): "never started"}
            if _starts(runs, deployment) >= CRASH_LOOP_STARTS:
                own = {(Aspect.STATE, ""): "restarts again and again"}
            elif runs:
                own = _run_facts(runs[-1], instance) | _order_facts(name, deployment, instances, all_runs)
                own[Aspect.STARTS, ""] = str(_starts(runs, deployment))
                if not runs[-1].ended:
                    pids[name] = runs[-1].pid
            for (aspect, item), value in own.items():
                facts[Key(name, aspect, item)] = value.replace(str(deployment.folder), "PROJECT")
        facts[EXIT] = self.outcome(deployment, facts)
        return facts | ReachProbe(deployment.model, pids, self.nodes, self.outsider).facts()


def _starts(runs: list[Run], deployment: Deployment) -> int:
    return sum(run.started > deployment.began for run in runs)


def _run_facts(run: Run, instance: Instance) -> ContainerFacts:
    facts: ContainerFacts = {(Aspect.OUTPUT, line): str(count) for line, count in Counter(instance.output).items()}
    if run.ended:
        return facts | {(Aspect.STATE, ""): f"exited with {run.exit_code}"}
    facts |= {(Aspect.STATE, ""): "running", (Aspect.HEALTH, ""): instance.health}
    facts |= process_facts(run.pid, run.variables) | file_facts(run.pid) | network_facts(run.pid)
    if instance.healthy_since:
        facts[Aspect.SECONDS, "until healthy"] = f"{instance.healthy_since - run.started:.0f}"
    return {key: value.replace(run.container[:12], "ID") for key, value in facts.items()}


def _order_facts(name: str, deployment: Deployment, instances: dict[str, Instance], runs: dict[str, list[Run]]) -> ContainerFacts:
    """Compares a container's first start in this deploy with the events of each service on which it depends."""
    facts: ContainerFacts = {}
    service = name.rpartition(".")[0]
    first = next((run for run in runs[name] if run.started > deployment.began), None)
    for dependency, condition in deployment.model.dependencies(service).items():
        other = f"{dependency}.0"
        if not first or other not in instances or other not in runs:
            continue
        moments = {"started": next((run.started for run in runs[other] if run.started > deployment.began), runs[other][-1].started)}
        if "healthcheck" in deployment.model.services[dependency] or condition == "service_healthy":
            moments["was healthy"] = instances[other].healthy_since or float("inf")
        if condition == "service_completed_successfully":
            moments["ended"] = runs[other][-1].ended or float("inf")
        for event, moment in moments.items():
            facts[Aspect.ORDER, f"start and {dependency} {event}"] = "after" if first.started > moment else "before"
        if moments["started"] > deployment.began:
            facts[Aspect.SECONDS, f"after {dependency} started"] = f"{first.started - moments['started']:.0f}"
    return facts
