"""The platform on a site: gateways, the analytics and a PostgreSQL as processes of their own, and a client of the REST API.

(gateway.py is about something else: the store's own JSON gateway.)
"""

import contextlib
import functools
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

import requests
from harness import Processes, built, clean_environment, free_ports
from launch_harness import Site, process_state
from live_folder import paths_in
from secure_mode import SecureStore, administrator
from waiting import LIMIT_SECONDS, no_complaint, wait_until

NOBODY = 65534
# The URLs of the analytics of secure sites, which ask who is there.
SECURED_URLS: set[str] = set()


def program(name: str) -> Path:
    """Finds a program in $PLATFORM_BIN, or else where the other programs are."""
    directory = os.environ.get("PLATFORM_BIN")
    return Path(directory, name).absolute() if directory and Path(directory, name).exists() else Path(built(name))


@dataclass
class Event:
    name: str
    id: str | None
    data: Any


class Events:
    """Reads server-sent events. The server's heartbeats keep a wait from going far past its deadline."""

    def __init__(self, response: requests.Response) -> None:
        self.response = response
        self.chunks = response.iter_content(None)
        self.unread = b""

    def __iter__(self) -> Iterator[Event]:
        """Yields the events, heartbeats too, until the stream ends."""
        while True:
            while b"\n\n" not in self.unread:
                if not (chunk := next(self.chunks, None)):
                    return
                self.unread += chunk
            block, self.unread = self.unread.split(b"\n\n", 1)
            fields = dict(line.split(": ", 1) for line in block.decode().split("\n"))
            if "data" in fields:
                yield Event(fields.get("event", "message"), fields.get("id"), json.loads(fields["data"]))

    def until(self, wanted: Callable[[Event], Any]) -> Event:
        """Returns the first wanted event that is no heartbeat."""
        end, seen = time.monotonic() + LIMIT_SECONDS, []
        for event in self:
            if event.name != "heartbeat":
                if wanted(event):
                    return event
                seen.append(event)
            assert time.monotonic() < end, f"waited {LIMIT_SECONDS} s in vain for an event; the last were {seen[-3:]}"
        raise AssertionError(f"the stream ended; its last events were {seen[-3:]}")

    def next(self) -> Event:
        return self.until(lambda _: True)


class Client(requests.Session):
    """A session that takes paths for URLs and sends a bearer token."""

    def __init__(self, url: str, token: str | None = None) -> None:
        super().__init__()
        self.url, self.token, self.trust_env = url, token, False
        if url in SECURED_URLS:
            admin = administrator()
            self.verify, self.cert = str(admin.authorities), (str(admin.certificate), str(admin.key))
        if token:
            self.headers["Authorization"] = f"Bearer {token}"

    def request(self, method: str, url: str, **options: Any) -> requests.Response:
        return super().request(method, self.url + url if url.startswith("/") else url, **{"timeout": 90} | options)

    def ok(self, method: str, path: str, **options: Any) -> Any:
        """Returns the JSON of an answer that must be a success."""
        answer = self.request(method, path, **options)
        assert answer.status_code // 100 == 2, f"{method} {path}: {answer.status_code} {answer.text[:2000]}"
        return answer.json() if answer.content else None

    def items(self, path: str, **parameters: Any) -> list[Any]:
        """Returns the items of all pages."""
        page = self.ok("GET", path, params=parameters)
        return page["items"] + (self.items(path, **parameters | {"cursor": page["next"]}) if "next" in page else [])

    @contextlib.contextmanager
    def events(self, path: str, last_id: str | None = None, **options: Any) -> Iterator[Events]:
        with self.get(path, stream=True, headers={"Last-Event-ID": last_id}, **options) as answer:
            assert answer.status_code == 200, f"GET {path}: {answer.status_code} {answer.text[:2000]}"
            yield Events(answer)


class Service:
    """A server that keeps its port and its data through kills and restarts."""

    stop_signal = signal.SIGTERM

    def __init__(self, processes: Processes, name: str, flags: Sequence[Any] = ()) -> None:
        self.processes, self.name, self.flags = processes, name, list(flags)
        (self.port,) = free_ports(1)
        self.url = f"http://127.0.0.1:{self.port}"
        if SecureStore.running and name == "megam-analytics":
            self.url = f"https://127.0.0.1:{self.port}"
            SECURED_URLS.add(self.url)
        self.process: subprocess.Popen | None = None

    def argv(self) -> list[Any]:
        return [program(self.name), "--listen", f"127.0.0.1:{self.port}", *self.flags]

    def answers(self) -> bool:
        with contextlib.suppress(requests.ConnectionError), Client(self.url) as client:
            return client.options("/metrics").ok
        return False

    @property
    def pid(self) -> int:
        return self.process.pid

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def log_text(self) -> str:
        return (self.processes.directory / f"{self.name}-{self.port}.log").read_text(errors="replace")

    def start(self) -> Self:
        """Returns when the server answers."""
        assert not self.is_running, f"{self.name} is running already"
        self.process = self.processes.start(self.argv(), f"{self.name}-{self.port}")

        def silent() -> str:
            assert self.is_running, f"{self.name} ended with {self.process.returncode}:\n{self.log_text()[-3000:]}"
            return "" if self.answers() else "it does not answer"

        wait_until(lambda: no_complaint(silent()), f"{self.name} to start")
        return self

    def kill(self) -> Self:
        self.process.kill()
        self.process.wait(60)
        return self

    def stop(self) -> int:
        """Asks the server to stop, and returns its exit status."""
        self.process.send_signal(self.stop_signal)
        return self.process.wait(LIMIT_SECONDS)


class Gateway(Service):
    def __init__(self, processes: Processes, endpoints: str, database: str, flags: Sequence[Any] = ()) -> None:
        super().__init__(processes, "megam-gateway", ["--endpoints", endpoints, "--database", database, *flags])
        self.database = database

    def login_link(self, email: str | None = None) -> str:
        argv = [program(self.name), "login-link", "--database", self.database, "--public-url", self.url]
        argv += ["--email", email] if email else []
        done = subprocess.run(argv, capture_output=True, text=True, timeout=60, env=clean_environment())
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def client(self, email: str | None = None) -> Client:
        """Logs in by a fresh link, as the first admin unless an email is given."""
        token = self.login_link(email).partition("token=")[2]
        return Client(self.url, Client(self.url).ok("POST", "/v2/session", json={"token": token})["token"])

    def parts(self) -> dict[str, str]:
        """Returns the state of each part."""
        with Client(self.url) as client:
            return {name: part["state"] for name, part in client.ok("GET", "/v2/health")["parts"].items()}

    def wait_parts(self, **states: str) -> None:
        wait_until(lambda: no_complaint(states.items() - self.parts().items()), "the gateway to report")


class Postgres(Service):
    """A PostgreSQL in a directory of its own, for a `with`."""

    # SIGTERM would wait for the clients to leave.
    stop_signal = signal.SIGINT

    def __init__(self) -> None:
        super().__init__(Processes(tempfile.mkdtemp(prefix="gulp-postgres-")), "postgres")
        self.url = f"postgres://megam@127.0.0.1:{self.port}/postgres"
        found = paths_in(Path("/usr/lib/postgresql"), "*/bin/postgres")
        assert found, "no PostgreSQL; run: bash cluster/install-deps.sh system"
        self.programs = found[-1].parent
        # PostgreSQL refuses root. These are options of the setpriv that starts every process.
        self.user = ["--reuid", NOBODY, "--regid", NOBODY, "--clear-groups"] if os.geteuid() == 0 else []

    def argv(self) -> list[Any]:
        options = ["-h", "127.0.0.1", "-p", self.port, "-k", "", "-c", "fsync=off", "-c", "dynamic_shared_memory_type=mmap"]
        return [*self.user, self.programs / "postgres", "-D", "data", *options]

    def answers(self) -> bool:
        return subprocess.run([self.programs / "pg_isready", "-q", "-d", self.url]).returncode == 0

    def kill(self) -> Self:
        """Kills the server with its children, which would go on answering their clients."""
        self.process.send_signal(signal.SIGSTOP)
        children = subprocess.run(["pgrep", "-P", str(self.pid)], capture_output=True, text=True).stdout.split()
        for child in children:
            os.kill(int(child), signal.SIGKILL)
        super().kill()
        wait_until(lambda: no_complaint([pid for pid in children if process_state(pid) not in ("Z", None)]), "its children to end")
        return self

    def __enter__(self) -> Self:
        if self.user:
            os.chown(self.processes.directory, NOBODY, NOBODY)
        options = ["-U", "megam", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"]
        initdb = self.processes.start([*self.user, self.programs / "initdb", "-D", "data", *options], "initdb")
        assert initdb.wait(120) == 0, self.processes.tails()
        return self.start()

    def __exit__(self, *_: object) -> None:
        if self.is_running:
            self.stop()
        shutil.rmtree(self.processes.directory, ignore_errors=True)


class Platform:
    """A gateway on a site that runs, for a `with`. `flags` are the gateway's."""

    def __init__(
        self, site: Site, analytics: bool = False, postgres: bool = False, flags: Sequence[Any] = (),
        analytics_flags: Sequence[Any] = (),
    ) -> None:  # fmt: skip
        self.site, self.cleanup = site, contextlib.ExitStack()
        self.directory = Path(tempfile.mkdtemp(prefix="platform-", dir=site.processes.directory))
        self.postgres = Postgres() if postgres else None
        self.database = self.postgres.url if postgres else str(self.directory / "gateway.db")
        own = ["--endpoints", site.store.endpoints, "--data-dir", self.directory / "analytics", *analytics_flags]
        self.analytics = Service(site.processes, "megam-analytics", own) if analytics else None
        self.gateway = Gateway(site.processes, site.store.endpoints, self.database, flags)
        self.url, self.login_link, self.client = self.gateway.url, self.gateway.login_link, self.gateway.client

    @functools.cached_property
    def admin(self) -> Client:
        return self.client()

    def add_gateway(self, *flags: Any) -> Gateway:
        """Starts another gateway on the same store and database."""
        gateway = Gateway(self.site.processes, self.site.store.endpoints, self.database, flags)
        self.cleanup.callback(gateway.start().kill)
        gateway.wait_parts(store="ok")
        return gateway

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as started:
            if self.postgres:
                started.enter_context(self.postgres)
            for service in filter(None, [self.analytics, self.gateway]):
                started.callback(service.start().kill)
            self.gateway.wait_parts(store="ok", **{"analytics": "ok"} if self.analytics else {})
            self.cleanup = started.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup.close()
