"""The CPU time that policies cost the engine, and feedback an agent (`make bench-policies`).

One agent runs all components. An idle one sleeps. A busy one wakes each second and reports a new value, so all its
figures must be read and recorded. The thread `feedback` samples and records; the whole agent also serves the stream and
supervises the runs. A row counts only if all instances have feedback, and the policies must all act at the end.

    GULPD              gulpd, with the other programs beside it   (.build-optimised/release/gulpd)
    BENCH_POLICIES     assemblies of two, with a scaling policy   (200)
    BENCH_COMPONENTS   instances on the agent                     (2000)
    BENCH_SECONDS      the time that each row measures            (60)
"""

import os
import shutil
import signal
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))

from harness import Processes, Server
from launch_harness import Site, component, find_programs, running_site
from launches import cpu_seconds
from policy_harness import top
from waiting import no_complaint, wait_until

POLICIES = int(os.environ.get("BENCH_POLICIES", 200))
COMPONENTS = int(os.environ.get("BENCH_COMPONENTS", 2000))
SECONDS = float(os.environ.get("BENCH_SECONDS", 60))
# Perl, because 2,000 Pythons take too much memory. It sleeps until SIGUSR1, and each further one raises its value.
SCRIPT = """$SIG{USR1} = sub { $level++ }; socket S, 1, 2, 0;
while (1) { send S, "jobs " . (10 * $level + rand), 0, pack("S Z108", 1, $ENV{MEGAM_METRICS}) if $level; sleep($level ? 1 : 1e6) }"""


def worker(count: int) -> dict[str, Any]:
    return component("work", "perl", "-e", SCRIPT, count=count)


def wait_sampled(site: Site, count: int, metric: str) -> None:
    def missing() -> str:
        time.sleep(1)
        found = sum({metric, "healthy"} <= run["metrics"].keys() for line in top(site) for run in line["instances"].values())
        return "" if found == count else f"{found} have it"

    wait_until(lambda: no_complaint(missing()), f"{metric} of {count} instances", seconds=600)


def stir(site: Site, count: int) -> None:
    """Raises the level of `count` instances, spread over a second."""
    for report in list(site.keys("/megam/reports/").values())[:count]:
        os.kill(report.value["pid"], signal.SIGUSR1)
        time.sleep(1 / count)


def measure(site: Site, title: str) -> None:
    agent = site.agents[0].process.pid
    thread = next(task.name for task in Path(f"/proc/{agent}/task").iterdir() if (task / "comm").read_text() == "feedback\n")
    paths = [site.engines[0].process.pid, f"{agent}/task/{thread}", agent]
    revision, before, start = site.revision(), [cpu_seconds(path) for path in paths], time.monotonic()
    time.sleep(SECONDS)
    shares = [f"{(cpu_seconds(path) - used) / (time.monotonic() - start):.2%}" for path, used in zip(paths, before, strict=True)]
    print(f"| {title} | {' | '.join(shares)} | {site.revision() - revision} |", flush=True)


def measure_subscribed(site: Site, title: str) -> None:
    """Measures while one subscriber takes every sample, as the analytics does."""
    (node,) = site.keys("/megam/nodes/").values()
    with grpc.insecure_channel(node.value["agentAddress"]) as channel, ThreadPoolExecutor(1) as pool:
        # The request is `follow: true`.
        responses = channel.unary_stream("/megam.Feedback/Subscribe")(b"\x20\x01")
        sizes: list[int] = []
        pool.submit(sizes.extend, map(len, responses))
        measure(site, title)
        responses.cancel()
    assert sum(size > 100 * COMPONENTS for size in sizes) >= 0.9 * SECONDS, f"the subscriber has missed samples: {sizes}"


def measure_policies(site: Site) -> None:
    rule = {"metric": "jobs", "target": 11, "minimum": 2, "maximum": 3, "window": "10s", "grace": "0"}
    for index in range(POLICIES):
        site.launch(f"p{index}", worker(2), wait=False, policies={"busy": {"scale": rule}})
    wait_sampled(site, 2 * POLICIES, "cpu")
    stir(site, 2 * POLICIES)
    wait_sampled(site, 2 * POLICIES, "jobs")
    # The windows fill, and complaints of missing feedback end.
    time.sleep(25)
    measure(site, f"{POLICIES} policies on {2 * POLICIES} busy components")
    stir(site, 2 * POLICIES)
    wait_sampled(site, 3 * POLICIES, "cpu")


def measure_feedback(site: Site) -> None:
    for first in range(0, COMPONENTS, 500):
        site.launch(f"f{first}", worker(min(500, COMPONENTS - first)), wait=False)
    wait_sampled(site, COMPONENTS, "cpu")
    for busy in (0, COMPONENTS // 10, COMPONENTS):
        stir(site, busy)
        wait_sampled(site, busy, "jobs")
        if busy == COMPONENTS:
            # The history fills, because a full one also has to drop changes.
            time.sleep(2 * SECONDS)
        measure(site, f"{COMPONENTS} components, {busy} busy")
    measure_subscribed(site, "the same, with a subscriber to all")


def main() -> None:
    server = Server(os.path.abspath(os.environ.get("GULPD", ROOT / ".build-optimised/release/gulpd")), "gulpd")
    print(f"{server.binary}; shares of one core, of {os.cpu_count()}\n")
    print("| load | engine | thread `feedback` | whole agent | writes |\n| --- | ---: | ---: | ---: | ---: |")
    for part in (measure_policies, measure_feedback):
        directory = Path(tempfile.mkdtemp(prefix="gulp-bench-"))
        try:
            with running_site(server, find_programs(server), Processes(directory), agents=1, engines=1, lease=60) as site:
                part(site)
        finally:
            shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
