"""An agent fetches a commit with all that belongs to it, within limits, and without giving its login away."""

import json
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from git_forge import Forge, Repository, SSHServer
from git_scene import GitSite, app, project, running_git_site
from harness import Processes, Server
from launch_harness import Programs
from live_folder import contents_in
from waiting import LIMIT_SECONDS, wait_until

pytestmark = [pytest.mark.long("pushes"), pytest.mark.gulpd_only("etcd has no agent")]

NAME = "shop"


@pytest.fixture(scope="module")
def running(server: Server, programs: Programs, module_processes: Processes) -> Iterator[GitSite]:
    with running_git_site(server, programs, module_processes) as scene:
        yield scene


@pytest.fixture
def scene(running: GitSite) -> Iterator[GitSite]:
    yield running
    if running.megam("git", "list", "--json").json:
        running.forget(NAME)


@pytest.fixture
def forge(scene: GitSite) -> Forge:
    return scene.forge()


@pytest.fixture
def shop(forge: Forge) -> Repository:
    """A private repository with one sound commit."""
    repository = forge.repository("acme/shop")
    repository.commit(project("one"))
    return repository


def failure_of(scene: GitSite, commit: str) -> str:
    """Waits for the commit's deployment to fail, and returns its reason and its log."""
    deployment = scene.wait_commit(NAME, commit, "failed")
    return str(deployment["reason"]["text"]) + "\n" + scene.log(NAME, deployment["number"])


def logins_at(forge: Forge) -> list[str]:
    assert forge.seen, "nothing has called this forge"
    return [each.path for each in forge.seen if "authorization" in each.headers]


@pytest.mark.parametrize("written", ["a$(touch${IFS}FOLDER/x)", "-x"], ids=["command", "option"])
def test_the_name_of_a_branch_stays_text(scene: GitSite, shop: Repository, tmp_path: Path, written: str) -> None:
    branch = written.replace("FOLDER", str(tmp_path))
    commit = shop.commit(project("two"), branch)
    scene.follow(shop, NAME, f"--branch={branch}")
    assert scene.wait_commit(NAME, commit)["source"]["commit"]["ref"] == f"refs/heads/{branch}"
    assert scene.file(NAME, "index.txt") == b"two"
    assert not (tmp_path / "x").exists()


def test_a_branch_is_not_found_by_the_end_of_its_name(scene: GitSite, shop: Repository) -> None:
    shop.commit(project("other"), "a/refs/heads/main")
    shop.commit(project("other"), "x/refs/heads/main")
    shop.commit(project("other"), "x/refs/heads/release")
    refused = scene.follow(shop, NAME, "--branch=release", expect=None)
    assert refused.code != 0 and "no branch release" in refused.text
    scene.follow(shop, NAME, "--branch=main")
    assert scene.file(NAME, "index.txt") == b"one"


def test_the_highest_tag_gives_its_commit_and_subject(scene: GitSite, shop: Repository) -> None:
    commits = {tag: shop.commit(project(tag), message=f"Release {tag}\n\nwith a body") for tag in ("v1.10.0", "v1.10.0-rc1", "v1.9.0", "w2")}
    for tag, commit in commits.items():
        shop.tag(tag, commit)
    scene.follow(shop, NAME, "--tags=v*")
    shown = scene.wait_commit(NAME, commits["v1.10.0"])["source"]["commit"]
    assert shown == {"id": commits["v1.10.0"], "ref": "refs/tags/v1.10.0", "subject": "Release v1.10.0", "author": "Ada"}


def test_a_commit_names_nothing_outside_it(scene: GitSite, shop: Repository, tmp_path: Path) -> None:
    outside = tmp_path / "outside.env"
    outside.write_text("LEAK=of-the-node\n")
    links = {"site/absolute": str(outside), "site/climbing": "../" * 30 + str(outside)[1:], "site/inside": "index.txt"}
    commit = shop.commit({}, links=links)
    scene.follow(shop, NAME)
    warnings = "\n".join(scene.wait_commit(NAME, commit)["warnings"])
    assert "site/absolute is left out" in warnings and "site/climbing is left out" in warnings
    assert scene.file(NAME, "inside") == b"one"

    assert "is not in the commit" in failure_of(scene, shop.commit({"megam.yaml": app("two", files="../..")}))
    compose = json.dumps({"services": {"web": {"image": "localhost/none", "env_file": str(outside)}}})
    said = failure_of(scene, shop.commit({"megam.yaml": None, "compose.yaml": compose}))
    assert f"there is no file {outside}" in said and "of-the-node" not in said


def test_attributes_change_no_file(scene: GitSite, shop: Repository) -> None:
    attributes = "site/kept.txt export-ignore\nsite/plain.txt export-subst text eol=crlf\n"
    shop.commit({".gitattributes": attributes, "site/kept.txt": "kept", "site/plain.txt": "$Format:%H$\n"})
    scene.follow(shop, NAME)
    assert scene.file(NAME, "kept.txt") == b"kept"
    assert scene.file(NAME, "plain.txt") == b"$Format:%H$\n"


def test_submodules_get_the_login_only_on_the_host_of_the_source(scene: GitSite, forge: Forge, shop: Repository) -> None:
    other = scene.forge("plain")
    inner, library, public = forge.repository("acme/inner"), forge.repository("acme/library"), other.repository("open/theme", private=False)
    pinned = inner.commit({"word": "inner"})
    inner.commit({"word": "later"})
    outer = library.commit({"word": "library"}, submodules={"inner": ("../inner.git", pinned)})
    theme = public.commit({"word": "theme"})
    shop.commit({}, submodules={"site/library": ("git@127.0.0.1:acme/library.git", outer), "site/theme": (public.url, theme)})
    scene.follow(shop, NAME)
    assert [scene.file(NAME, f"{folder}/word") for folder in ("library", "library/inner", "theme")] == [b"library", b"inner", b"theme"]

    # git offers a login only after a 401.
    closed = other.repository("closed/theme")
    commit = shop.commit({}, submodules={"site/theme": (closed.url, closed.commit({"word": "closed"}))})
    assert "the submodule site/theme cannot be fetched" in failure_of(scene, commit)
    assert not logins_at(other)


def test_a_submodule_that_cannot_be_fetched_fails_the_commit(scene: GitSite, forge: Forge, shop: Repository) -> None:
    scene.follow(shop, NAME)
    library = forge.repository("acme/library")
    pinned = library.commit({"word": "library"})
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        for url in (f"http://127.0.0.1:{closed.getsockname()[1]}/library.git", f"file://{library.path}", str(library.path)):
            assert "the submodule site/library" in failure_of(scene, shop.commit({}, submodules={"site/library": (url, pinned)})), url
    assert "fault" not in scene.source(NAME)


def test_an_lfs_file_arrives_and_its_pointer_never_does(scene: GitSite, shop: Repository) -> None:
    # The bundle is read from the agent in several pieces.
    content = bytes(range(256)) * 10_000
    shop.commit({}, lfs={"site/large.bin": content})
    scene.follow(shop, NAME)
    assert scene.file(NAME, "large.bin") == content
    shop.lose_lfs()
    assert "LFS" in failure_of(scene, shop.commit(project("two")))
    assert scene.file(NAME, "large.bin") == content


def test_a_commit_past_a_limit_is_refused(scene: GitSite, shop: Repository) -> None:
    scene.follow(shop, NAME)
    sound = shop.git("rev-parse", "main")
    zeros = bytes(10 << 20)
    assert "more than 512 MiB" in failure_of(scene, shop.commit({f"zeros/{number}": zeros for number in range(60)}))

    def tree(mode: str, entry: str, count: int) -> str:
        return shop.git("mktree", input="".join(f"{mode} {entry}\t{number}\n" for number in range(count)).encode())

    # 11 folders of 9,090 files are 100,001 entries.
    folder = tree("100644 blob", shop.git("hash-object", "-w", "--stdin", input=b"x"), 9_090)
    crowded = shop.git("commit-tree", "-p", sound, "-m", "crowded", tree("040000 tree", folder, 11))
    shop.reset(crowded)
    assert "more than 100000 files" in failure_of(scene, crowded)


def test_a_redirect_carries_no_token(scene: GitSite, forge: Forge) -> None:
    other = scene.forge("plain")
    target = other.repository("acme/shop")
    target.commit(project("one"))
    refused = scene.megam("deploy", forge.redirect("acme/moved", target.url), "--name", NAME, token=forge.token, expect=None)
    assert refused.code != 0 and "does not show the repository" in refused.text
    assert not logins_at(other)


def command_lines() -> list[bytes]:
    return list(contents_in(Path("/proc"), "[0-9]*/cmdline").values())


def test_the_token_is_in_no_command_line(scene: GitSite, forge: Forge, shop: Repository) -> None:
    scene.follow(shop, NAME)
    with forge.hold() as arrived:
        commit = shop.commit(project("two"))
        assert arrived.wait(LIMIT_SECONDS)
        lines = command_lines()
    assert any(commit.encode() in line and b"fetch" in line for line in lines)
    assert not [line for line in lines if forge.token.encode() in line]
    scene.wait_commit(NAME, commit)


def test_a_poll_does_not_list_the_pull_requests(scene: GitSite, forge: Forge, shop: Repository) -> None:
    commit = shop.git("rev-parse", "main")
    (shop.path / "packed-refs").write_text("".join(f"{commit} refs/pull/{number}/head\n" for number in range(20_000)))
    scene.follow(shop, NAME, "--branch=main")

    def listings() -> int:
        return sum(each.path.endswith("/git-upload-pack") for each in list(forge.seen))

    before = listings()
    wait_until(lambda: listings() >= before + 2, "two more polls")
    assert max(each.sent_bytes for each in list(forge.seen)) < 20_000


@pytest.mark.needs_root("it starts sshd")
def test_ssh_needs_the_deploy_key_and_the_first_host_key(scene: GitSite, forge: Forge, shop: Repository, processes: Processes) -> None:
    with SSHServer(forge, processes) as ssh:
        waiting = scene.megam("deploy", ssh.url(shop), "--name", NAME, "--poll", "2s", "--detach", "--json").json
        assert waiting["fault"]["kind"] == "denied" and waiting["publicKey"].startswith("ssh-ed25519 ")
        ssh.authorize(waiting["publicKey"])
        scene.wait_commit(NAME, shop.git("rev-parse", "main"))

        ssh.change_host_key()
        commit = shop.commit(project("two"))
        wait_until(lambda: scene.source(NAME).get("fault", {}).get("kind") == "host-key", "the other host key to be refused")
        assert scene.file(NAME, "index.txt") == b"one"
        scene.megam("git", "set", NAME, "--reset-host-key")
        scene.wait_commit(NAME, commit)
        assert scene.source(NAME)["knownHosts"] != waiting["knownHosts"]
