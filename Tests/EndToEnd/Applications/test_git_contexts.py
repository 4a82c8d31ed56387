"""A build's context may be a git URL, which a deployment fetches once."""

import json
from collections.abc import Iterator

import pytest
from harness import Processes
from launch_harness import Programs
from preview_scene import PreviewScene, running_preview_scene

pytestmark = [pytest.mark.long("previews"), pytest.mark.gulpd_only("etcd has no secure clusters"), pytest.mark.needs_root("it makes hosts")]


@pytest.fixture(scope="module")
def scene(programs: Programs, module_processes: Processes) -> Iterator[PreviewScene]:
    with running_preview_scene(programs, module_processes) as running:
        yield running


def building(context: str) -> dict[str, str]:
    web = {"build": context, "command": ["sleep", "9000"], "stop_signal": "SIGKILL"}
    return {"compose.yaml": json.dumps({"services": {"web": web}})}


def image_files(scene: PreviewScene, word: str) -> dict[str, str]:
    dockerfile = f"FROM {scene.base_image}\nCOPY . /app\n"
    return {"web/Dockerfile": dockerfile, "web/.dockerignore": "ignored\n", "web/ignored": "", "web/word": word, "beside": ""}


def test_a_folder_builds_from_a_public_repository(scene: PreviewScene) -> None:
    forge = scene.forge("plain")
    library = forge.repository("acme/library", private=False)
    library.tag("v1", library.commit(image_files(scene, "tagged")))
    library.commit({"web/word": "later"})
    folder = scene.write_folder(building(f"{library.url}#v1:web"))

    refused = scene.megam("launch", folder, "--name", "public", expect=None)
    assert refused.code != 0 and "needs megam deploy" in refused.text
    scene.megam("deploy", folder, "--name", "public", "--plan")
    assert not forge.seen

    scene.megam("deploy", folder, "--name", "public")
    assert scene.shell("public.web", "cat /app/word").strip() == "tagged"
    assert scene.shell("public.web", "ls /app").split() == ["Dockerfile", "word"]
    calls = len(forge.seen)
    scene.megam("env", "set", "--name", "public", "COLOUR=red")
    assert len(forge.seen) == calls

    missing = scene.megam("deploy", scene.write_folder(building(f"{library.url}#v2:web")), "--name", "public", expect=None)
    assert missing.code != 0 and "no branch or tag v2" in missing.text
    scene.megam("destroy", "public", "--wait")


def test_a_source_lends_its_token_to_a_context_on_its_host(scene: PreviewScene) -> None:
    forge = scene.forge()
    library, shop = forge.repository("acme/library"), forge.repository("acme/shop")
    library.commit(image_files(scene, "private"))
    shop.commit(building(f"{library.url}#:web"))
    scene.follow(shop, "private")
    assert scene.shell("private.web", "cat /app/word").strip() == "private"
    scene.forget("private")
