"""A large context travels in parts, of which a release reads, sends and stores only the changed ones: docs/reference/images.md."""

import hashlib
import os
import random
import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from cloud_scene import delete, put
from harness import Processes, Server
from launch_harness import Programs, tidy
from live_folder import contents_in, paths_in, stats_in
from test_built_images import Nodes, running_nodes
from test_remote_commands import Laptop
from waiting import holds_for, wait_until

pytestmark = [pytest.mark.long("builder"), pytest.mark.needs_root("it runs container engines"), pytest.mark.gulpd_only("etcd has no agent")]

FILE_BYTES = 4 << 20
FILES = 10
SERVICE = "{build: ., network_mode: host, command: /bin/sleep 900, stop_signal: SIGKILL, x-megam: {ready-after: 10ms}}"
# A shell's counters include those of the children that it has waited for.
COUNTING = ["sh", "-c", '"$@" && cat /proc/$$/io', "-"]


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Nodes]:
    """The nodes keep unused things for a second, and build with their engines."""
    flags = "--agent-keep", "1s", "--agent-builder-image", "none"
    with running_nodes(server, programs, module_processes, [flags] * 2, lease=6) as made:
        yield made


@pytest.fixture
def nodes(shared: Nodes) -> Iterator[Nodes]:
    with tidy(shared.site):
        yield shared


def make_project(nodes: Nodes, folder: Path, is_direct: bool) -> Laptop:
    """The image has only the sums of the files, so all large bundles are the context's."""
    megam = nodes.laptops(folder / "project")[is_direct]
    megam.environment["XDG_CACHE_HOME"] = str(folder / "cache")
    base = nodes.registry.push("base")
    steps = f"FROM {base} AS all\nCOPY . /app\nRUN cd /app; md5sum data/* edition >/sums\nFROM {base}\nCOPY --from=all /sums /\n"
    megam.write({"compose.yaml": f"services: {{web: {SERVICE}}}", "Dockerfile": steps, "edition": "1", "data/0": ""})
    for number in range(FILES):
        (megam.home / f"data/{number}").write_bytes(random.randbytes(FILE_BYTES))
    written = time.time()
    wait_until(lambda: time.time() > written + 3, "the files to be old enough for the cache")
    return megam


def check_image(nodes: Nodes, megam: Laptop) -> None:
    paths = [*paths_in(megam.home, "data/*"), megam.home / "edition"]
    sums = "".join(f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(megam.home)}\n" for path in paths)
    assert megam(f"run {nodes.site.name('app')} -- cat /sums").out == sums


def large_bundles(nodes: Nodes) -> set[Path]:
    shelf = stats_in(nodes.site.agents[0].data, "**/files/*/*")
    return {path for path, status in shelf.items() if status.st_size >= FILE_BYTES}


@pytest.mark.parametrize("is_direct", [True, False])
def test_a_release_reads_and_stores_only_the_changed_parts(nodes: Nodes, processes: Processes, is_direct: bool) -> None:
    megam, name = make_project(nodes, processes.directory, is_direct), nodes.site.name("app")
    megam.argv[:0] = COUNTING

    def files_read(line: str) -> int:
        """Counts in the sizes of a file. A packed one is read three times: itself, for the part's digest, and for each receiver."""
        return int(re.findall(r"rchar: (\d+)", megam(line).out)[0]) // FILE_BYTES

    others = large_bundles(nodes)
    assert files_read("launch . --wait") >= 3 * FILES
    first = large_bundles(nodes) - others
    assert len(first) == FILES

    megam.write({"edition": "2"})
    assert files_read("update . --wait") == 0 and large_bundles(nodes) - others == first

    # Both edits keep the file's size and time.
    path = megam.home / "data/3"
    status = path.stat()
    for _ in range(2):
        path.write_bytes(random.randbytes(FILE_BYTES))
        os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))
        assert 3 <= files_read("deploy") <= 4
    megam.argv = megam.argv[len(COUNTING) :]
    check_image(nodes, megam)
    assert len(large_bundles(nodes) - others) == FILES + 2

    # Another machine has no cache, and cuts the context alike.
    megam.environment["XDG_CACHE_HOME"] = "/dev/null"
    assert "nothing to change" in megam("update . --wait").out

    holds_for(lambda: first - large_bundles(nodes), 10, "the parts of kept revisions stay")
    megam(f"destroy {name} --wait")
    wait_until(lambda: large_bundles(nodes) <= others, "the parts to go with their revisions")


def test_a_lost_part_is_sent_again_although_the_cache_knows_it(nodes: Nodes, processes: Processes) -> None:
    megam = make_project(nodes, processes.directory, is_direct=True)
    others = large_bundles(nodes)
    megam("launch . --wait")
    lost = min(large_bundles(nodes) - others).name
    for agent in nodes.site.agents:
        for path in paths_in(agent.data, f"**/files/*/{lost}"):
            path.write_bytes(b"damaged")
    megam.write({"edition": "2"})
    megam("update . --wait")
    check_image(nodes, megam)


@pytest.mark.parametrize("is_direct", [True, False])
def test_a_context_travels_whole_while_an_older_node_may_hold_it(nodes: Nodes, processes: Processes, is_direct: bool) -> None:
    megam, site = make_project(nodes, processes.directory, is_direct), nodes.site
    record = site.keys()[f"/megam/nodes/{site.agents[0].name}"].value
    record["features"].remove("context-parts")
    put(site, "/megam/nodes/older", record | {"name": "older"})
    try:
        others = large_bundles(nodes)
        megam("launch . --wait")
    finally:
        delete(site, "/megam/nodes/older")
    assert len(large_bundles(nodes) - others) == 1
    check_image(nodes, megam)


@pytest.mark.open_cluster("the second node must be a holder too, and a secure site makes it a worker")
def test_parts_stay_while_their_list_is_out_of_reach(nodes: Nodes, processes: Processes) -> None:
    megam, (first, second) = make_project(nodes, processes.directory, is_direct=True), nodes.site.agents
    others = large_bundles(nodes)
    megam("launch . --wait")
    parts = large_bundles(nodes) - others
    second.kill()
    try:
        lists = [path for path, content in contents_in(first.data, "**/files/*/*").items() if content.startswith(b"gulp parts 1")]
        assert lists and len(parts) == FILES
        for path in lists:
            path.unlink()
        holds_for(lambda: parts - large_bundles(nodes), 15, "the parts stay")
    finally:
        second.start()
