"""Deployments from the page, in Chromium: folders, archives, a pasted .env, and the view of a deployment."""

import contextlib
import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from browser import Browser
from container_harness import ContainerEngine, require_containers
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server
from launch_harness import Programs, Site, running_site
from page_scene import FLAGS, launch, script, zipped
from platform_harness import Platform
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("the page does not depend on the kind of store")

SHOP = """\
name: shop
components:
  web: {files: app, command: ./run.sh, ready-after: 100ms, update: {stable-for: 0s}}
"""
RUN = '#!/bin/sh\necho "$(cat version) says $WORD with ${#API_TOKEN} letters"\nexec sleep 86400\n'


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=30) as site, Platform(site, flags=FLAGS) as platform:
        yield platform


@pytest.fixture(scope="module")
def browser(platform: Platform) -> Iterator[Browser]:
    with Browser(platform.site.processes) as browser:
        browser.log_in(platform.login_link())
        yield browser


@pytest.fixture
def page(browser: Browser, platform: Platform) -> Iterator[Browser]:
    """The test must leave no error in the console. Its assemblies are destroyed after it."""
    yield browser
    errors = browser.errors()
    browser.driver.get(platform.url)
    for assembly in platform.admin.items("/v2/assemblies"):
        platform.admin.delete(f"/v2/assemblies/{assembly['name']}?volumes=true")
    wait_until(lambda: not platform.admin.items("/v2/assemblies"), "the assemblies to go")
    assert errors == []


def written(folder: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (file := folder / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755 if text.startswith("#!") else 0o644)
    return folder


def deploy(page: Browser, verb: str, outcome: str = "succeeded") -> None:
    page.see("A valid")
    page.press("Show plan", verb)
    page.see(outcome, ".head")


@pytest.mark.long("rehearsals")
def test_a_rehearsed_update_shows_its_result_and_the_setting_ticks_the_box(page: Browser, platform: Platform) -> None:
    """A process is not copied, so its rehearsal and its drill end with that reason."""
    launch(platform, script("shop", "exec sleep 600"))
    page.go("#/assemblies/shop/update")
    page.see("Rehearse first")
    page.fill("File", script("shop", "exec sleep 700"))
    page.press("Rehearse first")
    deploy(page, "Update", "failed")
    page.see("Not made; production is unchanged")
    page.see("Copy: failed", ".steps")
    assert page.barriers() == []
    assert platform.admin.ok("GET", "/v2/assemblies/shop")["revision"] == 1

    platform.admin.ok("POST", "/v2/settings/shop", json={"changes": {"rehearses": True}})
    page.go("#/assemblies/shop/data")
    page.see("Each deployment is rehearsed on a copy first.")
    page.press("Drill now…", "Start the drill")
    page.see("is a process", "dialog")
    page.confirm("Cancel")
    page.press("Set drills and rehearsals…")
    assert page.find("Rehearse each deployment").is_selected()
    page.fill("Command", "test -s rows")
    page.confirm("Save")
    page.see("succeeded", ".head")
    settings = platform.admin.ok("GET", "/v2/settings/shop")
    assert (settings["rehearses"], settings["drill"]["command"]["words"]) == (True, ["sh", "-c", "test -s rows"])
    page.go("#/assemblies/shop/update")
    assert page.find("Rehearse first").is_selected()

    # No copy can run in this cluster, so the test writes the result of a drill as the engine would.
    passed = {"outcome": "checked", "startedAt": "2026-01-01T03:00:00.000Z", "endedAt": "2026-01-01T03:03:10.000Z"}
    status = json.dumps({"last": passed, "verdict": passed}).encode()
    platform.site.store.members[0].kv.Put(rpc_pb2.PutRequest(key=b"/megam/assemblies/shop/drill", value=status), timeout=60)
    page.go("#/assemblies/shop/data")
    page.see("restored and checked")
    page.see(", in 3 minutes")


@pytest.mark.long("features")
def test_a_folder_and_its_next_archive_run_with_the_pasted_values(page: Browser, platform: Platform, tmp_path: Path) -> None:
    """The component needs `app`, although .dockerignore names it. So the page is asked for it, and sends it."""
    files = {"megam.yaml": SHOP, "app/run.sh": RUN, "app/version": "one", f"app/{'é' * 70}/long": "", ".dockerignore": "app\nnode_modules\n"}
    folder = written(tmp_path / "shop", files | {"node_modules/a/index.js": ""})
    page.go("#/launch")
    page.drop(folder)
    page.see("leaves out 1 folder")
    page.fill(".env", "WORD='hello there'\nexport API_TOKEN=made-up-token\n")
    deploy(page, "Launch")
    page.see("revision 1", ".head")
    assert "made-up-token" not in page.text()
    page.press("Show application")
    page.see("one says hello there with 13 letters", ".log")
    assert not planned_by_megam(platform, folder / "megam.yaml")

    second = {"megam.yaml": SHOP.replace("./run.sh", "sh run.sh"), "app/run.sh": RUN, "app/version": "two"}
    (archive := tmp_path / "shop-main.zip").write_bytes(zipped({f"shop-main/{name}": text for name, text in second.items()}))
    page.press("Update…")
    page.find("File")
    page.drop(archive)
    page.see("shop-main.zip")
    deploy(page, "Update")
    page.press("Show application")
    page.see("two says hello there with 13 letters", ".log")
    page.press("Settings")
    page.see("from a setting", "td")
    assert "made-up-token" not in page.text()
    page.press("History")
    page.see("shop-main.zip", ".time")


def planned_by_megam(platform: Platform, path: Path) -> list[dict]:
    """Returns the changes that megam would make, which include the digest of any bundle that differs."""
    return platform.site.megam("plan", path, "--json").json["changes"]


@pytest.mark.long("gateway")
def test_an_env_file_is_imported_and_a_setting_removed(page: Browser, platform: Platform, tmp_path: Path) -> None:
    launch(platform, script("box", 'echo "says $WORD."; exec sleep 86400'))
    (file := tmp_path / "windows.env").write_text("WORD=grüß\r\n", encoding="utf-16")
    page.go("#/assemblies/box/variables")
    page.press("Import .env…")
    page.find("Choose a .env file…").send_keys(str(file))
    page.see("windows.env", "dialog")
    page.confirm("Show plan", "Apply")
    page.see("grüß", "td")
    page.confirm("Remove… WORD of web", "Show plan", "Apply")
    page.see("No variables")
    page.press("Overview")
    page.see("running · 1 of 1 instance · revision 3")


@pytest.mark.long("gateway")
def test_a_deployment_outlasts_its_tab_and_is_cancelled(page: Browser, platform: Platform) -> None:
    text = SHOP.replace("files: app, command: ./run.sh", "command: sleep 86400").replace("shop", "stuck")
    launch(platform, text)
    page.go("#/assemblies/stuck/update")
    page.fill("File", text.replace("ready-after", "requirements: {zone: moon}, ready-after"))
    deploy(page, "Update", "rolling out")
    page.driver.get(platform.url)
    page.press("Follow")
    page.see("moon", ".need")
    page.confirm("Cancel deployment…", "Cancel deployment")
    page.see("Roll out: interrupted", ".steps")
    assert "zone" in page.download("Download")
    page.press("Show application")
    page.see("running · 1 of 1 instance · revision 3")


IGNORED = """
return import("/upload/ignore.js").then(({excludes, readPatterns}) =>
  arguments[0].map(([text, path]) => excludes(readPatterns(text), path.split("/").filter(Boolean), path.endsWith("/"))));
"""


def test_the_browser_leaves_out_only_what_no_exception_can_reach(page: Browser) -> None:
    cases = [
        ("node_modules", "node_modules/", True), ("node_modules", "web/node_modules/", False), ("# a\r\n./a/ \r\n", "a/", True),
        ("**/node_modules", "node_modules/", True), ("**/node_modules", "web/node_modules/", True), ("**.log", "a/b.log", True),
        ("*\n!src", "src/", False), ("*\n!src", "docs/", True), ("*\n!*.md", "docs/", True), ("*\n!**/*.md", "docs/", False),
        ("log\n!log/.keep", "log/", False), ("!log/.keep\nlog", "log/", True), ("log/**", "log/", False), ("log/**", "log/a/", True),
        ("a.b", "axb/", False), ("[ab]", "a/", False), ("*\n![ab]", "a/", False), ("c++", "c++/", True),
        ("*a" * 12 + "*b", "a" * 200, False), ("*a?c*", "aabcd", True),
    ]  # fmt: skip
    assert page.run(IGNORED, [case[:2] for case in cases]) == [case[2] for case in cases]


@pytest.mark.long("gateway")
@pytest.mark.needs_root("it runs a container engine")
def test_50000_files_deploy_as_a_folder_and_as_an_archive(server: Server, programs: Programs, processes: Processes) -> None:
    """megam then finds nothing to change, so all three ways have packed the same context."""
    require_containers()
    engine = ContainerEngine(processes, []).start()
    service = 'build: ., command: [/busybox, sh, -c, "/busybox cat /src/version; exec /busybox sleep 999"], network_mode: host'
    files = {
        "compose.yaml": f"services:\n  web: {{{service}, stop_signal: SIGKILL}}\n",
        "Dockerfile": "FROM scratch\nCOPY busybox /\nCOPY src /src\n",
        ".dockerignore": "**/node_modules\n*.log\n!*.md\ncompose.yaml\n", "debug.log": "x" * (2 << 20), "src/version": "release one\n",
    }  # fmt: skip
    files |= {f"src/d{n // 50}/f{n}": str(n) for n in range(1_000)}
    files |= {f"{'src/' * (n % 2)}node_modules/p{n // 20}/f{n}.js": "" for n in range(49_000)}
    folder = written(processes.directory / "large", files)
    shutil.copy(shutil.which("busybox"), folder / "busybox")

    def prepare(site: Site) -> None:
        site.agents[0].flags = ("--agent-container-engine", engine.address)

    with contextlib.ExitStack() as stack:
        site = stack.enter_context(running_site(server, programs, processes, prepare, agents=1, engines=1, lease=30))
        stack.callback(engine.end)
        platform = stack.enter_context(Platform(site, flags=FLAGS))
        page = stack.enter_context(Browser(processes))
        page.log_in(platform.login_link())
        page.go("#/launch")
        page.drop(folder)
        deploy(page, "Launch")
        page.press("Show application")
        page.see("release one", ".log")
        assert not planned_by_megam(platform, folder)

        written(folder, {"src/version": "release two\n"})
        subprocess.run(["tar", "-czf", archive := processes.directory / "large.tar.gz", "-C", processes.directory, "large"], check=True)
        page.go("#/assemblies/large/update")
        page.drop(archive)
        page.see("large.tar.gz")
        deploy(page, "Update")
        page.press("Show application")
        page.see("release two", ".log")
        assert not planned_by_megam(platform, folder)
