"""The time from a push to the first answer, beside `megam deploy`, and the writes of idle sources (`make bench-pushes`).

Two assemblies on a secure site get the same change in turn: one from a folder, and one by a commit and its webhook. Each is a web
server, and the time ends when it answers with the new text. The forge is on loopback, so a real one adds its own delays.

It fails if a push takes over 3 s more, or if the store has a write while launched assemblies poll their unchanged repository.

    GULPD           gulpd, with the other programs beside it   (.build-optimised/release/gulpd)
    BENCH_ROUNDS    the changes of each kind                   (7)
    BENCH_SOURCES   the idle sources                           (100)
"""

import contextlib
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import requests

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))
os.environ.setdefault("GULPD", str(ROOT / ".build-optimised/release/gulpd"))

from git_scene import GitSite, app, project, running_git_site
from harness import Processes, Server, built, free_ports
from launch_harness import Site, find_programs
from platform_harness import Client
from waiting import measure_waits, no_complaint, wait_until

ROUNDS = int(os.environ.get("BENCH_ROUNDS", 7))
SOURCES = int(os.environ.get("BENCH_SOURCES", 100))
MOST_EXTRA_SECONDS = 3.0


def web_project(word: str, port: int) -> dict[str, str]:
    command = ["busybox", "httpd", "-f", "-p", f"127.0.0.1:{port}"]
    return project(word) | {"megam.yaml": app(word, command=command, ports={"http": port})}


def seconds_until_served(change: Callable[[], object], word: str, port: int) -> float:
    """Makes the change beside the wait, and returns only when both have ended."""

    def is_served() -> bool:
        if changing.done():
            changing.result()
        with contextlib.suppress(requests.RequestException), Client(f"http://127.0.0.1:{port}") as visitor:
            return bool(visitor.get("/index.txt").text == word)
        return False

    with ThreadPoolExecutor(1) as thread:
        began = time.monotonic()
        changing = thread.submit(change)
        wait_until(is_served, f"the page {word}")
        seconds = time.monotonic() - began
        changing.result()
    return seconds


def measure_pushes(scene: GitSite) -> float:
    """Prints both rows, and returns the difference of their medians."""
    folder, repository = scene.processes.directory / "project", scene.forge().repository("acme/shop")
    deployed, pushed = scene.site.name("deployed"), scene.site.name("pushed")
    deployed_port, pushed_port = free_ports(2)

    def deploy(word: str) -> None:
        (folder / "site").mkdir(parents=True, exist_ok=True)
        for path, text in web_project(word, deployed_port).items():
            (folder / path).write_text(text)
        scene.megam("deploy", folder, "--name", deployed)

    def push(word: str) -> None:
        repository.commit(web_project(word, pushed_port))
        assert repository.send_hook(hook["url"], hook["secret"]) == 204

    deploy("first")
    repository.commit(web_project("first", pushed_port))
    scene.follow(repository, pushed, "--poll", "1h")
    hook = scene.megam("git", "hook", pushed, "--json").json
    deploys, pushes = [], []
    for word in (f"round-{number}" for number in range(ROUNDS)):
        deploys.append(seconds_until_served(lambda: deploy(word), word, deployed_port))
        pushes.append(seconds_until_served(lambda: push(word), word, pushed_port))
        repository.wait_status(repository.git("rev-parse", "main"), "success")
    print("| until the first answer | median s | least | most |\n| --- | ---: | ---: | ---: |")
    for title, times in ("`megam deploy`", deploys), ("a push with its webhook", pushes):
        print(f"| {title} | {statistics.median(times):.2f} | {min(times):.2f} | {max(times):.2f} |", flush=True)
    for name in deployed, pushed:
        scene.forget(name)
    return statistics.median(pushes) - statistics.median(deploys)


def count_idle_writes(scene: GitSite) -> int:
    """Counts the store's revisions during two polls of each source, at the usual interval."""
    forge = scene.forge()
    repository = forge.repository("acme/idle")
    commit = repository.commit(project("idle"))
    names = [scene.site.name(f"idle{number}") for number in range(SOURCES)]
    for name in names:
        scene.admin.ok("PUT", f"/v2/git/{name}", json={"url": repository.url, "token": forge.token})

    def unreported() -> set[str]:
        return {f"megam/{name}" for name in names} - {each["context"] for each in repository.statuses(commit) if each["state"] == "success"}

    def looks() -> int:
        return sum("/info/refs" in each.path and "authorization" in each.headers for each in list(forge.seen))

    def wait_polls(count: int) -> None:
        wanted = looks() + count * SOURCES
        wait_until(lambda: looks() >= wanted, f"{count} polls of each source", seconds=600)

    wait_until(lambda: no_complaint(unreported()), "all sources to be deployed", seconds=1_200)
    # The last launches still write for a moment.
    wait_polls(1)
    revision, began = scene.site.revision(), time.monotonic()
    wait_polls(2)
    writes = int(scene.site.revision() - revision)
    print(f"{SOURCES} idle sources: {writes} writes in {time.monotonic() - began:.0f} s", flush=True)
    return writes


def main() -> None:
    server = Server(os.path.abspath(built("gulpd")), "gulpd")
    print(f"{server.binary}; {os.cpu_count()} cores, {ROUNDS} rounds\n")
    measure_waits()
    Site.is_secure = True
    with tempfile.TemporaryDirectory(prefix="gulp-bench-") as directory:
        # megam must not find the developer's login.
        os.environ.update(HOME=directory, XDG_CONFIG_HOME=f"{directory}/.config")
        with running_git_site(server, find_programs(server), Processes(directory)) as scene:
            extra = measure_pushes(scene)
            print(f"\na push takes {extra:.2f} s more")
            writes = count_idle_writes(scene)
    if extra > MOST_EXTRA_SECONDS or writes:
        sys.exit(f"a push may take at most {MOST_EXTRA_SECONDS:.0f} s more, and idle sources may write nothing")


if __name__ == "__main__":
    main()
