"""Files, output and commands as people write them, through megam and a gateway."""

import base64
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from archives import tar
from harness import Processes, Server, clean_environment
from launch_harness import Programs, running_site
from platform_harness import Platform
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with (
        running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site,
        Platform(site, analytics=True) as platform,
    ):
        yield platform


def test_an_unfinished_line_shows_without_half_a_secret_and_is_kept_whole(platform: Platform, tmp_path: Path) -> None:
    site, admin, gate = platform.site, platform.admin, tmp_path / "gate"
    script = f'printf \'{{"msg":"M\\\\u00fcller uses hunt\'; until [ -e {gate} ]; do sleep 0.1; done; echo \'er22"}}\'; exec sleep 600'
    web = site.shell("web", script, env={"PASSWORD": "${password}"}, ready_after="0")
    name = site.launch("slow", web, inputs={"password": "hunter22"})
    logs = f"/v2/assemblies/{name}/logs"
    wait_until(lambda: admin.items(logs), "the unfinished line")
    assert site.megam("logs", name).out == '-- unfinished line: {"msg":"M\\u00fcller uses hunt\n'
    remote = clean_environment(MEGAM_GATEWAY=platform.url, MEGAM_KEY=admin.token)
    said = subprocess.check_output([site.programs.megam, "logs", name], text=True, timeout=60, env=remote)
    assert said == '-- unfinished line: {"msg":"M\\u00fcller uses \n'
    with admin.events(f"{logs}/stream") as events:
        (line,) = events.until(lambda event: event.name == "lines").data
        assert line["unfinished"] and "uses" in line["text"] and "hunt" not in line["text"]
        gate.touch()
        (line,) = events.until(lambda event: event.name == "lines").data
    assert line["text"] == '{"msg":"M\\u00fcller uses (secret)"}' and admin.items(logs) == [line]
    wait_until(lambda: admin.items("/v2/search/logs", assembly=name, text="müller"), "the kept line")
    assert [kept["text"] for kept in admin.items("/v2/search/logs", assembly=name)] == [line["text"]]


def test_a_folder_and_its_upload_leave_out_the_same_files(platform: Platform, tmp_path: Path) -> None:
    site, name = platform.site, platform.site.name("ignoring")
    text = f"name: {name}\ncomponents:\n  web: {{files: app, command: [sh, -c, 'find . -type f; echo end; exec sleep 600']}}\n"
    files = {"x.yaml": text, **dict.fromkeys(["app/main.py", "app/a.log", "app/lib/b.log", "app/.venv/c", "app/lib/d"], "")}

    def write() -> None:
        for path, content in files.items():
            (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / path).write_text(content)

    write()
    assert "x.yaml:3:9: components.web.files: the folder holds .venv" in site.megam("check", tmp_path / "x.yaml").err
    files |= {".megamignore": "/app/.venv/\n*.log\n", "app/lib/.megamignore": "!*.log\nd\n"}
    write()
    assert site.megam("launch", tmp_path / "x.yaml", "--wait").err == ""
    wait_until(lambda: "end" in site.megam("logs", name).out, "the list of files")
    assert sorted(site.megam("logs", name).out.split()) == ["./lib/.megamignore", "./lib/b.log", "./main.py", "end"]
    upload = {"base64": base64.b64encode(tar(files)).decode()}
    assert platform.admin.ok("PUT", f"/v2/assemblies/{name}", json=upload)["changed"] is False


def test_warnings_reach_every_way_in_and_start_claims_no_restart(platform: Platform, tmp_path: Path) -> None:
    site, name = platform.site, platform.site.name("warned")
    web = site.shell("web", "exec sleep 600", health={"command": "true"}, ready_after="0", requirements={"cores": "10m"})
    file = site.write({"name": name, "components": [web]})
    assert "web.ready-after: has no effect" in site.megam("launch", file, "--wait").err
    assert "web.ready-after" in platform.admin.ok("PUT", f"/v2/assemblies/{name}", json={"text": file.read_text()})["warnings"][0]
    (tmp_path / "p.yaml").write_text("policies: {busy: {scale: {metric: cpu, target: 60, maximum: 2}}}")
    assert "write 60%" in site.megam("policy", "set", name, tmp_path / "p.yaml", "--wait").err

    said = site.megam("start", name, "--wait").out
    assert "nothing is restarted" in said and f"megam stop {name}" in said
    site.megam("stop", name)
    assert site.megam("start", name).out == f"starting {name}\n"


@pytest.mark.parametrize("language", ["C", "de_DE.UTF-8", "ja_JP.UTF-8"])
def test_time_zones_and_fractions_work_in_any_language(platform: Platform, language: str) -> None:
    """Both go through ICU, of whose tables the programs have only a part."""
    site = platform.site
    hours = {"from": "08:00", "until": "18:00", "time-zone": "Asia/Kolkata", "minimum": 2}
    policies = {"busy": {"scale": {"metric": "jobs", "target": 2.5, "maximum": 2, "schedules": [hours]}}}
    name = site.name(f"in-{language[:2].lower()}")
    file = site.write({"name": name, "components": [site.shell("web", "exec sleep 600")], "policies": policies})
    megam, environment = [site.programs.megam, "--endpoints", site.store.endpoints], clean_environment(LANG=language, LC_ALL=language)
    subprocess.run([*megam, "launch", file], check=True, timeout=90, env=environment)
    shown = subprocess.check_output([*megam, "show", name, "-o", "yaml"], text=True, timeout=90, env=environment)
    assert "target: 2.5" in shown and "Asia/Kolkata" in shown
