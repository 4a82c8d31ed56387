"""A secure cluster whose agents are root, on a host of the test's own, so that their packet filter never touches this machine."""

import json
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from container_harness import ContainerEngine
from harness import READY, Processes, built, clean_environment, current_etcd_program
from hosts import Host, ip
from launch_harness import Programs, agent_flags
from waiting import wait_until

# A worker is not certified for a voter's address, so it gets a second address of the host.
PLACES = {"voter": ("10.77.0.1", 2379), "worker": ("10.77.0.11", 3379)}
# The component runs the scripts that the test puts beside its outputs.
SERVE = """trap exit TERM; orders=$(dirname "$MEGAM_OUTPUTS")
    while :; do
        [ ! -e "$orders/order" ] || { mv "$orders/order" "$orders/script"; sh "$orders/script" >"$orders/draft" 2>&1
            mv "$orders/draft" "$orders/answer"; }
        sleep 0.1
    done"""


class Scene:
    """A voter and a worker with agents, an engine, and podman for the worker."""

    def __init__(self, programs: Programs, processes: Processes, host: Host, metadata: Host, engine: ContainerEngine) -> None:
        self.programs, self.processes, self.host, self.metadata, self.engine = programs, processes, host, metadata, engine
        self.machines: dict[str, subprocess.Popen] = {}
        # The address of the container engine, for each machine that has one.
        self.engines = {"worker": engine.address}
        self.more_flags: list[str] = []
        self.open_folder = Path(tempfile.mkdtemp(prefix="gulp-e2e-", dir="/var/tmp"))
        self.environment = clean_environment(GULP_CREDENTIALS=str(self.data("voter") / "credentials"), XDG_CACHE_HOME=str(processes.directory))

    def data(self, machine: str) -> Path:
        """The voter's data is below a folder that is closed to components, as /root is. The worker's is open to all."""
        return self.open_folder if machine == "worker" else self.processes.directory / "closed" / machine

    def as_root(self, *argv: object) -> list[str]:
        return ["nsenter", f"--target={self.host.holder.pid}", "--net", *map(str, argv)]

    def run(self, *argv: object, check: bool = True, env: dict[str, str] | None = None) -> str:
        done = subprocess.run(self.as_root(*argv), capture_output=True, text=True, timeout=240, env=env or self.environment)
        assert done.returncode == 0 or not check, done.stdout + done.stderr
        return (done.stdout + done.stderr).strip()

    def control(self, *arguments: str, check: bool = True) -> str:
        return self.run(built("gulpctl"), "--endpoints=https://127.0.0.1:2379", "--command-timeout=60s", *arguments, check=check)

    def megam(self, *arguments: object, check: bool = True) -> str:
        return self.run(self.programs.megam, "--endpoints=https://127.0.0.1:2379", *arguments, check=check)

    def start_machine(self, name: str, url: str = "") -> None:
        address, port = PLACES[name]
        log = self.processes.directory / f"{name}.log"
        before = log.read_text().count(READY) if log.exists() else 0
        argv = self.as_root(
            self.programs.gulpd, "--name", name, "--data-dir", self.data(name),
            "--listen-client-urls", f"http://0.0.0.0:{port}", "--advertise-client-urls", f"http://{address}:{port}",
            "--listen-peer-urls", f"http://{address}:{port + 1}", "--initial-advertise-peer-urls", f"http://{address}:{port + 1}",
            *agent_flags(self.programs.guard, 120), "--agent-listen-address", f"{address}:0", "--agent-zone", name,
            "--agent-metadata-addresses", f"{self.metadata.address},2001:db8::1",
            *(["--agent-container-engine", self.engines[name], *self.more_flags] if name in self.engines else []),
        )  # fmt: skip
        path = f"{Path(current_etcd_program('etcdctl')).parent}:/usr/bin:/bin"
        environment = clean_environment(PATH=path, **({"GULPD_DISCOVERY": url} if url else {}))
        self.machines[name] = self.processes.start(argv, name, env=environment)
        wait_until(lambda: log.read_text().count(READY) > before, f"{name} to be ready")

    def start(self) -> None:
        self.data("voter").parent.mkdir(mode=0o700)
        self.data("worker").chmod(0o755)
        ip(self.host.holder, f"address add {PLACES['worker'][0]}/24 dev eth0")
        client, peer = "http://127.0.0.1:4379", "http://127.0.0.1:4380"
        self.host.start(
            "discovery", self.programs.gulpd, "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}",
        )  # fmt: skip
        wait_until(lambda: READY in (self.processes.directory / "discovery.log").read_text(), "the discovery service")
        found = [built("gulpctl"), f"--endpoints={client}", "--command-timeout=60s", "discovery", "new", "--secure", "--size=1"]
        self.start_machine("voter", self.host.run(*found).stdout.strip())
        wait_until(lambda: "#" in self.control("join-url", "worker", check=False), "the authority to be ready")
        self.start_machine("worker", self.control("join-url", "worker", "--new", "--labels", "zone=worker").split()[0])
        self.processes.start(self.as_root(built("megamd"), "--endpoints=https://127.0.0.1:2379"), "engine", env=self.environment)
        wait_until(lambda: self.megam("nodes", check=False).count(" up ") == 2, "both nodes")

    def permit(self, *permissions: str) -> None:
        """Gives the default organisation these permissions and no others."""
        self.control("put", "/megam/organisations/default", json.dumps({"permissions": permissions, "quota": {}}))

    def launch(self, name: str, on: str = "worker", verb: str = "launch", other: dict[str, Any] | None = None, **fields: Any) -> "Component":
        """Launches the component `main` with `fields`, and beside it the component `other` if its fields are given."""
        usual = {"command": ["/bin/sh", "-c", SERVE], "ready-after": "100ms", "requirements": {"zone": on}}
        components = {"main": usual | fields, **({"other": usual | other} if other else {})}
        path = self.processes.directory / f"{name}.yaml"
        path.write_text(json.dumps({"name": name, "components": components}))
        self.megam(verb, path, "--wait", "--timeout=120s")
        return Component(self, name, on)


@dataclass
class Component:
    scene: Scene
    name: str
    node: str

    @property
    def folder(self) -> Path:
        return self.scene.data(self.node) / f"agent/runs/{self.name}.main.0"

    @property
    def report(self) -> dict[str, Any]:
        return json.loads(self.scene.control("get", f"/megam/reports/{self.node}/{self.name}.main.0", "--unseal", "--print-value-only"))

    def __call__(self, script: str) -> str:
        """Returns the output of a script that the component runs."""
        orders = self.folder / "outputs"
        (orders / "answer").unlink(missing_ok=True)
        (orders / "next").write_text(script)
        (orders / "next").rename(orders / "order")
        wait_until((orders / "answer").exists, f"{self.name} to run {script}")
        return (orders / "answer").read_text().strip()

    def curl(self, key: str) -> str:
        """Reads a key as the manual says."""
        return self(f"""curl -sS -H "Authorization: $MEGAM_TOKEN" "${{MEGAM_ENDPOINTS%%,*}}/v3/kv/range" \\
            -d '{{"key": "'$(printf {key} | base64)'"}}'""")

    def reaches_metadata(self, port: int = 80) -> bool:
        return self(f"busybox wget -Y off -qO- http://{self.scene.metadata.address}:{port}/user-data") == "stand-in"
