"""PyPI's client libraries for etcd, every public method of each.

A script in clients/ uses a library and asserts what its calls return. It runs against a member of etcd 3.5.1 and, on the same
ports, against one of the server under test: what the library shows of the answers must be the same, and no public method may
be left out but those that the script names with the reason.
"""

import json
import subprocess

import pytest
from harness import ROOT, Cluster, clean_environment, free_ports

PYTHONS = {"etcd3": ".venv/bin/python"}  # the others do not go with the tests' own packages


def use(library, server, processes, ports):
    """Runs the library's script against a fresh member, and returns its output."""
    cluster = Cluster(server, processes, 1, ports=ports, directory=f"{library}-{server.kind}-{len(processes.running)}").start()
    python = ROOT / PYTHONS.get(library, ".venv/clients/bin/python")
    assert python.exists(), f"no {python}; run: bash cluster/install-deps.sh system"
    done = subprocess.run(
        [python, ROOT / f"Tests/EndToEnd/clients/use_{library}.py", cluster.members[0].endpoint],
        env=clean_environment(), capture_output=True, text=True, timeout=120,
    )  # fmt: skip
    cluster.kill_all()
    assert done.returncode == 0, f"{library} with {server.kind}:\n{done.stderr[-3000:]}"
    return json.loads(done.stdout)


@pytest.mark.parametrize("library", ["etcd3", "etcd3gw", "aetcd", "etcd_client"])
def test_a_client_library_is_answered_as_by_etcd(library, server, reference, processes):
    ports = free_ports(2)
    expected = use(library, reference, processes, ports)
    actual = use(library, server, processes, ports)
    assert expected["missing"] == [], "public methods that the script does not call"
    assert expected["stale"] == [], "methods that the script leaves out by name, and that it calls or that there are not"
    assert len(expected["answers"]) > 5
    differences = [pair for pair in zip(expected["answers"], actual["answers"], strict=True) if pair[0] != pair[1]]
    assert not differences, "\n".join(f"etcd: {a}\nhere: {b}" for a, b in differences)
