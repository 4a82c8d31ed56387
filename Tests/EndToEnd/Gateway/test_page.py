"""The page in Chromium, on a site with PostgreSQL and the analytics.

With MEGAM_PAGE_DIR set, the gateways serve the files of that directory, so a change of the page needs no build.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from browser import Browser
from harness import ROOT, Processes, Server
from launch_harness import Programs, process_environment, running_site
from page_scene import FILES, FLAGS, SHOP, SSH_KEY, faults_of_views, launch, script, set_scene, tour, zipped
from platform_harness import Client, Platform, Service, program
from selenium.webdriver import Keys
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("the page does not depend on the kind of store")

HOSTILE = '<img src=x class=planted onerror="window.planted=1"></textarea><b class=planted>&amp;'
COUNTING = "seq 200; i=0; while sleep 0.3; do echo tick $((i+=1)); done"
SECRET = "Copy it now; it is not shown again"
GREETER = """\
name: greeter
inputs:
  word: Hello
components:
  web:
    count: 1
    command: [sh, -c, 'echo "INFO listening"; echo "says $WORD"; exec sleep 86400']
    env: {WORD: "${word}"}
    ready-after: 100ms
"""
TEMPLATE = """\
tosca_definitions_version: tosca_simple_yaml_1_3
metadata: {template_name: packed, template_version: "1.0"}
topology_template:
  node_templates:
    host: {type: tosca.nodes.Compute}
    app:
      type: tosca.nodes.SoftwareComponent
      requirements: [host: host]
      interfaces: {Standard: {operations: {create: create.sh}}}
  outputs:
    trap: {value: "javascript:window.planted=1"}
"""


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with (
        running_site(server, programs, module_processes, engines=1, lease=20) as site,
        Platform(site, analytics=True, postgres=True, flags=FLAGS) as platform,
    ):
        yield platform


@pytest.fixture(scope="module")
def browser(platform: Platform) -> Iterator[Browser]:
    with Browser(platform.site.processes) as browser:
        yield browser


@pytest.fixture
def stranger(browser: Browser) -> Iterator[Browser]:
    """Nobody is logged in. The test must leave no error in the console."""
    yield browser
    errors = browser.errors()
    browser.driver.get("about:blank")
    browser.devtools("Network.clearBrowserCookies")
    assert errors == []


@pytest.fixture
def page(stranger: Browser, platform: Platform) -> Iterator[Browser]:
    """The admin is logged in. The test's assemblies are destroyed after it."""
    stranger.log_in(platform.login_link())
    yield stranger
    for assembly in platform.admin.items("/v2/assemblies"):
        platform.admin.delete(f"/v2/assemblies/{assembly['name']}?volumes=true")
    wait_until(lambda: not platform.admin.items("/v2/assemblies"), "the assemblies to go")


def greeter(platform: Platform) -> dict:
    return platform.admin.ok("GET", "/v2/assemblies/greeter")["instances"][0]


def test_from_the_printed_link_to_destroy(stranger: Browser, platform: Platform) -> None:
    """It comes first, because the gateway prints its link only until somebody has logged in."""
    page = stranger
    page.log_in(wait_until(lambda: re.search(r"http://\S+token=[\w-]+", platform.gateway.log_text()), "the link")[0])
    assert "token" not in page.driver.current_url
    page.see("Nothing is launched yet")

    page.press("Launch…")
    page.fill("File", GREETER.replace("count: 1", "count: many") + "\n" * 30)
    page.see("Line 6")
    numbers, lines = page.run("return [...document.querySelector('.editor').children].map(each => each.scrollTop)")
    assert numbers == lines > 0
    page.press("Line 6")
    assert (page.text(".editor mark"), page.run("return String(getSelection())")) == ("6", "    count: many")
    page.keys("    count: 1")
    page.see("A valid assembly file")
    page.fill("word", "Ahoy")
    page.press("Show plan")
    page.see("starts on n")
    assert platform.admin.items("/v2/assemblies") == []
    page.press("Launch", "Show application")
    page.see("Live An upload\nadmin@localhost · just now\nrunning · 1 of 1 instance · revision 1")
    page.see("INFO listening", ".log")

    page.press("Logs and graphs")
    page.fill("Search", "ahoy")
    # The page marks the word at once, and filters the lines only after a pause in the typing.
    page.see_no("listening", ".log")
    page.see("Ahoy", ".log mark")
    assert "says Ahoy" in page.download("Download")

    page.press("Overview")
    os.kill(greeter(platform)["report"]["pid"], signal.SIGKILL)
    page.see("signal 9", ".time")
    page.see("says Ahoy", ".time pre")
    page.see("running\n1 restart", "td")

    page.press("Settings", "Policies", "Add scaling…", "Edit as text")
    page.fill("Policy", "policies:\n  busy:\n    scale: {metric: memory, target: 1KiB, maximum: none}")
    page.press("Set policy", "Line 3")
    page.fill("Policy", "policies:\n  busy:\n    scale: {metric: memory, target: 1KiB, maximum: 2, window: 1s, grace: 0s}")
    page.wait(lambda: "from 1 to 2" in page.text("dialog") or page.press("Replay"), "enough feedback for a decision")
    assert platform.admin.items("/v2/assemblies/greeter/policies") == []
    page.confirm("Set policy")
    page.see("means 1024 bytes", ".notice")
    page.press("Dismiss")
    page.see("scales web from 1 to 2", "td")
    page.see("running · 2 of 2 instances")

    page.press("Update…")
    page.fill("File", page.value("File").replace("says", "sings"))
    page.press("Show plan")
    page.see("sings", "ins")
    page.press("Update", "Show application")
    page.see("sings Ahoy", ".log")
    page.confirm("Roll back…", "Roll back")
    page.see("running · 2 of 2 instances · revision 4")
    page.wait(lambda: re.findall("says|sings", page.text(".log"))[-1] == "says", "the old words")

    page.press("Destroy…")
    page.see("This deletes")
    page.confirm("Destroy")
    page.see("Nothing is launched yet")
    page.press("Activity", "Logs")
    page.fill("Words", "sings")
    page.fill("Assembly", "greeter")
    page.fill("Instance", "web 1")
    page.wait(lambda: "1 line," in page.text() or page.press("Search"), "the kept line")
    assert "sings Ahoy" in page.download("Download all")


def test_the_program_has_every_file_as_it_is_on_disk(platform: Platform) -> None:
    client = Client(platform.add_gateway().url if FLAGS else platform.url)
    for file in FILES.rglob("*.*"):
        path = f"/{file.relative_to(FILES)}".removesuffix("index.html")
        answer = client.get(path)
        assert answer.content == file.read_bytes(), f"{path} differs; build megam-gateway"
        assert client.get(path, headers={"If-None-Match": answer.headers["ETag"]}).status_code == 304
    assert "require-trusted-types-for" in client.get("/").headers["Content-Security-Policy"]


def test_page_dir_serves_edits_at_once_and_nothing_but_the_page(platform: Platform, tmp_path: Path) -> None:
    argv = [program("megam-gateway"), *platform.gateway.flags[:4], "--listen", "127.0.0.1:0", "--page-dir", tmp_path]
    assert "has no index.html" in subprocess.run(argv, capture_output=True, text=True, timeout=60).stderr
    for name in ("index.html", "notes.txt"):
        (tmp_path / name).write_text("old")
    client = Client(platform.add_gateway("--page-dir", tmp_path).url)
    etag = client.get("/").headers["ETag"]
    (tmp_path / "index.html").write_text("new")
    assert client.get("/", headers={"If-None-Match": etag}).text == "new"
    assert client.get("/notes.txt").status_code == 404


@pytest.mark.long("gateway")
def test_every_view_is_accessible_and_fits_a_phone(page: Browser, platform: Platform) -> None:
    set_scene(platform)
    assert not (faults := faults_of_views(page, tour(page))), str(faults)
    page.run("document.querySelector('main').append(document.createElement('button'))")
    assert page.barriers(), "axe-core must notice a button without a name"


def test_text_of_users_stays_text(page: Browser, platform: Platform) -> None:
    text = script("hostile", f"echo '{HOSTILE}'; exit 1")
    launch(platform, text, wait=False)
    platform.admin.ok("POST", "/v2/people", json={"email": "o'hara+x@example.org", "name": HOSTILE})
    platform.admin.ok("POST", "/v2/keys", json={"name": HOSTILE})
    platform.admin.ok("POST", "/v2/catalogue", json={"text": text, "description": HOSTILE})
    wait_until(lambda: platform.admin.items("/v2/search/logs", text="onerror"), "the line to be kept")
    views = ["", "assemblies/hostile/timeline", "assemblies/hostile/log?text=<img", "logs?text=onerror", "catalogue", "account"]
    for view in [*views, "people/o'hara+x@example.org", "assemblies/" + HOSTILE.replace("/", "%2F")]:
        page.go(f"#/{view}")
        page.see(HOSTILE, "main")
        assert not page.count(".planted") and not page.run("return window.planted"), view


@pytest.mark.long("gateway")
def test_a_keyboard_is_enough(page: Browser) -> None:
    page.tab_to("Launch…", Keys.ENTER)
    page.tab_to("File", "{name: typed, components: {web: {command: sleep 999}}}")
    page.tab_to("Show plan", Keys.ENTER)
    assert page.has_focus("Launch")
    page.keys(Keys.ENTER)
    page.tab_to("Show application", Keys.ENTER)
    page.tab_to("Scale…", Keys.ENTER)
    page.tab_to("web", Keys.ESCAPE)
    assert page.has_focus("Scale…")
    page.keys(Keys.ENTER)
    page.tab_to("web", Keys.ARROW_UP, Keys.ENTER)
    page.see("2 of 2 instances")
    page.tab_to("Stop…", Keys.ENTER)
    page.tab_to("Stop", Keys.ENTER)
    page.see("stopped · 0 of 2")
    assert page.has_focus("Start")
    page.keys(Keys.SPACE)
    page.see("running · 2 of 2")
    page.tab_to("History", Keys.ENTER)
    page.see("Scaled by admin@localhost")
    assert page.has_focus("History")


@pytest.mark.long("gateway")
def test_a_dropped_csar_goes_through_the_catalogue(page: Browser, tmp_path: Path) -> None:
    page.go("#/launch")
    for name, template, words in [
        ("wrong.csar", TEMPLATE.replace("nodes.Compute", "nodes.Computer"), "service.yaml, line 5"),
        ("right.csar", TEMPLATE, "A valid TOSCA template"),
    ]:
        (tmp_path / name).write_bytes(zipped({"service.yaml": template, "create.sh": "echo out of the archive"}))
        page.drop(tmp_path / name)
        page.see(words)
    page.confirm("Keep in catalogue…", "Keep")
    page.press("Applications", "Catalogue", "Launch… packed", "Show plan", "Launch", "Show application")
    page.see("out of the archive", ".log")
    page.see("javascript:", "td")
    assert not page.count("[href^=javascript]")
    page.press("Update…")
    page.see("these files are kept with it: create.sh")
    page.see("A valid TOSCA template")
    assert page.value("File") == TEMPLATE
    page.confirm("Applications", "Catalogue", "Remove… packed", "Remove")
    page.see_no("packed", "main")
    page.press("Launch… postgres")
    page.see("archive-url")
    page.see_no("tobegenerated", "main")


@pytest.mark.long("gateway")
def test_a_workflow_is_run_with_its_inputs_and_cancelled(page: Browser, platform: Platform, tmp_path: Path) -> None:
    call = "call_operation: {operation: Standard.create, inputs: {PAUSE: {get_input: pause}}}"
    flow = f"  workflows: {{nap: {{inputs: {{pause: {{type: integer}}}}, steps: {{doze: {{target: app, activities: [{call}]}}}}}}}}"
    (tmp_path / "nap.csar").write_bytes(zipped({"service.yaml": TEMPLATE + flow, "create.sh": "sleep ${PAUSE:-0}"}))
    platform.site.megam("launch", tmp_path / "nap.csar", "--wait")
    page.go("#/assemblies/packed")
    page.press("Run", "Workflows")
    for pause, words in ("0", "succeeded · started"), ("600", "running · started"):
        page.press("Run… nap")
        page.fill("pause", pause)
        page.confirm("Run")
        page.see(words)
    page.see("Standard.create of app", "td")
    page.press("Cancel run")
    page.see("cancelled · started")
    assert "the workflow nap, run 2" in platform.admin.get("/v2/audit").text


@pytest.mark.long("gateway")
def test_news_takes_no_focus_selection_scroll_or_typed_text(page: Browser, platform: Platform) -> None:
    launch(platform, script("busy", COUNTING))
    page.go("#/assemblies/busy")
    page.see("tick", ".log")
    log = "const log = document.querySelector('.log');"
    look = f"{log} return [log.scrollTop, log.innerText, String(getSelection())]"
    for hold in ("log.scrollTop = 40", "getSelection().selectAllChildren(log.firstChild)"):
        before = page.run(f"{{{log} {hold}}} {look}")
        page.see("Show new lines")
        assert page.run(look) == before
        page.press("Show new lines")
        assert page.run(f"{log} return log.scrollHeight - log.scrollTop - log.clientHeight") < 2

    page.press("web 0", "Scale…")
    page.fill("web", "7")
    platform.admin.ok("POST", "/v2/assemblies/busy/scale", json={"counts": {"web": 2}})
    page.see("2 of 2 instances")
    assert page.has_focus("web") and page.value("web") == "7" and "Why here" in page.text()
    page.press("Scale")
    page.see("Somebody has changed this assembly meanwhile")

    page.press("Cancel", "Update…")
    page.fill("File", "# half a thought")
    page.press("Cluster")
    platform.admin.ok("POST", "/v2/assemblies/busy/scale", json={"counts": {"web": 1}})
    page.driver.back()
    page.see("Revision 3 was made meanwhile")
    assert page.value("File") == "# half a thought"
    page.press("Cancel", "Update…")
    assert "seq 200" in page.value("File")


@pytest.mark.long("gateway")
def test_hidden_tabs_give_up_their_streams(page: Browser, platform: Platform) -> None:
    """Each tab has two streams, so the fourth would find none of the browser's six connections."""
    launch(platform, GREETER)
    first = page.driver.current_window_handle
    for number in range(4):
        if number:
            page.driver.switch_to.new_window("tab")
        page.driver.get(f"{platform.url}/#/assemblies/greeter")
        page.see("says Hello", ".log")
    platform.admin.ok("POST", "/v2/assemblies/greeter/scale", json={"counts": {"web": 2}})
    page.see("2 of 2 instances")
    for handle in set(page.driver.window_handles) - {first, page.driver.current_window_handle}:
        page.devtools("Target.closeTarget", targetId=handle)
    page.driver.close()
    page.driver.switch_to.window(first)
    page.see("2 of 2 instances")
    page.wait(lambda: page.text(".log").count("says Hello") == 2, "each line once")


@pytest.mark.long("gateway")
def test_a_new_person_gets_a_password_keys_and_the_buttons_of_their_role(page: Browser, platform: Platform) -> None:
    page.press("People", "New organisation…")
    page.fill("Name", "acme")
    page.confirm("Create")
    page.see("acme", "td")
    launch(platform, GREETER, organisation="acme")
    page.press("Add a person…")
    page.fill("Email", "vera@example.org")
    page.choose("Organisation", "acme")
    page.press("Add")
    link = page.value(SECRET)
    page.press("Close", "acme", "Role… vera@example.org")
    page.choose("Role", "viewer")
    page.confirm("Save")

    page.log_in(link, "vera@example.org")
    page.press("Set a password…")
    for label in ("New password", "New password again"):
        page.fill(label, "correct horse")
    page.confirm("Set password")
    page.press("vera@example.org", "New key…")
    page.fill("Name", "robot")
    page.press("Make key")
    robot = Client(platform.url, page.value(SECRET))
    assert robot.get("/v2/assemblies").ok
    page.confirm("Close", "Revoke… robot", "Revoke")
    assert robot.get("/v2/assemblies").status_code == 401
    page.press("Add SSH key…")
    page.fill("Public key", SSH_KEY[:-1] + "A")
    page.confirm("Add")
    page.see("SHA256:")

    page.press("Log out")
    page.see("No password?")
    page.driver.get(link)
    page.see("link", "[role=alert]")
    page.go("#/assemblies/greeter")
    page.fill("Email", "vera@example.org")
    page.fill("Password", "correct horse")
    page.press("Log in")
    for view, words in [("assemblies/greeter", "says Hello"), ("", "greeter"), ("nodes", "n1"), ("people", "viewer")]:
        page.go(f"#/{view}")
        page.see(words)
        assert page.text("main :is(button, .button)") == ""
    platform.admin.ok("PATCH", "/v2/people/vera@example.org", json={"disabled": True})
    page.go("#/catalogue")
    page.see("No password?")


@pytest.mark.long("gateway")
def test_drain_move_and_the_deletion_of_data(page: Browser, platform: Platform) -> None:
    launch(platform, SHOP.replace("count: 3", "count: 1"), name="store")
    node = platform.admin.ok("GET", "/v2/assemblies/store")["instances"][0]["node"]
    page.confirm("Cluster", "Nodes", f"Drain… {node}", "Drain")
    page.see("store.db.0 stays")
    page.press(f"End drain {node}")
    page.see_no("drained", "main")
    page.go("#/assemblies/store")
    page.confirm("db 0", "Move… db 0", "Start it with empty volumes", "Move")
    page.confirm("Data", "Delete… store.db.0:data", "Delete")
    page.wait(lambda: page.text("main").count("store.db.0:data") == 1 and "in use" in page.text(), "only the new volume")
    page.press("Destroy…", "Also delete its volumes and queues")
    page.fill("Type store to confirm", "stone")
    page.press("Destroy")
    page.see("permanently", "[role=alert]")
    page.fill("Type store to confirm", "store")
    page.confirm("Destroy")
    page.go("#/data")
    page.see_no("store.db.0:data")


@pytest.mark.long("gateway")
def test_given_up_messages_are_retried_and_discarded(page: Browser, platform: Platform) -> None:
    launch(platform, GREETER)
    variables = process_environment(greeter(platform)["report"]["pid"])
    queues = Client(variables["MEGAM_QUEUES"])
    queues.verify = variables["MEGAM_STORE_CACERT"]
    queues.ok("POST", "/paint", data="fence")
    for view, buttons, waiting in [("data", ["Retry all default"], 1), ("assemblies/greeter/data", ["Discard all… default", "Discard"], 0)]:
        queues.ok("POST", "/paint/fail", params={"receipt": queues.ok("POST", "/paint/claim?tries=1")["receipt"]}, data=HOSTILE)
        page.go(f"#/{view}")
        page.press("1 given up")
        page.see(f"Message 1, after 1 attempt: {HOSTILE}")
        page.confirm(*buttons)
        page.see_no("given up")
        page.see(f"{waiting} open")
    page.confirm("Delete… paint", "Delete")
    page.see("No queues")


@pytest.mark.long("gateway")
def test_an_update_that_finds_no_node_is_foreseen_and_cancelled(page: Browser, platform: Platform) -> None:
    launch(platform, GREETER)
    page.go("#/assemblies/greeter/update")
    page.see("A valid")
    assert page.count("[name='input:word']") == page.value("File").count("${word}"), "a field must have an effect"
    page.press("Show plan")
    page.see("This changes nothing")
    page.fill("File", GREETER + "    requirements: {zone: moon}")
    page.press("Show plan")
    page.see("finds no node")
    page.press("Update")
    page.see("moon", ".need")
    page.press("Show application", "Cancel update")
    page.see("running · 1 of 1 instance · revision 3")


@pytest.mark.long("gateway")
def test_a_lost_node_comes_first_with_the_next_step(page: Browser, platform: Platform) -> None:
    launch(platform, GREETER + "    volumes: [data]")
    agent = platform.site.agent(greeter(platform)["node"])
    agent.kill()
    try:
        page.confirm("Move without data…", "Start it with empty volumes", "Move")
        page.see("1 of 1")
        page.press("Show nodes")
        page.see("2 of 3 up")
    finally:
        agent.start()
    page.see("3 of 3 up")


@pytest.mark.long("gateway")
def test_an_admin_edits_and_deletes_people_and_organisations(page: Browser, platform: Platform) -> None:
    platform.admin.ok("POST", "/v2/organisations", json={"name": "brief"})
    platform.admin.ok("POST", "/v2/people", json={"email": "old@example.org"})
    page.press("People", "old@example.org", "Edit…")
    page.fill("Email", "new@example.org")
    page.confirm("Save")
    page.see("new@example.org", "h1")
    page.press("New login link")
    assert page.value(SECRET).startswith(f"{platform.url}/#/login?token=")
    page.press("Close", "People", "brief", "Add a member…")
    page.fill("Email", "new@example.org")
    page.confirm("Save", "Remove… new@example.org", "Remove")
    page.confirm("Delete…", "Delete", "new@example.org", "Delete…", "Delete")
    page.see("default", "td")
    assert not re.search("brief|new@", page.text("td"))


@pytest.mark.long("gateway")
def test_the_kept_past_has_pages_times_and_graphs(page: Browser, platform: Platform) -> None:
    launch(platform, script("past", "seq -f 'item %g' 150; exec sleep 999"))
    wait_until(lambda: platform.admin.ok("GET", "/v2/search/samples?assembly=past")["series"], "a minute of samples")
    wait_until(lambda: len(platform.admin.items("/v2/search/logs", text="item", assembly="past")) == 150, "the lines to be kept")
    page.go("#/logs?assembly=past&text=item&span=between&from=2020-01-01T00:00")
    page.press("Older lines")
    page.see("150 lines")
    page.go("#/logs?assembly=past&span=between&until=2020-01-01T00:00")
    page.see("No kept line matches")
    page.go("#/assemblies/past/graphs")
    page.choose("Time", "The last week")
    page.see("is the mean")
    page.see("Memory")


@pytest.mark.long("features")
def test_a_pasted_tosca_template_is_there_for_its_update(page: Browser) -> None:
    page.press("Launch…")
    page.fill("File", template := re.sub(r".*interfaces.*\n", "", TEMPLATE))
    page.press("Show plan", "Launch", "Show application")
    page.see("running · 1 of 1")
    page.press("Update…")
    assert page.value("File") == template


@pytest.mark.long("features")
def test_update_shows_the_launched_file_with_working_inputs(page: Browser, platform: Platform) -> None:
    text = "# Ask Ann first.\n" + GREETER.replace("inputs:", "inputs:\n  motto: {secret: true, description: Said at each start}")
    text = text.replace('"${word}"', '"${word} ${motto}"')
    platform.admin.ok("POST", "/v2/assemblies", json={"text": text, "inputs": {"motto": "Onward"}})
    platform.admin.ok("POST", "/v2/assemblies/greeter/scale", json={"counts": {"web": 2}})
    page.go("#/assemblies/greeter/update")
    page.see("Said at each start")
    assert page.value("File") == text and page.count("[type=password][placeholder='stays as it is']") == 1
    page.fill("File", text := text.replace("Ann", "Bob"))
    page.press("Show plan", "Save file")
    page.see("succeeded", ".head")
    page.press("Show application", "Update…")
    page.fill("word", "Ahoy")
    assert page.value("File") == text
    page.press("Show plan")
    page.see("Ahoy (secret)", ".changes")
    page.press("Update", "Show application")
    page.see("says Ahoy (secret)", ".log")
    page.see("2 of 2 instances")


class FileServer(Service):
    def argv(self) -> list[object]:
        return [sys.executable, "-m", "http.server", "--bind", "127.0.0.1", *self.flags, self.port]

    def answers(self) -> bool:
        with contextlib.suppress(OSError):
            return Client(self.url).get("/").ok
        return False


@pytest.mark.long("gateway")
def test_the_page_stands_on_another_origin(page: Browser, platform: Platform, processes: Processes) -> None:
    files = FileServer(processes, "files").start()
    origin = f"http://localhost:{files.port}"
    gateway = platform.add_gateway("--allow-origin", origin)
    index = shutil.copytree(FILES, processes.directory / "cloud") / "index.html"
    index.write_text(index.read_text().replace('content=""', f'content="{gateway.url}"'))
    page.log_in(gateway.login_link().replace(gateway.url, f"{origin}/cloud"))
    page.press("Launch…", "Try an example", "Show plan", "Launch", "Show application", "Logs and graphs")
    page.see("Hello", ".log")
    page.driver.refresh()
    assert "Hello" in page.download("Download")
    page.confirm("Stop…", "Stop")
    page.press("admin@localhost", "Log out")
    page.see("No password?")
    assert page.run("return localStorage.length") == 0


@contextlib.contextmanager
def outage(page: Browser, part: str, *programs: Service) -> Iterator[None]:
    for each in programs:
        each.kill()
    try:
        page.see(f"The {part} does not answer", ".outages")
        yield
    finally:
        for each in programs:
            each.start()
    page.see_no("does not answer")


@pytest.mark.parametrize("part", ["gateway", *(pytest.param(part, marks=pytest.mark.long("gateway")) for part in ("database", "analytics", "store"))])
def test_it_says_what_it_cannot_show_and_recovers(page: Browser, platform: Platform, part: str) -> None:
    programs, view, what, words = {
        "gateway": ([platform.gateway], "assemblies/steady/log", "new lines", "tick"),
        "database": ([platform.postgres], "people", "the people", "admin@localhost"),
        "analytics": ([platform.analytics], "logs?text=tick", "the kept logs", "steady.web.0"),
        "store": (platform.site.store.members, "assemblies/steady/history", "the history", "Launched"),
    }[part]
    launch(platform, script("steady", COUNTING))
    wait_until(lambda: platform.admin.items("/v2/search/logs", text="tick", assembly="steady"), "a line to be kept")
    pid = platform.site.report("steady", "steady.web.0")["pid"]
    page.go("#/assemblies/steady")
    page.run("window.isFirstLoad = true")
    with outage(page, part, *programs):
        page.see("1 of 1 instance")
        page.go(f"#/{view}")
        page.see(f"Cannot show {what}")
    page.see(words, "main")
    page.go("#/assemblies/steady")
    page.press("Scale…")
    page.fill("web", "2")
    page.confirm("Scale")
    page.see("2 of 2 instances")
    assert page.run("return window.isFirstLoad") and platform.site.report("steady", "steady.web.0")["pid"] == pid


@pytest.mark.open_cluster("its simulated agents have no identity")
@pytest.mark.parametrize(("assemblies", "nodes"), [(20, 10), pytest.param(500, 100, marks=pytest.mark.long("gateway"))])
def test_a_fleet_without_analytics(
    stranger: Browser, server: Server, programs: Programs, processes: Processes, monkeypatch: pytest.MonkeyPatch,
    assemblies: int, nodes: int,
) -> None:  # fmt: skip
    monkeypatch.syspath_prepend(ROOT / "bench")
    from fleet import SimulatedAgent

    page = stranger
    with (
        running_site(server, programs, processes, agents=0, engines=1, lease=30) as site,
        Platform(site, flags=FLAGS) as platform,
        contextlib.ExitStack() as agents,
    ):
        for number in range(nodes):
            agent = SimulatedAgent(number, site.store.members[0].endpoint)
            agents.callback(agent.ended.set)
        # Copies of one launch's records are much cheaper than launches.
        launch(platform, script("a0", "true"))
        records = site.keys("/megam/assemblies/a0/")
        for number in range(1, assemblies):
            for key, change in {"spec": {"name": f"a{number}"}, "wanted": {}}.items():
                agent.put(f"/megam/assemblies/a{number}/{key}", records[f"/megam/assemblies/a0/{key}"].value | change, 0)
        page.log_in(platform.login_link())
        page.wait(lambda: page.text(".application").count("1 of 1 instance") == assemblies, "all to run")
        # The agents' reports come before the engine's verdicts.
        page.wait(lambda: page.count(".application .state:not(.good)") == 0, "all states to say so")

        # A notice may appear above the table at any time, and the browser would scroll by its height.
        page.run("document.documentElement.style.overflowAnchor = 'none'")
        # One change touches one row, however many there are.
        page.run("""window.rows = new Set(); scrollTo(0, 200);
            new MutationObserver(all => all.forEach(each => rows.add(each.target.parentElement.closest(".application")?.querySelector(".title").innerText)))
              .observe(document.querySelector(".applications"), {subtree: true, childList: true, attributes: true})""")
        platform.admin.ok("POST", f"/v2/assemblies/a{assemblies - 1}/stop")
        page.see("stopping", ".state")
        assert page.run("return [scrollY, ...rows]") == [200, f"a{assemblies - 1}"]
        page.fill("Name or organisation", f"a{assemblies - 2}")
        page.see(f"1 of {assemblies} applications")
        page.press("Cluster", "Nodes")
        page.see(f"{nodes} of {nodes} up")
        assert page.count("tbody tr") == nodes
        page.press("Activity", "Logs")
        page.see("There is no analytics")
