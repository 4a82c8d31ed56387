"""An update succeeds only when its jobs have completed and its new runs have stayed healthy."""

import os
import sys
from collections.abc import Iterator

import pytest
from harness import Processes, Server
from launch_harness import Answer, Programs, Site, component, running_site, tidy
from waiting import no_complaint, wait_until

pytestmark = [pytest.mark.basic, pytest.mark.gulpd_only("it tests the engine and the agent")]

IDLE = "exec sleep 1000"
QUICK = {"ready_after": "10ms"}
# Prints each request, and answers with 200.
SERVER = r"""
import os, socket
server = socket.create_server(("127.0.0.5", int(os.environ["PORT"])))
while True:
    with server.accept()[0] as client:
        print(client.recv(4096).decode(), flush=True)
        client.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
"""


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=2, engines=1, lease=30) as site:
        yield site


@pytest.fixture
def site(shared: Site) -> Iterator[Site]:
    with tidy(shared):
        yield shared


def update(site: Site, name: str, *components: dict, expect: int) -> Answer:
    return site.megam("update", site.write({"name": name, "components": list(components)}), "--wait", expect=expect)


def listed(site: Site, name: str) -> list[str]:
    return next(line.split() for line in site.megam("list").out.splitlines() if line.startswith(name))


@pytest.mark.parametrize("fields", [{"kind": "job"}, {"restart": "never"}], ids=["declared", "completed before"])
def test_a_failing_job_takes_the_update_back_and_a_completed_one_is_not_missing(site: Site, fields: dict) -> None:
    def release(migration: str, word: str) -> list[dict]:
        web = site.shell("web", f"echo serving {word}; {IDLE}", depends_on=["migrate"], **QUICK)
        return [site.shell("migrate", migration, **QUICK, **fields), web]

    name = site.launch("job", *release("true", "good"), wait=False)
    wait_until(lambda: listed(site, name)[1:3] == ["running", "1/1"], "web to run after the job")
    assert "exit code 7" in update(site, name, *release("sleep 1; exit 7", "bad"), expect=3).text
    assert "serving bad" not in site.megam("logs", f"{name}.web").out
    assert listed(site, name)[1:3] == ["running", "1/1"]


def test_a_crash_loop_with_lucky_starts_never_replaces_the_old_run(site: Site) -> None:
    fields = {"restart": {"backoff": "10ms"}, "update": {"stable-for": "1h", "healthy-within": "1h"}, **QUICK}
    name = site.launch("lucky", site.shell("web", IDLE, **fields))
    before = site.report(name, f"{name}.web.0")["pid"]
    assert "exit code 9" in update(site, name, site.shell("web", "sleep 0.2; exit 9", **fields), expect=3).text
    assert site.report(name, f"{name}.web.0")["pid"] == before
    update(site, name, site.shell("web", f"true; {IDLE}", update={"stable-for": "200ms"}, **QUICK), expect=0)


def test_a_check_sends_its_host_and_headers_as_they_are_written(site: Site) -> None:
    health = {"http": "/", "host": "127.0.0.5", "headers": {"user-agent": "mine", "X-Note": 'a "b"; %0d é: c'}}
    name = site.launch("headers", component("web", os.path.realpath(sys.executable), "-X", "utf8", "-SEc", SERVER, ports=["http"], health=health))
    lines = ("Host: 127.0.0.5", "user-agent: mine", 'X-Note: a "b"; %0d é: c')
    wait_until(lambda: no_complaint([line for line in lines if line not in site.megam("logs", name).out]), "the request in the log")
    assert "gulp-health" not in site.megam("logs", name).out
