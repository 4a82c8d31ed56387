"""The rate through a door beside a hand-configured HAProxy, and how soon a change is live among 1,000 routes (`make bench-door`).

Both proxies lead to one HAProxy that answers by itself, so the proxies are the limit. The hand-configured one picks its backend by
host and sets X-Forwarded-For and X-Forwarded-Proto. Their rounds alternate, and each ratio is the median over the pairs of rounds.
Other work on the machine disturbs the CPU time of a request less than the rate.

A change counts until the first answer that shows it. The first kind goes the whole way from the start of `megam update`, in one
assembly that has all routes. For the others and for the rate, each route has a backend of its own. They are written as the engine
publishes them, since a thousand assemblies on one machine would measure their processes.

    GULPD            gulpd, with the other programs beside it   (.build-optimised/release/gulpd)
    BENCH_ROUTES     the number of routes                       (1000)
    BENCH_SECONDS    the length of each round of wrk            (2)
    BENCH_ROUNDS     the rounds of each proxy                   (20)
"""

import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))

from doors import Door, answered, echo, site_with_doors, wrk
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server, free_ports
from launch_harness import find_programs
from waiting import no_complaint, wait_until

ROUTES = int(os.environ.get("BENCH_ROUTES", 1000))
SECONDS = int(os.environ.get("BENCH_SECONDS", 2))
ROUNDS = int(os.environ.get("BENCH_ROUNDS", 20))
CHANGES = 5
DEFAULTS = "defaults\n mode http\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"


def start_haproxy(processes: Processes, name: str, text: str) -> int:
    path = processes.directory / f"{name}.cfg"
    path.write_text(text)
    return processes.start(["/usr/sbin/haproxy", "-f", path], name).pid


def publish(door: Door, number: int, port: int, tcp: int | None = None) -> None:
    server = {"instance": f"a{number}.web.0", "token": 1, "host": "127.0.0.1", "port": port}
    routes = [{"host": f"a{number}.test"}] + ([{"tcp": tcp}] if tcp else [])
    value = {"launch": number, "organisation": "default", "targets": [{"component": "web", "port": "http", "routes": routes, "servers": [server]}]}
    request = rpc_pb2.PutRequest(key=f"/megam/routes/a{number}".encode(), value=json.dumps(value).encode())
    door.agent.site.store.members[0].kv.Put(request, timeout=30)


def time_changes(title: str, change: Callable[[int], None], is_live: Callable[[int], bool]) -> None:
    times = []
    for number in range(CHANGES):
        time.sleep(1)
        start = time.monotonic()
        change(number)
        while not is_live(number):
            assert time.monotonic() < start + 60, f"{title} is not live after a minute"
            time.sleep(0.002)
        times.append(1000 * (time.monotonic() - start))
    print(f"| {title} | {statistics.median(times):.0f} ms | {max(times):.0f} ms |", flush=True)


def time_updates(door: Door) -> None:
    site = door.agent.site

    def web(first: str) -> dict[str, Any]:
        hosts = [first, *(f"h{number}.test" for number in range(1, ROUTES))]
        return echo("web", [{"host": host, "tls": "off"} for host in hosts])

    name = site.launch("many", web("h0.test"))
    door.wait_status(200, "h0.test")

    def update(number: int) -> None:
        site.megam("update", site.write({"name": name, "components": [web(f"new{number}.test")]}))

    time_changes("a route, by `megam update`", update, lambda n: door.get(f"new{n}.test")[0] == 200)
    site.megam("destroy", name, "--wait")


def cpu_seconds(pids: list[int]) -> float:
    return sum(int(path.read_text().split()[0]) for pid in pids for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def run_round(port: int, pids: list[int]) -> tuple[float, float]:
    """Returns the requests a second, and the proxy's microseconds of CPU for each."""
    before = cpu_seconds(pids)
    report = subprocess.check_output(wrk(f"http://127.0.0.1:{port}/", "Host: a0.test", seconds=SECONDS, connections=32), text=True)
    return float(report.split("Requests/sec:")[1].split()[0]), 1e6 * (cpu_seconds(pids) - before) / answered(report)


def compare_rates(door: Door, processes: Processes, server: int) -> None:
    [port] = free_ports(1)
    frontend = f"frontend web\n bind 127.0.0.1:{port}\n option forwardfor\n http-request set-header X-Forwarded-Proto http\n"
    backend = f" use_backend app if {{ req.hdr(host) -i a0.test }}\nbackend app\n server a 127.0.0.1:{server}\n"
    pid = start_haproxy(processes, "by-hand", DEFAULTS + frontend + backend)
    Door(door.agent, port, 0).wait_status(200, "a0.test")
    pairs = [(run_round(port, [pid]), run_round(door.http, door.haproxy_pids())) for _ in range(ROUNDS)]
    print(f"\n| | hand-configured, one route | door, {ROUTES:,} routes | ratio | its quartiles |\n| --- | ---: | ---: | ---: | ---: |")
    for index, title in enumerate(["requests a second", "µs of HAProxy's CPU for a request"]):
        hand, ours = (statistics.median(figures[index] for figures in side) for side in zip(*pairs))
        low, ratio, high = statistics.quantiles(ours[index] / hand[index] for hand, ours in pairs)
        print(f"| {title} | {hand:,.1f} | {ours:,.1f} | {ratio:.2f} | {low:.2f} to {high:.2f} |")


def measure(door: Door, processes: Processes) -> None:
    print("| change | median | slowest |\n| --- | ---: | ---: |")
    time_updates(door)
    # The engine would delete routes without an assembly.
    door.agent.site.engines[0].stop()
    first, second, *tcp = free_ports(2 + CHANGES)
    answers = "".join(
        f"frontend f{port}\n bind 127.0.0.1:{port}\n http-request return status 200 content-type text/plain string {port}\n"
        for port in (first, second)
    )
    start_haproxy(processes, "answers", "global\n nbthread 1\n" + DEFAULTS + answers)
    for number in range(ROUTES):
        publish(door, number, first)
    door.wait_status(200, f"a{ROUTES - 1}.test")
    wait_until(lambda: no_complaint(door.status.get("problems")), "a door without problems")

    time_changes("another run", lambda n: publish(door, n, second), lambda n: door.get(f"a{n}.test") == (200, str(second)))
    time_changes("a new route", lambda n: publish(door, ROUTES + n, first), lambda n: door.get(f"a{ROUTES + n}.test")[0] == 200)
    time_changes(
        "a new TCP port, by a reload", lambda n: publish(door, n, first, tcp[n]), lambda n: Door(door.agent, tcp[n], 0).get("any")[0] == 200
    )
    wait_until(lambda: len(door.haproxy_pids()) <= 2, "the old workers to end")
    compare_rates(door, processes, first)


def main() -> None:
    server = Server(os.path.abspath(os.environ.get("GULPD", ROOT / ".build-optimised/release/gulpd")), "gulpd")
    print(f"{server.binary}; {os.cpu_count()} cores\n")
    processes = Processes(Path(tempfile.mkdtemp(prefix="gulp-bench-")))
    try:
        with site_with_doors(server, find_programs(server), processes, ["n1"], agents=1, engines=1, lease=60) as [door]:
            measure(door, processes)
    finally:
        shutil.rmtree(processes.directory, ignore_errors=True)


if __name__ == "__main__":
    main()
