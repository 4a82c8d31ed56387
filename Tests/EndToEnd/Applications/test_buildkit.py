"""Builds by BuildKit on a secure cluster whose node has the builder's image as a file: docs/reference/images.md."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from builder_image import builder_archive
from container_harness import DOCKERD
from harness import Processes
from launch_harness import Programs
from live_folder import contents_in, stats_in
from metadata_scene import BASE, CLOSED, OPEN, WAYS, build, running_scene, watch_stand_in
from secure_scene import Scene
from waiting import wait_until

pytestmark = [pytest.mark.long("builder"), pytest.mark.needs_root("it runs a container engine"), pytest.mark.gulpd_only("etcd has no agent")]

SECRET = "open-sesame-42"
CACHE_BYTES = 128 << 20


@pytest.fixture(scope="module")
def running(programs: Programs, module_processes: Processes) -> Iterator[Scene]:
    flags = f"--agent-builder-image={builder_archive()}", "--agent-builder-memory=600MiB", f"--agent-builder-cache={CACHE_BYTES >> 20}MiB"
    with running_scene(programs, module_processes, *flags) as scene:
        yield scene


class Project:
    """A folder with a compose file, whose service `web` only sleeps."""

    def __init__(self, scene: Scene, folder: Path) -> None:
        self.scene, self.folder = scene, folder

    def write(self, files: dict[str, str], build: Any = ".", others: dict[str, Any] | None = None, **sections: Any) -> None:
        web = {"build": build, "command": ["/bin/sleep", "900"], "stop_signal": "SIGKILL", "x-megam": {"ready-after": "10ms"}}
        for name, text in {"compose.yaml": json.dumps({"services": {"web": web, **(others or {})}, **sections}), **files}.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def deploy(self, verb: str, check: bool = True) -> str:
        said = self.scene.megam(verb, self.folder, "--wait", check=check)
        assert "has built with its container engine" not in said and SECRET not in said, said
        return said

    def inside(self, script: str) -> str:
        return self.scene.megam("exec", "app.web", "--", "/bin/sh", "-c", script)


@pytest.fixture
def scene(running: Scene) -> Scene:
    running.permit("container-engine")
    return running


@pytest.fixture
def project(scene: Scene, tmp_path: Path) -> Iterator[Project]:
    yield Project(scene, tmp_path / "app")
    scene.megam("destroy", "app", "--wait", check=False)


def builders(scene: Scene) -> list[str]:
    return [each["Id"] for each in scene.engine.containers() if "io.megam.builder" in each["Labels"]]


def cache_of(scene: Scene) -> Path:
    """The folder that the only builder keeps its cache in."""
    (builder,) = builders(scene)
    pid = json.loads(scene.engine.call("GET", f"/containers/{builder}/json"))["State"]["Pid"]
    return Path(f"/proc/{pid}/root/var/lib/docker")


def kept_folders(scene: Scene) -> set[Path]:
    return set((cache_of(scene) / "contexts").iterdir())


def session_processes(scene: Scene) -> set[str]:
    """The ids of the builder's processes that talk to the agent."""
    processes = (cache_of(scene).parents[2] / "proc").glob("[0-9]*")
    return {each.name for each in processes if contents_in(each, "cmdline").get(each / "cmdline", b"").endswith(b"\0session\0")}


def check_copy(project: Project, folder: Path, service: str = "web") -> None:
    """Fails unless the service's /app has the entries, modes, targets and contents of a folder."""
    script = "find . -mindepth 1 -exec stat -c '%N %a %F' {} + | sort; find . -type f -exec md5sum {} + | sort"
    wanted = subprocess.run(["busybox", "sh", "-c", script], cwd=folder, capture_output=True, text=True, check=True).stdout.strip()
    assert project.scene.megam("exec", f"app.{service}", "--", "/bin/sh", "-c", f"cd /app; {script}") == wanted


def test_todays_syntax_builds_and_a_secret_stays_out_of_sight(project: Project) -> None:
    dockerfile = f"""# syntax=docker/dockerfile:1
FROM tools AS Earlier
FROM unreachable.invalid/unused AS unused
{BASE}WORKDIR /app
ARG NOTE
COPY --link --from=earlier /made tool
COPY --from=assets logo .
COPY --from=box /etc/passwd .
RUN --mount=type=bind,source=lock,target=lock --mount=type=secret,id=token <<END
cat lock >mounted; echo "$NOTE" >note; wc -c </run/secrets/token >length; cat /run/secrets/token; chown 1000670000 note
cat /proc/self/uid_map >ids; grep CapBnd /proc/self/status | cut -f2 >capabilities
END
ADD http://{OPEN}/page added
HEALTHCHECK --start-period=9s --start-interval=1s CMD ls
"""
    recipe = {
        "context": "web", "dockerfile": "../Dockerfile", "args": {"NOTE": "$$5 for a caf\u00e9"}, "secrets": [{"source": "key", "target": "token"}],
        "additional_contexts": {"assets": "assets", "tools": "service:tools", "box:latest": "docker-image://localhost/busybox"},
    }  # fmt: skip
    tools = {"build": {"context": "assets", "dockerfile_inline": f"{BASE}RUN echo first >/made"}, "scale": 0}
    files = {"Dockerfile": dockerfile, "web/lock": "locked\n", "assets/logo": "logo\n", "key": SECRET}
    project.write(files, recipe, {"tools": tools}, secrets={"key": {"file": "key"}})
    project.deploy("launch")
    assert project.inside("cat tool logo mounted note length added").split("\n") == ["first", "logo", "locked", "$5 for a caf\u00e9", "14", "public"]
    assert project.inside(f"grep -rls {SECRET} /app /run || true") == "" and SECRET not in project.scene.megam("history", "app")
    assert SECRET not in project.scene.control("get", "--prefix", "/megam/agents/voter/assignments/", "--unseal")
    net_raw, mknod, sys_admin = 1 << 13, 1 << 27, 1 << 21
    assert not int(project.inside("cat capabilities"), 16) & (net_raw | mknod | sys_admin)
    assert DOCKERD or int(project.inside("cat ids").split()[1]) == 1 << 31

    tools["build"] = {"context": "assets", "dockerfile_inline": f"{BASE}RUN echo second >/made"}
    project.write(files, recipe, {"tools": tools}, secrets={"key": {"file": "key"}})
    project.deploy("update")
    assert project.inside("cat tool") == "second"


def test_a_context_arrives_as_docker_sends_it_and_a_release_moves_only_its_change(project: Project) -> None:
    dockerfile = f"{BASE}RUN head -c 5000000 /dev/urandom >/large\nRUN --mount=source=page,target=/page cat /page >/mounted\nCOPY . /app\n"
    files = {"Dockerfile": dockerfile, ".dockerignore": "*\n!page\n!key\n!store\n!.git\n!**/*.go\n", "sub/main.go": "", "key": "", ".git/HEAD": ""}
    project.write(files | {"page": "one"})
    (project.folder / "key").chmod(0o600)
    (project.folder / "store").symlink_to("/srv/store")
    assert "the folder holds .git" in project.deploy("launch")
    assert project.inside("cd /app; find . ! -type d | sort; stat -c %a key; readlink store").split() == [
        "./.git/HEAD", "./key", "./page", "./store", "./sub/main.go", "600", "/srv/store"
    ]  # fmt: skip
    first = project.inside("stat -c %Y /app/page /app/key; md5sum /large").split()

    os.utime(project.folder / "page")
    assert "nothing to change" in project.deploy("update")

    # Without its large layer, the builder can give only a release that does not ask for it.
    blobs = cache_of(project.scene) / "containerd/daemon/io.containerd.content.v1.content/blobs/sha256"
    (large,) = [path for path, status in stats_in(blobs).items() if 5_000_000 < status.st_size < 5_100_000]
    with large.open("r+b") as layer:
        layer.write(b"damaged")
    project.write(files | {"page": "two"})
    project.deploy("update")
    second = project.inside("stat -c %Y /app/page /app/key; md5sum /large").split()
    assert project.inside("cat /mounted") == "two" and int(second[0]) > int(first[0]) and second[1:] == first[1:]


def test_a_kept_folder_is_patched_into_exactly_the_new_context(project: Project, tmp_path: Path) -> None:
    web, scene = project.folder / "web", project.scene
    others = {f"web/still/{number}": str(number) for number in range(30)}
    files = {f"web/{name}": "one" for name in ("same-size", "mode", "to-folder", "gone/a/b", "to-link/inner", "shut/inner", "-r\nf")}
    project.write(others | files | {"web/Dockerfile": f"{BASE}COPY . /app\nRUN echo one >/made\n"}, "web")
    (web / "link").symlink_to("same-size")
    (web / "outward").symlink_to("/etc")
    (web / "shut").chmod(0o2555)
    shutil.copytree(web, tmp_path / "first", symlinks=True)
    project.deploy("launch")
    (kept,) = [folder for folder in kept_folders(scene) if (folder / "same-size").exists()]
    before = (kept / "still/0").stat().st_ctime_ns, session_processes(scene)

    changes = """touch -r same-size ../time; printf two >same-size; touch -r ../time same-size; sed -i s/one/two/ Dockerfile
        chmod 700 mode; chmod 755 shut; chmod g-s shut; echo >shut/new; rm -r ./-r* gone to-folder to-link outward; ln -sf mode link
        mkdir to-folder outward empty; echo >to-folder/inner; echo >outward/planted; ln -s still to-link"""
    subprocess.run(["sh", "-ec", changes], cwd=web, check=True)
    project.deploy("update")
    check_copy(project, web)
    assert project.inside("cat /made") == "two" and not (cache_of(scene).parents[2] / "etc/planted").exists()

    shutil.rmtree(web)
    shutil.copytree(tmp_path / "first", web, symlinks=True)
    project.deploy("update")
    check_copy(project, web)
    assert ((kept / "still/0").stat().st_ctime_ns, session_processes(scene)) == before and len(before[1]) == 1


def test_a_large_context_is_read_again_only_after_a_restart_of_the_agent_or_an_interruption(project: Project) -> None:
    web, scene = project.folder / "web", project.scene
    steps = f"{BASE}RUN --mount=target=/context md5sum /context/data/* >/sums; . /context/step\nCOPY step /\n"
    project.write({"web/Dockerfile": steps, "web/step": "true"} | {f"web/data/{number}": f"{number}" * 3_000_000 for number in range(7)}, "web")
    project.deploy("launch")

    def sent_to_buildkit(step: str) -> str:
        """Returns the unit of the bytes that BuildKit has asked for. Only a failure always comes with its log."""
        (web / "step").write_text(f"{step}; false")
        return re.findall(r"transferring context: [\d.]+(\w+)", project.deploy("update", check=False))[-1]

    def check_release(edition: str) -> None:
        (web / "data/3").write_text(edition * 3_000_000)
        (web / "step").write_text("true")
        project.deploy("update")
        sums = subprocess.run("md5sum *", shell=True, cwd=web / "data", capture_output=True, text=True, check=True).stdout
        assert project.inside("cat /sums").replace("/context/data/", "") == sums.strip()

    assert [sent_to_buildkit(": 1"), sent_to_buildkit(": 2")] == ["B", "B"]
    scene.engine.call("POST", f"/containers/{builders(scene)[0]}/kill?signal=TERM")
    wait_until(lambda: not builders(scene), "the builder to end")
    assert sent_to_buildkit(": 3") == "B"
    check_release("a")

    (web / "step").write_text("echo waiting; sleep 600")
    argv = scene.as_root(scene.programs.megam, "--endpoints=https://127.0.0.1:2379", "update", project.folder)
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=scene.environment) as update:
        assert update.stdout and any(line.endswith(" waiting\n") for line in update.stdout)
        # The waiting build has the kept folder, so this one needs its own.
        check_release("b")
        scene.engine.remove(*builders(scene))
        assert "the builder has ended meanwhile" in update.stdout.read()
    check_release("c")

    scene.machines["voter"].terminate()
    scene.machines["voter"].wait()
    scene.start_machine("voter")
    wait_until(lambda: scene.megam("nodes", check=False).count(" up ") == 2, "both nodes")
    assert sent_to_buildkit(": 4") == "MB"
    check_release("d")


def test_a_build_that_exhausts_memory_fails_alone_and_says_so(project: Project) -> None:
    project.write({"Dockerfile": BASE})
    project.deploy("launch")
    before = builders(project.scene), project.inside("hostname")
    project.write({"Dockerfile": f"{BASE}RUN head -c 2000000000 /dev/zero | tail -c 2000000000 >/dev/null\n"})
    assert "it ran out of memory" in project.deploy("update", check=False)
    project.write({"Dockerfile": f"{BASE}RUN exit 137\n"})
    said = project.deploy("update", check=False)
    assert "exit code: 137" in said and "out of memory" not in said
    assert "load build definition from Dockerfile" in said
    assert (builders(project.scene), project.inside("hostname")) == before


def test_a_dockerfiles_own_ignore_file_replaces_the_usual_one(project: Project) -> None:
    ignoring = {".dockerignore": "first\n", "Dockerfile.dockerignore": "second\n"}
    project.write({"Dockerfile": f"{BASE}COPY . /app\n", "first": "1", "second": "2"} | ignoring)
    project.deploy("launch")
    assert {"first", "second"} & set(project.inside("ls /app").split()) == {"first"}


def test_a_cache_beyond_its_limit_is_trimmed_and_the_next_build_works(project: Project) -> None:
    project.write({"Dockerfile": f"{BASE}RUN head -c 70000000 /dev/urandom >/large\n"})
    project.deploy("launch")
    cache = cache_of(project.scene)

    def large_bytes() -> int:
        """Leaves busybox out, which would count once for each of its links."""
        return sum(status.st_size for status in stats_in(cache).values() if status.st_size >= 70_000_000)

    assert large_bytes() > CACHE_BYTES
    wait_until(lambda: large_bytes() <= CACHE_BYTES, "the cache to be trimmed")
    project.write({"Dockerfile": f"{BASE}RUN echo again >/small\n"})
    project.deploy("update")
    assert project.inside("cat /small") == "again"


def test_a_killed_builder_fails_its_build_and_the_next_one_gets_another(project: Project) -> None:
    project.write({"Dockerfile": f"{BASE}RUN echo waiting; sleep 600\n"})
    scene = project.scene
    argv = scene.as_root(scene.programs.megam, "--endpoints=https://127.0.0.1:2379", "launch", project.folder)
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=scene.environment) as launch:
        assert launch.stdout and any(line.endswith(" waiting\n") for line in launch.stdout)
        scene.engine.remove(*builders(scene))
        assert "the builder has ended meanwhile" in launch.stdout.read()
    wait_until(lambda: not builders(scene), "the builder to be gone")
    project.write({"Dockerfile": f"{BASE}RUN touch /built\n"})
    project.deploy("launch")


@pytest.mark.parametrize("way", ["run", "add", "redirect", "git", "from", "host"])
def test_nothing_of_a_build_reaches_a_closed_address(scene: Scene, way: str) -> None:
    requests = watch_stand_in(scene)
    step = f"{BASE}RUN --network=host wget -qO- http://{CLOSED}/page" if way == "host" else WAYS[way]
    log = build(scene, step, last="RUN false")
    assert any(refusal in log.lower() for refusal in ("connection refused", "couldn't connect", "could not connect")) and not requests(), log


def test_with_the_permission_metadata_the_steps_have_the_nodes_network(scene: Scene) -> None:
    requests = watch_stand_in(scene)
    scene.permit("container-engine", "metadata")
    log = build(scene, f"{WAYS['run']}\nRUN wget -qO- http://127.0.0.53/page", last="RUN false")
    assert requests() and (DOCKERD or " stub" in log), log
