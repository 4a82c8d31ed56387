"""An update tries what its new run needs before the old run stops. test_images.py has the same for images."""

import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from harness import Processes, Server, free_ports
from launch_harness import LEASE_SECONDS, Programs, Site, running_site, tidy
from live_folder import paths_in
from waiting import Complaint, wait_until

long = pytest.mark.long("launches")


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=2, engines=1, lease=30, engine_lease=LEASE_SECONDS) as site:
        yield site


@pytest.fixture
def site(shared: Site) -> Iterator[Site]:
    with tidy(shared):
        yield shared


def service(port: int, **fields: Any) -> dict[str, Any]:
    """A component that is replaced in place."""
    usual = {"name": "web", "command": ["sleep", "1000"], "ports": {"http": port}, "ready-after": "10ms"}
    return usual | {"update": {"linger": "10ms"}} | fields


def file(site: Site, name: str, component: dict[str, Any]) -> Path:
    return site.write({"name": name, "components": [component]})


def footprint(site: Site, name: str) -> tuple[int, int]:
    """The run's pid, and the revision that last published or withdrew its address."""
    return site.report(name, f"{name}.web.0")["pid"], site.keys(f"/app/{name}/")[f"/app/{name}/bindings/web"].mod_revision


def preflights(site: Site) -> list[dict[str, Any]]:
    return [entry.value for key, entry in site.keys("/megam/agents/").items() if "/preflights/" in key]


@pytest.mark.open_cluster("a worker may not read the outside key that it names")
@pytest.mark.parametrize(
    ("kind", "fields", "words"),
    [
        ("secret", {"secrets": {"WORD": {"key": "/absent"}}}, "the key /absent is not in the store"),
        pytest.param("port", {}, "is in use", marks=long),
        pytest.param("program", {"command": ["no-such-program"]}, "no-such-program: not found", marks=long),
        pytest.param("program", {"command": ["/no/such/program"]}, "No such file", marks=long),
        pytest.param("directory", {"working-directory": "/no/such/place"}, "/no/such/place", marks=long),
        pytest.param("files", {"files": "bundle"}, "no node can give the files", marks=long),
    ],
)
def test_a_failed_preflight_leaves_the_old_run_untouched(site: Site, kind: str, fields: dict[str, Any], words: str) -> None:
    port, taken = free_ports(2)
    name = site.launch("a", service(port))
    before = footprint(site, name)
    if kind == "files":
        fields = {"files": str(site.processes.directory / "bundle")}
        Path(fields["files"]).mkdir()
        Path(fields["files"], "note").write_text("lost on the way")
        site.engines[0].freeze()
    with socket.create_server(("127.0.0.1", taken)):
        path = file(site, name, service(taken if kind == "port" else port, **fields))
        warnings = site.megam("plan", path, "-o", "json").json["warnings"]
        assert any("/absent" in warning for warning in warnings) == (kind == "secret")
        site.megam("update", path)
        if kind == "files":
            for copy in paths_in(site.processes.directory / "agents", "*/agent/files/*/*"):
                copy.unlink()
            site.engines[0].thaw()
        wait_until(lambda: site.record(name).get("settledRevision") == 3, "the rollback")
    failure = site.megam("history", name, "-o", "json").json[2]["note"]["failure"]
    (cause,) = failure["causes"]
    assert failure["kind"] == "preflight-failed" and cause["kind"].startswith(kind) and words in cause["detail"]
    assert footprint(site, name) == before and not preflights(site)


def test_a_port_that_the_old_run_holds_without_declaring_it_is_no_obstacle(site: Site) -> None:
    port, other = free_ports(2)
    command = ["/usr/bin/python3", "-m", "http.server", "-b", "127.0.0.1", str(other)]
    name = site.launch("a", service(port, command=command, health={"http": "/", "port": other, "interval": "100ms"}))
    site.megam("update", file(site, name, service(other, command=command)), "--wait")


@long
def test_a_drain_waits_for_the_preflight_through_restarts_of_agents_and_engine(site: Site) -> None:
    (port,) = free_ports(1)
    secret = site.processes.directory / "word"
    secret.write_text("hush")
    name = site.launch("a", service(port, secrets={"WORD": {"file": str(secret)}}))
    ((node, instance),) = site.assignments(name)
    pid = footprint(site, name)[0]
    secret.unlink()
    site.megam("drain", node)
    wait_until(lambda: "WORD" in str(site.record(name).get("hindrances")) or Complaint(f"it is {site.record(name)}"), "the reason")
    for program in site.agents + site.engines:
        program.kill().start()
    site.wait_up()
    assert site.report(name, instance)["pid"] == pid
    secret.write_text("hush")
    wait_until(lambda: (node, instance) not in site.assignments(name), "the instance to move")
    site.wait_settled(name)
    site.megam("drain", node, "--cancel")
    assert not preflights(site)


def test_a_process_has_a_utf8_locale_unless_it_sets_another(site: Site) -> None:
    script, fields = "echo MAP=$(locale charmap) >$MEGAM_OUTPUTS", {"restart": "never", "ready_after": "1m"}
    name = site.launch("a", site.shell("plain", script, **fields), site.shell("own", script, env={"LANG": "C"}, **fields))
    assert [site.report(name, f"{name}.{job}.0")["outputs"]["MAP"] for job in ("plain", "own")] == ["UTF-8", "ANSI_X3.4-1968"]
