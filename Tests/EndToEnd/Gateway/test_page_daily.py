"""The page's views for a developer's daily work, in Chromium, on a site with a door."""

import contextlib
import random
import shutil
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from browser import Browser
from certificates import Authority
from container_harness import ContainerEngine, require_containers
from doors import Door, site_with_doors
from harness import ROOT, Processes, Server
from launch_harness import Programs, Site, running_site
from page_daily_scene import DATABASE, JOB, NOTES, daily_tour, set_daily_scene, type_line
from page_scene import FLAGS, faults_of_views, launch, script, zipped
from platform_harness import Client, Platform
from selenium.webdriver import ActionChains, Keys
from waiting import wait_until

pytestmark = [pytest.mark.gulpd_only("the page does not depend on the kind of store"), pytest.mark.long("features")]


@pytest.fixture(scope="module")
def door(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Door]:
    with site_with_doors(server, programs, module_processes, ["n1"], agents=2, engines=1, lease=30) as doors:
        yield doors[0]


@pytest.fixture(scope="module")
def platform(door: Door) -> Iterator[Platform]:
    with Platform(door.agent.site, flags=FLAGS) as platform:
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


def in_module(page: Browser, module: str, body: str, argument: Any = None) -> Any:
    """Runs JavaScript that has a module of the page as `module`, and the argument as `given`."""
    return page.run(f"const given = arguments[0]; return import('/{module}').then(async module => {{ {body} }})", argument)


def apply(page: Browser, revision: int) -> None:
    page.confirm("Show plan", "Apply")
    page.see(f"running · 1 of 1 instance · revision {revision}")


def test_a_variable_is_set_beside_the_file_and_rolled_back(page: Browser, platform: Platform, door: Door) -> None:
    launch(platform, NOTES)
    address = f"https://notes.test:{door.https}"
    page.see(address, ".application a")
    page.press("notes")
    page.see(address, ".addresses a")

    page.press("Settings", "Change… WORD of web")
    page.fill("Value", 'a: "b" # c')
    apply(page, 2)
    assert platform.admin.ok("GET", "/v2/assemblies/notes/file")["text"] == NOTES
    page.see("from a setting; overrides the file", "td")
    settings = platform.admin.ok("GET", "/v2/settings/notes")["variables"]
    assert [each.get("component") for each in settings if each["name"] == "WORD"] == ["web"]

    page.press("Logs and graphs")
    page.see("GET /?alive", ".log")
    page.press("Hide health probes")
    page.see('says a: "b" # c', ".line:not(.old)")
    assert "alive" not in page.text(".log")

    page.press("Roll back…")
    page.see("WORD of web", ".changes")
    assert 'a: "b" # c' in page.text("del") and "hello" in page.text("ins")
    preview = "/v2/assemblies/notes/rollback-preview"
    assert platform.admin.get(f"{preview}?to=9").json()["cause"]["code"] == "not-found"
    assert platform.admin.ok("GET", preview)["changes"] == platform.admin.ok("POST", "/v2/assemblies/notes/rollback")["changes"]


@pytest.mark.long("gateway")
def test_secrets_inputs_and_restarts(page: Browser, platform: Platform) -> None:
    # The volume keeps each run on one node, so the log has the earlier ones.
    launch(platform, NOTES + "    volumes: [data]\n")
    platform.admin.ok("PUT", "/v2/secrets/notes/api-token", json={"value": "of another use"})
    page.go("#/assemblies/notes/variables")
    page.press("Add a secret…")
    page.fill("Name", "API_TOKEN")
    page.fill("Value", "sesame")
    apply(page, 2)
    page.see("the secret api-token-2", "td")
    page.press("Change… LEVEL of web")
    page.fill("Value", "debug")
    apply(page, 3)
    assert platform.admin.ok("GET", "/v2/assemblies/notes/file")["text"] == NOTES + "    volumes: [data]\n"

    page.press("Add a variable…")
    page.fill("Name", "MEGAM_NODE")
    page.press("Show plan")
    page.see("MEGAM_", "[role=alert]")
    page.press("Cancel", "Change… API_TOKEN of web")
    page.fill("Value", "open sesame")
    page.confirm("Set")
    page.see("running · 1 of 1 instance · revision 4")
    page.press("Logs and graphs", "Hide health probes")
    page.see("at debug with 11 letters", ".line:not(.old)")
    page.see("at debug with 6 letters", ".line.old")
    page.see("web 0: a new run of revision 4", ".rule")
    page.press("Hide old runs")
    page.wait(lambda: page.text(".log").count("says") == 1, "only the current run")

    page.confirm("Restart…", "Restart")
    page.see("running · 1 of 1 instance · revision 5")
    page.press("Settings", "Remove… API_TOKEN of web")
    apply(page, 6)
    page.see_no("API_TOKEN", "td")
    page.press("History")
    page.see("Restarted web by admin@localhost")


SCREENS = """
return given.map(pieces => {
  let answers = "";
  const terminal = new module.Terminal(3, 6, text => answers += text);
  for (const piece of pieces) Array.isArray(piece) ? terminal.screen.resize(...piece) : terminal.print(piece);
  const {past, lines, rows, columns} = terminal.screen;
  if (lines.length !== rows || lines.some(line => line.cells.length !== columns)) return "misshapen";
  return [...past, ...lines].map(line => line.cells.map(cell => cell.text).join("").trimEnd()).join("|") + answers;
});
"""


def test_the_terminal_follows_sequences_wherever_they_are_cut(page: Browser) -> None:
    screens = {
        "abcdef\r\nx": "abcdef|x|",
        "abcdefg\b\bh": "abcdef|h|",
        "1\r\n2\r\n3\r\n4": "1|2|3|4",
        "abcd\x1b[3D\x1b[P\x1b[2@x": "ax cd||",
        "ab\r\ncd\r\nef\x1b[2;2H\x1b[J": "ab|c|",
        "a\r\nb\r\nc\x1b[2;3r\x1b[3H\nd\x1b[2H\x1bMe": "a|e|c",
        "a\r\nb\x1b[H\x1b[L\x1b[2H\x1b[M": "|b|",
        "ab\x1b[?1049h\x1b[Hvim\x1b[?1049lc": "abc||",
        "abcde漢e\u0301": "abcde|漢e\u0301|",
        "\x1b(0lqk\x1b(Bq\x1b[2b": "┌─┐qqq||",
        "\x1b]0;title\x07\x1b]52;c;eA==\x1b\\\x1b[21t\x1b[38;5;9mx\x1b[6n": "x||\x1b[1;2R",
    }
    assert in_module(page, "console/terminal.js", SCREENS, [[text] for text in screens]) == list(screens.values())
    assert in_module(page, "console/terminal.js", SCREENS, [list(text) for text in screens]) == list(screens.values())
    rng = random.Random(1)
    atoms = [*"\x1b\r\n\b\t漢\u0301x7;[", *(f"\x1b[{n}{name}" for n in ("", "2", "2;3", "99999") for name in "@ABCDHJKLMPSTXZbdr")]
    atoms += ["\x1b[?1049h", "\x1b[?1049l", "\x1b[4h", "\x1b[?7l", "\x1bM", "\x1b8", "漢漢漢", [2, 4], [5, 9]]
    assert "misshapen" not in in_module(page, "console/terminal.js", SCREENS, [rng.choices(atoms, k=60) for _ in range(300)])


def test_the_console_is_a_terminal_in_the_instance(page: Browser, platform: Platform) -> None:
    launch(platform, script("box", "echo mine > note; exec sleep 86400"))
    page.go("#/assemblies/box")
    page.press("web 0", "Its console", "Start")
    page.see("Connected to web 0")
    type_line(page, r"printf '\033[31m%s\033[m <b>é\n' $(cat note)-$MEGAM_INSTANCE; echo $((1+1))x; sleep 999")
    page.see("2x", ".output")
    assert page.text(".output .ink1") == "mine-box.web.0" and " <b>é\n" in page.text(".output")
    prompts = page.text(".output").count("^C")
    ActionChains(page.driver).key_down(Keys.CONTROL).send_keys("c").key_up(Keys.CONTROL).perform()
    page.wait(lambda: page.text(".output").count("^C") > prompts, "the interrupt")
    type_line(page, "exit 7")
    page.see("exit code 7")


@pytest.mark.long("gateway")
def test_the_console_resizes_runs_beside_and_ends_with_its_tab(page: Browser, platform: Platform) -> None:
    launch(platform, script("box", "exec sleep 86400"))
    page.go("#/assemblies/box/console")
    page.choose("Where", "In a one-off run")
    page.fill("Command", 'echo "pid $$ "; while sleep 0.1; do stty size; done')
    page.press("Start")
    page.wait(lambda: len(page.text(".output").split()) > 3, "a size")
    _, pid, _, columns, *_ = page.text(".output").split()
    page.resize(700, 900)
    page.wait(lambda: 60 < int(page.text(".output").split()[-1]) < int(columns), "fewer columns")
    page.resize(1280, 900)
    page.press("Overview")
    wait_until(lambda: not Path(f"/proc/{pid}").exists(), "the command to end")


def test_the_manual_is_in_the_program_and_links_only_to_itself(page: Browser, platform: Platform) -> None:
    files = {file.stem: file.read_text() for file in (ROOT / "docs").rglob("*.md") if file.parent.name != "decisions"}
    for name in files:
        assert Client(platform.url).get(f"/docs/{name}.md").ok, f"{name}.md is missing; build megam-gateway"
    sources = "".join(file.read_text() for file in (ROOT / "Sources/WebUI/Files").rglob("*.js"))
    for name, anchor in page.run("return [...arguments[0].matchAll(/help\\(\"(.*?)\", \"(.*?)\"/g)].map(m => m.slice(1))", sources):
        assert name in files and (not anchor or f"# {anchor.replace('-', ' ')}\n" in files[name].lower()), (name, anchor)

    page.press("Manual")
    page.see("Guides", "h3")
    page.press("Add a domain, HTTPS and a load balancer")
    page.see("Open a TCP port", "h2")
    page.press("Certificates")
    page.see("Which certificate a host gets", "h2")
    page.go("#/manual/from-older")
    page.see("Upgrade from 0.1, 0.2 or 0.3", "h1")
    page.go("#/manual/routes")
    page.see("The forms of a route", "h2")
    assert "routes: [shop.example.com]" in page.text("pre") and "504" in page.text("td")
    page.press("update.finish-within")
    heading = "document.querySelector('[data-anchor=how-an-update-proceeds]')"
    page.wait(lambda: page.run(f"return Math.abs({heading}?.getBoundingClientRect().top) < 30"), "the heading at the top")
    page.go("#/manual/tosca")
    assert page.count("main a") == page.count("main a[href^='#/manual']") > 1
    page.go("#/manual/nothing")
    page.see("has no page nothing")
    page.errors()

    flatten = """
    const flat = part => Array.isArray(part) ? part.map(flat).join("") : part?.tag ? ` ${flat(part.children)} ` : part;
    return given.map(text => flat(module.markdown(text, () => undefined)));"""
    sample = "A *b* **c** [`d|`](e) `` `f` `` <i>\n\n1. g\n   - h\n\n| i |\n| - |\n| j \\| k |\n\n```\n# l\n```\n![m](n)"
    assert in_module(page, "manual/markdown.js", flatten, [sample])[0].split() == "A b c d| `f` <i> g h i j | k # l".split()


def test_axes_have_round_ticks(page: Browser) -> None:
    ranges = [[0, 0.37, "cpu"], [0, 300 << 20, "memory"], [0, 1, "healthy"], [-3, 12, "own"], [0, 0, "own"]]
    ticks = in_module(page, "parts/axes.js", "return given.map(range => module.valueTicks(...range))", ranges)
    assert ticks == [pytest.approx([0, 0.1, 0.2, 0.3, 0.4]), [0, 128 << 20, 256 << 20, 384 << 20], [0, 1], [-5, 0, 5, 10, 15], [0, 0.5]]
    times = "const at = minute => new Date(2030, 0, 1, 9, minute).getTime(); return module.timeTicks(at(2), at(17)).map(tick => tick.label)"
    assert in_module(page, "parts/axes.js", times) == ["09:05", "09:10", "09:15"]


@pytest.mark.long("gateway")
def test_the_form_of_a_policy_keeps_every_field(page: Browser, platform: Platform) -> None:
    launch(platform, script("busy", "exec sleep 86400"))
    page.go("#/assemblies/busy/policies")
    page.press("Add scaling…", "Timing", "Add a schedule")
    typed = {"Metric": "memory", "Target": "lots", "Maximum": "3", "Average over": "90s", "Only on days": "sat, sun", "At least": "1"}
    for label, text in typed.items():
        page.fill(label, text)
    page.press("Set policy")
    page.see("target:", "[role=alert]")
    page.fill("Target", "256MiB")
    page.confirm("Set policy", "Add healing…", "Set policy")
    page.confirm("Add placement…", "Set policy")
    policies = platform.admin.ok("GET", "/v2/assemblies/busy")["specification"]["policies"]
    scale = next(policy["scale"] for policy in policies if "scale" in policy)
    assert (scale["target"], scale["windowMilliseconds"], scale["schedules"][0]["days"]) == (256 << 20, 90_000, ["sat", "sun"])
    for name in ("scaling", "healing", "placement"):
        page.confirm(f"Edit or replay… {name}", "Set policy")
    assert platform.admin.ok("GET", "/v2/assemblies/busy")["revision"] == 4
    page.press("Add healing…")
    page.fill("Name", "scaling")
    page.press("Set policy")
    page.see("There is a policy scaling already")


@pytest.mark.long("gateway")
def test_a_job_is_run_and_paused_and_a_component_scaled_to_0(page: Browser, platform: Platform) -> None:
    launch(platform, NOTES + JOB)
    page.go("#/assemblies/notes/schedules")
    page.see("next run 29 Feb")
    page.press("Run now report")
    page.see("exit code 3", "td")
    page.press("Pause report")
    page.see("paused")
    page.press("Resume report")
    page.see("next run 29 Feb")
    page.press("Scale…")
    page.fill("web", "0")
    page.confirm("Scale", "Settings", "Routes")
    page.see("0 instances", "td")
    assert not platform.admin.ok("GET", "/v2/assemblies/notes/schedules")["items"][0]["paused"]


@pytest.mark.long("gateway")
def test_certificates_are_added_and_a_host_name_is_released(page: Browser, platform: Platform, tmp_path: Path) -> None:
    launch(platform, NOTES)
    page.go("#/routes")
    page.see("from the cluster's authority", "td")
    assert page.download("Download the authority") == platform.admin.ok("GET", "/v2/route-authority")["certificate"]
    page.go("#/assemblies/notes/routes")
    page.press("Add a route…")
    page.fill("Address", "notes.test/added")
    page.fill("Admit only", "10.0.0.0/8")
    page.confirm("Add")
    page.see("admits only 10.0.0.0/8", "td")
    page.confirm("Remove… notes.test/added", "Remove")
    page.see_no("notes.test/added", "td")
    page.go("#/routes")
    own = Authority(tmp_path / "own").issue("notes", names=("DNS:notes.test",))
    page.press("Add your own…")
    page.fill("Certificate, issuers and key", own.cert.read_text())
    page.press("Add")
    page.see("key", "[role=alert]")
    page.fill("Certificate, issuers and key", own.cert.read_text() + own.key.read_text())
    page.confirm("Add")
    page.see("your own", "td")
    page.confirm("Remove… notes-test", "Remove")
    page.see_no("your own", "td")

    with socket.create_server(("127.0.0.1", 0)) as silent:
        page.press("Choose a service…")
        page.fill("Directory", directory := f"https://127.0.0.1:{silent.getsockname()[1]}/dir")
        page.confirm("I agree to the service's terms", "Save")
        page.see(directory)
        page.confirm("Stop using…", "Stop using")
    page.see("No service is chosen")
    platform.admin.ok("DELETE", "/v2/assemblies/notes")
    page.confirm("Release… notes.test", "Release")
    page.see("No routes")


@pytest.mark.long("gateway")
def test_a_volume_is_backed_up_restored_exported_and_moved(page: Browser, platform: Platform) -> None:
    platform.admin.ok("PUT", "/v2/secrets/kept/backup-password", json={"value": "only for this test"})
    launch(platform, f"name: kept\ncomponents:\n{DATABASE}")
    page.go("#/assemblies/kept/data")
    page.press("Back up db 0")
    page.see("1 backup at node:n1")
    page.confirm("Restart…", "Restart")
    page.see("running · 1 of 1 instance · revision 2")
    page.confirm("Restore… db 0", "Restore")
    page.see("kept.db.0:data-replaced-")
    page.press("Logs and graphs")
    page.wait(lambda: page.text(".log").count("1 starts before") == 2, "a start with the backup's data")
    page.press("Data")
    assert "starts" in page.download("Export kept.db.0:data")
    page.confirm("Overview", "db 0", "Move… db 0", "Copy its volumes", "Move")
    page.see("2 starts before", ".log")


@pytest.mark.long("gateway")
@pytest.mark.needs_root("it runs a container engine")
def test_a_dropped_compose_folder_is_built_and_launched(server: Server, programs: Programs, processes: Processes) -> None:
    require_containers()
    engine = ContainerEngine(processes, []).start()

    def prepare(site: Site) -> None:
        site.agents[0].flags = ("--agent-container-engine", engine.address)

    def drop(step: str) -> None:
        service = 'build: ., command: [/busybox, sh, -c, "echo says $$WORD; exec /busybox sleep 999"], network_mode: host'
        files = {"compose.yaml": f"services:\n  web: {{{service}, stop_signal: SIGKILL, environment: [WORD=hello]}}\n"}
        files["Dockerfile"] = f'FROM scratch\nCOPY --chmod=755 busybox /\nRUN ["/busybox", "sh", "-c", "{step}"]\n'
        (archive := processes.directory / "app.zip").write_bytes(zipped(files | {"busybox": Path(shutil.which("busybox")).read_bytes()}))
        page.drop(archive)
        page.see("A valid compose file")

    with contextlib.ExitStack() as stack:
        site = stack.enter_context(running_site(server, programs, processes, prepare, agents=1, engines=1, lease=30))
        stack.callback(engine.end)
        platform = stack.enter_context(Platform(site, flags=FLAGS))
        page = stack.enter_context(Browser(processes))
        page.log_in(platform.login_link())
        page.press("Launch…")
        page.fill("Name", "app")
        drop("echo step $((3 * 4)); /busybox sleep 12; echo no module $((6 * 7)); exit 3")
        page.press("Show plan", "Launch")
        page.see("web | step 12", ".log")
        # The build goes on while the person looks elsewhere.
        page.press("Applications", "app")
        page.see("failed", ".head")
        page.see("no module 42", ".log")
        page.press("Deploy again…")
        assert page.value("Name") == "app"
        page.press("Remove")
        drop("true")
        page.press("Show plan", "Launch", "Show application")
        page.see("says hello", ".log")
        page.press("Settings", "Change… WORD of web")
        page.fill("Value", "$5")
        page.confirm("Show plan", "Apply")
        page.see("$5", "td")
        page.press("Add a secret…")
        page.fill("Name", "TOKEN")
        page.fill("Value", "sesame")
        page.confirm("Show plan", "Apply")
        page.see("the secret token", "td")
        page.press("Overview")
        page.see("says $5", ".log")


@pytest.mark.long("gateway")
def test_every_view_is_accessible_and_fits_a_phone(page: Browser, platform: Platform) -> None:
    set_daily_scene(platform)
    assert not (faults := faults_of_views(page, daily_tour(page))), str(faults)
