"""Each open pull request gets a preview and one comment, and closing it leaves nothing: docs/reference/previews.md."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import cast

import pytest
from git_forge import Forge, Repository
from harness import Processes
from launch_harness import Programs
from preview_scene import PreviewScene, running_preview_scene
from waiting import wait_until

pytestmark = [pytest.mark.long("previews"), pytest.mark.gulpd_only("etcd has no secure clusters"), pytest.mark.needs_root("it makes hosts")]

REMOVED = "The preview was removed."


@dataclass
class Shop:
    """An assembly that follows `main`, with previews switched on."""

    scene: PreviewScene
    name: str
    forge: Forge
    repository: Repository

    def open(self, word: str) -> tuple[int, str]:
        """Opens a request from a new branch. Returns its number and its head."""
        commit = self.repository.commit(self.scene.compose(word), branch=word)
        return self.repository.open_pull(word), commit

    def wait_comment(self, number: int, *words: str) -> str:
        wait_until(lambda: any(all(word in text for word in words) for text in self.repository.comments(number)), f"a comment with {words}")
        (only,) = self.repository.comments(number)
        return only

    def running(self) -> list[str]:
        return [each["key"] for each in self.scene.previews(self.name) if each["state"] == "running"]

    def wait_listings(self, count: int = 2) -> None:
        def listings() -> int:
            return sum("state=open" in each.path for each in list(self.forge.seen))

        before = listings()
        wait_until(lambda: listings() > before + count, f"{count} listings of the requests")


@pytest.fixture(scope="module")
def running(programs: Programs, module_processes: Processes) -> Iterator[PreviewScene]:
    with running_preview_scene(programs, module_processes) as scene:
        yield scene


@pytest.fixture
def scene(running: PreviewScene) -> Iterator[PreviewScene]:
    yield running
    for key in running.keys("/megam/git-sources/"):
        running.forget(key.rsplit("/", 1)[1])
    running.await_removal()


def follow(scene: PreviewScene, name: str, kind: str, *flags: str) -> Shop:
    forge = scene.forge(kind)
    repository = forge.repository("acme/shop")
    repository.commit(scene.compose("live"))
    scene.follow(repository, name)
    scene.ask_megam("preview", "on", name, *flags)
    return Shop(scene, name, forge, repository)


@contextlib.contextmanager
def without_engine(scene: PreviewScene) -> Iterator[None]:
    live = [each for each in scene.processes.running if each.poll() is None]
    engines = [each for each in live if str(scene.programs.megamd) in cast(list[str], each.args)]
    assert engines
    for engine in engines:
        engine.kill()
        engine.wait()
    try:
        yield
    finally:
        for engine in engines:
            # The first three words are those that `start` puts before each command.
            scene.processes.start(cast(list[str], engine.args)[3:], "megamd")


@pytest.mark.parametrize("kind", ["github", "gitlab", "gitea"])
def test_a_request_from_its_opening_to_its_closing_without_a_webhook(scene: PreviewScene, kind: str) -> None:
    shop = follow(scene, f"at-{kind}", kind, *["--statuses"] * (kind == "gitlab"))
    number, first = shop.open("one")
    (url,) = scene.wait_preview(shop.name, str(number))["addresses"]
    login = scene.ask_megam("preview", "password", shop.name, "--json").json
    text = shop.wait_comment(number, "is running", url, first)
    assert f"megam preview password {shop.name}" in text and login["password"] not in text
    shop.repository.wait_status(first, "success", f"megam/{shop.name}/preview")
    key = scene.megam("keys", "add", shop.name, "--assembly", shop.name, "--verb", "preview").out.strip()
    assert "follows a pull request" in scene.megam("preview", "remove", number, "--name", shop.name, key=key, expect=1).err

    broken = shop.repository.commit({"compose.yaml": "services: 7"}, branch="one")
    shop.repository.wait_status(broken, "failure", f"megam/{shop.name}/preview")
    shop.wait_comment(number, "has failed", broken)

    second = shop.repository.commit(scene.compose("two"), branch="one")
    shop.wait_comment(number, "is running", second)
    wait_until(lambda: "two" in scene.visit(url, (login["user"], login["password"]))[1], "the new page")
    assert len(scene.deployments(shop.name)) == 1

    shop.repository.close_pull(number)
    shop.wait_comment(number, REMOVED)
    scene.await_removal()


@pytest.mark.parametrize("kind", ["github", "gitlab"])
def test_a_fork_is_only_counted(scene: PreviewScene, kind: str) -> None:
    shop = follow(scene, f"fork-{kind}", kind)
    number = shop.repository.open_pull("main", fork=True)
    wait_until(lambda: scene.source(shop.name).get("forks") == 1, "the fork to be counted")
    with shop.forge.hold() as fetching:
        shop.wait_listings()
        assert not fetching.is_set()
    assert scene.previews(shop.name) == [] and shop.repository.comments(number) == []


def test_a_failing_forge_removes_nothing_and_a_closing_without_an_engine_is_seen(scene: PreviewScene) -> None:
    shop = follow(scene, "outage", "gitea")
    number, _ = shop.open("one")
    shop.wait_comment(number, "is running")
    for status in (500, 404):
        shop.forge.fail_api(status)
        shop.wait_listings()
        assert shop.running() == [str(number)] and scene.source(shop.name)["forgeFault"]
    shop.forge.fail_api(None)

    with without_engine(scene):
        shop.repository.close_pull(number)
    shop.wait_comment(number, REMOVED)
    scene.await_removal()


def test_a_request_past_the_limit_waits_and_switching_off_ends_all(scene: PreviewScene) -> None:
    shop = follow(scene, "limited", "github", "--limit", "1")
    first, _ = shop.open("one")
    second, _ = shop.open("two")
    shop.wait_comment(first, "is running")
    shop.wait_comment(second, "waits for a free place")
    assert shop.running() == [str(first)]

    shop.repository.close_pull(first)
    shop.wait_comment(second, "is running")
    scene.ask_megam("preview", "off", shop.name)
    shop.wait_comment(second, REMOVED)
    scene.await_removal()
