"""megam-analytics with a real agent, asked through a gateway and by `megam search`."""

import contextlib
import random
import re
import resource
import shlex
import sqlite3
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from analytics_harness import Printer, figure
from harness import Processes, Server, clean_environment
from launch_harness import Programs, running_site
from live_folder import size_of
from platform_harness import Client, Platform, Service, program
from waiting import Complaint, no_complaint, wait_until

LOGS = "/v2/search/logs"
LINES = [
    "INFO connection from 10.0.0.7 to /api/v1/users",
    "ERROR connection refused by 10.0.0.7",
    "WARN refused a connection: 10.0.0.77",
    '{"level":"debug","user":"ann"}',
    "\x1b[31mFATAL\x1b[0m Überlauf—im 数据库连接失败",
    "a OR b ==> NEAR(c) text:d",
    "nul\0and\udcffbytes §l5",
]
FOUND = {
    "CONNECTION refused": [2, 1], '"connection refused"': [1], "10.0.0.7": [1, 0], "10.0.0.77": [2], "10-0-0-7": [],
    "/api/v1": [0], "conn": [], "conn*": [2, 1, 0], '"user":"ann"': [3], "fatal überlauf": [4], "连接": [4], "==>": [5],
    "ann OR refused": [], "NEAR(": [5], "text:d": [5], '"': [3], "*": [], "bytes": [6], "§l5": [6],
    "user:ann": [3], "user:debug": [], "connection -refused": [0], "-connection -/api -user:* -or": [6, 4],
}  # fmt: skip


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    # Without time for a search, pages end at each segment, so all tests also check the cursors of a search that timed out.
    flags = ["--keep-size", "16MiB", "--search-time", "0s"]
    with (
        running_site(server, programs, module_processes, agents=1, engines=1, lease=30) as site,
        Platform(site, analytics=True, analytics_flags=flags) as platform,
    ):
        yield platform


def whole_log(client: Client, name: str, **filters: Any) -> list[str]:
    answer = client.get(LOGS + "/download", params={"assembly": name, **filters})
    assert answer.ok, answer.text
    return [line.split(" ", 2)[2] for line in answer.text.split("\n")[:-1]]


def wait_found(platform: Platform, name: str, text: str) -> None:
    wait_until(lambda: platform.admin.items(LOGS, assembly=name, text=text), f"a line with {text}")


def wait_health(service: Service, words: str) -> None:
    with Client(service.url) as client:
        wait_until(lambda: words in (text := client.get("/health").text) or Complaint(text), f"/health to say {words}")


def run(name: str, *arguments: Any, **environment: str) -> subprocess.CompletedProcess[str]:
    argv = [program(name), *arguments]
    return subprocess.run(argv, capture_output=True, text=True, timeout=60, env=clean_environment() | environment)


@pytest.mark.long("features")
def test_lines_are_found_by_text_and_filters(platform: Platform) -> None:
    site, admin, printer = platform.site, platform.admin, Printer(platform.site)
    name = site.launch("shop", printer.component)
    printer.print(LINES)
    wait_found(platform, name, "bytes")
    kept = admin.items(LOGS, assembly=name, order="oldest", limit=2)
    assert [line["text"] for line in kept] == [*LINES[:6], "nul\ufffdand\ufffdbytes §l5"]

    def found(path: str = LOGS, **filters: Any) -> list[int]:
        return [kept.index(line) for line in admin.items(path, **filters)]

    assert {text: found(text=text, assembly=name) for text in FOUND} == FOUND
    assert found(level="warn", instance=f"{name}.web.0", node="n1", since="1h", until=kept[-1]["time"], limit=1) == [4, 2, 1]
    for other in [{"component": "db"}, {"node": "n2"}, {"until": "1h"}, {"since": "2200-01-01"}, {"launch": 1}]:
        assert found(assembly=name, **other) == []
    assert found(LOGS + "/around", id=kept[1]["id"], lines=2) == [0, 1, 2, 3]
    for field, bad in [("text", {"text": "a " * 17}), ("since", {"since": "1h", "until": "2h"}), ("cursor", {"cursor": "x"})]:
        assert admin.get(LOGS, params=bad).json()["errors"][0]["field"] == field

    day = kept[0]["time"][:10]
    assert 0 in found(assembly=name, since=day, until=day)
    assert "no date" in admin.get(LOGS, params={"since": "2026-02-30"}).json()["errors"][0]["message"]
    # The parser of flags must not take -health for -h.
    assert site.megam("search", "-health", "connection", "-refused by", "--in", name, "-WARN").out.count("\n") == 1

    manual = (Path(__file__).parents[3] / "docs/operate/logs-and-health.md").read_text()
    for example, count in zip(re.findall(r"^    megam (search [^>#\n]*)", manual, re.M), [1, 13, 7], strict=True):
        arguments = shlex.split(example.replace("shop", name))
        direct = site.megam(*arguments).out
        assert direct.count("\n") == count and "\x1b" not in direct
        assert run("megam", *arguments, MEGAM_GATEWAY=platform.url, MEGAM_KEY=admin.token).stdout == direct


def test_last_words_outlive_a_destroy_and_stay_in_their_organisation(platform: Platform) -> None:
    site, admin, name = platform.site, platform.admin, platform.site.name("reused")
    admin.ok("POST", "/v2/organisations", json={"name": "acme"})
    admin.ok("POST", "/v2/people", json={"email": "ann@example.org", "organisation": "acme"})
    ann = platform.client("ann@example.org")
    for client, word in [(admin, "first"), (ann, "second")]:
        web = site.shell("web", f"trap 'echo {word} ${{password}}; exit' TERM; echo up; sleep 1000 & wait")
        file = site.write({"name": name, "inputs": {"password": "hunter22"}, "components": [web]})
        client.ok("POST", "/v2/assemblies", json={"text": file.read_text()})
        wait_until(lambda client=client: whole_log(client, name), "the first line")
        site.megam("destroy", name, "--wait")
    assert whole_log(admin, name, text="secret") == ["first (secret)", "second (secret)"]
    assert whole_log(ann, name, text="secret") == ["second (secret)"]
    assert whole_log(admin, name, text="hunt*") == whole_log(admin, name, text="gap") == []
    assert ann.items(LOGS + "/around", id=admin.items(LOGS, text="first")[0]["id"]) == []
    assert f"megam search --in {name}" in site.megam("logs", name, expect=1).err


@pytest.mark.long("features")
def test_kills_lose_and_double_nothing(platform: Platform) -> None:
    site, printers = platform.site, [Printer(platform.site, name) for name in "ab"]
    name = site.launch("kills", *(printer.component for printer in printers))
    lines = [f"line {number} {'x' * 200}" for number in range(6000)]
    for start in range(0, len(lines), 1500):
        before = figure(platform.analytics, "lines_total")
        for printer in printers:
            printer.print(lines[start : start + 1500])
        wait_until(lambda before=before: figure(platform.analytics, "lines_total") != before, "the first of them")
        platform.analytics.kill().start()
    for component in "ab":
        wait_until(lambda own=component: whole_log(platform.admin, name, component=own, text="5999"), "the last line")
        assert whole_log(platform.admin, name, component=component) == lines
    assert platform.admin.ok("GET", LOGS, params={"assembly": name, "text": "nowhere"})["timedOut"]
    oldest, newest = (platform.admin.items(LOGS, assembly=name, text="11*", order=order) for order in ["oldest", "newest"])
    assert len(oldest) == 222 and oldest == newest[::-1]


@pytest.mark.long("features")
def test_an_absence_is_made_up_for_and_its_gaps_are_marked(platform: Platform) -> None:
    site, admin = platform.site, platform.admin
    doomed, reborn = (site.launch(name, site.shell("web", "echo up; exec sleep 1000"), wait=False) for name in ["doomed", "reborn"])
    wait_found(platform, doomed, "up")
    wait_found(platform, reborn, "up")
    assert platform.analytics.stop() == 0
    assert admin.get(LOGS).json()["part"] == "analytics" and "is unreachable" in site.megam("search", expect=1).err
    site.megam("destroy", doomed, "--wait")
    site.megam("destroy", reborn, "--wait")
    site.megam("launch", site.write({"name": reborn, "components": [site.shell("web", "echo again; exec sleep 1000")]}))
    crash = site.shell("web", "echo crash; false", restart={"when": "on-failure", "attempts": 4, "backoff": "10ms"})
    unseen = site.launch("unseen", crash, wait=False)
    scaled = site.launch("scaled", site.shell("web", "echo up; exec sleep 1000", count=2, ready_after="10ms"))
    site.megam("scale", scaled, "web=1", "--wait")
    wait_until(lambda: (site.report(unseen, f"{unseen}.web.0") or {}).get("state") == "failed", "the last attempt")
    platform.analytics.start()
    wait_until(lambda: whole_log(admin, scaled, text="up") == ["up", "up"], "the lines of both instances")
    wait_found(platform, doomed, '"gap: the node deleted this log"')
    wait_found(platform, unseen, '"attempts 1 to 2"')
    wait_found(platform, reborn, "again")
    up, gap, again = admin.items(LOGS, assembly=reborn, order="oldest")
    assert gap["text"].startswith("gap:") and up["launch"] == gap["launch"] != again["launch"]
    # While the analytics is there, the agent keeps quick runs for it.
    seen = site.launch("seen", crash, wait=False)
    wait_found(platform, seen, '"attempt 5"')
    assert whole_log(admin, seen).count("crash") == 5


@pytest.mark.long("gateway")
def test_logs_that_are_moved_or_rotated_in_an_absence(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=2, engines=1, lease=30) as site, Platform(site, analytics=True) as platform:
        admin, printer = platform.admin, Printer(site)
        web = site.shell("web", "trap 'echo bye; exit' TERM; echo up; sleep 1000 & wait", ready_after="10ms")
        moved, rotated = site.launch("moved", web), site.launch("big", printer.component)
        printer.print(["up"])
        wait_until(lambda: len(admin.items(LOGS, text="up")) >= 2, "the first lines")
        home = admin.items(LOGS, assembly=moved)[0]["node"]
        assert platform.analytics.stop() == 0
        printer.print([" " * 65536] * 330 + ["last"])
        away = "n2" if home == "n1" else "n1"
        for node in [away, home]:
            site.megam("move", f"{moved}.web.0", "--to", node, "--wait")
        platform.analytics.start()

        def story(name: str, **filters: Any) -> list[str]:
            return [line.removeprefix("-- ").split()[0] for line in whole_log(admin, name, **filters)]

        wait_found(platform, rotated, "last")
        assert story(rotated, text='"kept no more"', level="warn") == ["gap:"]
        wait_until(lambda: len(admin.items(LOGS, text="up")) >= 4, "the lines of all runs")
        assert story(moved, node=home) == ["up", "bye", "attempt", "up"] and story(moved, node=away) == ["up", "bye", "attempt"]


def test_samples_outlast_the_agents_memory(platform: Platform) -> None:
    site, admin = platform.site, platform.admin
    policies = {"busy": {"scale": {"metric": "memory", "target": "1GiB", "minimum": 1, "maximum": 2}}}
    name = site.launch("sampled", Printer(site).component, policies=policies)

    def subjects(client: Client = admin, **filters: str) -> list[str]:
        series = client.ok("GET", "/v2/search/samples", params={"metric": "memory", **filters})["series"]
        return [each["subject"] for each in series if each["points"][0][1] > 0]

    wait_until(lambda: subjects(assembly=name) == [f"{name}.web"], "a graph")
    wait_until(lambda: subjects(node="n1") == ["n1"], "the node's graph")
    admin.ok("POST", "/v2/organisations", json={"name": "other"})
    for organisation in ["default", "other"]:
        admin.ok("POST", "/v2/people", json={"email": f"{organisation}@example.org", "organisation": organisation})
        person = platform.client(f"{organisation}@example.org")
        for scope in [{}, {"assembly": name}, {"instance": f"{name}.web.0"}, {"component": "web", "node": "n1"}]:
            assert bool(subjects(person, **scope)) == (organisation == "default")
    site.megam("stop", name, "--wait")
    site.agents[0].kill().start()
    site.wait_up()
    assert site.megam("policy", "test", name, "-o", "json").json["from"] == admin.ok("POST", f"/v2/assemblies/{name}/policy-test")["from"]


@pytest.mark.long("gateway")
def test_the_size_holds_and_a_disk_without_room_loses_nothing(platform: Platform) -> None:
    printer, analytics = Printer(platform.site), platform.analytics
    name = platform.site.launch("flood", printer.component)
    lines = [f"n{number} {random.randbytes(8000).hex()}" for number in range(700)]
    printer.print(lines[:690])
    wait_found(platform, name, "n689")
    resource.prlimit(analytics.pid, resource.RLIMIT_FSIZE, (0, -1))
    printer.print(lines[690:])
    wait_health(analytics, "free some space")
    wait_found(platform, name, "n689")
    resource.prlimit(analytics.pid, resource.RLIMIT_FSIZE, (-1, -1))
    wait_found(platform, name, "n699")
    assert analytics.stop() == 0
    assert 0 < size_of(platform.directory / "analytics") <= 16 << 20
    analytics.start()
    kept = whole_log(platform.admin, name)
    assert 100 < len(kept) < 700 and kept == lines[-len(kept) :]


@pytest.mark.long("gateway")
def test_there_is_one_analytics_or_none(platform: Platform) -> None:
    site, first, directory = platform.site, platform.analytics, platform.directory / "second"
    assert Client(first.url, "0" * 64).post("/v1/lines", json={}).status_code == 401
    for flags, code, words in [([], 1, "another"), (["--retire"], 1, "still runs"), (["--keep-size", "1MiB"], 2, "--keep-size")]:
        done = run("megam-analytics", *first.argv()[1:], *flags)
        assert done.returncode == code and words in done.stderr
    directory.mkdir()
    (directory / "samples-1.sqlite").write_text("damaged" * 100)
    second = Service(site.processes, first.name, [*first.flags, "--data-dir", directory, "--keep-age", "2s"]).start()
    wait_health(second, "another megam-analytics")
    assert first.stop() == 0 and (directory / "samples-1.sqlite.damaged").exists()
    wait_health(second, "true")
    site.launch("ticks", site.shell("web", "while sleep 0.2; do echo tick; done"), wait=False)
    wait_until(lambda: no_complaint((directory / "lines-1.sqlite").exists()), "the first segment to be too old")
    assert second.stop() == 0 and run(first.name, *first.flags, "--retire").returncode == 0
    assert platform.admin.ok("GET", LOGS) == {"analytics": "none", "items": []}
    assert "has no analytics" in site.megam("search", expect=1).err
    with contextlib.closing(sqlite3.connect(directory / "lines-999.sqlite")) as newer:
        newer.execute("PRAGMA user_version = 2")
    assert "newer megam-analytics" in run(first.name, *second.argv()[1:]).stderr
    first.start()


@pytest.mark.long("gateway")
def test_a_standby_leaves_the_place_to_an_analytics_that_comes_back(platform: Platform) -> None:
    site, first = platform.site, platform.analytics
    wait_health(first, "true")
    flags = [*first.flags, "--data-dir", platform.directory / "standby", "--take-over-after"]
    patient = Service(site.processes, first.name, [*flags, "1h"]).start()
    wait_health(patient, "another megam-analytics")
    assert first.stop() == 0
    # Without the flag it would have taken the place by now.
    time.sleep(3)
    wait_health(first.start(), "true")
    assert patient.stop() == first.stop() == 0
    quick = Service(site.processes, first.name, [*flags, "2s"]).start()
    wait_health(quick, "true")
    assert quick.stop() == 0
    first.start()


