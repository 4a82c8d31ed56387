"""1,000 open pages on one gateway, with 500 assemblies on 100 nodes (`make bench-gateway`).

A simulated page makes the requests of the real one. Four of five show the overview and follow /v2/stream. The others show one
of ten assemblies on a real agent: they also follow its log, ask for its graph every 5 s, and read it again when it changes.
The other agents are simulated as in fleet.py. All pages share one session.

The delay is the time until a page has its overview, or from the sending of an update until a page hears of it. It includes
the time that this one Python process needs for all pages.

    GULPD                the binary, of the optimised build, with the others beside it   (.build-optimised/release/gulpd)
    BENCH_PAGES          how many pages                                              (1000)
    BENCH_ASSEMBLIES     how many assemblies                                         (500)
    BENCH_AGENTS         how many nodes                                              (100)
    BENCH_SECONDS        how long a row takes                                        (30)
"""

import asyncio
import contextlib
import json
import os
import resource
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "Tests/EndToEnd"))

from fleet import SimulatedAgent, fresh_site
from launches import cpu_seconds, memory_kib
from platform_harness import Platform
from waiting import no_complaint, wait_until

PAGES = int(os.environ.get("BENCH_PAGES", 1000))
ASSEMBLIES = int(os.environ.get("BENCH_ASSEMBLIES", 500))
AGENTS = int(os.environ.get("BENCH_AGENTS", 100))
SECONDS = int(os.environ.get("BENCH_SECONDS", 30))
REAL = 10
UPDATES_PER_SECOND = 2


class Bench:
    """The assemblies, and what the pages have measured in the current row."""

    def __init__(self, platform: Platform) -> None:
        self.platform = platform
        self.names = [platform.site.name(f"a{number}") for number in range(ASSEMBLIES)]
        self.delays: list[float] = []
        self.reads: list[float] = []
        self.received_bytes = 0

    def file(self, name: str, version: int) -> dict[str, str]:
        if name in self.names[:REAL]:
            parts = {"web": {"command": "sh", "arguments": ["-c", f"while echo {version}; do sleep 1; done"]}}
        else:
            # The real agent has too little memory for these.
            part = {"command": "true", "requirements": {"memory": "9GiB"}}
            parts = {"db": part, "worker": part, "web": part | {"arguments": [str(version)]}}
        return {"text": json.dumps({"name": name, "components": parts})}

    def launch(self, names: list[str]) -> None:
        admin = self.platform.admin
        for name in names:
            admin.ok("POST", "/v2/assemblies", json=self.file(name, 0))
        wait_until(lambda: no_complaint([each for each in admin.items("/v2/assemblies") if each["running"] < each["instances"]][:1]), "all to run", seconds=300)

    @contextlib.contextmanager
    def row(self, work: str) -> Iterator[None]:
        pid = self.platform.gateway.pid
        self.delays, self.reads, self.received_bytes = [], [], 0
        start, spent = time.monotonic(), cpu_seconds(pid)
        yield
        costs = f"{time.monotonic() - start:.1f} | {cpu_seconds(pid) - spent:.1f} | {memory_kib(pid)[1] >> 10}"
        print(f"| {work} | {costs} | {self.received_bytes >> 20} | {spread(self.delays)} | {spread(self.reads)} |", flush=True)


def spread(seconds: list[float]) -> str:
    return " / ".join(f"{sorted(seconds)[int(share * len(seconds))] * 1000:.0f}" for share in (0.5, 0.99)) if seconds else ""


class Connection:
    """A browser's connection, with its cache of ETags."""

    def __init__(self, bench: Bench) -> None:
        self.bench = bench
        self.tags: dict[str, str] = {}
        self.writer: asyncio.StreamWriter | None = None

    async def ask(self, path: str) -> dict[str, str]:
        platform = self.bench.platform
        if not self.writer:
            self.reader, self.writer = await asyncio.open_connection("127.0.0.1", platform.gateway.port)
        headers = f"Host: 127.0.0.1\r\nCookie: megam_session={platform.admin.token}\r\nIf-None-Match: {self.tags.get(path, '')}"
        self.writer.write(f"GET /v2/{path} HTTP/1.1\r\n{headers}\r\n\r\n".encode())
        status, *lines = (await self.reader.readuntil(b"\r\n\r\n")).decode().strip().split("\r\n")
        assert status.split()[1] in ("200", "304"), f"{path}: {status}"
        return dict(line.split(": ", 1) for line in lines)

    async def read(self, count: int) -> bytes:
        self.bench.received_bytes += count
        return await self.reader.readexactly(count)

    async def get(self, path: str) -> None:
        start = time.monotonic()
        headers = await self.ask(path)
        await self.read(int(headers.get("content-length", 0)))
        self.tags[path] = headers["etag"]
        self.bench.reads.append(time.monotonic() - start)

    async def events(self, path: str) -> AsyncIterator[bytes]:
        """The gateway sends each event as one chunk."""
        await self.ask(path)
        while size := int(await self.reader.readline(), 16):
            yield await self.read(size + 2)
        raise AssertionError(f"{path} ended")


class Page:
    def __init__(self, bench: Bench, assembly: str | None) -> None:
        self.bench, self.assembly = bench, assembly
        self.is_open = False
        self.touched = asyncio.Event()
        # The time of each update that the page has not heard of yet, by assembly.
        self.unheard: dict[str, float] = {}

    async def run(self) -> None:
        work = [self.follow_cluster()]
        if self.assembly:
            work += [self.follow_log(), self.refresh(["", "/why", "/timeline?limit=7"], 60, self.touched)]
            work += [self.refresh(["/feedback?since=5m&points=150"], 5, asyncio.Event())]
        await asyncio.gather(*work)

    async def follow_cluster(self) -> None:
        start, connection = time.monotonic(), Connection(self.bench)
        await connection.get("session")
        async for event in connection.events("stream"):
            names = []
            if event.startswith(b"event: change"):
                # Reading all of the JSON for every page would measure Python.
                names = json.loads(event.rpartition(b'"touched":')[2].partition(b"]")[0] + b"]")
            elif event.startswith(b"event: overview"):
                names = self.bench.names
                if not self.is_open:
                    self.is_open = True
                    self.bench.delays.append(time.monotonic() - start)
            self.bench.delays += [time.monotonic() - self.unheard.pop(name) for name in names if name in self.unheard]
            if self.assembly in names:
                self.touched.set()

    async def follow_log(self) -> None:
        async for _ in Connection(self.bench).events(f"assemblies/{self.assembly}/logs/stream?tail=100"):
            pass

    async def refresh(self, paths: list[str], seconds: float, outdated: asyncio.Event) -> None:
        connection = Connection(self.bench)
        while True:
            outdated.clear()
            for path in paths:
                await connection.get(f"assemblies/{self.assembly}{path}")
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(outdated.wait(), seconds)


async def until(is_done: Callable[[], bool]) -> None:
    async with asyncio.timeout(120):
        while not is_done():
            await asyncio.sleep(0.05)


async def update(bench: Bench, pages: list[Page]) -> None:
    """Every tenth update is of an assembly that pages have open."""
    for number in range(SECONDS * UPDATES_PER_SECOND):
        name = bench.names[REAL + number % (ASSEMBLIES - REAL) if number % 10 else number // 10 % REAL]
        for page in pages:
            page.unheard.setdefault(name, time.monotonic())
        put = asyncio.to_thread(bench.platform.admin.ok, "PUT", f"/v2/assemblies/{name}", json=bench.file(name, number + 1))
        await asyncio.gather(put, asyncio.sleep(1 / UPDATES_PER_SECOND))
    await until(lambda: not any(page.unheard for page in pages))


async def measure(bench: Bench) -> None:
    pages = [Page(bench, None if number % 5 else bench.names[number // 5 % REAL]) for number in range(PAGES)]
    with bench.row("no page"):
        await asyncio.sleep(SECONDS / 3)
    async with asyncio.TaskGroup() as group:
        tasks = []
        with bench.row(f"{PAGES:,} pages open within 5 s"):
            for page in pages:
                tasks.append(group.create_task(page.run()))
                await asyncio.sleep(5 / PAGES)
            await until(lambda: all(page.is_open for page in pages))
        with bench.row("no changes"):
            await asyncio.sleep(SECONDS)
        with bench.row(f"{UPDATES_PER_SECOND} updates a second"):
            await update(bench, pages)
        for task in tasks:
            task.cancel()


def main() -> None:
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    with fresh_site(agents=1) as site, Platform(site) as platform:
        bench = Bench(platform)
        bench.launch(bench.names[:REAL])
        agents = [SimulatedAgent(number, site.store.members[number % 3].endpoint) for number in range(AGENTS - 1)]
        bench.launch(bench.names[REAL:])
        print("| work | seconds | CPU s, gateway | MiB, gateway | MiB sent | delay, ms: median / 99 % | a GET, ms: median / 99 % |")
        print("| --- |" + " ---: |" * 6)
        asyncio.run(measure(bench))
        for agent in agents:
            agent.ended.set()


if __name__ == "__main__":
    main()
