"""The cost of 10,000 lines a second, and of searches over ten million lines (`make bench-analytics`).

Every line passes a component, its guard and a real agent, and every search passes a gateway. A row counts only if no
line is lost and each search finds as many lines as were written.

    GULPD           gulpd, with the other programs beside it   (.build-optimised/release/gulpd)
    BENCH_LINES     lines in the archive                       (10000000)
    BENCH_RATE      lines a second in the steady row           (10000)
    BENCH_SECONDS   the time of the steady row                 (20)
    BENCH_IDLE      instances in the idle rows                 (500)
"""

import contextlib
import os
import random
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))

from analytics_harness import Printer, figure
from harness import Processes, Server
from launch_harness import find_programs, running_site
from launches import cpu_seconds
from platform_harness import Platform
from waiting import no_complaint, wait_until

LINES = int(os.environ.get("BENCH_LINES", 10_000_000))
RATE = int(os.environ.get("BENCH_RATE", 10_000))
SECONDS = int(os.environ.get("BENCH_SECONDS", 20))
IDLE = int(os.environ.get("BENCH_IDLE", 500))
BLOCK = 500


def request_line(number: int) -> str:
    address = f"10.0.{random.randrange(16)}.{random.randrange(250)}"
    if number % 1000 == 0:
        return f"ERROR upstream {address}:5432 connection refused, trying again"
    path = f"/api/{random.choice(['users', 'orders', 'carts'])}/{random.randrange(50_000)}"
    return f"INFO {address} GET {path} status=200 took={random.randrange(900)}ms"


class Bench:
    def __init__(self, platform: Platform) -> None:
        self.platform, self.site = platform, platform.site
        self.printers = [Printer(self.site, f"web{index}") for index in range(10)]
        self.name = self.site.launch("busy", *(printer.component for printer in self.printers))
        quiet = Printer(self.site, "quiet")
        self.site.launch("quiet", quiet.component)
        quiet.print(["INFO a needle at 10.0.3.251"])
        self.written = 1
        self.texts = [request_line(number) for number in range(100_000)]

    def write(self, printer: Printer) -> None:
        """Each line has a word of its own, as the id of a request is."""
        numbers = range(self.written, self.written + BLOCK)
        printer.print([f"{self.texts[number % 100_000]} request={number * 2654435761 % 2**32:08x}" for number in numbers])
        self.written += BLOCK

    def wait_behind(self, most: int) -> None:
        wait_until(lambda: no_complaint(max(0, self.written - figure(self.platform.analytics, "lines_total") - most)), "lines", seconds=300)

    def peak_mebibytes(self) -> int:
        return int(Path(f"/proc/{self.platform.analytics.pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10

    def used(self) -> list[float]:
        """Returns the CPU seconds of the analytics and of all agents."""
        groups = [[self.platform.analytics], self.site.agents]
        return [sum(cpu_seconds(each.process.pid) for each in group if each.is_running) for group in groups]

    @contextlib.contextmanager
    def row(self, title: str) -> Iterator[None]:
        start, lines, before = time.monotonic(), self.written, self.used()
        yield
        seconds = time.monotonic() - start
        shares = " | ".join(f"{(after - used) / seconds:.1%}" for used, after in zip(before, self.used(), strict=True))
        memory = self.peak_mebibytes() if self.platform.analytics.is_running else 0
        print(f"| {title} | {seconds:.0f} | {(self.written - lines) / seconds:,.0f} | {shares} | {memory} |", flush=True)

    def measure_intake(self) -> None:
        places = {instance.split(".")[1]: node for node, instance in self.site.assignments(self.name)}
        on_one_agent = [printer for printer in self.printers if places[printer.component["name"]] == "n1"]
        with self.row("steady, through one agent"):
            start = time.monotonic()
            for block in range(RATE * SECONDS // BLOCK):
                time.sleep(max(0, start + block * BLOCK / RATE - time.monotonic()))
                self.write(on_one_agent[block % len(on_one_agent)])
            self.wait_behind(0)
        with self.row("as fast as it goes, through two agents"):
            while self.written < LINES:
                for printer in self.printers * 10:
                    self.write(printer)
                # The logs must not rotate before they are read.
                self.wait_behind(200_000)
            self.wait_behind(0)
        assert figure(self.platform.analytics, "lines_total") == self.written and not figure(self.platform.analytics, "gaps_total")

    def measure_searches(self) -> None:
        logs, admin = "/v2/search/logs", self.platform.admin
        (needle,) = admin.items(logs, text="needle")
        errors = min(100, self.written // 1000)
        for title, query, count in [
            ("the newest lines", {}, 100),
            ("a word in almost every line", {"text": "get"}, 100),
            ("a word in the oldest line only", {"text": "needle"}, 1),
            ("a phrase in one line of 1,000", {"text": '"connection refused"'}, errors),
            ("a rare address of common numbers", {"text": "10.0.3.251"}, 1),
            ("the beginning of a common word", {"text": "ord*"}, 100),
            ("level error, in one assembly", {"level": "error", "assembly": self.name}, errors),
            ("a common word, in a quiet component", {"text": "info", "component": "quiet"}, 1),
            ("a common word, at the oldest time", {"text": "info", "until": needle["time"]}, 1),
            ("two common words that never meet", {"text": "users orders"}, 0),
        ]:
            times, before = [], self.used()[0]
            for _ in range(3):
                start, found, page = time.monotonic(), 0, {"next": None}
                while "next" in page and found < 100:
                    page = admin.ok("GET", logs, params={**query, "cursor": page["next"], "limit": 100 - found})
                    found += len(page["items"])
                times.append(time.monotonic() - start)
                assert found == count, f"{title}: {found}"
            print(f"| {title} | {count} | {statistics.median(times) * 1000:.0f} | {(self.used()[0] - before) / 3 * 1000:.0f} |", flush=True)

    def measure_idle(self) -> None:
        self.site.launch("idle", self.site.shell("idle", "echo up; exec sleep 1000", count=IDLE))
        self.written += IDLE
        self.wait_behind(0)
        # Files that have just changed are read once more.
        time.sleep(4)
        with self.row(f"{IDLE} idle instances"):
            time.sleep(SECONDS / 2)
        self.platform.analytics.stop()
        with self.row("the same without the analytics"):
            time.sleep(SECONDS / 2)


def main() -> None:
    random.seed(1)
    server = Server(os.path.abspath(os.environ.get("GULPD", ROOT / ".build-optimised/release/gulpd")), "gulpd")
    loads = "\n| load | seconds | lines/s | analytics | agents | peak MiB |\n| --- |" + " ---: |" * 5
    with (
        tempfile.TemporaryDirectory(prefix="gulp-bench-") as directory,
        running_site(server, find_programs(server), Processes(Path(directory)), agents=2, engines=1, lease=60) as site,
        Platform(site, analytics=True) as platform,
    ):
        bench = Bench(platform)
        print(f"{server.binary}; shares of one core, of {os.cpu_count()}\n{loads}")
        bench.measure_intake()
        print("\n| search | lines found | ms | processor ms |\n| --- | ---: | ---: | ---: |")
        bench.measure_searches()
        size, length = figure(platform.analytics, "archive_bytes"), statistics.mean(map(len, bench.texts)) + len(" request=01234567")
        print(f"\n{bench.written:,} lines of {length:.0f} bytes take {size >> 20} MiB of disk; peak memory {bench.peak_mebibytes()} MiB\n{loads}")
        bench.measure_idle()


if __name__ == "__main__":
    main()
