"""The page's set-up list, nodes, keys, imports, backups and advice, in Chromium.

A bucket and a new server need a created cluster, so Tests/Packages/test_page_journey.py has their success.
"""

import hashlib
import io
import json
import random
import re
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from browser import Browser
from harness import Processes, Server
from launch_harness import Programs, running_site
from page_scene import FLAGS, faults_of_views, launch, script
from platform_harness import Client, Platform
from waiting import wait_until

pytestmark = [pytest.mark.gulpd_only("the page does not depend on the kind of store"), pytest.mark.long("features")]

SHOW_ROWS = 'echo "rows: $(cat "$MEGAM_VOLUME_DATA/rows")"; exec sleep 86400'
NOTES = json.dumps({"name": "notes", "components": {"db": {"ready-after": "100ms", "volumes": ["data"], "command": ["sh", "-c", SHOW_ROWS]}}})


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
    browser.run("localStorage.removeItem('megam-setup-hidden')")
    browser.driver.get(platform.url)
    for assembly in platform.admin.items("/v2/assemblies"):
        platform.admin.delete(f"/v2/assemblies/{assembly['name']}?volumes=true")
    wait_until(lambda: not platform.admin.items("/v2/assemblies"), "the assemblies to go")
    assert errors == []


def test_the_list_of_what_is_left_follows_the_cluster_and_nodes_show_their_use(page: Browser, platform: Platform) -> None:
    page.see("Left to set up")
    assert "done" not in page.text(".setup")
    page.press("Set a domain…")
    page.fill("Domain", "example.test")
    page.confirm("Save")
    page.see("Domain: done", ".setup")
    launch(platform, script("blog", "exec sleep 86400"))
    page.see("First application: done", ".setup")
    assert page.text(".setup").count("done") == 2
    page.press("Hide this list")
    page.see_no("Left to set up")

    page.go("#/nodes")
    page.wait(lambda: page.text("tbody").count(" in use") == 3, "the use of cores, memory and disk")
    assert page.text("tbody").count(" reserved") == 2 and len(re.findall(r"iB of \S+ \wiB in use", page.text("tbody"))) == 2


def test_a_key_gets_only_the_chosen_verbs(page: Browser, platform: Platform) -> None:
    launch(platform, script("blog", "exec sleep 86400"))
    page.go("#/account")
    page.press("New key…")
    page.fill("Name", "watcher")
    page.fill("Assemblies", "blog")
    page.choose("It may", "Only what I choose")
    page.press("Make key")
    page.see("Choose at least one verb", "dialog")
    page.press("read", "Make key")
    watcher = Client(platform.url, page.value("Copy it now; it is not shown again"))
    page.confirm("Close")
    page.see("read on blog", "td")
    assert (watcher.get("/v2/assemblies/blog").status_code, watcher.post("/v2/assemblies/blog/stop").status_code) == (200, 403)


@pytest.mark.long("gateway")
def test_an_archive_fills_a_volume(page: Browser, platform: Platform, tmp_path: Path) -> None:
    launch(platform, NOTES)
    archive, empty = tmp_path / "data.tar.gz", tmp_path / "empty.tar"
    empty.touch()
    with tarfile.open(archive, "w:gz") as packed:
        # The first file does not shrink, so the archive travels in several pieces.
        for name, content in {"ballast": random.Random(1).randbytes(700_000), "rows": b"from the archive"}.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            packed.addfile(entry, io.BytesIO(content))
    page.go("#/assemblies/notes/data")
    page.press("Import… notes.db.0:data")
    page.find("Archive").send_keys(str(empty))
    page.press("Import")
    page.see("The file is empty", "dialog")
    page.find("Archive").send_keys(str(archive))
    page.confirm("Import")
    page.see("data-replaced-", "td")
    page.press("Logs and graphs")
    page.see("rows: from the archive", ".log")


@pytest.mark.long("gateway")
def test_a_dump_arrives_whole_and_a_failed_import_is_told(page: Browser, platform: Platform, tmp_path: Path) -> None:
    launch(platform, NOTES)
    dump = tmp_path / "notes.dump"
    dump.write_bytes(random.Random(2).randbytes(3_000_000))
    page.go("#/assemblies/notes/data")
    page.press("Import a dump…")
    page.find("Dump").send_keys(str(dump))
    for command, words in [
        ("head -c 9 >/dev/null; echo '<b>syntax error</b>' >&2; exit 3", "exit code 3.\n<b>syntax error</b>"),
        ("true", "before it had read the whole file"),
    ]:
        page.fill("Command", command)
        page.press("Import")
        page.wait(lambda words=words: all(line in page.text("dialog [role=alert]") for line in words.splitlines()), words)
    page.fill("Command", "sha256sum")
    page.press("Import")
    page.see("The dump is imported", "dialog")
    assert hashlib.sha256(dump.read_bytes()).hexdigest() in page.text("dialog")


@pytest.mark.long("gateway")
def test_a_choice_of_backups_is_a_setting(page: Browser, platform: Platform) -> None:
    def save(mode: str) -> None:
        page.go("#/assemblies/notes/data")
        page.press("Set backups…")
        page.choose("Backups", mode)
        page.press("Save")

    launch(platform, NOTES)
    save("Back up")
    page.see("has no bucket", "dialog [role=alert]")
    page.confirm("Cancel")
    for revision, (mode, stored) in enumerate([("No backups", [{"component": "db", "isEnabled": False}]), ("As the file says", [])], 2):
        save(mode)
        page.see(f"succeeded · revision {revision}", ".head")
        assert platform.admin.ok("GET", "/v2/settings/notes")["backups"] == stored


@pytest.mark.long("gateway")
def test_advice_is_a_button_for_those_who_may_act(page: Browser, platform: Platform) -> None:
    launch(platform, script("reports", "echo 'connection refused'; exit 1"), wait=False)
    page.see("Update…", ".need")
    page.press("Show log")
    page.see("connection refused", ".log")

    platform.admin.ok("POST", "/v2/people", json={"email": "vera@example.org", "organisation": "default", "role": "viewer"})
    try:
        page.log_in(platform.login_link("vera@example.org"), "vera@example.org")
        page.see("Show log", ".need")
        assert "Update…" not in page.text() and "Left to set up" not in page.text()
    finally:
        page.log_in(platform.login_link())


@pytest.mark.long("gateway")
def test_wrong_input_is_named(page: Browser, platform: Platform) -> None:
    page.go("#/nodes")
    page.press("Add a server…")
    for name, address, words in [
        ("New server", "", "name: "),
        ("n9", "$(reboot)", "address: write one of"),
        ("n1", "", "has a node n1 already"),
        ("n9", "", "package" if platform.site.is_secure else "an open cluster has no join URLs"),
    ]:
        page.fill("Name", name)
        page.fill("Address", address or " ")
        page.press("Make the line")
        page.see(words, "dialog [role=alert]")

    page.go("#/data")
    page.press("Set a bucket…")
    for label, text in {"Bucket": "https://no bucket", "Access key": "dummy", "Secret key": "dummy"}.items():
        page.fill(label, text)
    page.press("Save")
    page.see("to: write s3:https://HOST/BUCKET", "dialog [role=alert]")


@pytest.mark.long("gateway")
def test_the_dialogs_have_no_barriers_and_fit_a_phone(page: Browser, platform: Platform) -> None:
    def views() -> Iterator[str]:
        for address, button, words in [
            ("", "Set a bucket…", "Secret key"),
            ("nodes", "Add a server…", "Debian 12 or 13"),
            ("nodes/n1", "Retire… n1", "leaves the cluster"),
            ("account", "New key…", "It may"),
            ("assemblies/notes/data", "Set backups…", "Schedule"),
            ("assemblies/notes/data", "Import a dump…", "Kind of dump"),
            ("assemblies/notes/data", "Import… notes.db.0:data", "A tar archive"),
        ]:
            page.go(f"#/{address}")
            page.press(button)
            page.see(words, "dialog")
            yield button
            page.confirm("Cancel")

    launch(platform, NOTES)
    assert faults_of_views(page, views()) == {}


@pytest.mark.long("gateway")
def test_an_application_takes_the_present_file_of_its_catalogue_entry(page: Browser, platform: Platform) -> None:
    launch(platform, script("wiki", "exec sleep 86400"))
    other = {"name": "wiki", "components": {"db": {"command": "sleep 86400"}}}
    platform.admin.ok("POST", "/v2/catalogue", json={"name": "wiki", "text": script("wiki", "echo second edition; exec sleep 86400")})
    platform.admin.ok("POST", "/v2/catalogue", json={"name": "database", "text": json.dumps(other)})
    page.go("#/catalogue")
    page.press("Update an application… to database")
    page.choose("Application", "wiki")
    page.press("Continue")
    page.see("wiki has web, which database lacks")
    page.confirm("Cancel")
    page.press("Update an application… to wiki", "Continue", "Show plan", "Update", "Show application")
    page.see("second edition", ".log")


def test_a_log_shows_colours_with_enough_contrast_and_hides_nothing(page: Browser, platform: Platform) -> None:
    colours = "".join(rf"\033[{30 + number}mink{number}\033[0m " for number in range(8))
    launch(platform, script("paint", rf"printf '{colours}\033[8;41m<b>concealed</b>\033[2K\n'; exec sleep 86400"))
    page.go("#/assemblies/paint/log")
    page.see("ink7 <b>concealed</b>", ".log")
    assert [page.text(f".log .ink{number}") for number in range(8)] == [f"ink{number}" for number in range(8)]
    assert "[" not in page.text(".log")
    assert faults_of_views(page, iter(["the log"])) == {}
