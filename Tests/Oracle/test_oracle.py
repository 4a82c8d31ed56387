"""Each project behaves on a cluster as it does on Docker, but for the differences that are listed."""

import contextlib
import os
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest
from compose_projects import OWN_PROJECTS, Project, projects_in
from facts import DEPLOY, DONE, REFUSED, Aspect
from oracle import PODMAN_VERSIONS, Oracle, start_cluster, try_project

pytestmark = pytest.mark.long("oracle")

PROJECTS = projects_in(Path(os.environ.get("GULP_ORACLE_PROJECTS") or OWN_PROJECTS))
each_project = pytest.mark.parametrize("project", PROJECTS, ids=lambda project: project.name)
Results = dict[Project, Future[Any]]


@contextlib.contextmanager
def running_ahead(request: pytest.FixtureRequest, podman: str | None, work: Callable[[Project], object]) -> Iterator[Results]:
    """Works on the selected projects several at a time, because each mostly waits. The tests then take the results in turn."""
    cases = [item.callspec.params for item in request.session.items if hasattr(item, "callspec")]
    projects = [case["project"] for case in cases if "project" in case and case.get("podman") == podman]
    pool = ThreadPoolExecutor(int(os.environ.get("WORKERS") or 6))
    try:
        yield {project: pool.submit(work, project) for project in projects}
    finally:
        pool.shutdown(cancel_futures=True)


@pytest.fixture(scope="module")
def references(request: pytest.FixtureRequest, oracle: Oracle) -> Iterator[Results]:
    """Docker's run of each project."""
    with running_ahead(request, None, oracle.ask) as results:
        yield results


@pytest.fixture(scope="module", params=PODMAN_VERSIONS, ids=lambda version: f"podman{version}")
def podman(request: pytest.FixtureRequest) -> str:
    """The version of the nodes' engine."""
    return str(request.param)


@pytest.fixture(scope="module")
def trials(request: pytest.FixtureRequest, directory: Path, oracle: Oracle, podman: str) -> Iterator[Results]:
    """The verdict on each project, or None for one that Docker cannot run."""
    with start_cluster(directory / podman, podman, oracle.images) as cluster:

        def trial(project: Project) -> object:
            is_comparable = project.is_own or oracle.ask(project).deploys[0][DEPLOY] == DONE
            return try_project(project, oracle, cluster, podman) if is_comparable else None

        with running_ahead(request, podman, trial) as results:
            yield results


@each_project
def test_docker_runs_the_project(project: Project, references: Results) -> None:
    """A project that is broken on both sides would pass for nothing. Ours fail only if their name says so."""
    reference = references[project].result()
    is_refused = project.is_own and project.name.startswith("refused-")
    assert {facts[DEPLOY] for facts in reference.deploys} == {REFUSED if is_refused else DONE}, reference.log
    if project.is_own and not project.name.startswith(("refused-", "failing-")):
        states = {value for facts in reference.deploys for key, value in facts.items() if key.aspect in (Aspect.STATE, Aspect.HEALTH)}
        assert states and states <= {"running", "good", "exited with 0"}, [key.item for key in reference.deploys[-1] if key.aspect is Aspect.OUTPUT]


@each_project
def test_megam_runs_it_alike(project: Project, podman: str, trials: Results, record_property: Callable[[str, object], None]) -> None:
    """A listed difference that no longer shows fails too, so that no entry outlives its reason."""
    if not (result := trials[project].result()):
        pytest.skip("Docker cannot run this project")
    verdict, report = result
    outcome = "differ" if verdict.unlisted else "have only known faults" if verdict.faults else "are alike"
    for note in [f"projects {outcome}", *(f"show the known fault: {subject}" for subject in verdict.faults)]:
        record_property("outcome", f"on podman {podman} {note}")
    complaints = verdict.unlisted[:40] + [f"listed, but not seen: {entry}" for entry in verdict.stale]
    if complaints:
        pytest.fail("\n".join([f"Docker -> megam; {report} has all", *complaints]), pytrace=False)
