"""The machines of a run. Each is a host with one program: a member, a proxy, an agent or an engine."""

import subprocess
from pathlib import Path

import grpc
from disks import Disk
from etcd3.etcdrpc import rpc_pb2_grpc
from hosts import Host

# These exist only in the run's mount namespace.
SITE, PROGRAMS, DISKS = Path("/run/site"), Path("/run/programs"), Path("/run/disks")
CHANNEL_OPTIONS = [
    ("grpc.initial_reconnect_backoff_ms", 200),
    ("grpc.max_reconnect_backoff_ms", 500),
    ("grpc.max_receive_message_length", -1),
]


def address_flags(host: Host) -> list[str]:
    """All flags of a member that depend on its address."""
    peer, client = f"http://{host.address}:2380", f"http://{host.address}:2379"
    return [
        "--initial-advertise-peer-urls", peer, "--listen-peer-urls", peer, "--listen-client-urls", client, "--advertise-client-urls", client,
    ]  # fmt: skip


def agent_flags(host: Host) -> list[str]:
    return [
        "--agent", "--agent-listen-address", f"{host.address}:2390", "--agent-lease-ttl", "8s",
        "--agent-cores", "8", "--agent-memory", "8GiB",
    ]  # fmt: skip


class Machine:
    def __init__(self, name: str, host: Host, command: list[str | Path]) -> None:
        self.name, self.host, self.command = name, host, command
        self.process: subprocess.Popen | None = None
        # A fault has this machine, and no other fault may take it.
        self.is_taken = False
        # A fault gives the program a reason to end by itself. It never has a reason to crash.
        self.may_end = False
        self._log = SITE / f"{name}.log"
        self._log.touch()
        self._read_bytes = 0

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def argv(self) -> list[str | Path]:
        return self.command

    def start(self) -> None:
        """Starts the program unless it runs. A session of its own keeps Ctrl-C from it."""
        if not self.is_running:
            self.process = self.host.start(self.name, "setsid", *self.argv())

    def move(self, address: str) -> None:
        """Gives the host another address. The program must be dead, and gets flags with that address at its next start."""
        self.host.move(address)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    @property
    def log_size(self) -> int:
        return self._log.stat().st_size

    def lines_since(self, offset: int) -> list[str]:
        """The whole lines behind an earlier `log_size`."""
        with open(self._log, "rb") as file:
            file.seek(offset)
            return file.read().decode(errors="replace").split("\n")[:-1]

    def new_lines(self) -> list[str]:
        """The whole lines that the program has logged since the last call."""
        if self._log.stat().st_size == self._read_bytes:
            return []
        with open(self._log, "rb") as file:
            file.seek(self._read_bytes)
            text = file.read()
        text = text[: text.rfind(b"\n") + 1]
        self._read_bytes += len(text)
        return text.decode(errors="replace").splitlines()

    def unexpected_end(self) -> str:
        """Says so if the program has ended without a reason; empty otherwise."""
        if self.process is None or self.is_running or (self.may_end and self.process.returncode >= 0):
            return ""
        last = "\n".join(line[:500] for line in self._log.read_text(errors="replace").splitlines()[-5:])
        return f"{self.name} ended by itself with status {self.process.returncode}:\n{last}"


class Agent(Machine):
    def argv(self) -> list[str | Path]:
        return [*self.command, *agent_flags(self.host)]


class Server(Machine):
    """A machine that serves etcd's API."""

    def __init__(self, name: str, host: Host, command: list[str | Path]) -> None:
        super().__init__(name, host, command)
        self.scheme = "http"
        self._credentials: grpc.ChannelCredentials | None = None
        self._connect()

    @property
    def url(self) -> str:
        return f"{self.scheme}://{self.endpoint}"

    def secure(self, credentials: grpc.ChannelCredentials) -> None:
        """Makes all later calls over TLS."""
        self.scheme, self._credentials = "https", credentials
        self._connect()

    @property
    def endpoint(self) -> str:
        return f"{self.host.address}:2379"

    def move(self, address: str) -> None:
        """The clients' calls to the old address end by themselves, because the program's death has closed their connections."""
        super().move(address)
        self._connect()

    def _connect(self) -> None:
        if self._credentials:
            channel = grpc.secure_channel(self.endpoint, self._credentials, CHANNEL_OPTIONS)
        else:
            channel = grpc.insecure_channel(self.endpoint, CHANNEL_OPTIONS)
        self.channel = channel
        self.kv = rpc_pb2_grpc.KVStub(channel)
        self.watch = rpc_pb2_grpc.WatchStub(channel)
        self.lease = rpc_pb2_grpc.LeaseStub(channel)
        self.maintenance = rpc_pb2_grpc.MaintenanceStub(channel)


class Member(Server):
    def __init__(self, name: str, host: Host, libraries: list[Path], flags: list[str]) -> None:
        self.disk = Disk(DISKS / name, libraries)
        # None until the cluster has listed the member. A fault that gives it a new id sets this back.
        self.id: int | None = None
        # The flags by which it founds or joins the cluster.
        self.cluster_flags: list[str] = []
        # The flags that a fault adds for a while.
        self.extra_flags: list[str] = []
        self.own_flags = ["--name", name, "--data-dir", str(self.disk.data)]
        command = [
            "env", *(f"{variable}={value}" for variable, value in self.disk.environment.items()),
            PROGRAMS / "etcd-member", *self.own_flags, *flags,
        ]  # fmt: skip
        super().__init__(name, host, command)

    @property
    def peer_url(self) -> str:
        return f"{self.scheme}://{self.host.address}:2380"

    def argv(self) -> list[str | Path]:
        return [*self.command, *address_flags(self.host), *self.cluster_flags, *self.extra_flags]
