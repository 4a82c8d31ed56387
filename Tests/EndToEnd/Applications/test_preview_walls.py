"""The walls of a preview and of its builds. The internet is a stand-in in the scene's own namespaces."""

import json
import signal
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_harness import LOGIN
from harness import Processes
from launch_harness import Programs
from network_fleet import inside
from preview_scene import REGISTRY, PreviewScene, running_preview_scene
from trial_scene import container
from waiting import wait_until

pytestmark = [pytest.mark.long("previews"), pytest.mark.gulpd_only("etcd has no secure clusters"), pytest.mark.needs_root("it makes hosts")]

SERVE = "mkdir -p /tmp/pages; echo live >/tmp/pages/index.html; exec httpd -f -p 8000 -h /tmp/pages"


@pytest.fixture(scope="module")
def running(programs: Programs, module_processes: Processes) -> Iterator[PreviewScene]:
    with running_preview_scene(programs, module_processes) as scene:
        yield scene


@pytest.fixture
def scene(running: PreviewScene) -> Iterator[PreviewScene]:
    yield running
    for copy in running.copies():
        running.ask_megam("preview", "remove", "1", "--name", copy.split("--")[0])
    running.await_removal()


@pytest.fixture(scope="module")
def places(running: PreviewScene) -> dict[str, str]:
    """The URLs of the internet, and of production on the voter and on a worker."""
    nodes = {"voter": running.first, "worker": running.near}
    fields = {"image": running.base_image, "ports": {"http": {"inside": 8000}}}
    running.launch("live", {name: container(SERVE, host.name, **fields) for name, host in nodes.items()})
    ports = {one["instance"]: one["report"]["ports"]["http"] for one in running.ask_megam("show", "live", "--json").json["instances"]}
    return {"internet": running.internet_url} | {name: f"http://{host.address}:{ports[f'live.{name}.0']}/" for name, host in nodes.items()}


def calls(places: dict[str, str]) -> str:
    """A script that prints the names of the places whose page it gets."""
    return "; ".join(f"if timeout 10 wget -Y off -qO /dev/null {url} 2>/dev/null; then echo {name}; fi" for name, url in places.items())


def project(scene: PreviewScene, step: str) -> Path:
    """A project whose build has the step `RUN STEP`. No build has had it before, so it runs."""
    dockerfile = f"FROM {scene.base_image}\nRUN echo {uuid.uuid4()} >/nonce\nRUN {step}\n"
    web = {"build": ".", "command": ["sleep", "9000"], "stop_signal": "SIGKILL"}
    return scene.write_folder({"compose.yaml": json.dumps({"services": {"web": web}}), "Dockerfile": dockerfile})


def deploy(scene: PreviewScene, name: str, folder: Path) -> str:
    """Returns production's component."""
    scene.ask_megam("deploy", folder, "--name", name)
    return f"{name}.web"


def preview(scene: PreviewScene, name: str, folder: Path) -> str:
    """Returns the preview's component."""
    scene.ask_megam("preview", "deploy", "1", folder, "--name", name)
    return f"{scene.wait_preview(name, '1')['copy']}.web"


def test_a_preview_gets_the_internet_only_when_allowed_and_never_production(scene: PreviewScene, places: dict[str, str]) -> None:
    folder = scene.write_folder(scene.compose("shop"))
    assert scene.shell(deploy(scene, "shop", folder), calls(places)).split() == list(places)
    assert scene.shell(preview(scene, "shop", folder), f"echo asked; {calls(places)}").split() == ["asked"]

    scene.ask_megam("preview", "set", "shop", "--internet")
    scene.await_removal()
    web = preview(scene, "shop", folder)
    assert scene.shell(web, calls(places)).split() == ["internet"]
    assert "242.255.255.255" not in scene.shell(web, "cat /etc/resolv.conf")

    scene.ask_megam("preview", "set", "shop", "--no-internet")
    scene.await_removal()
    assert scene.shell(preview(scene, "shop", folder), f"echo asked; {calls(places)}").split() == ["asked"]


def test_a_file_cannot_give_its_preview_the_internet(scene: PreviewScene) -> None:
    deploy(scene, "bold", scene.write_folder(scene.compose("bold")))
    folder = scene.write_folder(scene.compose("bold", environment={"MEGAM_PREVIEW_INTERNET": "1"}))
    answer = scene.ask_megam("preview", "deploy", "1", folder, "--name", "bold", expect=None)
    assert answer.code != 0 and "MEGAM_PREVIEW_INTERNET is set by the agent" in answer.text, answer.text
    assert scene.copies() == []
    # A deployment that has failed leaves its preview open.
    scene.ask_megam("preview", "remove", "1", "--name", "bold")


def test_the_nodes_reach_a_previews_port_and_a_stranger_does_not(scene: PreviewScene) -> None:
    folder = scene.write_folder(scene.compose("served"))
    deploy(scene, "served", folder)
    copy = preview(scene, "served", folder).removesuffix(".web")
    (instance,) = scene.ask_megam("show", copy, "--json").json["instances"]
    hosts = {host.name: host for host in (scene.first, *scene.nodes)}
    url = f"http://{hosts[instance['node']].address}:{min(instance['report']['ports'].values())}/"
    call = ("curl", "--noproxy", "*", "-sm", "10", url)
    for host in hosts.values():
        wait_until(lambda: "served" in inside(host, *call, check=False), f"the preview's page on {host.name}")  # noqa: B023
    assert inside(scene.outsider, *call, check=False) == ""


def test_a_previews_build_reaches_the_internet_and_not_production(scene: PreviewScene, places: dict[str, str]) -> None:
    assert scene.ask_megam("network", "--json").json["walls"] == "off"
    step = f"({calls(places)}) >/reached"
    assert scene.shell(deploy(scene, "caller", project(scene, step)), "cat /reached").split() == list(places)
    assert scene.shell(preview(scene, "caller", project(scene, step)), "cat /reached").split() == ["internet"]


def test_previews_and_production_do_not_see_each_others_cache_mounts(scene: PreviewScene) -> None:
    def leaving(note: str) -> Path:
        return project(scene, f"--mount=type=cache,target=/cache touch /cache/{note}; ls /cache >/seen")

    assert scene.shell(deploy(scene, "cached", leaving("live1")), "cat /seen").split() == ["live1"]
    assert scene.shell(preview(scene, "cached", leaving("preview1")), "cat /seen").split() == ["preview1"]
    assert scene.shell(deploy(scene, "cached", leaving("live2")), "cat /seen").split() == ["live1", "live2"]
    assert scene.shell(preview(scene, "cached", leaving("preview2")), "cat /seen").split() == ["preview1", "preview2"]
    deploy(scene, "neighbour", leaving("live3"))
    assert scene.shell(preview(scene, "neighbour", leaving("preview3")), "cat /seen").split() == ["preview3"]


def test_a_previews_builder_does_not_reach_the_cluster_without_its_tables(scene: PreviewScene, places: dict[str, str]) -> None:
    deploy(scene, "flushed", project(scene, "true"))
    preview(scene, "flushed", project(scene, "true"))
    engine = scene.engines[scene.first.name]
    labelled = [one for one in json.loads(engine.call("GET", "/containers/json")) if "io.megam.builder" in one["Labels"]]
    states = [json.loads(engine.call("GET", f"/containers/{one['Id']}/json")) for one in labelled]
    pid = next(state["State"]["Pid"] for state in states if '"06:67:70:' in json.dumps(state["NetworkSettings"]))

    def gets(place: str) -> bool:
        call = ["nsenter", f"--target={pid}", "--net", "curl", "--noproxy", "*", "-fsm", "5", places[place]]
        return subprocess.run(call, capture_output=True, timeout=60).returncode == 0

    assert gets("internet")
    agent = scene.agents[scene.first.name]
    agent.send_signal(signal.SIGSTOP)
    try:
        inside(scene.first, "sh", "-c", "nft list tables | grep gulp_builds | sed 's/^/delete /' | nft -f -")
        assert [gets(place) for place in ("voter", "worker", "internet")] == [False, False, True]
    finally:
        agent.send_signal(signal.SIGCONT)
    wait_until(lambda: "gulp_builds" in inside(scene.first, "nft", "list", "tables"), "the agent to restore the builder's tables")


def test_a_preview_gets_the_registry_logins_only_for_productions_images(scene: PreviewScene) -> None:
    image = scene.serve_private_image("team/payroll")
    user, _, password = LOGIN.partition(":")
    scene.ask_megam("registries", "add", REGISTRY, "--user", user, text=password + "\n")
    building = scene.write_folder(scene.compose("payroll", build=True) | {"Dockerfile": f"FROM {image}\nCOPY index.html /www/\n"})
    running = scene.write_folder(scene.compose("payroll", image=image, pull_policy="missing"))
    # The voter has the image from now on.
    deploy(scene, "payroll", building)
    deploy(scene, "curious", scene.write_folder(scene.compose("curious")))
    for folder in (building, running):
        answer = scene.ask_megam("preview", "deploy", "1", folder, "--name", "curious", expect=None)
        assert answer.code != 0 and "megam preview set curious --registry-logins" in answer.text, answer.text
    by_short_name = scene.write_folder(scene.compose("payroll", build=True) | {"Dockerfile": "FROM team/payroll\nCOPY index.html /www/\n"})
    answer = scene.ask_megam("preview", "deploy", "1", by_short_name, "--name", "curious", expect=None)
    assert answer.code != 0 and "team/payroll" in answer.text, answer.text
    scene.ask_megam("preview", "set", "curious", "--registry-logins")
    assert scene.shell(preview(scene, "curious", building), "cat /www/index.html") == "payroll"


def test_only_a_builder_outside_a_user_namespace_needs_the_permission(scene: PreviewScene) -> None:
    """The machine decides which of the two cases this is. PreviewIsolationTests has both."""
    step = "cat /proc/self/uid_map >/ids"
    ids = scene.shell(deploy(scene, "bare", project(scene, step)), "cat /ids").split()
    has_namespace = ids[1] == str(1 << 31)
    scene.ask_megam("organisations", "revoke", "default", "preview-builds")
    try:
        answer = scene.ask_megam("preview", "deploy", "1", project(scene, step), "--name", "bare", expect=None)
    finally:
        scene.ask_megam("organisations", "grant", "default", "preview-builds")
    assert (answer.code == 0) == has_namespace, answer.text
    assert ("megam organisations grant default preview-builds" in answer.text) != has_namespace
    assert scene.shell(preview(scene, "bare", project(scene, step)), "cat /ids").split() == ids
