"""Components of a secure cluster, under agents that are root: their credentials, users, files and network.

All of it runs on a host of the test's own, so the packet filter never touches this machine. A second host stands in for a
cloud's metadata service.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator

import pytest
from container_harness import ContainerEngine, busybox_layer, require_containers
from harness import ROOT, Processes, clean_environment
from hosts import HostsImpossible, make_hosts
from launch_harness import Programs, agent_flags, freeze, thaw
from secure_scene import PLACES, Component, Scene
from waiting import wait_until

pytestmark = [pytest.mark.needs_root("the agents change users"), pytest.mark.gulpd_only("etcd has no secure clusters")]

ETCDCTL = "etcdctl --dial-timeout=20s --command-timeout=30s"


@pytest.fixture(scope="module")
def running(programs: Programs, module_processes: Processes) -> Iterator[Scene]:
    require_containers()
    try:
        host, metadata = hosts = make_hosts(module_processes, 2)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    engine = ContainerEngine(module_processes, host_pid=host.holder.pid)
    scene = Scene(programs, module_processes, host, metadata, engine)
    try:
        (metadata.directory / "user-data").write_text("stand-in")
        for port in "80", "53":
            enter = ["nsenter", f"--target={metadata.holder.pid}", "--net"]
            module_processes.start([*enter, "busybox", "httpd", "-f", "-p", port, "-h", metadata.directory], "metadata")
            url = f"http://{metadata.address}:{port}/user-data"
            wait_until(lambda url=url: scene.run("curl", "-s", url, check=False) == "stand-in", "the stand-in")
        engine.start().call("POST", "/images/create?fromSrc=-&repo=localhost/busybox", busybox_layer())
        scene.start()
        yield scene
    finally:
        for machine in scene.machines.values():
            machine.kill()
        engine.end()
        for each in hosts:
            each.end()
        shutil.rmtree(scene.open_folder)


@pytest.fixture
def scene(running: Scene) -> Iterator[Scene]:
    yield running
    running.permit()


@pytest.fixture(scope="module")
def notes(running: Scene) -> Component:
    return running.launch("notes", volumes=["data"], health={"command": ["sh", "-c", 'test -r "$ETCDCTL_KEY" && id -un']})


@pytest.fixture(scope="module")
def blog(running: Scene) -> Component:
    return running.launch("blog", on="voter")


def test_a_component_reaches_its_prefix_and_no_other(notes: Component, blog: Component) -> None:
    for own, other in (notes, blog), (blog, notes):
        assert own(f'{ETCDCTL} put "$MEGAM_PREFIX"a hi && {ETCDCTL} get "$MEGAM_PREFIX"a --print-value-only') == "OK\nhi"
        assert json.loads(own.curl(f"/app/{own.name}/a"))["kvs"][0]["value"] == "aGk="
        assert "permission denied" in own(f"{ETCDCTL} get /app/{other.name}/a")
        assert "permission denied" in own.curl("/megam/cluster")
        assert "position" in own('curl -sS -d job "$MEGAM_QUEUES/jobs"')


def test_a_process_has_a_user_of_its_own_and_sees_only_its_own_files(scene: Scene, notes: Component) -> None:
    neighbour = scene.launch("neighbour", volumes=["data"])
    volume = neighbour('chmod 755 "$MEGAM_VOLUME_DATA"; echo private | tee note >"$MEGAM_VOLUME_DATA/note"; echo $MEGAM_VOLUME_DATA')
    number = notes("id -u")
    assert notes("id") == f"uid={number}(gulp-notes) gid={number}(gulp-notes) groups={number}(gulp-notes)"
    assert len({number, neighbour("id -u"), "0"}) == 3
    assert notes("grep NoNewPrivs /proc/self/status").split() == ["NoNewPrivs:", "1"]

    gulpd, other = scene.machines["worker"].pid, neighbour.report["pid"]
    closed = [
        scene.data("worker") / "trust/machine.key", scene.data("voter") / "credentials/admin.pem", scene.engine.socket,
        f"{volume}/note", neighbour.folder / "work/note", neighbour.folder / "credentials/client.key",
        notes.folder / "identity", notes.folder / "state",
        f"/proc/{gulpd}/environ", f"/proc/{gulpd}/cmdline", f"/proc/{other}/environ", f"/proc/{other}/cmdline",
    ]  # fmt: skip
    assert all(map(os.path.exists, closed))
    assert notes(f'for path in {" ".join(map(str, closed))} "$ETCDCTL_KEY"; do test -r $path && basename $path; done') == "client.key"
    assert notes(f"cd {scene.data('worker')}; ls . agent agent/runs").split() == [
        ".:", "agent", "agent:", "runs", "volumes", "agent/runs:", "notes.main.0",
    ]  # fmt: skip
    assert "GULPD" not in notes("env") and "warning" not in scene.megam("nodes")


def test_a_persons_command_has_the_components_user_and_view(scene: Scene, notes: Component) -> None:
    script = f"id; grep NoNewPrivs /proc/self/status; ls {scene.data('worker')} /proc/{scene.machines['worker'].pid} 2>&1; true"
    for verb in "exec", "run":
        assert scene.megam(verb, "notes", "-n", "--", "sh", "-c", script) == notes(script)


def test_credentials_end_with_the_run_and_the_assignment(scene: Scene) -> None:
    brief = scene.launch("brief")
    copies = scene.processes.directory / "copies"
    subprocess.run(["cp", "-r", brief.folder / "credentials", copies], check=True)
    token = brief("echo $MEGAM_TOKEN")
    ask = ["curl", "-sS", "--cacert", copies / "ca.crt", "https://127.0.0.1:2379/v3/kv/range", "-d", '{"key": "L2FwcC9icmllZi9h"}']
    ways = [[*ask, "-H", f"Authorization: {token}"], [*ask, "--cert", copies / "client.crt", "--key", copies / "client.key"]]
    assert all("header" in scene.run(*way) for way in ways)

    scene.megam("stop", "brief", "--wait")
    assert not (brief.folder / "credentials").exists()
    scene.megam("destroy", "brief", "--wait")
    wait_until(lambda: not any("header" in scene.run(*way, check=False) for way in ways), "both to be refused")


def test_root_needs_a_permission_and_the_volume_follows_the_user(scene: Scene) -> None:
    scene.permit("root")
    database = scene.launch("database", volumes=["data"], user="root")
    outside = scene.open_folder / "outside"
    outside.write_text("root's")
    assert database(f"""cd "$MEGAM_VOLUME_DATA"; umask 077; mkdir own; echo one >own/table; chown -R nobody own
        ln -s {outside} soft; ln {outside} hard; id -u""") == "0"  # fmt: skip

    scene.permit()
    key = "/megam/agents/worker/assignments/database.main.0"
    wait_until(
        lambda: not json.loads(scene.control("get", key, "--unseal", "--print-value-only"))["permissions"], "the permission to end"
    )
    assert "lacks the permission root" in scene.megam("exec", "database", "-n", "--", "id", check=False)
    os.kill(database.report["pid"], signal.SIGKILL)
    assert wait_until(lambda: database.report.get("refusals"), "the agent's refusal")[0]["name"] == "root"
    assert "lacks the permission root" in scene.megam("run", "database", "-n", "--", "id", check=False)

    scene.launch("database", verb="update", volumes=["data"])
    assert database('cd "$MEGAM_VOLUME_DATA"; echo two >>own/table; cat own/table; id -un') == "one\ntwo\ngulp-database"
    assert outside.stat().st_uid == 0


def test_metadata_addresses_are_closed_unless_the_permission_opens_them(scene: Scene, notes: Component, blog: Component) -> None:
    assert not notes.reaches_metadata() and not blog.reaches_metadata()
    assert notes.reaches_metadata(port=53)
    scene.permit("metadata")
    assert scene.launch("cloudy").reaches_metadata() and not notes.reaches_metadata()


@pytest.mark.parametrize("network", [pytest.param("host", marks=pytest.mark.long("security")), "bridge"])
def test_a_container_runs_as_its_assemblys_user_unless_it_has_the_engines_powers(scene: Scene, network: str) -> None:
    fields = {"image": "localhost/busybox", "pull": "never", "network": network, "volumes": {"data": "/data"}}
    box = scene.launch(f"box-{network}", **fields)
    assert int(box("id -u")) > 0 and box("grep CapBnd /proc/self/status").split()[1] == "0" * 16
    assert box("umask 077; echo one >/data/table; cat $ETCDCTL_CERT") == (box.folder / "credentials/client.crt").read_text().strip()
    assert box("echo $ETCDCTL_ENDPOINTS") == f"https://{PLACES['worker'][0] if network == 'bridge' else '127.0.0.1'}:3379"
    assert box.reaches_metadata(port=53) and not box.reaches_metadata()
    powers = "id -u; grep -E 'Cap(Eff|Bnd)|NoNewPrivs' /proc/self/status"
    for verb in "exec", "run":
        assert scene.megam(verb, box.name, "-n", "--", "sh", "-c", powers) == box(powers)

    # The packet filter can tell root in a container from the node's own only on a bridge.
    scene.permit("container-engine")
    scene.launch(box.name, verb="update", env={"ROUND": "2"}, **fields)
    assert box("echo $ROUND") == "2" and not box.reaches_metadata()
    assert (box("id -u") == "0") == (network == "bridge")
    if network == "host":
        with pytest.raises(AssertionError, match="add `network: bridge` to main"):
            scene.launch(box.name, verb="update", user="app", **fields)

    scene.permit("container-engine", "metadata")
    scene.launch(box.name, verb="update", user="app", **fields)
    assert box("id -u; cat /data/table") == "4711\none" and box.reaches_metadata()
    assert scene.megam("run", box.name, "-n", "--", "id", "-u") == "4711"
    scene.megam("destroy", box.name, "--wait")


@pytest.mark.long("security")
def test_a_new_permission_does_not_take_a_shared_volume_from_a_running_sharer(scene: Scene) -> None:
    scene.permit()
    fields = {"image": "localhost/busybox", "pull": "never", "network": "bridge", "volumes": {"data": {"path": "/data", "shared": True}}}
    box = scene.launch("sharers", other=fields, **fields)
    own = box("umask 077; echo one >/data/table; id -u")
    scene.permit("container-engine")
    scene.launch(box.name, verb="update", other=fields | {"env": {"ROUND": "2"}}, **fields)
    assert box("echo two >>/data/table; cat /data/table; id -u") == f"one\ntwo\n{own}"
    scene.megam("stop", box.name, "--wait")
    scene.megam("start", box.name, "--wait")
    assert box("id -u; stat -c %u /data/table") == "0\n0"
    scene.megam("destroy", box.name, "--wait")


def test_a_run_restarts_with_its_credentials_while_the_store_is_away(scene: Scene, notes: Component) -> None:
    pid, before = notes.report["pid"], notes("id -u; cat $ETCDCTL_CERT")
    freeze(scene.machines["voter"].pid)
    try:
        os.kill(pid, signal.SIGKILL)
        assert notes("id -u; cat $ETCDCTL_CERT") == before
    finally:
        thaw(scene.machines["voter"].pid)


def test_credentials_follow_a_rotation_after_a_restart_of_gulpd(scene: Scene, notes: Component, blog: Component) -> None:
    before = [(each("echo $PPID"), (each.folder / "credentials/ca.crt").read_text()) for each in (notes, blog)]
    scene.machines["worker"].kill()
    scene.machines["worker"].wait(30)
    scene.start_machine("worker")
    scene.control("authority", "rotate")
    for each, (pid, authority) in zip((notes, blog), before, strict=True):
        wait_until(lambda each=each, old=authority: old not in (each.folder / "credentials/ca.crt").read_text(), "the new authority")
        wait_until(lambda each=each: each(f'{ETCDCTL} put "$MEGAM_PREFIX"b rotated').endswith("OK"), "a write")
        assert each("echo $PPID") == pid


@pytest.mark.long("security")
def test_the_samples_run_as_their_assemblies_users(scene: Scene) -> None:
    samples, admin = ROOT / "cluster/samples", scene.data("voter") / "credentials"
    scene.control("put", "/app/shop/password", "sesame")
    for path in "hello.yaml", "shop/shop.yaml", "tosca/service.yaml":
        scene.megam("launch", samples / path, "--wait")
    assert "Hello from" in scene.run("curl", "-sS", "http://127.0.0.1:8080/")
    assert any(" from site." in scene.run("curl", "-sS", f"http://{address}:8090/", check=False) for address, _ in PLACES.values())

    files = {"ETCDCTL_CACERT": "ca.crt", "ETCDCTL_CERT": "admin.pem", "ETCDCTL_KEY": "admin.pem"}
    environment = clean_environment(MEGAM_ENDPOINTS="127.0.0.1:2379", **{name: str(admin / file) for name, file in files.items()})
    with subprocess.Popen(scene.as_root(sys.executable, samples / "shop/client.py"), stdout=subprocess.PIPE, env=environment) as client:
        counts = client.stdout.readline()
        client.terminate()
    assert json.loads(counts) == {"Welcome": 10}
    # PostgreSQL frees its shared memory only if it is asked to stop.
    scene.megam("destroy", "shop", "--volumes", "--wait")
    scene.megam("destroy", "site", "--wait")
    assert not any("delete operation" in (scene.processes.directory / f"{name}.log").read_text() for name in PLACES)


def test_an_agent_that_is_not_root_says_what_it_cannot_isolate(scene: Scene) -> None:
    host, url = scene.host, scene.control("join-url", "worker")
    client, peer = "http://127.0.0.1:5379", "http://127.0.0.1:5380"
    host.start(
        "plain", scene.programs.gulpd, "--name", "plain", "--listen-client-urls", client, "--advertise-client-urls", client,
        "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, *agent_flags(scene.programs.guard, 120),
        env=clean_environment(GULPD_DISCOVERY=url),
    )  # fmt: skip
    wait_until(lambda: "on plain, components run as gulpd's own user" in scene.megam("nodes"), "the warning")
    assert (scene.processes.directory / "plain.log").read_text().count("cannot isolate its components") == 1
