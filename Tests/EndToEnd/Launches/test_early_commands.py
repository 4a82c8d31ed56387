"""Launch automation gives its commands as soon as a port is open, when a new cluster has not finished its start."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from discovery_harness import run
from harness import Cluster, Processes, Server, built
from secure_cluster import SecureCluster
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd serves nobody before it is ready")

STATE = "/gulp/trust/public/state"
# The time for a command to get its first answer. A slower command passes without having waited.
HEAD_START_SECONDS = 2


def test_a_discovery_url_waits_for_the_first_leader(make_cluster: Callable[..., Cluster], gulpctl: str) -> None:
    first, second = make_cluster(2).members
    command = [gulpctl, f"--endpoints={first.start().endpoint}", "--dial-timeout=60s", "--command-timeout=60s"]
    run(*command, "endpoint", "status")
    with ThreadPoolExecutor() as pool:
        url = pool.submit(run, *command, "discovery", "new")
        # On a busy machine a short timeout may end a call before its answer, so the command is repeated.
        hasty = [*command, f"--command-timeout={HEAD_START_SECONDS}s", "discovery", "new"]
        wait_until(lambda: "other founders" in run(*hasty, expect=1), "the reason")
        second.start()
        assert url.result().startswith((first.client_url, second.client_url))


def test_commands_wait_for_the_authority(server: Server, processes: Processes) -> None:
    assembly = processes.directory / "early.yaml"
    assembly.write_text("name: early\ncomponents:\n  web: {command: sleep 600}\n")
    with closing(SecureCluster(server, processes).start()) as cluster, ThreadPoolExecutor() as pool:
        # The store is without this record until the first founder has written it.
        state = cluster.control("get", STATE, "--print-value-only")
        assert cluster.control("del", STATE) == "1"
        wait_until(lambda: "not ready yet" in cluster.attempt("--command-timeout=3s", "join-url", "worker").stderr, "the reason")

        url = pool.submit(cluster.attempt, "join-url", "worker")
        launch = pool.submit(run, built("megam"), f"--endpoints={cluster.endpoints}", *cluster.admin.flags, "launch", assembly)
        time.sleep(HEAD_START_SECONDS)
        cluster.control("put", STATE, state)
        assert "early" in launch.result()
        assert url.result().stdout.strip() == cluster.join_url("worker")
