"""The routes and the commands for git sources, webhooks and previews: docs/reference/git-sources.md.

Launches/test_git_following.py has the engine's part, and Applications/test_previews.py has previews that run.
"""

import base64
import hashlib
import hmac
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from git_forge import Forge, Repository
from git_scene import GitSite, project, running_git_site
from harness import Processes, Server
from launch_harness import Programs
from page_scene import zipped
from platform_harness import Client
from requests import Response
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("megam is gulp's")
long = pytest.mark.long("pushes")

#: Both can be the key of a preview, and the name of a file or a component.
SECRET, WRONG_GUESS = "zq7x-planted-value", "zq7x-planted-valux"


@dataclass
class Followed:
    """An assembly whose source polls so seldom that only a webhook or a command makes it look."""

    name: str
    forge: Forge
    repository: Repository
    commit: str
    hook: dict[str, str]


@pytest.fixture(scope="module")
def scene(server: Server, programs: Programs, module_processes: Processes) -> Iterator[GitSite]:
    with running_git_site(server, programs, module_processes) as made:
        yield made


def follow(scene: GitSite, word: str, kind: str = "github") -> Followed:
    forge, name = scene.forge(kind), scene.site.name(word)
    repository = forge.repository("acme/shop")
    commit = repository.commit(project("one"), message="Open the shop")
    deployed = scene.follow(repository, name, "--poll", "1h").json
    assert (deployed["state"], deployed["source"]["commit"]["id"]) == ("succeeded", commit)
    return Followed(name, forge, repository, commit, scene.megam("git", "hook", name, "--json").json)


def nudge_revision(scene: GitSite, name: str) -> int:
    key = f"/megam/git-nudges/default/{name}"
    return int(scene.site.keys(key)[key].mod_revision)


def signature(secret: str, body: bytes) -> str:
    return hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()


def proofs(secret: str, body: bytes) -> list[dict[str, str]]:
    """The headers of GitHub, Gitea, Forgejo and GitLab."""
    digest = signature(secret, body)
    return [{"X-Hub-Signature-256": f"sha256={digest}"}, {"X-Gitea-Signature": digest}, {"X-Forgejo-Signature": digest}, {"X-Gitlab-Token": secret}]


def call_hook(scene: GitSite, url: str, headers: dict[str, str], body: bytes = b"{}") -> Response:
    with Client(scene.platform.url) as stranger:
        return stranger.post(url, data=body, headers=headers)


def member(scene: GitSite, organisation: str, role: str) -> Client:
    scene.admin.post("/v2/organisations", json={"name": organisation})
    email = f"{role}@{organisation}.example"
    scene.admin.ok("POST", "/v2/people", json={"email": email, "organisation": organisation, "role": role})
    return scene.platform.client(email)


def test_a_url_launches_and_a_push_with_its_webhook_deploys(scene: GitSite) -> None:
    shop = follow(scene, "pushed")
    assert scene.file(shop.name, "index.txt").strip() == b"one"
    commit = shop.repository.commit(project("two"))
    assert shop.repository.send_hook(shop.hook["url"], shop.hook["secret"]) == 204
    scene.wait_commit(shop.name, commit)
    assert scene.file(shop.name, "index.txt").strip() == b"two"
    shop.repository.wait_status(commit, "success")
    scene.forget(shop.name)


@long
def test_a_webhook_needs_its_own_secret(scene: GitSite) -> None:
    shop, body = follow(scene, "hooked"), b"payload=%7B%7D"
    url, secret = shop.hook["url"], shop.hook["secret"]
    assert url == f"{scene.platform.url}/v2/hooks/default/{shop.name}"
    before = nudge_revision(scene, shop.name)
    wrong = [{}, *proofs("", body), *proofs(secret + "x", body), *proofs(secret, b"another body")[:3]]
    wrong.append({"X-Hub-Signature-256": signature(secret, body)})
    refusals = [call_hook(scene, url, headers, body) for headers in wrong]
    for other in (f"{url}-2", url.replace("/default/", "/nobody/"), url.replace("/default/", "/No%20name/")):
        refusals += [call_hook(scene, other, headers, body) for headers in (*proofs(secret, body), *proofs("", body))]
    assert {(each.status_code, each.json()["cause"]["code"], each.json()["detail"]) for each in refusals} == {
        (401, "bad-signature", refusals[0].json()["detail"])
    }
    assert nudge_revision(scene, shop.name) == before

    for headers in proofs(secret, body):
        assert call_hook(scene, url, headers | {"Content-Type": "application/x-www-form-urlencoded"}, body).status_code == 204
        assert nudge_revision(scene, shop.name) > before
        before = nudge_revision(scene, shop.name)
    large = b"\xff" * 20_000_000
    assert call_hook(scene, url, proofs(secret, large)[0], large).status_code == 204

    renewed = scene.megam("git", "hook", shop.name, "--renew", "--json").json["secret"]
    assert [call_hook(scene, url, proofs(each, body)[0], body).status_code for each in (secret, renewed)] == [401, 204]
    assert not [each for each in scene.admin.items("/v2/audit") if "/v2/hooks/" in json.dumps(each)]
    scene.forget(shop.name)


@long
def test_a_wrong_field_is_named_and_nothing_is_stored(scene: GitSite) -> None:
    forge, other, name = scene.forge(), scene.forge(), scene.site.name("refused")
    repository = forge.repository("acme/shop")
    repository.commit(project("one"))
    good: dict[str, Any] = {"url": repository.url, "token": forge.token}
    changes: list[tuple[str, dict[str, Any]]] = [
        ("url", {"url": repository.url.replace("://", f"://ada:{SECRET}@")}),
        ("url", {"url": f"file://{repository.path}"}),
        ("folder", {"folder": "../other"}),
        ("file", {"file": "/megam.yaml"}),
        ("pollSeconds", {"pollSeconds": 1}),
        ("token", {"token": f"{SECRET}\nmore"}),
        ("forge", {"forge": "other"}),
        ("forgeURL", {"forgeURL": other.url.replace("127.0.0.1", "localhost")}),
    ]
    for field, change in changes:
        answer = scene.admin.put(f"/v2/git/{name}", json=good | change)
        assert (answer.status_code, answer.json()["cause"].get("name")) == (422, field), answer.text
        assert SECRET not in answer.text and forge.token not in answer.text
    for change in ({"branch": "main", "tags": "v*"}, {"branch": "absent"}, {"token": SECRET}):
        answer = scene.admin.put(f"/v2/git/{name}", json=good | change)
        assert answer.status_code in (409, 422) and SECRET not in answer.text, answer.text
    assert not other.seen and not [key for key in scene.site.keys("/megam/git-") if name in key]
    assert scene.admin.put(f"/v2/git/{name}", json={"branch": "main"}).json()["cause"]["subject"] == "repository"


@long
def test_a_source_stays_in_its_organisation_and_its_token_is_shown_nowhere(scene: GitSite) -> None:
    shop = follow(scene, "owned")
    path, near = f"/v2/git/{shop.name}", shop.name.replace("owned", "ownex")
    viewer, outsider = member(scene, "default", "viewer"), member(scene, "other", "owner")
    # With a role elsewhere the viewer passes the server's own check, and reaches each handler's.
    scene.admin.ok("PUT", "/v2/organisations/other/members/viewer@default.example", json={"role": "operator"})
    key = Client(scene.platform.url, scene.admin.ok("POST", "/v2/keys", json={"name": "all", "assemblies": [shop.name]})["secret"])
    changes = [("PUT", path), ("DELETE", path), ("POST", f"{path}/look"), ("POST", f"{path}/hook")]
    for method, target in [("GET", path), *changes]:
        for query in ({}, {"organisation": "default"}) if method != "PUT" else ({},):
            seen, unseen = (outsider.request(method, target.replace(shop.name, each), params=query) for each in (shop.name, near))
            assert seen.status_code == 404 and seen.text.replace(shop.name, near) == unseen.text, f"{method} {target}"
        assert key.request(method, target).status_code == 403
    assert [viewer.request(method, target).status_code for method, target in changes] == [403] * len(changes)
    assert outsider.items("/v2/git") == outsider.items("/v2/git", organisation="default") == []
    assert outsider.put(path, json={"url": shop.repository.url}).json()["cause"]["code"] == "name-taken"

    shown = viewer.ok("GET", path)
    assert shown["hasToken"] and shown["head"]["id"] == shop.commit
    texts = [json.dumps([shown, viewer.items("/v2/git"), scene.admin.items("/v2/audit"), scene.deployments(shop.name)])]
    texts += [scene.log(shop.name, 1), scene.platform.gateway.log_text(), *(each.log for each in [*scene.site.engines, *scene.site.agents])]
    assert not [text[:200] for text in texts if shop.forge.token in text or shop.hook["secret"] in text]
    scene.forget(shop.name)


@long
def test_the_commands_show_and_change_a_source(scene: GitSite, tmp_path: Path) -> None:
    shop, megam = follow(scene, "told", "gitea"), scene.megam
    name, short = shop.name, shop.commit[:8]
    assert re.search(rf"(?m)^{name} +{re.escape(shop.repository.url)} +branch main +{short} +1 +ok$", megam("git").out)
    for words in (("git", "show"), ("deployments",), ("history",)):
        assert f"{short} (main) Open the shop" in megam(*words, name).out, words
    lines = [f"URL: {shop.hook['url']}", f"Secret: {shop.hook['secret']}", f"Signing token (GitLab): {shop.hook['signingToken']}"]
    assert megam("git", "hook", name).out.splitlines() == lines
    assert scene.site.megam("git", "show", name, "--json").json["head"]["id"] == shop.commit

    commit = shop.repository.commit(project("two"))
    megam("git", "look", name)
    scene.wait_commit(name, commit)
    assert megam("git", "deploy", name, "--json").json["number"] == 3
    commit = shop.repository.commit(project("three"), branch="next")
    (tmp_path / "token").write_text(shop.forge.token + "\n")
    assert "follows branch next" in megam("git", "set", name, "--branch", "next", "--token-file", tmp_path / "token").out
    scene.wait_commit(name, commit)
    shop.repository.commit({"megam.yaml": "components: 7"}, branch="next")
    assert "has failed" in megam("git", "deploy", name, expect=1).err

    for path, text in project("local").items():
        (tmp_path / "shop" / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "shop" / path).write_text(text)
    planning = ("deploy", tmp_path / "shop", "--name", name, "--plan")
    assert "the next push replaces these files" in megam(*planning).err
    assert megam(*planning, "--json").json["hasGitSource"] is True
    megam("git", "remove", name)
    wait_until(lambda: megam(*planning, "--json").json["hasGitSource"] is False, "the plan to say that no source needs a request")
    assert "the next push" not in megam(*planning).err and scene.file(name, "index.txt").strip() == b"three"
    assert "follows no repository" in megam("git", "show", name, expect=1).err
    megam("destroy", name, "--wait")


@long
def test_a_source_is_ok_only_while_its_last_commit_runs(scene: GitSite) -> None:
    shop, megam = follow(scene, "judged"), scene.megam
    name = shop.name

    def push(files: dict[str, str], state: str) -> None:
        commit = shop.repository.commit(files)
        megam("git", "look", name)
        scene.wait_commit(name, commit, state)

    def is_listed(state: str) -> bool:
        return re.search(rf"(?m)^{name} .* {state}$", megam("git").out) is not None

    push(project("two"), "succeeded")
    assert is_listed("ok") and "git:" not in megam("why", name).out
    megam("rollback", name, "--wait")
    assert is_listed("replaced") and f"of another commit: {shop.commit[:8]}" in megam("git", "show", name).out

    push({"megam.yaml": "components: 7"}, "failed")
    log = f"megam deployments show {name} 3"
    assert is_listed("failed") and log in megam("git", "show", name).out
    told = megam("why", name).out
    assert "push a fix" in told and log in told
    assert "push a fix" not in megam("why", name, "--json").text

    shop.forge.revoke()
    megam("git", "look", name)
    wait_until(lambda: "pushes are not deployed" in megam("why", name).out, "why to name the fault")
    scene.forget(name)


@long
def test_a_failed_first_deployment_says_that_its_source_stays(scene: GitSite) -> None:
    megam, name = scene.megam, scene.site.name("mistyped")
    repository = scene.forge().repository("acme/shop")
    repository.commit(project("one"))
    assert "--token-file" in megam("deploy", repository.url, "--name", name, token=WRONG_GUESS, expect=2).err
    told = scene.follow(repository, name, "--folder", "typo", expect=1).err
    assert f"megam git set {name}" in told and f"megam git remove {name}" in told
    shown = megam("git", "show", name).out
    assert re.search(r"(?m)^state +failed$", shown) and "not launched" in shown
    assert "push a fix" in megam("why", name, expect=1).err
    megam("git", "remove", name)


def launch_with_secret(scene: GitSite, word: str) -> tuple[str, Client]:
    """Returns production's name, and a key that may only make its previews."""
    name = scene.site.name(word)
    text = "inputs: {password: }\ncomponents: {web: {command: sleep 1000, env: {PASSWORD: '${password}'}, ready-after: 10ms}}"
    scene.admin.ok("POST", "/v2/deployments", json={"text": text, "name": name, "inputs": {"password": SECRET}})
    wait_until(lambda: scene.admin.ok("GET", f"/v2/deployments/{name}/1")["isComplete"], "the launch")
    token = scene.megam("keys", "add", word, "--assembly", name, "--verb", "preview").out.strip()
    return name, Client(scene.platform.url, token)


def preview_file(component: str, **fields: str) -> dict[str, str]:
    """Only containers are copied. So the deployment of this file is stored, and then fails."""
    text = json.dumps({"components": {component: {"command": "sleep 1000", **fields}}})
    return {"base64": base64.b64encode(text.encode()).decode()}


@long
def test_a_key_for_previews_gets_only_their_routes(scene: GitSite) -> None:
    (name, key), (other, other_key) = launch_with_secret(scene, "keyed"), launch_with_secret(scene, "beside")
    admitted = set()
    for path, operations in key.ok("GET", "/v2/openapi.json")["paths"].items():
        filled = re.sub(r"\{\w+\}", "1", path.replace("{name}", name))
        for method in (each.upper() for each, operation in operations.items() if operation.get("security") != []):
            with key.request(method, filled, stream=True) as answer:
                if answer.status_code != 403:
                    admitted.add(f"{method} {path}")
    previews = "/v2/assemblies/{name}/previews"
    own = {f"GET {previews}", f"PUT {previews}/{{key}}", f"DELETE {previews}/{{key}}"}
    assert admitted == own | {"GET /v2/session", "GET /v2/engine", "PUT /v2/uploads/{id}"}

    stored = key.put(f"/v2/assemblies/{name}/previews/1", json=preview_file("web"))
    assert stored.status_code == 202, stored.text
    followed = stored.headers["Location"]
    wait_until(lambda: key.ok("GET", followed)["isComplete"], "the preview's deployment")
    assert key.ok("GET", followed)["lines"]
    cancel = followed.partition("?")[0] + "/cancel"
    assert key.post(cancel).status_code == 409
    assert [other_key.get(followed).status_code, other_key.post(cancel).status_code] == [404, 404]
    assert other_key.get(f"/v2/assemblies/{name}/previews").status_code == 403

    # With another verb beside it, the key reads production's deployments, and still cancels none.
    body = {"name": "reads", "assemblies": [name], "verbs": ["read", "preview"]}
    reader = Client(scene.platform.url, scene.admin.ok("POST", "/v2/keys", json=body)["secret"])
    assert reader.ok("GET", f"/v2/deployments/{name}/1")["lines"] == []
    assert reader.post(f"/v2/deployments/{name}/1/cancel").status_code == 403
    for each in (name, other):
        scene.megam("destroy", each, "--wait")


@long
def test_no_answer_to_such_a_key_confirms_a_guess_of_productions_secret(scene: GitSite) -> None:
    name, key = launch_with_secret(scene, "guessed")
    previews = f"/v2/assemblies/{name}/previews"

    def answers(guess: str) -> list[str]:
        texts = [key.delete(f"{previews}/{guess}").text]
        texts.append(key.put(f"{previews}/1", json=preview_file("web", **{guess: "a"})).text)
        archive = base64.b64encode(zipped({"megam.yaml": "components: {}"})).decode()
        texts.append(key.put(f"{previews}/1", json={"base64": archive, "entry": guess}).text)
        stored = key.put(f"{previews}/{guess}", json=preview_file(guess))
        wait_until(lambda: key.ok("GET", stored.headers["Location"])["isComplete"], "the preview's deployment")
        ended = key.ok("GET", stored.headers["Location"])
        (listed,) = (each for each in key.ok("GET", previews)["previews"] if each["key"] == guess)
        texts += [ended["deployment"]["source"]["preview"], listed["reason"], "\n".join(line["text"] for line in ended["lines"])]
        assert all(guess in text for text in texts[:4]), texts
        return [text.replace(guess, "GUESS").replace(listed["copy"], "COPY") for text in texts]

    assert answers(SECRET) == answers(WRONG_GUESS)
    scene.megam("destroy", name, "--wait")


@long
def test_the_commands_for_previews(scene: GitSite, tmp_path: Path) -> None:
    (name, key), megam = launch_with_secret(scene, "previewed"), scene.megam
    rules = megam("preview", "set", name, "--limit", 2, "--lifetime", "2d", "--public", "--no-data", "--json").json["rules"]
    assert (rules["limit"], rules["lifetimeSeconds"], rules["isPublic"], rules["hasData"]) == (2, 172_800, True, False)
    assert "pullRequests" in megam("preview", "on", name, expect=2).err
    assert not megam("preview", "off", name, "--json").json["rules"]["pullRequests"]
    first = megam("preview", "password", name).out
    assert re.fullmatch(r"User: preview\nPassword: \S+\n", first) and megam("preview", "password", name).out == first
    assert megam("preview", "password", name, "--renew").out != first

    megam("preview", "env", "set", "A=only-for-previews", "B=2", "--name", name, "--secret")
    megam("preview", "env", "unset", "B", "--name", name)
    assert megam("preview", "env", "--name", name, "--json").json == [{"name": "A", "components": [], "isSecret": True, "origin": "setting"}]
    audit = json.dumps(scene.admin.items("/v2/audit"))
    assert "public on" in audit and "only-for-previews" not in audit

    # The folder is too large for one request, so the key must be able to upload pieces.
    (tmp_path / "megam.yaml").write_text("components: {web: {command: sleep 1000}}")
    (tmp_path / "large").write_bytes(bytes(2 << 20))
    failed = megam("preview", 12, tmp_path, "--name", name, "--json", key=key.token, expect=1)
    assert failed.json["source"]["preview"] == "12" and "has failed" in failed.err
    assert re.search(rf"(?m)^12 +failed +- +- +in \w+ +{failed.json['assembly']}$", megam("preview", "list", name, key=key.token).out)
    for _ in range(2):
        assert megam("preview", "remove", 12, "--name", name, "--wait", "--json", key=key.token).json["state"] == "removed"
    assert "cancelled" not in megam("preview", "list", name).out
    other = tmp_path / "checkout"
    other.mkdir()
    (other / "megam.yaml").write_text("name: checkout\ncomponents: {web: {command: sleep 1000}}")
    assert "give --name" in megam("preview", 12, other, key=key.token, expect=1).err
    assert "has no preview 13" in megam("preview", "remove", 13, "--name", name).out
    megam("preview", "remove", 12, "--name", f"{name}-2", expect=1)
    megam("destroy", name, "--wait")
