"""Docker is the oracle for applications: a compose project runs on Docker and on a cluster, and its containers must see and do the same.

    docker_side.py ─┐                                  ┌─ differences.py: accepted, or a known fault
                    ├─ side.py ─ probes ─ comparer.py ─┤
    megam_side.py  ─┘                                  └─ anything else fails the test

Both sides run in namespaces without a way out. The probes look at containers from outside, so any image will do.
docs/contributing/oracle.md says how to run it.
"""

import contextlib
import gzip
import json
import os
import shutil
import tempfile
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

from base_images import BaseImages
from comparer import Verdict, compare, judge
from compose_model import Model
from compose_projects import Project, digest_of
from debian_13 import CACHE, docker_layers, podman_layers
from differences import ACCEPTED, FAULTS
from docker_side import DockerSide
from engines import Engine
from facts import DEPLOY, DONE, Aspect, Facts, Key
from harness import Processes, Server, built
from hosts import Host, make_hosts
from launch_harness import find_programs
from megam_side import MegamSide, TwoNodes

PODMAN_VERSIONS = ("4.3", "5.4")
# Docker's facts depend on these modules.
OBSERVERS = "base_images compose_model compose_projects docker_side engines facts file_probe network_probe process_probe reach_probe side".split()


@dataclass(frozen=True)
class Reference:
    """A project's run on Docker."""

    model: Model
    deploys: list[Facts]
    log: str


@contextlib.contextmanager
def hosts_folder() -> Iterator[Path]:
    """Makes the folder of all hosts, which becomes this process's home. GULP_KEEP=1 keeps it, with the logs."""
    # Both sides compare modes, and no request may go to the developer's proxy.
    os.umask(0o022)
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name.startswith(("MEGAM_", "DOCKER_"))]:
        del os.environ[name]
    folder = Path(tempfile.mkdtemp(prefix="gulp-oracle-"))
    folder.chmod(0o755)
    os.environ.update(HOME=str(folder), XDG_CONFIG_HOME=str(folder))
    try:
        yield folder
    finally:
        if not os.environ.get("GULP_KEEP"):
            shutil.rmtree(folder, ignore_errors=True)


@contextlib.contextmanager
def own_hosts(directory: Path, count: int) -> Iterator[tuple[Processes, list[Host]]]:
    """Hosts on a switch of their own. All that runs on them ends afterwards."""
    directory.mkdir()
    processes = Processes(directory)
    with contextlib.ExitStack() as undo:
        undo.callback(processes.end_all)
        hosts = make_hosts(processes, count)
        for host in hosts:
            undo.callback(host.end)
        yield processes, hosts


class Oracle:
    """Docker, whose answers are kept on disk until the project, an image, a probe, the kernel or Docker changes."""

    def __init__(self, side: DockerSide, images: BaseImages) -> None:
        self.side, self.images = side, images
        code = b"".join(Path(__file__).with_name(f"{name}.py").read_bytes() for name in OBSERVERS)
        machine = os.uname().release + str(os.cpu_count()) + Path("/proc/self/limits").read_text()
        self.digest = digest_of(code + (docker_layers()[0] / "versions").read_bytes() + (images.digest + machine).encode())

    def ask(self, project: Project, attempt: int = 1) -> Reference:
        """Runs the project, unless this attempt is on disk."""
        file = CACHE / "docker" / f"{project.name}-{digest_of((self.digest + project.digest).encode())}-{attempt}.json.gz"
        if file.exists():
            config, rows, log = json.loads(gzip.decompress(file.read_bytes()))
            deploys = [{Key(container, Aspect(aspect), item): value for container, aspect, item, value in each} for each in rows]
            return Reference(Model(config), deploys, log)
        model = self.side.read(project)
        deploys, log = self.side.run(project, model)
        # A refusal is quick, and its cause may pass.
        if deploys[0][DEPLOY] == DONE:
            file.parent.mkdir(parents=True, exist_ok=True)
            rows = [[[*key, value] for key, value in facts.items()] for facts in deploys]
            file.with_suffix(".part").write_bytes(gzip.compress(json.dumps([model.config, rows, log]).encode(), 1))
            file.with_suffix(".part").rename(file)
        return Reference(model, deploys, log)


@contextlib.contextmanager
def start_oracle(directory: Path) -> Iterator[Oracle]:
    """Starts Docker."""
    with own_hosts(directory, 2) as (processes, (host, outsider)):
        images = BaseImages(processes)
        images.serve(host)
        engine = Engine(processes, host, docker_layers(), is_docker=True)
        engine.start()
        try:
            engine.record_runs()
            images.make_box(engine)
            images.load_into(engine)
            yield Oracle(DockerSide(engine, host, outsider), images)
        finally:
            engine.end()


@contextlib.contextmanager
def start_cluster(directory: Path, podman: str, images: BaseImages) -> Iterator[MegamSide]:
    """Starts a secure cluster of two nodes. podman 4.3 is this machine's."""
    with own_hosts(directory, 4) as (processes, hosts):
        engines = [Engine(processes, host, podman_layers() if podman == "5.4" else []) for host in hosts[:2]]
        fleet = TwoNodes(hosts, find_programs(Server(built("gulpd"), "gulpd")), processes, engines)
        try:
            for host, engine in zip(hosts, engines):
                images.serve(host)
                engine.start()
                version = json.loads(engine.call("GET", "/version"))["Version"]
                assert version.startswith(f"{podman}."), f"podman is {version} here, and the lists are for {podman}"
                images.load_into(engine)
                engine.record_runs()
            fleet.start(is_secure=True)
            yield MegamSide(fleet, engines)
        finally:
            fleet.end()


def try_project(project: Project, oracle: Oracle, cluster: MegamSide, podman: str) -> tuple[Verdict, Path]:
    """Runs a project on the cluster. Returns the verdict, and a file that has it together with the output of both deploys."""
    reference = oracle.ask(project)

    def verdict_on(deploys: list[Facts], again: list[Facts] | None = None) -> Verdict:
        return judge(compare(reference.deploys, deploys, again), project.name if project.is_own else None, podman, ACCEPTED, FAULTS)

    deploys: list[Facts] = []
    with cluster.copy_of(project, reference.model) as deployment:
        for number in range(len(reference.deploys)):
            if number:
                project.change(deployment.folder, reference.deploys[0])
            cluster.deploy(deployment)
            facts = cluster.observe(deployment)
            # On a busy machine, a short rest may be only a pause.
            if project.is_own and verdict_on([*deploys, facts]).unlisted:
                facts = cluster.observe(deployment, is_patient=True)
            deploys.append(facts)
            if not deployment.is_done:
                break
    verdict = verdict_on(deploys)
    if verdict.unlisted and not project.is_own:
        verdict = verdict_on(deploys, oracle.ask(project, attempt=2).deploys)
    report = CACHE / "reports" / podman / f"{project.name}.json"
    report.parent.mkdir(parents=True, exist_ok=True)
    logs = {"docker": reference.log.splitlines(), "megam": deployment.log.splitlines()}
    report.write_text(json.dumps({"project": str(project.source), **asdict(verdict), **logs}, indent=1))
    return verdict, report
