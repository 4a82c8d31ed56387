"""The engine follows a repository, and reports to its forge: docs/reference/git-sources.md.

The simulation in GitFollowingTests.swift has the crashes between two writes.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest
from git_forge import Forge, Repository
from git_scene import GitSite, app, project, running_git_site
from harness import Processes, Server
from launch_harness import Programs
from waiting import no_complaint, wait_until

pytestmark = [pytest.mark.long("pushes"), pytest.mark.gulpd_only("megam is gulp's")]

KINDS = ["github", "gitlab", "gitea"]


@dataclass
class Shop:
    """An assembly that runs the first commit of its repository."""

    scene: GitSite
    name: str
    forge: Forge
    repository: Repository
    first: str

    def word(self) -> str:
        return self.scene.file(self.name, "index.txt").decode().strip()

    def push(self, word: str) -> str:
        """Commits, and waits for the deployment."""
        commit = self.repository.commit(project(word))
        self.scene.wait_commit(self.name, commit)
        return commit

    def tried(self) -> list[str]:
        """The commit of each deployment, the oldest first."""
        return [each["source"]["commit"]["id"] for each in reversed(self.scene.deployments(self.name))]

    def wait_polls(self, count: int = 2) -> None:
        """Waits until the engine has looked this often more, and has dealt with all looks but the last."""
        before = looks(self.forge)
        wait_until(lambda: looks(self.forge) > before + count, f"{count} polls")


def looks(forge: Forge, repository: str = "") -> int:
    """Counts the first requests of git that have a login. A fetch begins with one too."""
    return sum("/info/refs" in each.path and repository in each.path and "authorization" in each.headers for each in list(forge.seen))


@pytest.fixture(scope="module")
def running(server: Server, programs: Programs, module_processes: Processes) -> Iterator[GitSite]:
    with running_git_site(server, programs, module_processes) as made:
        yield made


@pytest.fixture
def scene(running: GitSite) -> Iterator[GitSite]:
    yield running
    for key in running.site.keys("/megam/git-sources/"):
        running.forget(key.rsplit("/", 1)[1])


def follow(scene: GitSite, word: str, kind: str = "github", *flags: str, folder: str = "") -> Shop:
    forge, name = scene.forge(kind), scene.site.name(word)
    repository = forge.repository("acme/shop")
    first = repository.commit(project("one", folder))
    scene.follow(repository, name, *flags)
    return Shop(scene, name, forge, repository, first)


def slow_project(word: str) -> dict[str, str]:
    """Its rollout outlasts the test, unless a later change replaces it."""
    return project(word) | {"megam.yaml": app(word, **{"ready-after": "10m"})}


def incidents(scene: GitSite, name: str, kind: str = "git-failed") -> list[dict[str, Any]]:
    return [each for each in scene.site.megam("incidents", "--json").json if each["kind"] == kind and each["name"] == name]


@pytest.mark.parametrize("kind", KINDS)
def test_a_push_is_found_without_a_webhook_and_a_broken_one_is_tried_once(scene: GitSite, kind: str) -> None:
    shop = follow(scene, f"push-{kind}", kind)
    second = shop.push("two")
    status = shop.repository.wait_status(second, "success", f"megam/{shop.name}")
    assert status["description"] == "deployed as revision 2"
    assert status["url"].endswith(f"/#/deployments/{shop.name}/2?organisation=default")

    broken = shop.repository.commit({"megam.yaml": "components: 7"})
    failed = scene.wait_commit(shop.name, broken, "failed")
    assert "components" in scene.log(shop.name, failed["number"])
    assert shop.repository.wait_status(broken, "failure")["description"] == "failed; see the log"
    shop.wait_polls()
    assert shop.tried() == [shop.first, second, broken] and shop.word() == "two"

    shop.push("three")
    assert shop.word() == "three"


def test_a_push_that_lacks_a_value_is_an_incident_until_the_printed_advice_is_followed(scene: GitSite) -> None:
    shop = follow(scene, "lacking")
    needing = json.loads(app("${GREETING}")) | {"inputs": {"GREETING": None}}
    commit = shop.repository.commit(project("two") | {"megam.yaml": json.dumps(needing)})
    advice = scene.wait_commit(shop.name, commit, "failed")["reason"]["text"].partition("set it by megam ")[2]
    [incident] = wait_until(lambda: incidents(scene, shop.name, "push-failed"), "the incident")
    assert commit[:8] in json.dumps(incident)

    assert "is tried again" in scene.megam(*advice.replace("VALUE", "hello").split()).text
    shop.repository.wait_status(commit, "success")
    assert shop.word() == "two"
    wait_until(lambda: all("recoveredAt" in each for each in incidents(scene, shop.name, "push-failed")), "the incident to end")


def test_a_commits_status_follows_what_runs(scene: GitSite) -> None:
    shop = follow(scene, "truth")
    second = shop.push("two")
    scene.megam("rollback", shop.name, "--wait")
    assert "not live" in shop.repository.wait_status(second, "error")["description"]
    assert "not live" in shop.repository.wait_status(shop.repository.commit({"README": "text"}), "error")["description"]

    scene.megam("stop", shop.name, "--wait")
    third = shop.repository.commit(project("three"))
    assert "is stopped" in shop.repository.wait_status(third, "success")["description"]
    scene.megam("start", shop.name, "--wait")
    wait_until(lambda: shop.repository.statuses(third)[-1]["description"] == "deployed", "the status to follow the start")
    assert scene.source(shop.name)["outcome"] == "succeeded"


@pytest.mark.parametrize("kind", KINDS)
def test_a_renamed_repository_gets_its_statuses_and_can_be_followed_at_its_new_url(scene: GitSite, kind: str) -> None:
    shop = follow(scene, f"moved-{kind}", kind)
    hook = scene.megam("git", "hook", shop.name, "--json").json
    url = shop.repository.rename("acme/store")
    shop.repository.wait_status(shop.push("two"), "success")
    assert f"megam git set {shop.name} --url {url}" in scene.follow(shop.repository, shop.name, expect=1).text
    scene.megam("git", "set", shop.name, "--url", url)
    shop.repository.wait_status(shop.push("three"), "success")
    assert scene.source(shop.name)["source"]["forge"]["repository"] == "acme/store"
    assert scene.megam("git", "hook", shop.name, "--json").json == hook


def test_gitlabs_refusal_of_a_developers_status_names_the_role_that_works(scene: GitSite) -> None:
    shop = follow(scene, "role", "gitlab")
    shop.forge.api.projects["acme/shop"].role = "Developer"
    commit = shop.push("two")
    assert "Maintainer" in wait_until(lambda: scene.source(shop.name).get("forgeFault"), "the refusal")["text"]
    shop.forge.api.projects["acme/shop"].role = "Maintainer"
    shop.repository.wait_status(commit, "success")


def test_in_a_monorepo_only_a_change_of_the_assembly_deploys(scene: GitSite) -> None:
    shop = follow(scene, "mono", "gitea", "--folder", "apps/shop", "--poll", "1h", folder="apps/shop")
    elsewhere = shop.repository.commit(project("other", "apps/blog") | {"README.md": "Two apps."})
    scene.megam("git", "look", shop.name)
    assert shop.repository.wait_status(elsewhere, "success")["description"] == f"nothing of {shop.name} has changed"
    assert shop.tried() == [shop.first] and scene.source(shop.name)["head"]["id"] == elsewhere

    shop.repository.commit({"apps/shop/site/index.txt": "two"})
    later = [shop.repository.commit({"README.md": f"Version {number}."}) for number in range(7)]
    scene.megam("git", "look", shop.name)
    scene.wait_commit(shop.name, later[-1])
    assert shop.tried() == [shop.first, later[-1]] and shop.word() == "two"


def test_a_force_push_to_an_older_commit_deploys_that(scene: GitSite) -> None:
    shop = follow(scene, "rewind", "gitlab")
    second = shop.push("two")
    shop.repository.reset(shop.first)
    wait_until(lambda: shop.repository.wait_status(shop.first, "success")["description"] == "deployed as revision 3", "the rewind")
    assert shop.tried() == [shop.first, second, shop.first] and shop.word() == "one"


def test_the_highest_version_among_the_tags_is_deployed(scene: GitSite) -> None:
    repository, name = scene.forge().repository("acme/shop"), scene.site.name("tags")
    repository.tag("v1.9.0", repository.commit(project("nine")))
    repository.commit(project("untagged"))
    scene.follow(repository, name, "--tags", "v*")
    assert scene.file(name, "index.txt").strip() == b"nine"
    ten = repository.commit(project("ten"))
    repository.tag("v1.10.0", ten)
    assert scene.wait_commit(name, ten)["source"]["commit"]["ref"] == "refs/tags/v1.10.0"
    assert scene.file(name, "index.txt").strip() == b"ten"


def test_of_quick_pushes_the_last_wins(scene: GitSite) -> None:
    shop = follow(scene, "quick", "github", "--poll", "1h")
    hook = scene.megam("git", "hook", shop.name, "--json").json

    def push(files: dict[str, str]) -> str:
        commit = shop.repository.commit(files)
        assert shop.repository.send_hook(hook["url"], hook["secret"]) == 204
        return commit

    # The next deployments wait behind this one, as they would behind a build.
    shop.repository.wait_status(push(slow_project("slow")), "pending")
    wait_until(lambda: scene.deployments(shop.name)[0].get("revision"), "the slow revision")
    skipped = push(project("skipped"))
    shop.repository.wait_status(skipped, "pending")
    last = push(project("last"))
    assert shop.repository.wait_status(skipped, "error")["description"] == "replaced by a later push"

    scene.megam("deployments", "cancel", shop.name, 2)
    scene.wait_commit(shop.name, last)
    assert "revision" not in scene.wait_commit(shop.name, skipped, "cancelled")
    assert shop.word() == "last"


def test_a_webhook_during_a_fetch_is_not_lost(scene: GitSite) -> None:
    shop = follow(scene, "during", "github", "--poll", "1h")
    with shop.forge.hold() as fetching:
        shop.repository.commit(project("two"))
        scene.megam("git", "look", shop.name)
        wait_until(fetching.is_set, "the fetch")
        last = shop.repository.commit(project("three"))
        scene.megam("git", "look", shop.name)
    scene.wait_commit(shop.name, last)
    assert shop.word() == "three"


def test_a_rollback_holds_until_the_next_push(scene: GitSite) -> None:
    shop = follow(scene, "back")
    second = shop.push("two")
    scene.megam("rollback", shop.name, "--wait")
    shop.repository.wait_status(shop.repository.commit({"README.md": "No part of the assembly."}), "error")
    shop.wait_polls()
    assert shop.tried() == [shop.first, second] and shop.word() == "one"
    history = sorted(scene.megam("history", shop.name, "--json").json, key=lambda entry: entry["revision"])
    assert [entry["commit"]["id"] for entry in history] == [shop.first, second, shop.first]
    shop.push("three")
    assert shop.word() == "three"


def test_a_new_leader_deploys_the_commit_that_the_killed_one_was_fetching(scene: GitSite) -> None:
    shop = follow(scene, "killed")
    leader = wait_until(scene.site.leading_engine, "a leading engine")
    with shop.forge.hold() as fetching:
        second = shop.repository.commit(project("two"))
        wait_until(fetching.is_set, "the fetch")
        leader.kill()
    leader.start()
    shop.repository.wait_status(second, "success")
    shop.wait_polls()
    assert shop.tried() == [shop.first, second] and shop.word() == "two"


def test_a_destroyed_assembly_takes_its_source_along(scene: GitSite) -> None:
    shop = follow(scene, "ended")
    scene.megam("destroy", shop.name, "--wait")
    shop.repository.commit(project("two"))
    wait_until(lambda: no_complaint([key for key in scene.site.keys("/megam/git-") if shop.name in key]), "the source's keys to go")
    assert not scene.site.keys(f"/megam/assemblies/{shop.name}/") and shop.tried() == [shop.first]


@pytest.mark.parametrize("kind", KINDS)
def test_a_removed_source_leaves_no_pending_status(scene: GitSite, kind: str) -> None:
    shop = follow(scene, f"gone-{kind}", kind)
    slow = shop.repository.commit(slow_project("slow"))
    shop.repository.wait_status(slow, "pending")
    scene.megam("git", "remove", shop.name)
    last = shop.repository.statuses(slow)[-1]
    assert (last["state"], last["description"]) == ("error", "the source was removed")
    scene.megam("destroy", shop.name, "--wait")


def test_a_status_is_sent_when_the_forge_answers_again(scene: GitSite) -> None:
    shop = follow(scene, "outage", "gitea")
    shop.forge.fail_api(503)
    second = shop.push("two")
    wait_until(lambda: scene.source(shop.name).get("forgeFault"), "the forge's fault")
    shop.forge.fail_api(None)
    shop.repository.wait_status(second, "success")
    wait_until(lambda: "forgeFault" not in scene.source(shop.name), "the fault's end")


def test_a_revoked_token_is_an_incident_until_there_is_a_new_one(scene: GitSite) -> None:
    shop = follow(scene, "revoked")
    token = shop.forge.revoke()
    second = shop.repository.commit(project("two"))
    wait_until(lambda: incidents(scene, shop.name), "the incident")
    assert scene.source(shop.name)["fault"]["kind"] == "denied" and shop.word() == "one"
    scene.admin.ok("PUT", f"/v2/git/{shop.name}", json={"token": token})
    shop.repository.wait_status(second, "success")
    wait_until(lambda: no_complaint(incidents(scene, shop.name)), "the incident to close")


def test_a_hundred_idle_sources_write_nothing(scene: GitSite) -> None:
    """Their commit has no project, so that no running assembly writes beside them."""
    forge = scene.forge()
    repository = forge.repository("acme/idle")
    repository.commit({"README.md": "Nothing to launch."})
    names = [scene.site.name(f"idle{number}") for number in range(100)]
    for name in names:
        scene.admin.ok("PUT", f"/v2/git/{name}", json={"url": repository.url, "token": forge.token, "pollSeconds": 3600})

    def unsettled() -> list[str]:
        statuses = {key.rsplit("/", 1)[1]: entry.value for key, entry in scene.site.keys("/megam/git-statuses/").items()}
        return [name for name in names if "head" not in statuses.get(name, {}) or statuses[name]["reports"] or "fault" in statuses[name]]

    wait_until(lambda: no_complaint(unsettled()), "all sources to have read the commit", seconds=600)
    # A hundred polls in a few seconds would overload a small machine, and a look that finds no free slot is news.
    for name in names:
        scene.admin.ok("PUT", f"/v2/git/{name}", json={"pollSeconds": 20})

    def revisions() -> dict[str, int]:
        kept = scene.site.keys("/megam/git-") | scene.site.keys("/megam/deployment")
        return {key: entry.mod_revision for key, entry in kept.items()}

    before, polls = revisions(), looks(forge)
    wait_until(lambda: looks(forge) >= polls + 2 * len(names), "two polls of each source", seconds=600)
    assert revisions() == before
    for name in names:
        scene.admin.ok("DELETE", f"/v2/git/{name}")
    wait_until(lambda: no_complaint(list(scene.site.keys("/megam/git-"))), "all sources to go")


def test_a_push_goes_on_without_a_list_of_files_that_would_change_volumes(scene: GitSite) -> None:
    name, repository = scene.site.name("listed"), scene.forge().repository("acme/shop")
    # Without instances, the project needs no container engine.
    service = "services: {app: {image: 'localhost/box:%d', scale: 0}}"
    repository.commit({"compose.yaml": service % 1, "live.yaml": "services: {app: {volumes: [/orders]}}"})
    scene.follow(repository, name)
    pushed = repository.commit({"compose.yaml": service % 2, ".env": "COMPOSE_FILE=compose.yaml:live.yaml"})
    deployment = scene.wait_commit(name, pushed)
    assert f"agree by megam deploy compose.yaml -f live.yaml --name {name}" in scene.log(name, deployment["number"])
    component = scene.megam("show", name, "--json").json["specification"]["components"][0]
    assert component["container"]["image"] == "localhost/box:2" and "volumes" not in component
