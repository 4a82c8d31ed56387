"""Layers, the collection of images, the limit of revisions and a build's log: docs/reference/images.md."""

import contextlib
import json
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import pytest
from container_harness import ContainerEngine, Registry, require_containers
from harness import Processes, Server
from launch_harness import Programs, Site, running_site, tidy
from live_folder import size_of
from platform_harness import Platform
from test_remote_commands import Laptop
from waiting import Complaint, holds_for, wait_until

RUNNING = """
    network_mode: host
    entrypoint: [/bin/sleep, "1000"]
    stop_signal: SIGKILL
    restart: always
    deploy: {replicas: 2}
    x-megam: {ready-after: 10ms, update: {stable-for: 0s}}
"""


def image_ids(engine: ContainerEngine) -> set[str]:
    # podman refuses to list while it deletes an image.
    for _ in range(20):
        if isinstance(found := json.loads(engine.call("GET", "/images/json?all=1", check=False)), list):
            return {image["Id"] for image in found}
    raise AssertionError(f"the engine lists no images: {found}")


@dataclass
class Nodes:
    """A voter and a worker with an engine each."""

    site: Site
    engines: list[ContainerEngine]
    platform: Platform
    registry: Registry

    def laptops(self, home: Path) -> tuple[Laptop, Laptop]:
        name = {"COMPOSE_PROJECT_NAME": self.site.name("app")}
        remote = Laptop(home, MEGAM_GATEWAY=self.platform.url, MEGAM_KEY=self.platform.admin.token, **name)
        return remote, Laptop(home, MEGAM_ENDPOINTS=self.site.store.endpoints, **name)

    def images(self) -> list[set[str]]:
        return [image_ids(engine) for engine in self.engines]

    def shelf_bytes(self) -> list[int]:
        return [size_of(agent.data, "**/files/*/*") for agent in self.site.agents]


@contextlib.contextmanager
def running_nodes(server: Server, programs: Programs, processes: Processes, flags: Sequence[Sequence[str]], lease: int) -> Iterator[Nodes]:
    """`flags` has the further flags of each of the two agents. The test's registry also stands in for the usual one."""
    require_containers()
    registry = Registry(processes)
    with contextlib.ExitStack() as stack:
        engines = []
        for name in "first", "second":
            (processes.directory / name).mkdir()
            own = Processes(processes.directory / name)
            stack.callback(own.end_all)
            engines.append(ContainerEngine(own, [registry.public, registry.private], hub=registry.public).start())

        def prepare(site: Site) -> None:
            for agent, engine, more in zip(site.agents, engines, flags, strict=True):
                agent.flags = ("--agent-container-engine", engine.address, *more)

        site = stack.enter_context(running_site(server, programs, processes, prepare, agents=2, engines=1, lease=lease))
        for engine in engines:
            stack.callback(engine.end)
        yield Nodes(site, engines, stack.enter_context(Platform(site)), registry)


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Nodes]:
    """The nodes keep unused things for a second, and build with their engines."""
    with running_nodes(server, programs, module_processes, [("--agent-keep", "1s", "--agent-builder-image", "none")] * 2, lease=30) as made:
        yield made


@pytest.fixture
def nodes(shared: Nodes) -> Iterator[Nodes]:
    with tidy(shared.site):
        yield shared


def revisions(megam: Laptop, name: str) -> list[int]:
    return sorted(entry["revision"] for entry in megam(f"history {name} -o json").json)


@pytest.mark.long("features")
def test_only_a_limit_deletes_revisions_and_the_others_keep_their_file(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site:
        megam = Laptop(processes.directory, MEGAM_ENDPOINTS=site.store.endpoints)
        web = "{command: sleep 1000, env: {WORD: '${word}'}, ready-after: 10ms, update: {stable-for: 0s}}"
        file = f"# A comment.\nname: shop\ninputs: {{word: a, limit: 100}}\nkeep-revisions: ${{limit}}\ncomponents: {{web: {web}}}\n"
        megam.write({"shop.yaml": file})
        assert "keep-revisions: must be at least 2" in megam("launch shop.yaml --input limit=1", expect=2).err
        megam("launch shop.yaml --wait")
        for word in "bc":
            megam(f"update shop --input word={word} --wait")
        assert revisions(megam, "shop") == [1, 2, 3]

        assert "keep-revisions" in megam("update shop --input limit=2 --wait").out
        assert revisions(megam, "shop") == [3, 4]
        assert "has no revision 1" in megam("rollback shop --to 1", expect=1).err
        megam("update shop --input word=d --input limit=3 --wait")
        # The limit of 2 comes back with revision 4, but a rollback deletes nothing.
        megam("rollback shop --wait")
        assert revisions(megam, "shop") == [3, 4, 5, 6]
        megam("update shop --input word=e --wait")
        assert revisions(megam, "shop") == [6, 7]
        assert megam("show shop --file").out == file


@pytest.mark.long("applications")
@pytest.mark.needs_root("it runs container engines")
def test_releases_share_their_layers_and_images_go_with_their_revisions(nodes: Nodes, processes: Processes) -> None:
    megam, name = nodes.laptops(processes.directory)[1], nodes.site.name("app")
    nodes.engines[0].build("localhost/owners", "A=b")
    owners = nodes.images()
    dockerfile = f"FROM {nodes.registry.push('base')} AS tools\nCOPY edition /made\nFROM {nodes.registry.public}/base\nCOPY --from=tools /made /\n"
    megam.write({"compose.yaml": f"services:\n  web:\n    build: .{RUNNING}", "Dockerfile": dockerfile})

    def release(edition: int) -> str:
        megam.write({"edition": str(edition)})
        megam("launch . --wait" if edition == 1 else "update . --wait")
        assert megam(f"run {name} -- cat /made").out == str(edition)
        return megam(f"show {name} -o json").json["specification"]["components"][0]["container"]["imageId"]

    first = release(1)
    shelves, of_first = nodes.shelf_bytes(), nodes.images()[0]
    second = release(2)
    assert max(shelves) > len(nodes.registry.layer) > 1_000_000
    assert max(nodes.shelf_bytes()) - max(shelves) < 100_000

    # The worker goes by its assignments, and loads the image again for a rollback.
    wait_until(lambda: first not in nodes.images()[1], "the worker to delete the first image")
    assert of_first <= nodes.images()[0]
    megam(f"rollback {name} --wait")
    assert first in nodes.images()[1]

    megam.write({"compose.yaml": f"x-megam: {{keep-revisions: 2}}\nservices:\n  web:\n    build: .{RUNNING}"})
    third = release(3)
    wait_until(lambda: second not in nodes.images()[0], "the voter to delete the second image")
    assert of_first | {third} <= nodes.images()[0]
    megam(f"destroy {name} --wait")
    wait_until(lambda: nodes.images() == owners or Complaint(f"they have {nodes.images()}"), "only the owner's image to stay")


@pytest.mark.long("applications")
@pytest.mark.needs_root("it runs container engines")
def test_a_pulled_image_is_collected_unless_the_nodes_owner_wants_it(nodes: Nodes, processes: Processes) -> None:
    megam, name = nodes.laptops(processes.directory)[1], nodes.site.name("app")
    images = {word: nodes.registry.push(word, Labels={"word": word}) for word in ("ours", "brought", "tagged")}
    voter = nodes.engines[0]

    def has(word: str) -> bool:
        return b"RepoTags" in voter.call("GET", f"/images/{images[word]}@{nodes.registry.digests[word]}/json", check=False)

    voter.call("POST", f"/images/create?fromImage={images['brought']}:latest")
    for word, image in images.items():
        megam.write({"compose.yaml": f"services:\n  web:\n    image: {image}{RUNNING}"})
        megam("launch . --wait" if word == "ours" else "update . --wait")
    voter.call("POST", f"/images/{images['tagged']}@{nodes.registry.digests['tagged']}/tag?repo=localhost/mine&tag=1")
    holds_for(lambda: not has("ours") and "it is gone", 4, "the image of an old revision to stay")
    megam(f"destroy {name} --wait")
    wait_until(lambda: not has("ours"), "the voter to delete the image")
    holds_for(lambda: not (has("brought") and has("tagged")) and "one is gone", 4, "the owner's images to stay")


@pytest.mark.long("applications")
@pytest.mark.needs_root("it runs container engines")
def test_the_owners_base_image_stays_after_it_has_lost_its_tag(nodes: Nodes, processes: Processes) -> None:
    megam, name = nodes.laptops(processes.directory)[1], nodes.site.name("app")
    base = nodes.engines[0].build("localhost/moving", "EDITION=1")
    megam.write({"compose.yaml": f"services:\n  web:\n    build: .{RUNNING}", "Dockerfile": "FROM localhost/moving\nCOPY Dockerfile /\n"})
    megam("launch . --wait")
    built = megam(f"show {name} -o json").json["specification"]["components"][0]["container"]["imageId"]
    nodes.engines[0].build("localhost/moving", "EDITION=2")
    megam(f"destroy {name} --wait")
    wait_until(lambda: built not in nodes.images()[0], "the voter to delete the built image")
    holds_for(lambda: base not in nodes.images()[0] and "it is gone", 3, "the base image to stay")


@pytest.mark.long("applications")
@pytest.mark.needs_root("it runs container engines")
def test_each_line_of_a_build_is_shown_once_as_it_comes_and_without_secrets(nodes: Nodes, processes: Processes) -> None:
    remote, direct = nodes.laptops(processes.directory)
    remote.write({"compose.yaml": "services: {web: {build: {context: ., args: [API_TOKEN]}, deploy: {replicas: 0}}}"})
    remote.write({".env": "API_TOKEN=open-sesame-42", ".dockerignore": ".env"})
    base = nodes.registry.push("base")
    for megam, command in (remote, "launch"), (direct, "update"):
        step = f"echo {command} $API_TOKEN; seq 1 300; sleep 8; seq 301 600"
        megam.write({"Dockerfile": f"FROM {base}\nARG API_TOKEN\nRUN {step}\n"})
        built = nodes.site.agents[0].log.count("built an image")
        lines = []
        with subprocess.Popen([*megam.argv, command, "."], stdout=subprocess.PIPE, text=True, env=megam.environment, cwd=megam.home) as running:
            for line in running.stdout:
                lines.append(line.rstrip())
                assert line != "web | 300\n" or nodes.site.agents[0].log.count("built an image") == built
        assert running.returncode == 0 and lines.count("building web on n1") == 1
        assert [line for line in lines if line.removeprefix("web | ").isdigit()] == [f"web | {number}" for number in range(1, 601)]
        assert f"web | {command} (secret)" in lines and "web | sending the image to the nodes" in lines
