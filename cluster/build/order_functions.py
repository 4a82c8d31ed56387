#!/usr/bin/env python3
"""Lists the functions that the programs run in ordinary work, so that the linker can put them side by side.

    cluster/build/order_functions.py .build-optimised

Linux maps a program's code 64 KiB at a time. These functions are a tenth of the code, but unordered they lie in two thirds of those
pieces. So the script runs a secure cluster of one machine under valgrind, on loopback and never as root. cluster/build/swiftpm gives
the list to the next link. Any list makes a correct program, and the script does nothing while the functions' names stay the same.
"""

import contextlib
import hashlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path

NAMES = ["gulpctl", "megam", "megamd", "megam-gateway", "megam-analytics"]
NOBODY = 65_534
PATIENCE_SECONDS = 300
# Most periodic work has run once by then.
IDLE_SECONDS = 15
# No node has this zone. valgrind lacks `pidfd_open`, without which the agent cannot run a component.
SAMPLE = {"name": "sample", "components": {"web": {"command": ["/bin/true"], "requirements": {"zone": "nowhere"}}}}


class Failure(Exception):
    pass


class Machine:
    """Runs copies of the programs in a folder, and collects a profile of each run there."""

    def __init__(self, programs: Path, folder: Path) -> None:
        self.folder = folder
        self.user = NOBODY if os.geteuid() == 0 else None
        self.services: dict[tuple[str, ...], subprocess.Popen[bytes]] = {}
        subprocess.run(["objcopy", "--strip-debug", programs / "gulpd", folder / "gulpd"], check=True)
        shutil.copy(programs / "gulp-guard", folder)
        for name in NAMES:
            os.link(folder / "gulpd", folder / name)
        for name in ("gulpd", "gulp-guard"):
            (folder / name).chmod(0o755)
        if self.user:
            os.chown(folder, self.user, self.user)

    def start(self, name: str, *arguments: str, is_profiled: bool = True) -> subprocess.Popen[bytes]:
        profiler = ["valgrind", "--quiet", "--tool=callgrind", "--demangle=no", "--separate-recs=1", "--callgrind-out-file=profile.%p"]
        environment = {"PATH": "/usr/bin:/bin", "HOME": str(self.folder), "GULP_CREDENTIALS": str(self.folder / "data/credentials")}
        with open(self.folder / "log", "ab") as log:
            return subprocess.Popen(
                [*profiler * is_profiled, self.folder / name, *arguments], cwd=self.folder, env=environment, stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, user=self.user, group=self.user, extra_groups=[] if self.user else None,
            )  # fmt: skip

    def serve(self, *command: str) -> None:
        self.services[command] = self.start(*command)

    def run(self, *command: str) -> None:
        self.wait_until(lambda: self.start(*command).wait() == 0, " ".join(command))

    def wait_until(self, has_worked: Callable[[], bool], what: str) -> None:
        """valgrind makes a program so slow that it may run into its own time limits, so a service that ends is started again."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not has_worked():
            if time.monotonic() > deadline:
                raise Failure(f"{what} has not worked")
            for command, service in list(self.services.items()):
                if service.poll() is not None:
                    self.serve(*command)
            time.sleep(1)

    def stop(self) -> None:
        for service in reversed(self.services.values()):
            service.terminate()
            try:
                service.wait(PATIENCE_SECONDS)
            except subprocess.TimeoutExpired:
                service.kill()

    def functions(self) -> set[str]:
        """A profile names a function at its first mention, and numbers it afterwards."""
        return {name for profile in self.folder.glob("profile.*") for name in re.findall(r"(?m)^c?fn=\(\d+\) (\S+)$", profile.read_text())}


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        return [f"127.0.0.1:{stack.enter_context(socket.create_server(('127.0.0.1', 0))).getsockname()[1]}" for _ in range(count)]


def answers(gateway: str, *parts: str) -> bool:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{gateway}/v2/health", timeout=60) as answer:
            states = json.load(answer)["parts"]
            return all(states[part]["state"] == "ok" for part in parts)
    except OSError:
        return False


def work(machine: Machine) -> None:
    client, peer, gateway, analytics = free_addresses(4)
    store = f"--endpoints=https://{client}"
    machine.serve(
        "gulpd", "--name=m1", "--data-dir=data", "--found=1", "--agent", "--agent-listen-address=127.0.0.1:0", "--agent-lease-ttl=60s",
        *(f"--{flag}=https://{client}" for flag in ("listen-client-urls", "advertise-client-urls")),
        *(f"--{flag}=https://{peer}" for flag in ("listen-peer-urls", "initial-advertise-peer-urls")),
    )  # fmt: skip
    machine.wait_until(lambda: machine.start("gulpctl", store, "get", "key", is_profiled=False).wait() == 0, "the store")
    # One after the other, because a start is the most work.
    machine.run("gulpctl", store, "--dial-timeout=120s", "--command-timeout=120s", "put", "key", "value")
    machine.serve("megam-gateway", store, f"--listen={gateway}", "--database=gateway.db")
    machine.wait_until(lambda: answers(gateway, "store", "database"), "the gateway")
    machine.serve("megam-analytics", store, f"--listen={analytics}", "--data-dir=analytics")
    machine.wait_until(lambda: answers(gateway, "analytics"), "the analytics")
    machine.serve("megamd", store, "--name=m1", "--lease-ttl=60s")
    (machine.folder / "sample.json").write_text(json.dumps(SAMPLE))
    (machine.folder / "sample.json").chmod(0o644)
    machine.run("megam", "launch", "sample.json", store, "--timeout=120s")
    machine.run("megam", "list", store, "--timeout=120s")
    time.sleep(IDLE_SECONDS)


def main(build: Path) -> None:
    programs, order = build / "release", build / "optimised-toolchain/function-order"
    symbols = subprocess.check_output(["nm", "--defined-only", "--format=just-symbols", programs / "gulpd"], text=True).splitlines()
    heading = f"# {hashlib.sha256(' '.join(sorted(symbols)).encode()).hexdigest()}\n"
    if order.exists() and order.read_text().startswith(heading):
        return
    print("Finding the functions that the programs use most; this takes some minutes.", flush=True)
    with tempfile.TemporaryDirectory(prefix="gulp-order-") as folder:
        machine = Machine(programs, Path(folder))
        try:
            work(machine)
        except Failure as failure:
            log = (machine.folder / "log").read_text(errors="replace")[-4_000:]
            sys.exit(f"{log}\norder_functions: {failure}; repeat this on a quiet machine, with a TMPDIR in which every user can run programs")
        finally:
            machine.stop()
        used = machine.functions()
    # In the linker's own order, so that the functions of one module stay neighbours.
    by_address = subprocess.check_output(["nm", "--defined-only", "--numeric-sort", "--format=just-symbols", programs / "gulpd"], text=True)
    draft = order.with_suffix(".part")
    draft.write_text(heading + "".join(f"{name}\n" for name in dict.fromkeys(by_address.splitlines()) if name in used))
    draft.replace(order)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]))
