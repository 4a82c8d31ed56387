"""A one-line release and the network between containers, beside Debian 13's Docker (`make bench-docker`). It needs root.

Both sides are those of Tests/Oracle, and take turns with the application in bench/shop. A release counts from the changed line until
another host gets the new text. The launch and the first update only warm the caches. `large` is the same release with a further
gigabyte in the context and in the image, and needs 15 GB in $TMPDIR.

    bench/beside_docker.py [release] [large] [throughput]      (all)

    GULPD           the program, with the others beside it   (.build-optimised/release/gulpd)
    BENCH_ROUNDS    the rounds of each row                   (5)
    BENCH_PODMAN    the nodes' podman, 4.3 or 5.4            (5.4)
    GULP_KEEP=1     keeps the logs in $TMPDIR/gulp-oracle-…
"""

import contextlib
import http.client
import json
import os
import random
import re
import shutil
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "Tests" / folder) for folder in ("Oracle", "EndToEnd", "Packages")]
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

from compose_projects import Project
from debian_mirror import prepare_image
from engines import Engine
from megam_side import MegamSide
from network_probe import network_of
from oracle import hosts_folder, start_cluster, start_oracle
from release_steps import STEP_ENDS, step_seconds, watching
from side import Deployment, Side
from waiting import measure_waits, wait_until

ROUNDS = int(os.environ.get("BENCH_ROUNDS", 5))
ROWS = ["release", "large", "throughput"]
SHOP = Project(ROOT / "bench/shop")
BASE_IMAGE = "localhost/debian-python:12"
PORT = 8080
# The kernel answers a connection at once. One whose first packet is lost in a release must not delay the next attempt.
CONNECT_SECONDS = 0.05
# These packages of Python stand for the application's other source files.
SOURCES = ["asyncio", "email", "encodings", "xml"]
LARGE_FILES, LARGE_FILE_BYTES = 1_000, 1_000_000


@dataclass
class Shop:
    """The application on one side."""

    side: Side
    deployment: Deployment
    releases: int = 0

    def get(self, path: str, seconds: float = 60) -> str:
        """Asks from another host. The text is empty if there is no answer."""
        connection = http.client.HTTPConnection(self.side.nodes[0].address, PORT, timeout=CONNECT_SECONDS)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            with network_of(self.side.outsider.holder.pid):
                connection.connect()
            connection.sock.settimeout(seconds)
            connection.request("GET", path)
            return connection.getresponse().read().decode()
        return ""

    def release(self) -> tuple[float, float]:
        """Returns the moments of the change and of the first new answer, once the deploy has ended too."""
        self.releases += 1
        text = f"release {self.releases}"
        source = self.deployment.folder / "web.py"
        source.write_text(re.sub(r"release \d+", text, source.read_text()))
        changed = time.time()
        with ThreadPoolExecutor(1) as pool:
            deploy = pool.submit(self.side.up, self.deployment, self.releases == 1)

            def check_deploy() -> None:
                done = deploy.result()
                assert done.returncode == 0, done.stdout + done.stderr

            def is_served() -> bool:
                if deploy.done():
                    check_deploy()
                # On podman, a request that arrives while the container is replaced may never be answered or reset.
                return self.get("/", seconds=0.3) == text

            wait_until(is_served, text, seconds=1800)
            served = time.time()
            check_deploy()
        return changed, served

    def add_large_files(self) -> None:
        """Gives them a layer of their own, so that a release changes a layer of the same size as before."""
        folder = self.deployment.folder
        (folder / "data").mkdir()
        for number in range(LARGE_FILES):
            (folder / f"data/{number}").write_bytes(random.Random(number).randbytes(LARGE_FILE_BYTES))
        dockerfile = folder / "Dockerfile"
        dockerfile.write_text(dockerfile.read_text().replace("COPY . /app", "COPY data /data\nCOPY *.py sources /app/"))

    def gigabits_a_second(self) -> float:
        """The rate of one connection from `web` to `sink`."""
        return float(wait_until(lambda: self.get("/send"), "web to reach the sink")) * 8 / 1e9


def make_base_image(debian: Path, docker: Engine, archive: Path) -> None:
    """Docker makes the image and saves it, so that it has one id on both sides."""
    unused = [f"--exclude=./{folder}/*" for folder in ("dev", "var/cache/apt", "var/lib/apt/lists")]
    client = docker.inside("docker", f"--host={docker.address}")
    with subprocess.Popen(["tar", "--create", "--numeric-owner", f"--directory={debian}", *unused, "."], stdout=subprocess.PIPE) as tar:
        command = [*client, "import", "--change=ENV PATH=/usr/bin", "-", BASE_IMAGE]
        subprocess.run(command, stdin=tar.stdout, stdout=subprocess.DEVNULL, check=True)
    subprocess.run([*client, "save", f"--output={archive}", BASE_IMAGE], check=True)


def spread(values: list[float], unit: str) -> str:
    return f"{statistics.median(values):.2f}{unit} ({min(values):.2f}-{max(values):.2f})"


def show(work: str, unit: str, theirs: list[float], ours: list[float], aim: str) -> None:
    ratios = [our / their for our, their in zip(ours, theirs)]
    print(f"| {work} | {spread(theirs, unit)} | {spread(ours, unit)} | {spread(ratios, '×')} | {aim} |", flush=True)


def measure_throughput(docker: Shop, megam: Shop) -> None:
    theirs, ours = [], []
    for _ in range(ROUNDS):
        theirs.append(docker.gigabits_a_second())
        ours.append(megam.gigabits_a_second())
    show("TCP between two containers of a node, by name", " Gbit/s", theirs, ours, "at least 0.9×")


def measure_releases(work: str, docker: Shop, megam: Shop, cluster: MegamSide) -> list[list[float]]:
    """Returns the times of the steps in each round."""
    theirs, ours, steps = [], [], []
    # The watching goes on in Docker's rounds, so that its small cost falls on both sides.
    with watching(cluster) as seen:
        docker.release()
        megam.release()
        for _ in range(ROUNDS):
            changed, served = docker.release()
            theirs.append(served - changed)
            changed, served = megam.release()
            ours.append(served - changed)
            steps.append(step_seconds(cluster, SHOP, seen, changed, served))
    show(work, " s", theirs, ours, "at most 1.0×")
    return steps


def show_steps(work: str, rounds: list[list[float]]) -> None:
    print(f"\n| step of {work} | takes | until |\n| --- | ---: | --- |")
    for (step, end), seconds in zip(STEP_ENDS.items(), zip(*rounds)):
        print(f"| {step} | {spread(list(seconds), ' s')} | {end} |", flush=True)


def measure(folder: Path, rows: list[str]) -> None:
    debian = prepare_image("debian-12")[-1]
    with contextlib.ExitStack() as stack:
        oracle = stack.enter_context(start_oracle(folder / "docker"))
        cluster = stack.enter_context(start_cluster(folder / "megam", os.environ.get("BENCH_PODMAN", "5.4"), oracle.images))
        make_base_image(debian, oracle.side.engine, folder / "base.tar")
        cluster.engines[0].load(folder / "base.tar")
        model = oracle.side.read(SHOP)
        docker, megam = (Shop(side, stack.enter_context(side.copy_of(SHOP, model))) for side in (oracle.side, cluster))
        for shop in docker, megam:
            for name in SOURCES:
                shutil.copytree(debian / "usr/lib/python3.11" / name, shop.deployment.folder / "sources" / name)
            shop.release()
        # The images would otherwise reach the disk during the rounds.
        subprocess.run(["sync", "--file-system", folder], check=True)
        megabytes = json.loads(oracle.side.engine.call("GET", f"/images/{SHOP.name}-web/json"))["Size"] / 1e6
        print(f"An image of {megabytes:.0f} MB; medians of {ROUNDS} rounds, with the lowest and the highest.\n")
        print("| work | Docker | megam | megam : Docker | aim |\n| --- | ---: | ---: | ---: | --- |", flush=True)
        if "throughput" in rows:
            measure_throughput(docker, megam)
        steps = {}
        if "release" in rows:
            steps["`megam update`"] = measure_releases("a one-line release, until it is served", docker, megam, cluster)
        if "large" in rows:
            for shop in docker, megam:
                shop.add_large_files()
            for shop in docker, megam:
                shop.release()
            subprocess.run(["sync", "--file-system", folder], check=True)
            steps["the same with 1 GB"] = measure_releases("the same with a context of 1 GB", docker, megam, cluster)
        for work, rounds in steps.items():
            show_steps(work, rounds)


def main() -> None:
    rows = sys.argv[1:] or ROWS
    if set(rows) - set(ROWS):
        sys.exit(__doc__)
    if os.geteuid():
        sys.exit("this needs root: Docker, podman and the nodes run in namespaces")
    os.environ.setdefault("GULPD", str(ROOT / ".build-optimised/release/gulpd"))
    measure_waits()
    with hosts_folder() as folder:
        measure(folder, rows)


if __name__ == "__main__":
    main()
