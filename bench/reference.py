"""The etcd that the benchmarks compare gulpd with."""

import os
import re
import subprocess
from pathlib import Path

from harness import ROOT, Server, current_etcd


def reference() -> Server:
    """The etcd that $BENCH_BASELINE names, or else the newest that `cluster/install-deps.sh bench` has installed."""
    if named := os.environ.get("BENCH_BASELINE"):
        return Server(os.path.abspath(named), "etcd")
    newest = ROOT / ".build-etcd/usr/bin/etcd"
    return Server(str(newest), "etcd") if newest.exists() else current_etcd()


def name_and_version(etcd: Server) -> str:
    """The reference as it names itself, such as `etcd 3.5.16`."""
    text = subprocess.run([etcd.binary, "--version"], capture_output=True, text=True, check=False).stdout
    found = re.search(r"^etcd Version: (\S+)", text, re.MULTILINE)
    return f"etcd {found[1] if found else 'of unknown version'}"


def cpus() -> str:
    """The number and the model of this machine's CPUs."""
    found = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return f"{os.cpu_count()} CPUs ({found[1] if found else 'unknown model'})"
