"""The waits of a platform's users on one node, beside Nomad and beside podman by hand (`make bench-platform`). It needs root.

Everything runs in a network namespace with loopback alone. A launch counts until the platform says that all instances run, and
each must then have its process.

    GULPD           the program, with the others beside it   (.build-optimised/release/gulpd)
    NOMAD           the program                              (.build-nomad/bin/nomad)
    BENCH_ROUNDS    the rounds of a launch and of an update  (3)
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))

from container_harness import ContainerEngine, busybox_layer
from harness import Processes, clean_environment
from waiting import wait_until

PROGRAMS = Path(os.environ.get("GULPD", ROOT / ".build-optimised/release/gulpd")).absolute().parent
NOMAD = os.environ.get("NOMAD", str(ROOT / ".build-nomad/bin/nomad"))
ROUNDS = int(os.environ.get("BENCH_ROUNDS", 3))
ADDRESS = "10.77.0.1"
# Without these settings Nomad would call its makers, Consul and the metadata addresses.
NOMAD_SETTINGS = {
    "bind_addr": "127.0.0.1",
    "advertise": dict.fromkeys(["http", "rpc", "serf"], "127.0.0.1"),
    "disable_update_check": True,
    "consul": {"auto_advertise": False, "server_auto_join": False, "client_auto_join": False},
    "server": {"enabled": True, "bootstrap_expect": 1},
    "client": {
        "enabled": True, "cpu_total_compute": 10_000, "network_interface": "lo", "gc_max_allocs": 1_000,
        "options": {"fingerprint.denylist": "env_aws,env_gce,env_azure,env_digitalocean,consul,vault", "driver.allowlist": "raw_exec"},
    },
    "plugin": {"raw_exec": {"config": {"enabled": True}}},
}  # fmt: skip


def run(*argv: object, check: bool = True) -> str:
    done = subprocess.run(list(map(str, argv)), env=clean_environment(), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0 or not check, done.stdout + done.stderr
    return done.stdout


def fetch(url: str) -> str:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=5) as answer:
            return answer.read().decode()
    except OSError:
        return ""


def poll(is_done: Callable[[], object]) -> None:
    deadline = time.monotonic() + 600
    while not is_done():
        assert time.monotonic() < deadline, "it has not happened in ten minutes"
        time.sleep(0.02)


def seconds(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def mebibytes(processes: list[subprocess.Popen], field: str) -> float:
    lines = [line.split() for process in processes for line in Path(f"/proc/{process.pid}/smaps_rollup").read_text().splitlines()]
    return sum(int(words[1]) for words in lines if words[0] == f"{field}:") / 1024


def sleepers(mark: int) -> int:
    return len(run("pgrep", "--full", f"^/bin/sleep {mark}$", check=False).split())


class Megam:
    mark = 86_401

    def __init__(self, processes: Processes, engine: ContainerEngine) -> None:
        self.folder = processes.directory
        flags = ["--data-dir=gulpd", "--agent", f"--agent-advertise-address={ADDRESS}", f"--agent-container-engine={engine.address}"]
        self.processes = [processes.start([PROGRAMS / "gulpd", *flags, f"--agent-listen-address={ADDRESS}:2390"], "gulpd")]
        wait_until(lambda: " up " in run(PROGRAMS / "megam", "nodes", check=False), "the node")
        self.processes.append(processes.start([PROGRAMS / "megamd"], "megamd"))
        self.processes.append(processes.start([PROGRAMS / "megam-gateway", "--listen=127.0.0.1:9000", "--database=gateway.db"], "gateway"))
        wait_until(lambda: fetch("http://127.0.0.1:9000/v2/health"), "the gateway")

    def list(self) -> None:
        run(PROGRAMS / "megam", "list")

    def launch(self, name: str, count: int) -> None:
        component = {"command": ["/bin/sleep", str(self.mark)], "count": count, "ready-after": "0s"}
        (self.folder / "job.json").write_text(json.dumps({"name": name, "components": {"main": component}}))
        run(PROGRAMS / "megam", "launch", self.folder / "job.json", "--wait")

    def destroy(self, name: str) -> None:
        run(PROGRAMS / "megam", "destroy", name, "--wait")


class Nomad:
    mark = 86_402
    url = "http://127.0.0.1:4646/v1"

    def __init__(self, processes: Processes) -> None:
        self.folder = processes.directory
        (self.folder / "nomad.json").write_text(json.dumps(NOMAD_SETTINGS | {"data_dir": str(self.folder / "nomad")}))
        self.processes = [processes.start([NOMAD, "agent", "-config=nomad.json"], "nomad")]
        wait_until(lambda: '"Status":"ready"' in fetch(f"{self.url}/nodes"), "Nomad's client")

    def list(self) -> None:
        run(NOMAD, "job", "status")

    def launch(self, name: str, count: int) -> None:
        task = {"Name": "main", "Driver": "raw_exec", "Config": {"command": "/bin/sleep", "args": [str(self.mark)]}, "Resources": {"CPU": 1, "MemoryMB": 32}}
        group = {"Name": "main", "Count": count, "Tasks": [task], "EphemeralDisk": {"SizeMB": 101}}
        (self.folder / "job.json").write_text(json.dumps({"Job": {"ID": name, "Datacenters": ["*"], "TaskGroups": [group]}}))
        run(NOMAD, "job", "run", "-detach", "-json", self.folder / "job.json")
        poll(lambda: f'"Running":{count},' in fetch(f"{self.url}/job/{name}/summary"))

    def destroy(self, name: str) -> None:
        run(NOMAD, "job", "stop", "-detach", "-purge", name)


def time_launch(platform: Megam | Nomad, name: str, count: int) -> float:
    took = seconds(lambda: platform.launch(name, count))
    poll(lambda: sleepers(platform.mark) == count)
    platform.destroy(name)
    poll(lambda: sleepers(platform.mark) == 0)
    return took


def time_updates(folder: Path, engine: ContainerEngine) -> tuple[float, float]:
    """Changes one line of an image's content, and waits for the first answer with it."""
    engine.call("POST", "/images/create?fromSrc=-&repo=localhost/busybox", busybox_layer())
    folder.mkdir()
    (folder / "Dockerfile").write_text('FROM localhost/busybox\nCOPY index.html /www/\nCMD ["/bin/httpd", "-f", "-p", "80", "-h", "/www"]\n')
    compose = {"name": "site", "services": {"web": {"build": ".", "ports": ["8080:80"], "stop_signal": "SIGKILL"}}}
    (folder / "compose.yaml").write_text(json.dumps(compose))
    podman = ["podman", "--url", engine.address]

    def by_hand() -> None:
        run(*podman, "build", "--pull=never", "--tag=localhost/site", folder)
        run(*podman, "rm", "--force", "--ignore", "--time=0", "site")
        run(*podman, "run", "--detach", "--name=site", f"--publish={ADDRESS}:8081:80", "localhost/site")

    def release(text: str, port: int, command: Callable[[], object]) -> float:
        (folder / "index.html").write_text(text)
        return seconds(lambda: (command(), poll(lambda: fetch(f"http://{ADDRESS}:{port}/") == text)))

    release("megam", 8080, lambda: run(PROGRAMS / "megam", "launch", folder / "compose.yaml", "--wait"))
    release("by hand", 8081, by_hand)
    ours, theirs = [], []
    for number in range(ROUNDS):
        ours.append(release(f"megam {number}", 8080, lambda: run(PROGRAMS / "megam", "update", folder / "compose.yaml")))
        poll(lambda: "runs as wanted" in run(PROGRAMS / "megam", "why", "site"))
        theirs.append(release(f"by hand {number}", 8081, by_hand))
    run(PROGRAMS / "megam", "destroy", "site", "--wait")
    return statistics.median(ours), statistics.median(theirs)


def show(work: str, unit: str, ours: float, theirs: float) -> None:
    print(f"| {work} | {theirs:.3g} {unit} | {ours:.3g} {unit} | {ours / theirs:.2f}× |", flush=True)


def measure(processes: Processes, engine: ContainerEngine) -> None:
    both = [Megam(processes, engine), Nomad(processes)]
    print("| work | the peer | gulp | gulp : peer |\n| --- | ---: | ---: | ---: |")
    time.sleep(10)
    show("memory when idle, a shared page counted once (PSS)", "MiB", *(mebibytes(one.processes, "Pss") for one in both))
    show("of that, not mapped from files", "MiB", *(mebibytes(one.processes, "Anonymous") for one in both))
    for one in both:
        one.launch("listed", 1)
    rounds = [[seconds(one.list) * 1000 for one in both] for _ in range(30)]
    show("a list of one job", "ms", *map(statistics.median, zip(*rounds)))
    for one in both:
        one.destroy("listed")
        poll(lambda one=one: sleepers(one.mark) == 0)
    for count in (1, 100):
        rounds = [[time_launch(one, f"job-{count}-{number}", count) for one in both] for number in range(ROUNDS if count == 1 else 1)]
        show(f"a launch of {count}", "s", *map(statistics.median, zip(*rounds)))
    both[1].processes[0].terminate()
    show("a changed image answers; the peer is podman", "s", *time_updates(processes.directory / "site", engine))


def main() -> None:
    if sys.argv[1:] != ["inside"]:
        # The namespace of processes ends all that the platforms have started.
        os.execvp("unshare", ["unshare", "--net", "--pid", "--fork", "--mount-proc", "--kill-child", "sh", "-c", '"$@"; exit', "sh", sys.executable, __file__, "inside"])
    run("sh", "-ec", f"ip link set lo up; ip address add {ADDRESS}/32 dev lo")
    with tempfile.TemporaryDirectory(prefix="gulp-bench-", ignore_cleanup_errors=True) as folder:
        processes = Processes(folder)
        engine = ContainerEngine(processes, host_pid=os.getpid()).start()
        try:
            measure(processes, engine)
        except BaseException:
            print(processes.tails(), file=sys.stderr)
            raise
        finally:
            engine.end()
            processes.end_all()


if __name__ == "__main__":
    main()
