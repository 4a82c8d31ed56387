"""An organisation with only `container-engine` builds and runs ordinary images, and nothing of it reaches a closed address."""

import json
import subprocess
from collections.abc import Iterator

import pytest
from cloud_drivers import installed
from container_harness import DOCKERD
from harness import Processes
from launch_harness import Programs
from metadata_scene import BASE, CLOSED, OPEN, REGISTRY, WAYS, build, running_scene, watch_stand_in, write
from secure_scene import SERVE, Component, Scene
from waiting import wait_until

pytestmark = [
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
    pytest.mark.skipif(bool(DOCKERD), reason="only podman builds behind the wall"),
]

# As the entry points of nginx and postgres do.
ORDINARY = {
    "image": "localhost/busybox",
    "pull": "never",
    "volumes": {"data": "/data"},
    "command": ["/bin/sh", "-c", f"chown app /data && su app -c 'umask 077; touch /data/table' || exit 1; {SERVE}"],
}

@pytest.fixture(scope="module")
def running(programs: Programs, module_processes: Processes) -> Iterator[Scene]:
    with running_scene(programs, module_processes) as scene:
        yield scene

@pytest.fixture
def scene(running: Scene) -> Scene:
    running.permit("container-engine")
    return running

def test_a_build_fetches_from_the_internet_and_its_image_runs_as_root(scene: Scene) -> None:
    folder = scene.processes.directory / "site"
    folder.mkdir()
    (folder / "Dockerfile").write_text(f"""{BASE}ADD http://{OPEN}/page /made/added
        RUN wget -qO /made/fetched http://mirror.test/page && grep CapBnd /proc/self/status >/made/capabilities""")
    service = {"build": ".", "command": [word.replace("$", "$$") for word in ORDINARY["command"]], "volumes": ["data:/data"]}
    (folder / "compose.yaml").write_text(json.dumps({"services": {"main": service}, "volumes": {"data": {}}}))
    scene.megam("launch", folder / "compose.yaml", "--wait")
    site = Component(scene, "site", "voter")
    assert site("cat /made/added /made/fetched; echo; stat -c %u /data/table; find /made /bin ! -group 0") == "publicpublic\n4711"
    net_raw = 1 << 13
    assert not int(site("cut -f2 /made/capabilities"), 16) & net_raw
    assert not list((scene.data("voter") / "agent/engine-sockets").iterdir())
    scene.megam("destroy", "site", "--volumes", "--wait")

@pytest.mark.parametrize("way", [pytest.param(way, marks=[] if way in ("run", "add") else pytest.mark.long("security")) for way in WAYS])
def test_a_build_reaches_a_closed_address_only_with_the_permission(scene: Scene, way: str) -> None:
    requests = watch_stand_in(scene)
    log = build(scene, WAYS[way])
    assert ("no stage or image found" if way == "copy-from" else "connection refused") in log.lower() and not requests(), log
    scene.permit("container-engine", "metadata")
    log = build(scene, WAYS[way])
    assert requests(), log

def test_without_a_builder_the_engine_builds_with_a_warning_and_no_stale_step(scene: Scene) -> None:
    path = write(scene, "mounting", build=".", network="bridge", command=["/bin/sleep", "900"], **{"stop-signal": "SIGKILL"})
    path.with_name("Dockerfile").write_text(f"{BASE}RUN --mount=type=bind,source=lock,target=/lock cat /lock >/made\n")
    for verb, content in ("launch", "old"), ("update", "new"):
        path.with_name("lock").write_text(content)
        assert "voter has built with its container engine" in scene.megam(verb, path, "--wait")
    assert scene.megam("exec", "mounting.main", "--", "cat", "/made") == "new"
    path.with_name("outside").symlink_to("/etc/passwd")
    assert "the link outside, which may lead out of the context, needs BuildKit" in scene.megam("update", path, check=False)
    scene.megam("destroy", "mounting", "--wait")

def test_a_dockerfile_for_the_nodes_preprocessor_is_refused(scene: Scene) -> None:
    path = write(scene, "macros", build={"context": ".", "dockerfile": "Dockerfile.in"})
    path.with_name("Dockerfile.in").write_text(BASE)
    assert "could read the node's files; rename it" in scene.megam("launch", path, check=False)

@pytest.mark.long("security")
def test_the_filter_works_while_its_files_cannot_be_written(scene: Scene) -> None:
    copy = scene.data("voter") / "agent/metadata.nft"
    script = copy.read_text()
    copy.unlink()
    copy.mkdir()
    try:
        assert "connection refused" in build(scene, WAYS["add"])
    finally:
        copy.rmdir()
        copy.write_text(script)

@pytest.mark.long("security")
def test_a_step_does_not_get_the_nodes_network_by_asking_for_it(scene: Scene) -> None:
    requests = watch_stand_in(scene)
    assert "has failed" in build(scene, f"{BASE}RUN --network=host wget -qO- http://{CLOSED}/page")
    # podman 4.3 refuses that flag. Its command line gives a step the same network as the flag of later releases does.
    folder = write(scene, "direct").parent
    (folder / "Dockerfile").write_text(f"{BASE}RUN wget -qO- http://{CLOSED}/page")
    podman = [
        "nsenter", f"--target={scene.engine.holder.pid}", "--mount", "env", f"CONTAINERS_CONF={scene.engine.folder}/containers.conf",
        "podman", "--storage-driver=vfs", "build", "--no-cache", "--network=host", folder,
    ]  # fmt: skip
    assert "unreachable" in scene.run(*podman, f"--runtime={scene.data('voter')}/agent/build-runtime", check=False) and not requests()
    assert "stand-in" in scene.run(*podman)

@pytest.mark.long("security")
def test_a_pull_behind_the_wall_has_the_engines_settings(scene: Scene) -> None:
    settings = scene.processes.directory / "registry.json"
    settings.write_text(json.dumps({"version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": REGISTRY}}))
    scene.processes.start(scene.as_root("docker-registry", "serve", settings), "registry")
    wait_until(lambda: scene.run("curl", "-s", f"http://{REGISTRY}/v2/", check=False), "the registry")
    image = f"{REGISTRY}/remote"
    built = scene.engine.build(image, "ORIGIN=registry")
    scene.engine.call("POST", f"/images/{image}/push")
    scene.engine.call("DELETE", f"/images/{built}?force=1")
    assert scene.launch("remote", on="voter", image=image)("echo $ORIGIN") == "registry"
    scene.megam("destroy", "remote", "--wait")

@pytest.mark.long("security")
def test_a_registry_cannot_lead_a_look_up_or_a_pull_to_a_closed_address(scene: Scene) -> None:
    requests = watch_stand_in(scene)
    assert f"{CLOSED} is closed" in scene.megam("launch", write(scene, "pulled", image=f"{OPEN}/moved"))
    wait_until(lambda: "connection refused" in scene.megam("why", "pulled", check=False), "the pull to fail")
    assert not requests()
    scene.permit("container-engine", "metadata")
    wait_until(requests, "the pull with the permission")
    scene.megam("destroy", "pulled", "--wait")

@pytest.mark.long("security")
def test_plan_launch_and_why_name_the_line_that_an_ordinary_image_needs(scene: Scene) -> None:
    path = write(scene, "plain", **ORDINARY)
    for verb in "plan", "launch":
        assert "add `network: bridge` to main" in scene.megam(verb, path)
    wait_until(lambda: "add `network: bridge`" in scene.megam("why", "plain", check=False), "the advice")
    assert "add `network" not in scene.megam("update", write(scene, "plain", network="bridge", **ORDINARY), "--wait")
    assert Component(scene, "plain", "voter")("stat -c %u /data/table") == "4711"
    scene.megam("destroy", "plain", "--volumes", "--wait")

def backup_to(scene: Scene, assembly: str, host: str) -> dict[str, object]:
    """Returns the field for a backup to S3, whose secrets are stored."""
    path = scene.processes.directory / "key"
    path.write_text("sesame-sesame")
    scene.megam("secrets", "set", assembly, "key", "--file", path)
    secrets = {field: {"secret": "key"} for field in ("password", "access-key", "secret-key")}
    return {"schedule": "0 0 29 2 *", "to": f"s3:http://{host}/bucket", **secrets}

@pytest.mark.long("security")
def test_commands_backups_and_restores_of_an_ordinary_image_work_behind_the_wall(scene: Scene) -> None:
    requests = watch_stand_in(scene)
    fetch = f"for at in {OPEN} {CLOSED}; do wget -qO- http://$at/page 2>/dev/null; done; id -u"
    scene.processes.start(scene.as_root(installed("moto") / "bin/python", "-m", "moto.server", "-H", "127.0.0.1", "-p", 9100), "moto")
    wait_until(lambda: scene.run("curl", "-s", "http://127.0.0.1:9100", check=False), "moto to listen", seconds=300)
    backup = backup_to(scene, "db", "127.0.0.1:9100") | {"before": ["sh", "-c", f"({fetch}) >/data/table"]}
    database = scene.launch("db", on="voter", network="bridge", backup=backup, **ORDINARY)
    for verb in "exec", "run":
        assert scene.megam(verb, "db", "-n", "--", "sh", "-c", fetch) == "public0"
    scene.megam("backups", "run", "db.main.0", "--wait")
    database("rm /data/table")
    scene.megam("backups", "restore", "db.main.0", "--wait")
    assert database("cat /data/table; stat -c %u:%g /data /data/table").split() == ["public0", "4711:0", "4711:4712"]
    assert not requests()
    scene.megam("destroy", "db", "--volumes", "--wait")

@pytest.mark.long("security")
def test_restic_reaches_a_closed_address_only_with_the_permission(scene: Scene) -> None:
    requests = watch_stand_in(scene)
    backup = backup_to(scene, "saved", CLOSED)
    scene.launch("saved", on="voter", network="bridge", backup=backup, **ORDINARY)
    wait_until(lambda: "connection refused" in scene.megam("backups", "list", "saved", check=False), "restic to fail", seconds=200)
    assert not requests()
    scene.permit("container-engine", "metadata")
    wait_until(requests, "the next attempt", seconds=200)
    scene.megam("destroy", "saved", "--volumes", "--wait")

@pytest.mark.long("security")
def test_a_node_whose_filter_has_failed_says_so_and_starts_nothing(scene: Scene) -> None:
    table = (scene.data("voter") / "agent/metadata.nft").read_text().splitlines()[0]
    # Nobody else can change a table while its owner lives.
    with subprocess.Popen(scene.as_root("nft", "-i"), stdin=subprocess.PIPE, text=True) as owner:
        print(f"delete {table}; add {table} {{ flags owner; }}", file=owner.stdin, flush=True)
        wait_until(lambda: "flags owner" in scene.run("nft", f"list {table}", check=False), "the empty table")
        assert "packet filter no longer closes" in build(scene, WAYS["add"])
        scene.megam("launch", write(scene, "held", command=["sleep", "1000"]))
        wait_until(lambda: "packet filter no longer closes" in scene.megam("why", "held", check=False), "the run to wait")
        wait_until(lambda: "can reach the cloud's metadata" in scene.megam("nodes"), "the node's warning")
    wait_until(lambda: Component(scene, "held", "voter").report.get("pid"), "the run to start")
    wait_until(lambda: "metadata" not in scene.megam("nodes"), "the warning to end")
    scene.megam("destroy", "held", "--wait")

@pytest.mark.long("security")
def test_a_node_that_cannot_build_the_wall_needs_the_permission(scene: Scene) -> None:
    def node_record() -> dict:
        return json.loads(scene.control("get", "/megam/nodes/voter", "--print-value-only"))

    def restart(engine: str) -> None:
        old = node_record()["agentAddress"]
        scene.machines["voter"].kill()
        scene.machines["voter"].wait(30)
        scene.engines["voter"] = engine
        scene.start_machine("voter")
        wait_until(lambda: node_record()["agentAddress"] != old, "the agent's new port")

    requests = watch_stand_in(scene)
    try:
        restart(scene.engine.TCP)
        refusal = build(scene, WAYS["add"])
        assert "is not podman, run by root on a unix socket" in refusal and "grant default metadata" in refusal and not requests()
        scene.permit("container-engine", "metadata")
        build(scene, WAYS["add"])
        assert requests()
    finally:
        restart(scene.engine.address)
