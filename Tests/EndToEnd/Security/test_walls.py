"""An organisation without a permission gets nothing of the node, of its tools or of a name's former owner: docs/security.md."""

import io
import json
import os
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_harness import busybox_layer
from live_folder import contents_in, paths_in
from secure_scene import Scene
from test_secure_components import running  # noqa: F401
from waiting import wait_until
from walls_scene import BACKUP, QUICK, Walls

pytestmark = [pytest.mark.long("walls"), pytest.mark.needs_root("the agents change users"), pytest.mark.gulpd_only("etcd has no secure clusters")]

MARKER = "marker-of-the-node"
CONTAINER = {"image": "localhost/busybox", "pull": "never"}
# Exchanges each entry with a link, and back. A rename cannot replace a folder, so there is a moment without it.
SWAP = """while :; do for root in "$MEGAM_FILES" "$MEGAM_VOLUME_DATA"; do cd "$root" || exit
    mkdir -p pages/inner; echo own >pages/inner/file; echo own >new; mv new app.conf; sleep 0.05
    ln -s OUTSIDE/inner/file new; mv new app.conf
    mv pages pages.own && ln -s OUTSIDE pages; ln -sf OUTSIDE/inner/file "$MEGAM_OUTPUTS"; sleep 0.05
    rm pages; mv pages.own pages; done; done 2>/dev/null"""


@pytest.fixture(scope="module")
def walls(running: Scene) -> Iterator[Walls]:  # noqa: F811
    yield Walls(running)


def state_of(folder: Path) -> list[tuple]:
    """Everything that a change or a read of these files would alter."""
    paths = [folder, folder / "inner", folder / "inner/file"]
    return [(each.st_uid, each.st_gid, each.st_mode, each.st_ctime_ns, each.st_atime_ns) for each in map(os.stat, paths)]


@pytest.mark.parametrize("kind", ["container", "process"])
def test_links_lead_the_agent_nowhere(walls: Walls, kind: str, tmp_path: Path) -> None:
    person, name, instance = walls.person(f"links-{kind}"), f"links-{kind}", f"links-{kind}.main.0"
    outside, files = walls.folder / f"outside-{kind}", tmp_path / "files"
    for folder, text in (outside / "inner", f"A={MARKER}\n"), (files / "pages/inner", "own\n"):
        folder.mkdir(parents=True)
        (folder / "file").write_text(text)
    (files / "app.conf").write_text("own\n")
    outside.chmod(0o700)
    for path in outside, outside / "inner", outside / "inner/file":
        os.utime(path, (0, 0))
    before = state_of(outside)
    look = "cat /etc/app.conf /var/www/file /srv/inner/file 2>/dev/null; echo changed 2>/dev/null >>/var/www/file; true"
    mounts = {"/etc/app.conf": {"file": "app.conf", "writable": True}, "/var/www": {"file": "pages/inner", "writable": True}, "/srv": "pages"}
    fields = {
        "command": ["sh", "-c", f"{look}; exec sleep 3000"], "files": str(files), "volumes": ["data"], "backup": BACKUP,
        "restart": {"when": "always", "backoff": "1ms"}, **({**CONTAINER, "mounts": mounts} if kind == "container" else {}),
    }  # fmt: skip
    person.launch(name, **fields)
    if kind == "container":
        assert person.shell(name, "cat /etc/app.conf /srv/inner/file", "run").split() == ["own", "own", "changed"]

    swap = person.argv("run", "-n", f"{name}.main", "--", "sh", "-c", SWAP.replace("OUTSIDE", str(outside)))
    swapping = walls.scene.processes.start(swap, f"swap-{kind}", env=person.environment)
    work = walls.agent() / f"runs/{instance}/work"
    wait_until((work / "pages").is_symlink, "the first link")
    seen = []
    for turn in range(6):
        (files / "pages/inner/new").write_text(f"{turn}")
        person("update", person.write({"name": name, "components": {"main": {**QUICK, **fields}}}), succeeds=None)
        seen += [person.shell(name, look, verb, succeeds=None) for verb in ("run", "run", "exec")]
        seen.append(person("backups", "run", instance, "--wait", succeeds=None))
        seen.append(person("volumes", "export", f"{instance}:data", tmp_path / f"{turn}.tar", succeeds=None))
    assert swapping.poll() is None
    swapping.terminate()
    swapping.wait()

    assert person("backups", "list", name, "-o", "json").count("Z") > 2 and list(tmp_path.glob("*.tar"))
    seen += [content.decode(errors="replace") for content in contents_in(tmp_path, "*.tar").values()]
    seen += [person(verb, name, succeeds=None) for verb in ("logs", "show", "why")]
    person("destroy", name, "--volumes", "--wait")
    wait_until(lambda: not work.exists(), "the instance's directory to go")
    assert not [text for text in seen if MARKER in text]
    assert state_of(outside) == before and (outside / "inner/file").read_text() == f"A={MARKER}\n"
    wait_until(lambda: not paths_in(walls.agent(), "pins/*"), "the pins to go")


def test_a_component_sees_nothing_of_its_tools(walls: Walls) -> None:
    person = walls.person("tools")
    person.launch("tools", volumes=["data"], backup={**BACKUP, "before": ["true"]})
    person.shell("tools", 'head -c 4000000 /dev/urandom >"$MEGAM_VOLUME_DATA/filler"')
    # An export that nobody downloads keeps its tar waiting.
    walls.scene.run("curl", "-fsS", "-H", f"Authorization: Bearer {person.token}", "--json", "{}", "http://127.0.0.1:9000/v2/volumes/tools.main.0:data/exports")
    user = person.shell("tools", "id -u")
    [pid] = wait_until(lambda: walls.scene.run("pgrep", "-u", user, "-x", "tar", check=False).split(), "tar to run as the component's user")
    assert person.shell("tools", f"for name in environ cmdline root/etc/passwd cwd/filler; do head -c 1 /proc/{pid}/$name 2>/dev/null; done; true") == ""
    # Its own view has no other instance, not by a way up either, and a link leads it nowhere.
    person.shell("tools", 'ln -s filler "$MEGAM_VOLUME_DATA/link"')
    inside = Path(f"/proc/{pid}/cwd")
    assert os.listdir(f"{inside}/../..") == ["tools.main.0.data"] and os.listdir(f"{inside}/../../../..") == ["volumes"]
    assert (inside / "filler").exists() and (inside / "link").is_symlink() and not (inside / "link").exists()


def test_an_image_brings_no_device_and_is_not_named_by_its_id(walls: Walls) -> None:
    layer = io.BytesIO(busybox_layer())
    with tarfile.open(fileobj=layer, mode="a") as archive:
        for name, kind in ("data", tarfile.DIRTYPE), ("data/file", tarfile.REGTYPE), ("data/zero", tarfile.CHRTYPE):
            entry = tarfile.TarInfo(name)
            entry.type, entry.mode, entry.devmajor, entry.devminor = kind, 0o777, 1, 5
            archive.addfile(entry)
    walls.scene.engine.call("POST", "/images/create?fromSrc=-&repo=localhost/device", layer.getvalue())
    person = walls.person("devices")
    person.launch("devices", image="localhost/device", pull="never", volumes={"data": {"path": "/data", "from-image": True}})
    assert person.shell("devices", "ls /data") == "file"

    image = json.loads(walls.scene.engine.call("GET", "/images/localhost/device/json"))["Id"]
    file = person.write({"name": "by-id", "components": {"main": {"image": image, "pull": "never", **QUICK}}})
    assert image.startswith("sha256:") and "image needs the permission container-engine" in person("launch", file, succeeds=False)


def test_a_hook_and_a_command_get_the_permissions_of_their_moment(walls: Walls) -> None:
    person, reach = walls.person("hooks"), f"busybox wget -Y off -qO- http://{walls.scene.metadata.address}/user-data"
    walls.admin("organisations", "grant", "hooks", "container-engine", "metadata")
    person.launch("hooks", **CONTAINER, volumes=["data"], backup={**BACKUP, "before": ["touch", "/volumes/data/ran"]})
    person.launch("reaching")
    person.launch("bridged", **CONTAINER, network="bridge")
    assert person.shell("hooks", "id -u") == "0" and person.shell("reaching", reach, "run") == "stand-in"

    walls.admin("organisations", "revoke", "hooks", "container-engine", "metadata")
    wait_until(lambda: "lacks the permission" in person.shell("hooks", "id -u", succeeds=None), "the revocation to arrive")
    assert "lacks the permission" in person("backups", "run", "hooks.main.0", "--wait", succeeds=False)
    assert not paths_in(walls.agent(), "volumes/*/hooks.main.0.data/data/ran")
    wait_until(lambda: "refused" in person.shell("reaching", reach, "run", succeeds=None), "the addresses to be closed")
    walls.admin("organisations", "grant", "hooks", "container-engine")
    wait_until(lambda: "refused" in person.shell("bridged", reach, "run", succeeds=None), "a command without the addresses")
    assert "lacks the permission metadata" in person.shell("bridged", reach, succeeds=False)


def test_the_next_owner_of_a_name_finds_nothing_of_the_first(walls: Walls) -> None:
    first, second, word = walls.person("first"), walls.person("second"), "left-by-the-first"
    script = f"""echo {word}; echo WORD={word} >"$MEGAM_OUTPUTS"; echo {word} | tee file >"$MEGAM_VOLUME_DATA/file"
        etcdctl put "$MEGAM_PREFIX"key {word}; curl -fsS --data-binary {word} "$MEGAM_QUEUES/{word}"
        report='import os, socket; socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"left_by_the_first 1", os.environ["MEGAM_METRICS"])'
        while python3 -c "$report"; do sleep 1; done"""
    route = {"ports": ["http"], "routes": [f"{word}.example"], "health": {"command": ["true"]}}
    components = {
        "main": {"command": ["sh", "-c", script], "volumes": ["data"], "backup": BACKUP, **route, **QUICK},
        word: {"command": ["sh", "-c", f"echo {word}; exit 1"], "restart": "never", "depends-on": ["main"], **QUICK},
    }
    first("secrets", "set", "shop", "word", text="the-password-of-the-first")
    first("launch", first.write({"name": "shop", "components": components}))
    wait_until(lambda: f"{word}.0" in first("why", "shop", succeeds=None), "a failure")
    wait_until(lambda: "left_by_the_first" in first.get("/v2/assemblies/shop/feedback"), "a metric")
    wait_until(lambda: word in first.get("/v2/search/logs?assembly=shop"), "a line in the analytics")
    assert word in first("queues", "shop") and word in first.shell("shop", 'curl -fsS "$MEGAM_EVENTS?from=1"')
    first("backups", "run", "shop.main.0", "--wait")
    first("destroy", "shop", "--volumes", "--wait")
    wait_until(lambda: "shop." not in walls.admin("volumes"), "the volumes to go")
    [snapshot] = paths_in(walls.agent("voter"), "backups/first/shop.main.0/snapshots/*")

    second.launch("shop", volumes=["data"], backup=BACKUP)
    second.shell("shop", 'touch "$MEGAM_VOLUME_DATA/own"')
    second("backups", "run", "shop.main.0", "--wait")
    assert len(json.loads(second.get("/v2/assemblies/shop/backups"))["items"][0]["backups"]) == 1 and snapshot.exists()
    inside = """env; ls -a . "$MEGAM_VOLUME_DATA" ..; cat file "$MEGAM_VOLUME_DATA/file"; curl -sS "$MEGAM_QUEUES"
        curl -sS "$MEGAM_EVENTS?from=1"; etcdctl get --prefix "$MEGAM_PREFIX"; timeout 3 etcdctl watch --prefix "$MEGAM_PREFIX" --rev 1; true"""
    seen = [second.shell("shop", inside)]
    assert '"events":[{' in seen[0]
    seen += [second.get(f"/v2/assemblies/shop{part}") for part in ("", "/events", "/timeline", "/history", "/why", "/logs", "/feedback", "/file")]
    paths = "events?from=1 requests queues secrets volumes routes audit top?since=1h search/logs?assembly=shop search/samples?assembly=shop"
    seen += [second.get(f"/v2/{path}") for path in paths.split()]
    assert not [text for text in seen if word in text.replace("_", "-")]


def test_a_repository_without_an_organisation_goes_to_the_one_with_its_password(walls: Walls) -> None:
    owner, stranger, shelf = walls.person("owner"), walls.person("stranger"), walls.agent("voter") / "backups"
    owner.launch("old", volumes=["data"], backup=BACKUP)
    owner.shell("old", 'echo kept >"$MEGAM_VOLUME_DATA/file"')
    owner("backups", "run", "old.main.0", "--wait")
    owner("destroy", "old", "--volumes", "--wait")
    # This is where release 0.3 has it.
    (shelf / "owner/old.main.0").rename(shelf / "old.main.0")
    files = paths_in(shelf / "old.main.0")

    wait_until(lambda: "old." not in walls.admin("volumes"), "the volumes to go")
    stranger.launch("old", volumes=["data"], backup=BACKUP)
    assert "wrong password" in stranger("backups", "run", "old.main.0", "--wait", succeeds=False)
    stranger("destroy", "old", "--volumes", "--wait")
    assert paths_in(shelf / "old.main.0") == files

    wait_until(lambda: "old." not in walls.admin("volumes"), "the volumes to go")
    owner.launch("old", volumes=["data"], backup=BACKUP)
    wait_until(lambda: json.loads(owner.get("/v2/assemblies/old/backups"))["items"][0]["backups"], "the old backup to be listed")
    owner("backups", "restore", "old.main.0", "--wait")
    assert owner.shell("old", 'cd "$MEGAM_VOLUME_DATA"; cat file; find . ! -gid "$(id -g)"') == "kept"
    owner("backups", "run", "old.main.0", "--wait")
    assert len(paths_in(shelf, "owner/old.main.0/snapshots/*")) == 2 and not (shelf / "old.main.0").exists()
