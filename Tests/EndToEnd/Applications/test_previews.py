"""`megam preview`: a copy with an address, data and secrets of its own, of which nothing is left afterwards."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from harness import Processes
from launch_harness import Answer, Programs
from preview_scene import PreviewScene, running_preview_scene
from trial_scene import BACKUP, INFIX
from waiting import wait_until

pytestmark = [pytest.mark.long("previews"), pytest.mark.gulpd_only("etcd has no secure clusters"), pytest.mark.needs_root("it makes hosts")]

STORED = "stored-secret-of-production"
SETTING = "setting-of-production"


@pytest.fixture(scope="module")
def running(programs: Programs, module_processes: Processes) -> Iterator[PreviewScene]:
    with running_preview_scene(programs, module_processes) as scene:
        yield scene


@pytest.fixture
def scene(running: PreviewScene) -> Iterator[PreviewScene]:
    """Destroying production also ends its previews."""
    yield running
    for key in running.keys("/megam/assemblies/"):
        if key.endswith("/spec") and INFIX not in key:
            running.ask_megam("destroy", key.split("/")[3], "--volumes", "--wait")
    running.await_removal()


def project(scene: PreviewScene, word: str, **fields: Any) -> Path:
    """A service that serves `word`, with a volume, a generated input, a stored secret, and further fields of megam's."""
    web = {
        "image": scene.base_image,
        "command": ["/bin/sh", "-c", f"mkdir -p /tmp/pages; echo {word} >/tmp/pages/index.html; exec httpd -f -p 8000 -h /tmp/pages"],
        "stop_signal": "SIGKILL",
        "expose": ["8000"],
        "environment": {"PASSWORD": "${DB_PASSWORD}", "API_KEY": "${API_KEY:-unset}"},
        "volumes": ["data:/data"],
        "x-megam": {"routes": ["auto"], "secrets": {"TOKEN": {"secret": "token"}}, "backup": BACKUP} | fields,
    }
    compose = {"x-megam": {"inputs": {"DB_PASSWORD": {"generate": True}}}, "services": {"web": web}, "volumes": {"data": {}}}
    return scene.write_folder({"compose.yaml": json.dumps(compose)})


def launch(scene: PreviewScene, name: str) -> None:
    scene.ask_megam("secrets", "set", name, "token", text=STORED)
    scene.ask_megam("env", "set", f"API_KEY={SETTING}", "--name", name)
    scene.ask_megam("deploy", project(scene, "live"), "--name", name)
    scene.shell(f"{name}.web", "echo rows >/data/rows")


def deploy(scene: PreviewScene, name: str, key: str, word: str = "new", expect: int | None = 0, **fields: Any) -> Answer:
    return scene.ask_megam("preview", "deploy", key, project(scene, word, **fields), "--name", name, expect=expect)


def preview(scene: PreviewScene, name: str, key: str, word: str = "new") -> dict[str, Any]:
    deploy(scene, name, key, word)
    return scene.wait_preview(name, key)


def login(scene: PreviewScene, name: str) -> tuple[str, str]:
    answer = scene.ask_megam("preview", "password", name, "--json").json
    return answer["user"], answer["password"]


def variables(scene: PreviewScene, assembly: str) -> dict[str, str]:
    return dict(line.split("=", 1) for line in scene.shell(f"{assembly}.web", "env").splitlines() if "=" in line)


def wait_page(scene: PreviewScene, url: str, word: str, visitor: tuple[str, str] | None) -> None:
    def has_word() -> bool:
        status, text = scene.visit(url, visitor)
        return (status, text.strip()) == (200, word)

    wait_until(has_word, f"the page {word} at {url}")


def test_a_preview_is_launched_updated_and_removed(scene: PreviewScene) -> None:
    launch(scene, "shop")
    first = preview(scene, "shop", "12", "one")
    (url,), copy = first["addresses"], first["copy"]
    assert url.startswith("https://preview-12--shop.")
    wait_page(scene, url, "one", login(scene, "shop"))
    assert scene.visit(url)[0] == 401
    assert scene.visit(url, ("preview", "a-wrong-password-of-some-length"))[0] == 401
    before = variables(scene, copy)
    assert (before["MEGAM_PREVIEW"], before["MEGAM_PREVIEW_URL"]) == ("12", url)
    scene.shell(f"{copy}.web", "echo note >/data/note")

    second = preview(scene, "shop", "12", "two")
    assert (second["copy"], second["addresses"], second["deployment"]) == (copy, [url], 2)
    assert second["expiresAt"] > first["expiresAt"]
    wait_page(scene, url, "two", login(scene, "shop"))
    after = variables(scene, copy)
    assert (after["PASSWORD"], after["TOKEN"]) == (before["PASSWORD"], before["TOKEN"])
    assert scene.shell(f"{copy}.web", "ls /data").split() == ["note"]
    assert "trial copy" in scene.ask_megam("scale", copy, "web=2", expect=None).text

    scene.ask_megam("preview", "remove", "12", "--name", "shop", "--wait")
    scene.await_removal()
    assert scene.wait_preview("shop", "12", "removed")["ending"] == "cancelled"


def test_a_preview_has_its_own_values_and_none_of_production(scene: PreviewScene) -> None:
    launch(scene, "vault")
    live = variables(scene, "vault")
    assert (live["TOKEN"], live["API_KEY"]) == (STORED, SETTING)
    copy = preview(scene, "vault", "1")["copy"]
    own = variables(scene, copy)
    assert own["API_KEY"] == "unset" and len(own["PASSWORD"]) == len(own["TOKEN"]) == 32
    stored = "".join(scene.control("get", "--prefix", "--unseal", f"{start}/{copy}/") for start in ("/megam/assemblies", "/megam/secrets", "/app"))
    assert own["TOKEN"] in stored
    for secret in (STORED, SETTING, live["PASSWORD"]):
        assert secret not in json.dumps(own) + stored + scene.log(copy, 1)

    scene.ask_megam("preview", "env", "set", "API_KEY=key-for-previews", "token=token-for-previews", "--name", "vault")
    assert preview(scene, "vault", "1")["copy"] == copy
    own = variables(scene, copy)
    assert (own["API_KEY"], own["TOKEN"]) == ("key-for-previews", "token-for-previews")
    scene.ask_megam("preview", "env", "unset", "API_KEY", "token", "--name", "vault")
    preview(scene, "vault", "1")
    assert "for-previews" not in json.dumps(variables(scene, copy))
    assert variables(scene, "vault")["API_KEY"] == SETTING


def test_values_that_wait_for_the_launch_reach_only_their_own_side_and_service(scene: PreviewScene) -> None:
    files = scene.compose("page", env_file=["web.env"], environment={"SITE": "${MEGAM_URL}"})
    compose = json.loads(files["compose.yaml"])
    compose["services"]["db"] = {"image": scene.base_image, "command": "sleep 9000", "stop_signal": "SIGKILL", "env_file": ["db.env"]}
    folder = scene.write_folder({"compose.yaml": json.dumps(compose)})
    for side, command in [("live", ["env"]), ("trial", ["preview", "env"])]:
        values = scene.write_folder({f"{service}.env": f"LOGIN={side}-{service}\nonly.{service}=1\n" for service in ("web", "db")})
        for file in values.iterdir():
            scene.megam(*command, "import", file, "--name", "duo")
    assert "trial-db" in scene.megam("preview", "env", "list", "--name", "duo").out
    [address] = scene.megam("deploy", folder, "--name", "duo", "--json").json["addresses"]
    scene.megam("preview", "deploy", "1", folder, "--name", "duo")
    made = scene.wait_preview("duo", "1")
    for assembly, side, url in [("duo", "live", address), (made["copy"], "trial", made["addresses"][0])]:
        assert scene.shell(f"{assembly}.web", "echo $LOGIN $SITE $MEGAM_URL").split() == [f"{side}-web", url, url]
        assert scene.shell(f"{assembly}.db", "echo $LOGIN; grep -ao 'only[.][a-z]*' /proc/$$/environ").split() == [f"{side}-db", "only.db"]
    assert "give --env-file db.env" in scene.megam("env", "set", "LOGIN=new", "--name", "duo", expect=1).text


def test_a_dockerfile_in_a_subfolder_builds_with_the_values_of_its_side(scene: PreviewScene) -> None:
    dockerfile = f"""FROM {scene.base_image}
        ARG API_URL MEGAM_BRANCH
        COPY shared.txt /www/index.html
        RUN --mount=type=secret,id=npm_token echo " $API_URL $MEGAM_BRANCH $(wc -c </run/secrets/npm_token)" >>/www/index.html
        EXPOSE 8000
        STOPSIGNAL SIGKILL
        CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
    """
    repository = scene.forge("gitlab").repository("acme/front")
    repository.commit({"apps/web/Dockerfile": dockerfile, "shared.txt": "one"})
    scene.megam("env", "set", "API_URL=live", "NPM_TOKEN=token-of-20-letters-", "--name", "front")
    scene.megam("preview", "env", "set", "API_URL=trial", "NPM_TOKEN=twelve-signs", "--name", "front")
    [address] = scene.follow(repository, "front", "--folder", ".", "--file", "apps/web/Dockerfile").json["addresses"]
    assert scene.visit(address)[1].split() == ["one", "live", "main", "20"]

    scene.megam("preview", "on", "front", "--public")
    repository.commit({"shared.txt": "bump"}, branch="bump")
    head = repository.commit({"shared.txt": "two"}, branch="feature")
    repository.open_pull("bump", bot=True)
    made = scene.wait_preview("front", str(repository.open_pull("feature")))
    assert scene.visit(made["addresses"][0])[1].split() == ["two", "trial", "feature", "12"]
    assert scene.shell(f"{made['copy']}.web", "echo $MEGAM_COMMIT") == head
    assert (scene.source("front")["bots"], len(scene.previews("front"))) == (1, 1)
    assert repository.statuses(head) == [], "a status would join GitLab's pipeline"


def test_twenty_idle_sources_with_previews_use_none_of_githubs_hourly_limit(scene: PreviewScene) -> None:
    forge = scene.forge()
    names = [f"idle{number}" for number in range(20)]
    for name in names:
        repository = forge.repository(f"acme/{name}")
        repository.commit({"compose.yaml": json.dumps({"services": {"web": {"image": scene.base_image, "pull_policy": "never", "scale": 0}}})})
        repository.commit({"README": "text"}, branch="feature")
        repository.open_pull("feature", fork=True)
        scene.follow(repository, name)
        scene.megam("preview", "on", name)

    def wait_listings(count: int) -> None:
        start = len(forge.seen)
        wait_until(lambda: all(sum(f"/{name}/pulls?" in each.path for each in forge.seen[start:]) >= count for name in names), "the listings")

    wait_listings(2)
    before = forge.counted_calls
    wait_listings(5)
    assert forge.counted_calls == before


def test_a_file_that_names_a_secret_of_production_or_another_assembly_fails(scene: PreviewScene) -> None:
    launch(scene, "bank")
    answer = deploy(scene, "bank", "1", expect=None, secrets={"TOKEN": {"key": "/app/bank/secrets/token"}})
    assert answer.code != 0 and "a key of the store" in answer.text
    answer = deploy(scene, "bank", "1", expect=None, binds=["main.pg"])
    assert answer.code != 0 and "a preview cannot bind pg" in answer.text
    failed = scene.wait_preview("bank", "1", "failed")
    assert scene.copies() == []
    assert preview(scene, "bank", "1")["copy"] == failed["copy"]


def test_data_and_a_public_address_need_a_word_and_end_when_it_is_withdrawn(scene: PreviewScene) -> None:
    launch(scene, "books")
    scene.back_up("books")
    empty = preview(scene, "books", "1")["copy"]
    assert scene.shell(f"{empty}.web", "ls /data").split() == []

    warnings = scene.ask_megam("preview", "set", "books", "--data", "--public").text
    assert "production's data" in warnings and "megam preview env set VARIABLE --secret --name books" in warnings
    # The old copy may still hold the host.
    filled = preview(scene, "books", "1")
    assert scene.copies() == [filled["copy"]] != [empty]
    assert scene.shell(f"{filled['copy']}.web", "cat /data/rows").strip() == "rows"
    wait_page(scene, filled["addresses"][0], "new", None)

    scene.ask_megam("preview", "set", "books", "--no-data")
    scene.await_removal()


def test_the_number_is_bounded_and_a_removal_spares_volumes_of_the_same_name(scene: PreviewScene) -> None:
    launch(scene, "farm")
    assert "megam network walls on" in scene.ask_megam("preview", "set", "farm", "--limit", "2").text
    gone, kept = (preview(scene, "farm", key)["copy"] for key in ("1", "2"))
    scene.shell(f"{kept}.web", "echo kept >/data/rows")
    refused = deploy(scene, "farm", "3", expect=None)
    assert refused.code != 0 and "as many previews as it may (2)" in refused.text
    assert [each["key"] for each in scene.previews("farm")] == ["1", "2"]

    scene.ask_megam("preview", "remove", "1", "--name", "farm", "--wait")
    wait_until(lambda: not any(gone in each for each in scene.remains()), "the first preview to be removed")
    assert scene.shell("farm.web", "cat /data/rows").strip() == "rows"
    assert scene.shell(f"{kept}.web", "cat /data/rows").strip() == "kept"
    preview(scene, "farm", "3")


def test_a_preview_expires(scene: PreviewScene) -> None:
    launch(scene, "brief")
    copy = preview(scene, "brief", "1")["copy"]
    scene.ask_megam("preview", "set", "brief", "--lifetime", "10s")
    scene.ask_megam("preview", "deploy", "1", project(scene, "new"), "--name", "brief", "--detach")
    ended = scene.wait_preview("brief", "1", "removed")
    assert (ended["copy"], ended["ending"]) == (copy, "timed-out")
    scene.await_removal()
