"""A secure cluster on loopback, founded by one URL as a user would found it.

    cluster = SecureCluster(server, processes, voters=3).start()
    worker = cluster.add_worker("w1", "--agent")
    cluster.control("put", "key", "value")                   # gulpctl as the administrator on the first running voter
    cluster.voters[0].admin.flags                            # --cacert, --cert and --key for gulpctl or etcdctl
    cluster.voters[0].kv.Range(...)                          # gRPC as the administrator
    cluster.close()
"""

import json
import ssl
import subprocess
from contextlib import closing
from dataclasses import dataclass
from http.client import HTTPSConnection
from pathlib import Path

import grpc
from discovery_harness import Seeker, run
from harness import Member, Processes, Server, built, clean_environment, free_ports
from waiting import wait_until


@dataclass(frozen=True)
class Credentials:
    """The files with which a client verifies the cluster and shows who it is."""

    authorities: Path
    certificate: Path
    key: Path

    @property
    def flags(self) -> list[str]:
        return [f"--cacert={self.authorities}", f"--cert={self.certificate}", f"--key={self.key}"]

    @property
    def environment(self) -> dict[str, str]:
        return {"ETCDCTL_CACERT": str(self.authorities), "ETCDCTL_CERT": str(self.certificate), "ETCDCTL_KEY": str(self.key)}

    def grpc_credentials(self) -> grpc.ChannelCredentials:
        return grpc.ssl_channel_credentials(self.authorities.read_bytes(), self.key.read_bytes(), self.certificate.read_bytes())

    def ssl_context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.authorities)
        context.load_cert_chain(self.certificate, self.key)
        return context


class Machine(Member):
    """A gulpd that gets its URL in the environment, as from gulp-join, and no flag of TLS."""

    @classmethod
    def make(cls, server: Server, processes: Processes, name: str, url: str | None, *flags: str) -> "Machine":
        machine = cls(server, processes, name, *free_ports(2), processes.directory / name, "", list(flags))
        machine.client_scheme = machine.peer_scheme = "https"
        machine.environment = {"GULPD_DISCOVERY": url} if url else {}
        return machine

    def argv(self) -> list:
        client, peer = f"http://127.0.0.1:{self.client_port}", f"http://127.0.0.1:{self.peer_port}"
        return [
            self.server.binary, "--name", self.name, "--data-dir", self.data,
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, *self.flags,
        ]  # fmt: skip

    def wait_log(self, text: str) -> "Machine":
        wait_until(lambda: text in self.log or not self.is_running, f"{self.name} to log '{text}'")
        assert text in self.log, self.log[-2000:]
        return self

    @property
    def membership(self) -> dict:
        """The machine's admission: `machine` (role, name, id), `labels`, `version`, `stage` and more."""
        return json.loads((self.data / "trust/machine.json").read_text())

    @property
    def own(self) -> Credentials:
        """The machine's own identity, a voter's or a worker's."""
        folder = self.data / "trust"
        return Credentials(folder / "ca.crt", folder / "machine.crt", folder / "machine.key")

    def program(self, name: str) -> Credentials:
        """Returns the credentials of `admin`, `engine`, `gateway` or `analytics`, which only a voter has."""
        folder = self.data / "credentials"
        wait_until((folder / f"{name}.pem").exists, f"{self.name} to write the credentials of {name}")
        return Credentials(folder / "ca.crt", folder / f"{name}.pem", folder / f"{name}.pem")

    @property
    def admin(self) -> Credentials:
        return self.program("admin")

    def http(self, path: str, timeout: float = 60) -> tuple[int, str]:
        """Returns the status and the body of a GET on a voter's client port, as its administrator."""
        with closing(HTTPSConnection("127.0.0.1", self.client_port, timeout=timeout, context=self.admin.ssl_context())) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    @property
    def channel(self) -> grpc.Channel:
        """A voter is asked as its administrator and a worker as itself, unless `credentials` was set."""
        if self.credentials is None:
            self.credentials = (self.admin if self.membership["machine"]["role"] == "voter" else self.own).grpc_credentials()
        return super().channel


class SecureCluster:
    """Founders v1, v2, … and the open gulpd that is their discovery service. `flags` go to every founder."""

    def __init__(self, server: Server, processes: Processes, voters: int = 1, flags: tuple[str, ...] | list[str] = (), prefix: str = "v"):
        self.server, self.processes = server, processes
        self.service = Seeker.make(server, processes, f"{prefix}-discovery").start().wait_ready()
        #: The founders' URL. It goes on admitting voters.
        self.url = self.new_url(voters)
        self.voters = [Machine.make(server, processes, f"{prefix}{number + 1}", self.url, *flags) for number in range(voters)]
        self.workers: list[Machine] = []
        #: Further variables for gulpctl.
        self.environment: dict[str, str] = {}

    def new_url(self, size: int) -> str:
        """Returns the URL of another secure cluster at the same service."""
        return run(built("gulpctl"), f"--endpoints={self.service.endpoint}", "--command-timeout=60s",
                   "discovery", "new", "--secure", f"--size={size}")  # fmt: skip

    @property
    def machines(self) -> list[Machine]:
        return self.voters + self.workers

    @property
    def endpoints(self) -> str:
        return ",".join(voter.client_url for voter in self.voters)

    @property
    def admin(self) -> Credentials:
        return self._running_voter().admin

    def start(self) -> "SecureCluster":
        """Starts all machines that do not run, and waits until the authority has a record of each."""
        for machine in self.machines:
            if not machine.is_running:
                machine.start()
        for machine in self.machines:
            machine.wait_ready()
        wanted = {machine.name for machine in self.machines}
        wait_until(lambda: wanted <= set(self.records()), f"the records of {sorted(wanted)}")
        return self

    def join_url(self, *arguments: str) -> str:
        """Returns the output of `gulpctl join-url ARGUMENTS`, such as the URL for `worker`."""
        return self.control("join-url", *arguments)

    def add_worker(self, name: str, *flags: str, url: str | None = None) -> Machine:
        """Starts a machine by the workers' URL, and waits until its proxy is ready. `--agent` gives it an agent."""
        self.workers.append(self._add(name, url or self.join_url("worker"), flags))
        return self.workers[-1]

    def add_voter(self, name: str, *flags: str, url: str | None = None) -> Machine:
        """Starts a machine by the voters' URL. It is a proxy until it is promoted."""
        self.voters.append(self._add(name, url or self.join_url("voter"), flags))
        return self.voters[-1]

    def attempt(self, *arguments: str, at: Machine | None = None, credentials: Credentials | None = None) -> subprocess.CompletedProcess:
        """Runs gulpctl once, by default as the administrator on the first running voter."""
        argv = [built("gulpctl"), f"--endpoints={(at or self._running_voter()).client_url}", *(credentials or self.admin).flags,
                "--dial-timeout=20s", "--command-timeout=30s", *arguments]  # fmt: skip
        return subprocess.run(argv, capture_output=True, text=True, timeout=200, env=clean_environment(**self.environment))

    def control(self, *arguments: str, at: Machine | None = None, credentials: Credentials | None = None) -> str:
        """Returns the output of gulpctl. Failures that an election or a busy machine causes are retried."""
        passing = ["unhealthy cluster", "in sync with leader", "request timed out", "leader changed", "no leader"]

        def settled() -> subprocess.CompletedProcess | None:
            done = self.attempt(*arguments, at=at, credentials=credentials)
            return None if done.returncode != 0 and any(text in done.stderr for text in passing) else done

        done = wait_until(settled, f"gulpctl {arguments} to be answered")
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.strip()

    def records(self) -> dict[str, dict]:
        """The authority's record of each machine, by name."""
        lines = self.attempt("get", "--prefix", "/gulp/trust/machines/", "--print-value-only").stdout.split("\n")
        return {record["machine"]["name"]: record for record in map(json.loads, filter(None, lines))}

    def close(self) -> None:
        for machine in self.machines:
            machine.close()

    def _add(self, name: str, url: str, flags: tuple[str, ...]) -> Machine:
        return Machine.make(self.server, self.processes, name, url, *flags).start().wait_ready()

    def _running_voter(self) -> Machine:
        return next(voter for voter in self.voters if voter.is_running)
