"""A component's files: the forms that megam takes and refuses, and their way to separate hosts."""

import gzip
import hashlib
import io
import json
import os
import random
import re
import shutil
import subprocess
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, Server, free_ports
from hosts import Host
from launch_harness import Agent, Programs, Site, running_site
from live_folder import paths_in
from proxy_harness import metric
from test_hosts import Cluster
from waiting import holds_for, limited_to, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site:
        yield site


def write_app(folder: Path, word: str) -> None:
    folder.mkdir(exist_ok=True)
    (folder / "hello.sh").write_text(f"#!/bin/sh\necho {word} from $MEGAM_NODE\nexec sleep 1000\n")
    (folder / "hello.sh").chmod(0o755)


def zipped(entries: dict[str, str], links: tuple[str, ...] = (), system: int = 3) -> bytes:
    output = io.BytesIO()
    with zipfile.ZipFile(output, "w") as archive:
        for name, content in entries.items():
            info = zipfile.ZipInfo(name)
            mode = 0o120777 if name in links else 0o40755 if name[-1] == "/" else 0o100755 if ".sh" in name else 0o100600
            info.create_system, info.external_attr = system, mode << 16 if system else 0x20
            archive.writestr(info, content)
    return output.getvalue()


def header(name: str, **fields: object) -> bytes:
    info = tarfile.TarInfo(name)
    for field, value in fields.items():
        setattr(info, field, value)
    return info.tobuf()


@pytest.mark.long("features")
def test_every_form_of_a_tree_has_one_digest_and_arrives_whole(site: Site) -> None:
    here = site.processes.directory
    write_app(here / "app", "hello")
    script = """mkdir -p app/empty app/lib app/.git plain/lib plain/empty; printf x | tee app/lib/é plain/lib/é app/.git/HEAD
        ln app/lib/é app/same; ln -s ../hello.sh app/lib/link
        tar cf dot.tar -C app .; tar czf app.TGZ --mtime=2001-01-01 --owner=7 --format=pax app"""
    subprocess.run(["sh", "-ec", script], cwd=here, check=True)
    with tarfile.open(here / "app.tar.xz", "w:xz") as archive:
        archive.add(here / "app", "app-1.0")
    mac = {"same": "x", "lib/é": "x", "lib/link": "../hello.sh", "empty/": "", ".DS_Store": "?", "hello.sh": (here / "app/hello.sh").read_text()}
    (here / "mac.zip").write_bytes(zipped({f"app/{k}": v for k, v in mac.items()} | {"__MACOSX/app/._same": "?"}, ("app/lib/link",)))
    (here / "windows.zip").write_bytes(zipped({"lib\\E": "x", "empty\\": ""}, system=0).replace(b"lib\\E", b"lib\\\x82"))
    shutil.copy(here / "mac.zip", here / "app.jar")
    (here / "many").mkdir()
    for number in range(250):
        (here / f"many/{number}").touch()

    whole = "test -x lib/link -a -L lib/link -a -d empty -a -s lib/é -a ! -x same -a ! -e .git -a . -ef $MEGAM_FILES"
    checks = dict.fromkeys(["app", "dot.tar", "app.TGZ", "app.tar.xz", "mac.zip"], whole)
    checks |= {"plain": "true", "windows.zip": "true", "app.jar": "test -s app.jar", "app/hello.sh": "test -x hello.sh", "many/": "ls 249"}
    jobs = [site.shell(f"c{i}", check, files=path, restart="never", ready_after="1h") for i, (path, check) in enumerate(checks.items())]
    for command in ("check", "plan"):
        site.megam(command, site.write({"name": site.name("forms"), "components": jobs}))
    assert not paths_in(site.agents[0].data, "**/files/*/*")
    name = site.launch("forms", *jobs)
    digests = [each["files"]["digest"] for each in site.keys()[f"/megam/assemblies/{name}/spec"].value["components"]]
    assert [digests.index(digest) for digest in digests] == [0, 0, 0, 0, 0, 5, 5, 7, 8, 9]
    site.destroy_all()


@pytest.mark.long("features")
def test_wrong_files_are_refused_at_their_field(site: Site) -> None:
    here, end = site.processes.directory, bytes(1024)
    subprocess.run("mkdir big pipe link; truncate -s 1T big/a; mkfifo pipe/a; ln -s ../big link/a", shell=True, cwd=here, check=True)
    sound = header("a", size=512) + b"content!" * 64 + end
    for path, content, words in [
        ("missing", None, "No such file"),
        ("big", None, "limit of 512 MiB at a"),
        ("pipe", None, "pipe or device"),
        ("link", None, "may lead outside"),
        ("big.tar", header("a", size=1 << 32) + end, "limit of 512 MiB"),
        ("up.tar", header("a/../../b") + end, "leads outside"),
        ("up.zip", zipped({"..\\b": ""}), "leads outside"),
        ("wrapped.zip", zipped({"a/b": ".."}, ("a/b",)), "may lead outside"),
        ("through.zip", zipped({"a": ".", "a/b": ""}, ("a",)), "both a folder"),
        ("hard.tar", header("a", type=tarfile.LNKTYPE, linkname="b") + end, "hard link"),
        ("deep.zip", zipped({"a/" * 600: ""}), "too long"),
        ("cut.tar", sound[:700], "damaged"),
        ("cut.zip", zipped({"a": "content"})[:-30], "damaged"),
        ("flipped.zip", zipped({"a": "content"}).replace(b"content", b"kontent"), "damaged"),
        ("flipped.tgz", gzip.compress(sound, 0).replace(b"content", b"kontent", 1), "checksum"),
        ("page.zip", b"<html>Not found</html>", "no tar or zip"),
        ("empty.tar", b"", "no tar or zip"),
    ]:
        if content is not None:
            (here / path).write_bytes(content)
        file = site.write({"name": site.name("wrong"), "components": [site.shell("web", "true", files=path)]})
        assert re.search(rf"web\.files.*{words}", site.megam("launch", file, expect=2).err), path
    assert not site.keys(f"/megam/assemblies/{site.name('wrong')}/")


@pytest.mark.long("launches")
@pytest.mark.needs_root("it makes hosts out of network namespaces")
@pytest.mark.parametrize("hosts", [5], indirect=True)
def test_files_outlast_dead_and_damaged_holders(hosts: list[Host], programs: Programs) -> None:
    cluster, (desk, *nodes) = Cluster(hosts, programs), hosts
    url = f"http://{desk.address}:2379"
    desk.start("store", programs.gulpd, "--data-dir", "data", "--listen-client-urls", url, "--advertise-client-urls", url)
    desk.start("engine", programs.megamd, "--endpoints", url, "--node-grace", "1s")
    agents = {node: cluster.start_agent(node, "--agent-lease-ttl", "5s", "--agent-keep", "1s") for node in nodes}
    cluster.wait_nodes({node.name: node.address for node in nodes})

    def copies(digest: str) -> dict[Host, Path]:
        return {node: path for node in nodes for path in paths_in(node.directory, f"data/agent/files/*/{digest}")}

    def is_everywhere(digest: str) -> bool:
        return [hashlib.sha256(path.read_bytes()).hexdigest() for path in copies(digest).values()] == [digest] * len(nodes)

    def damage(path: Path) -> None:
        with path.open("r+b") as file:
            os.pwrite(file.fileno(), b"damage", 1_500_000)

    def update(word: str) -> str:
        """Sends another program, and returns its digest."""
        write_app(desk.directory / "app", word)
        cluster.megam(desk, "update", "greeter.yaml")
        return re.search(r"[0-9a-f]{64}", cluster.megam(desk, "show", "greeter", "-o", "json"))[0]

    def assert_greets(word: str) -> None:
        greeters = re.findall(rf"{word} from (\w+)", cluster.megam(desk, "logs", "greeter"))
        assert set(greeters) == {node.name for node in nodes}

    [example] = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/reference/files.md").read_text(), re.DOTALL)
    (desk.directory / "greeter.yaml").write_text(example)
    write_app(desk.directory / "app", "first")
    (desk.directory / "app/data").write_bytes(random.Random(1).randbytes(2_500_000))
    cluster.megam(desk, "launch", "greeter.yaml", "--wait")
    assert_greets("first")

    # The revisions of a stopped assembly run nowhere, so only their three holders have the files.
    cluster.megam(desk, "stop", "greeter", "--wait")
    second, third = update("second"), update("third")
    dead, damaged, _ = copies(second)
    damage(copies(second)[damaged])
    agents[dead].kill()
    nodes.remove(dead)
    wait_until(lambda: len(copies(second)) == 3 and is_everywhere(third), "three copies again")

    for path in copies(third).values():
        damage(path)
    cluster.megam(desk, "start", "greeter")
    reason = r"no node can give the files \w+ \(vm\d, vm\d: its copy is damaged.*megam update"
    wait_until(lambda: re.search(reason, cluster.megam(desk, "show", "greeter")), "the reason")
    assert update("third") == third and is_everywhere(third)
    wait_until(lambda: json.loads(cluster.megam(desk, "list", "-o", "json"))[0]["state"]["state"] == "running", "the start")
    assert_greets("third")

    cluster.megam(desk, "stop", "greeter", "--wait")
    cluster.megam(desk, "rollback", "greeter", "--to", "2")
    cluster.megam(desk, "start", "greeter", "--wait")
    assert_greets("second")
    assert is_everywhere(second)

    cluster.megam(desk, "destroy", "greeter")
    wait_until(lambda: not copies(second), "the unused files to go")


@pytest.mark.long("launches")
@pytest.mark.needs_root("the agent gives the files to another user")
def test_files_belong_to_the_user_and_no_foreign_store_has_them_dropped(server: Server, programs: Programs, processes: Processes) -> None:
    def keep_briefly(site: Site) -> None:
        site.agents[0].flags = ("--agent-keep", "1s")

    with running_site(server, programs, processes, keep_briefly, agents=1, engines=1) as site:
        write_app(processes.directory / "app", "hello")
        name = site.launch("own", site.shell("job", "test -O hello.sh", files="app", user="nobody", restart="never", ready_after="1h"))
        [copy] = paths_in(site.agents[0].data, "**/files/*/*")
        holds_for(lambda: not copy.exists(), 8, "a revision names the files")
        store, identity = site.store.members[0].kv, site.keys()["/megam/cluster"].value
        store.Put(rpc_pb2.PutRequest(key=b"/megam/cluster", value=json.dumps(identity | {"id": "other"}).encode()))
        for key in site.keys(f"/megam/assemblies/{name}/"):
            store.DeleteRange(rpc_pb2.DeleteRangeRequest(key=key.encode()))
        holds_for(lambda: not copy.exists(), 8, "the store is another cluster's")
        store.Put(rpc_pb2.PutRequest(key=b"/megam/cluster", value=json.dumps(identity).encode()))
        wait_until(lambda: not copy.exists(), "the unused files to go")


@pytest.mark.long("launches")
def test_holders_in_a_large_fleet_watch_only_each_other(server: Server, programs: Programs, processes: Processes) -> None:
    def admit_as_voters(site: Site) -> None:
        """Workers hold no copies."""
        for agent in site.agents:
            agent.is_worker = False

    with running_site(server, programs, processes, admit_as_voters, agents=5, engines=1, lease=5) as site:
        write_app(processes.directory / "app", "hello")
        site.megam("stop", site.launch("kept", site.shell("job", "exec ./hello.sh", files="app")), "--wait")
        site.engines[0].stop()
        store, keys, (port,) = site.store.members[0], site.keys(), free_ports(1)
        model = site.agents[0].name
        record = json.dumps(keys[f"/megam/nodes/{model}"].value)
        # These nodes are registered, but nothing listens on their port.
        record = re.sub(r"127\.0\.0\.1:\d+", f"127.0.0.1:{port}", record)
        for name in (f"mute{number}" for number in range(150)):
            store.kv.Put(rpc_pb2.PutRequest(key=f"/megam/nodes/{name}".encode(), value=record.replace(f'"{model}"', f'"{name}"').encode()))
            store.kv.Put(rpc_pb2.PutRequest(key=f"/megam/agents/{name}/alive".encode(), value=b"{}"))

        def calls(method: str) -> float:
            return sum(metric(member, f'grpc_server_started_total{{grpc_method="{method}"') for member in site.store.members)

        def is_quiet() -> bool:
            ranges, transactions = calls("Range"), calls("Txn")
            wait_until(lambda: calls("Txn") >= transactions + 8, "two rounds of each holder")
            return calls("Range") == ranges

        def holders() -> list[Agent]:
            return [agent for agent in site.agents if agent.is_running and paths_in(agent.data, "**/files/*/*")]

        wait_until(is_quiet, "the holders to stop reading all nodes")
        for agent in holders()[2:]:
            agent.kill()
        with limited_to(60, because="the next regular read of all nodes is 105 s away"):
            wait_until(lambda: len(holders()) == 3, "three copies again")
