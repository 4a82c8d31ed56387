"""Splits the time of a `megam update` into its steps, for beside_docker.py.

The build's log arrives only once a second, so it cannot time a step. The moments come from the builder's files and processes, a watch
on the store, and the engine's events. All are seconds since 1970, as the engine's are.
"""

import base64
import contextlib
import json
import subprocess
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from compose_projects import Project
from harness import built
from megam_side import MegamSide
from process_probe import cgroup_folder, command_of

SAMPLE_SECONDS = 0.01
# Each step lasts from the end of the one before it.
STEP_ENDS = {
    "pack": "the context is stored, and a session begins in the builder",
    "context's way": "`buildx bake` starts",
    "build": "it ends",
    "layers' way": "the changed layers are read, and the session ends",
    "revision": "the layers are stored, and the engine orders the preflight",
    "preflight": "the node has loaded the image, and says so",
    "stop": "the old container has ended",
    "start": "the new container has started",
    "first answer": "the new text is served",
}


@dataclass
class Sightings:
    """The moments at which each sign of an update was seen, the oldest first."""

    session: list[float] = field(default_factory=list)
    bake: list[float] = field(default_factory=list)
    preflight: list[float] = field(default_factory=list)


@contextlib.contextmanager
def watching(cluster: MegamSide) -> Iterator[Sightings]:
    """Watches the first node, whose builder must run already."""
    builders = [run for run in cluster.engines[0].runs() if "io.megam.builder" in run.labels and not run.ended]
    assert builders, "no builder runs, so BuildKit has not built the image"
    members = cgroup_folder(builders[-1].pid, "memory") / "cgroup.procs"
    sessions = Path(f"/proc/{builders[-1].pid}/root/run/builder/sessions")
    seen, is_over = Sightings(), threading.Event()

    def sample_builder() -> None:
        while not is_over.wait(SAMPLE_SECONDS):
            if any(sessions.iterdir()):
                seen.session.append(time.time())
            for pid in members.read_text().split():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if command_of(int(pid)).startswith("docker-buildx bake"):
                        seen.bake.append(time.time())

    def follow_store() -> None:
        for line in watch.stdout or []:
            for event in json.loads(line).get("Events") or []:
                if b"/preflights/" in base64.b64decode(event["kv"]["key"]) and event["kv"].get("value"):
                    seen.preflight.append(time.time())

    command = [*cluster.fleet.client(built("gulpctl")), "--write-out=json", "watch", "--prefix", "/megam/agents/"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as watch:
        threads = [threading.Thread(target=work) for work in (sample_builder, follow_store)]
        for thread in threads:
            thread.start()
        try:
            yield seen
        finally:
            is_over.set()
            watch.kill()
            for thread in threads:
                thread.join()


def step_seconds(cluster: MegamSide, project: Project, seen: Sightings, changed: float, served: float) -> list[float]:
    """The time of each step in STEP_ENDS, for an update of `web`. They add up to the whole."""
    session, bake, preflight = ([moment for moment in each if moment > changed] for each in (seen.session, seen.bake, seen.preflight))
    assert session and bake and preflight, f"a step of the update was not seen: {session=}, {bake=}, {preflight=}"
    old, new = cluster.runs(project)["web.0"][-2:]
    assert old.ended, "the old container still runs"
    moments = [changed, session[0], bake[0], bake[-1], session[-1], preflight[0], preflight[-1], old.ended, new.started, served]
    # Steps may overlap a little, as when an engine reports a start after the first answer.
    moments = [min(moments[index:]) for index in range(len(moments))]
    return [end - start for start, end in zip(moments, moments[1:])]
