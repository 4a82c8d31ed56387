"""The CPU time and the memory of our programs on an idle secure cluster of three with one application (`make bench-platform`).

It needs root. The machines are of the cloud `local`, and the application is two containers behind a route.

    bench/idle.py [FOLDER]      the packages (.build/packages)

    BENCH_SECONDS               how long it measures (120)
"""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/Packages"))
sys.path.append(str(ROOT / "Tests/EndToEnd"))

import row_shop
from container_harness import busybox_layer
from debian_mirror import PREPARED, prepare_image
from laptop import Laptop
from local_cloud import LocalCloud, LocalMachine, own_network

SECONDS = int(os.environ.get("BENCH_SECONDS", 120))
# A new release is probed more often than a settled one.
SETTLING_SECONDS = 60
PROGRAMS = ["gulpd", "gulp-guard", "megamd", "megam-gateway", "megam-analytics"]


@contextlib.contextmanager
def idle_cluster(packages: Path, folder: Path) -> Iterator[list[LocalMachine]]:
    subprocess.run(["dpkg-deb", "--extract", next(packages.glob("megam_*.deb")), folder / "megam"], check=True)
    cloud = LocalCloud(folder / "cloud", PREPARED / "local")
    try:
        laptop = Laptop(folder, cloud, folder / "megam/usr/bin/megam", packages)
        laptop.megam(*laptop.create, "--yes")
        laptop.wait_for_machines(3, 0)
        machines = list(cloud.machines().values())
        for machine in machines:
            machine.path("/root/busybox.tar").write_bytes(busybox_layer())
            machine.run("podman", "import", "/root/busybox.tar", row_shop.IMAGE)
        (folder / "shop.json").write_text(json.dumps({"name": "shop", "names": True, "components": row_shop.components()}))
        laptop.megam("launch", str(folder / "shop.json"), "--wait", "--wait-timeout=300s")
        time.sleep(SETTLING_SECONDS)
        yield machines
    finally:
        # It prints the machines' consoles.
        with contextlib.redirect_stdout(None):
            cloud.end()


def cpu_seconds(machine: LocalMachine) -> Counter[str]:
    """By program. The tools that a program has run and awaited count as `tools`."""
    seconds: Counter[str] = Counter()
    for program in PROGRAMS:
        for pid in machine.processes(program):
            fields = machine.read(f"/proc/{pid}/stat").rpartition(")")[2].split()
            user, system, tools_user, tools_system = (int(ticks) / os.sysconf("SC_CLK_TCK") for ticks in fields[11:15])
            seconds.update({program: user + system, "tools": tools_user + tools_system})
    return seconds


def mebibytes(machine: LocalMachine) -> float:
    """The proportional set size, which counts a shared page once."""
    pids = [pid for program in PROGRAMS for pid in machine.processes(program)]
    lines = [line.split() for pid in pids for line in machine.read(f"/proc/{pid}/smaps_rollup").splitlines()]
    return sum(int(words[1]) for words in lines if words[0] == "Pss:") / 1024


def measure(machines: list[LocalMachine]) -> None:
    before = [cpu_seconds(machine) for machine in machines]
    time.sleep(SECONDS)
    spent = [cpu_seconds(machine) - earlier for machine, earlier in zip(machines, before)]
    columns = [*PROGRAMS, "tools"]
    print(f"| % of a core: {' | '.join(columns)} | our programs | MiB |\n|{' ---: |' * (len(columns) + 2)}")
    for machine, seconds in zip(machines, spent):
        parts = [*(seconds[column] for column in columns), sum(seconds[program] for program in PROGRAMS)]
        print(f"| {' | '.join(f'{100 * part / SECONDS:.2f}' for part in parts)} | {mebibytes(machine):.0f} |", flush=True)


if __name__ == "__main__":
    prepare_image("debian-12")
    packages = Path(sys.argv[1] if sys.argv[1:] else ROOT / ".build/packages").resolve()
    with own_network(), tempfile.TemporaryDirectory(prefix="gulp-bench-", dir="/var/tmp") as folder, idle_cluster(packages, Path(folder)) as machines:
        measure(machines)
