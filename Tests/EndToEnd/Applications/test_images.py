"""Revisions pin their images, and an update pulls before it stops anything. All tests share one node and one engine."""

import base64
import contextlib
import http.server
import json
import os
import re
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from container_harness import LOGIN, ContainerEngine, Registry, require_containers
from harness import Processes, Server, free_ports
from launch_harness import Answer, Programs, Site, running_site, tidy
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.needs_root("it runs a container engine")
long = pytest.mark.long("applications")


@dataclass
class App:
    """An assembly whose instances report the variable E of their image."""

    site: Site
    engine: ContainerEngine
    registry: Registry
    #: An address at which a test may serve a registry of its own.
    spare: str
    name: str = ""

    def file(self, image: str, **fields: Any) -> Path:
        command = ["/bin/sh", "-c", "echo E=$E >$MEGAM_OUTPUTS; exec /bin/sleep 1000"]
        usual = {"name": "web", "image": image, "command": command, "ready-after": "10ms", "stop-signal": "KILL"}
        return self.site.write({"name": self.name, "components": [usual | fields]})

    def push(self, edition: str) -> str:
        return self.registry.push(self.name, Env=["PATH=/bin", f"E={edition}"])

    def do(self, *arguments: Any) -> Answer:
        return self.site.megam(*arguments, "--wait")

    def reports(self) -> list[dict[str, Any]]:
        return [entry.value for entry in self.site.keys(f"/megam/reports/n1/{self.name}.").values()]

    def expect(self, *editions: str) -> None:
        def complaint() -> str:
            found = tuple(report["outputs"].get("E") for report in self.reports())
            return "" if found == editions else f"they run {found}"

        wait_until(lambda: no_complaint(complaint()), f"the editions {editions}")

    def pinned(self) -> dict[str, Any]:
        return self.site.megam("show", self.name, "-o", "json").json["specification"]["components"][0]["container"]

    def log_in(self, key: str) -> None:
        """Writes the file of `podman login`."""
        path = self.site.processes.directory / "containers/auth.json"
        path.parent.mkdir(exist_ok=True)
        path.write_text(json.dumps({"auths": {key: {"auth": base64.b64encode(LOGIN.encode()).decode()}}}))


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[App]:
    require_containers()
    registry = Registry(module_processes)
    spare = f"127.0.0.1:{free_ports(1)[0]}"
    engine = ContainerEngine(module_processes, [registry.public, registry.private, spare]).start()

    def prepare(site: Site) -> None:
        site.agents[0].flags = ("--agent-container-engine", engine.address)

    with contextlib.ExitStack() as stack:
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        for variable in "DOCKER_CONFIG", "XDG_RUNTIME_DIR":
            patch.setenv(variable, str(module_processes.directory))
        site = stack.enter_context(running_site(server, programs, module_processes, prepare, agents=1, engines=1, lease=30))
        stack.callback(engine.end)
        yield App(site, engine, registry, spare)


@pytest.fixture
def app(shared: App) -> Iterator[App]:
    shared.name = shared.site.name(f"a{os.urandom(3).hex()}")
    with tidy(shared.site):
        yield shared


@pytest.mark.long("features")
def test_scaling_and_rollback_keep_the_build_and_an_update_sees_a_moved_tag(app: App) -> None:
    image = app.push("1").replace(app.registry.public, app.registry.private)
    first = app.registry.digests[app.name]
    app.log_in(f"{app.registry.private}/{app.name}")
    assert "warning" not in app.do("launch", app.file(image)).text
    assert not app.do("update", app.file(image), "-o", "json").json["changed"]
    app.push("2")
    second = app.registry.digests[app.name]
    app.do("scale", app.name, "web=2")
    app.expect("1", "1")
    change = {"field": "components.web.digest", "old": first, "new": second}
    assert app.site.megam("plan", app.file(image, count=2), "-o", "json").json["changes"] == [change]
    app.do("update", app.file(image))
    app.expect("2")
    assert f"{image}@{second}" in app.site.megam("show", app.name).out
    # The rollback must pull the first build again, which no tag names any more.
    app.engine.call("DELETE", f"/images/{json.loads(app.engine.call('GET', f'/images/{image}@{first}/json'))['Id']}?force=1")
    assert "warning" not in app.do("rollback", app.name, "--to", "1").text
    app.expect("1")
    history = app.site.megam("history", app.name, "-o", "json").json
    assert [entry["images"]["web"] for entry in history] == [f"{image}@{build}" for build in (first, first, second, first)]


@pytest.mark.long("features")
def test_an_update_by_input_keeps_the_build(app: App) -> None:
    path = app.file(app.push("1"), env={"WORD": "${word}"})
    path.write_text(json.dumps(json.loads(path.read_text()) | {"inputs": {"word": "a"}}))
    app.do("launch", path)
    first = app.pinned()["digest"]
    app.push("2")
    app.do("update", app.name, "--input", "word=b")
    assert app.pinned()["digest"] == first
    app.do("update", app.name)
    app.expect("2")


def test_a_wrong_tag_leaves_the_container_serving(app: App) -> None:
    image, ports = app.push("1"), {"http": free_ports(1)[0]}
    app.do("launch", app.file(image, ports=ports))
    pid = app.reports()[0]["pid"]
    wrong = app.file(f"{image}:typo", ports=ports)
    assert "has no such image" in app.site.megam("plan", wrong).text
    answer = app.site.megam("update", wrong, "--wait", expect=None)
    assert answer.code != 0 and f"cannot pull image {image}:typo" in answer.text and "rolled back to revision 1" in answer.text
    assert app.reports()[0]["pid"] == pid


@long
@pytest.mark.parametrize("is_pushed", [False, True])
def test_a_local_build_is_pinned_by_its_id(app: App, is_pushed: bool) -> None:
    image = app.push("from-the-registry") if is_pushed else f"localhost/{app.name}"
    first = app.engine.build(image, "E=1")
    app.do("launch", app.file(image))
    assert app.pinned()["imageId"] == first
    app.engine.build(image, "E=2")
    app.do("update", app.file(image))
    app.expect("2")
    app.do("rollback", app.name)
    app.expect("1")


@long
def test_a_tag_that_was_pulled_before_is_looked_up_again(app: App) -> None:
    image = app.push("1")
    app.engine.call("POST", f"/images/create?fromImage={image}:latest")
    app.push("2")
    app.do("launch", app.file(image))
    app.expect("2")


@long
def test_pull_always_is_not_pinned_and_a_rollback_warns(app: App) -> None:
    image = app.push("1")
    app.do("launch", app.file(image, pull="always"))
    app.push("2")
    app.do("update", app.file(image, pull="always", env={"A": "b"}))
    assert "it has `pull: always`" in app.do("rollback", app.name).err
    app.expect("2")


@long
def test_an_unpinned_run_restarts_only_for_another_build(app: App) -> None:
    image = f"localhost/{app.name}"
    assert "it is not loaded, and `pull` is never" in app.site.megam("launch", app.file(image, pull="never")).err
    app.engine.build(image, "E=1")
    app.expect("1")
    assert not app.do("update", app.file(image, pull="never"), "-o", "json").json["changed"]
    second = app.engine.build(image, "E=2")
    app.do("update", app.file(image, pull="never"))
    app.expect("2")
    assert app.pinned()["imageId"] == second


@pytest.mark.long("features")
def test_a_registry_with_tokens_is_asked_and_its_outage_keeps_the_pin(app: App) -> None:
    digest = "sha256:" + "ab" * 32

    class Tokens(http.server.BaseHTTPRequestHandler):
        def answer(self, status: int, headers: dict[str, str], body: bytes = b"") -> None:
            self.send_response(status)
            for name, value in (headers | {"Content-Length": str(len(body))}).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self) -> None:
            login = f"Basic {base64.b64encode(LOGIN.encode()).decode()}"
            is_right = (self.path, self.headers["Authorization"]) == ("/token?service=hub&scope=repository:a/b:pull", login)
            self.answer(200 if is_right else 403, {}, b'{"access_token": "t0k"}')

        def do_HEAD(self) -> None:
            if self.headers["Authorization"] != "Bearer t0k":
                self.answer(401, {"WWW-Authenticate": f'Bearer realm="http://{address}/token",service="hub"'})
            elif self.path == "/v2/a/b/manifests/1":
                self.answer(307, {"Location": "/elsewhere"})
            else:
                self.answer(200, {"Docker-Content-Digest": digest})

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Tokens) as registry:
        address = f"127.0.0.1:{registry.server_port}"
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        app.log_in(address)
        app.site.megam("launch", app.file(f"{address}/a/b:1"))
        registry.shutdown()
    assert app.pinned()["digest"] == digest
    plan = app.site.megam("plan", app.file(f"{address}/a/b:1"), "-o", "json").json
    assert not plan["changed"] and plan["unknownImages"] == [f"{address}/a/b:1"] and f"stays pinned to {digest}" in plan["warnings"][0]
    # While the launch is under way, an update follows that.
    app.site.megam("stop", app.name, "--wait")
    assert "cannot tell whether" in app.site.megam("update", app.file(f"{address}/a/b:1"), expect=1).err
    assert f"stays pinned to {digest}" in app.site.megam("update", app.file(f"{address}/a/b:1", env={"A": "b"})).err
    assert app.pinned()["digest"] == digest


@pytest.mark.long("features")
def test_an_unreachable_registry_is_the_first_word_of_a_launchs_fault(app: App) -> None:
    cause = "the registry 127.0.0.1:1 cannot be reached ("
    assert app.site.megam("launch", app.file("127.0.0.1:1/a/b:1")).err.count(f"warning: {cause}") == 1
    reason = wait_until(lambda: "has not started" in (text := (app.site.record(app.name) or {}).get("reason", "")) and text, "the pulls to fail")
    assert reason.startswith(cause) and reason.count(cause) == 1 and "stay up" not in reason


def test_a_refusal_is_shown_while_the_engine_still_tries(app: App) -> None:
    is_over = threading.Event()

    class Limited(http.server.BaseHTTPRequestHandler):
        def do_HEAD(self) -> None:
            self.send_response(200 if self.path == "/v2/" else 429)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def do_GET(self) -> None:
            # This stands for the minutes in which podman tries again.
            if self.path != "/v2/":
                is_over.wait(120)
            self.do_HEAD()

    with http.server.ThreadingHTTPServer(("127.0.0.1", int(app.spare.split(":")[1])), Limited) as registry:
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        try:
            _, output = app.site.start_megam("launch", app.file(f"{app.spare}/a:1"), "--wait")
            for line in "megam: warning: ", rf"{app.name}\.web\.0: ":
                wait_until(lambda line=line: re.search(f"(?m)^{line}.*HTTP 429", output.read_text()), f"the refusal after {line}")
            assert "HTTP 429 (too many requests)" in app.site.megam("why", app.name, expect=None).out
        finally:
            is_over.set()
            registry.shutdown()
