"""megam deploy and the commands around it, against the store and through a gateway."""

import json
import pty
import re
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from doors import echo, site_with_doors
from harness import Processes, Server
from launch_harness import Programs, running_site
from platform_harness import Platform
from test_remote_commands import Laptop
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it is about gulp's own programs")

SHOP = """
inputs: {word: Hello}
components:
  web:
    command: [sh, -c, 'echo "says $WORD"; test "$WORD" != crash && exec sleep 600']
    env: {WORD: "${word}"}
    ready-after: 1s
    restart: {when: on-failure, attempts: 1}
    update: {stable-for: 0s, linger: 0s}
"""
# Its next release is never ready within a test, so that the deployment stays open.
SLOW = SHOP.replace("ready-after: 1s", "ready-after: 10m").replace("linger: 0s", "linger: 0s, healthy-within: 20m").replace("says", "waits")


class Project(Laptop):
    """A project's folder, in which megam runs. Its settings are outside it."""

    def __init__(self, folder: Path, **variables: str) -> None:
        folder.mkdir(parents=True)
        super().__init__(folder, **variables)
        self.environment["XDG_CONFIG_HOME"] = str(folder.parent / "config")
        self.name = folder.name


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=30) as site, Platform(site) as made:
        yield made


def project(platform: Platform, parent: Path, word: str, way: str) -> Project:
    """Makes a folder whose name is that of a new assembly."""
    direct = {"MEGAM_ENDPOINTS": platform.site.store.endpoints}
    remote = {"MEGAM_GATEWAY": platform.url, "MEGAM_KEY": platform.admin.token}
    return Project(parent / platform.site.name(f"{word}-{way}"), **(direct if way == "store" else remote))


def states(megam: Project) -> list[str]:
    return [each["state"] for each in megam("deployments --json").json]


@pytest.mark.parametrize("way", ["gateway", pytest.param("store", marks=pytest.mark.long("launches"))])
def test_one_command_launches_and_updates_and_the_folder_names_the_assembly(platform: Platform, processes: Processes, way: str) -> None:
    megam = project(platform, processes.directory, "shop", way)
    name = megam.name
    assert "has no compose.yaml" in megam("deploy", expect=2).err
    for command in "logs", "stop", "start", "events", "backups", "backups run":
        assert "name an assembly" in megam(command, expect=2).err
    megam.write({"megam.yaml": SHOP})
    assert megam("deploy --plan").out.startswith(f"{name}: a new assembly\n")
    assert states(megam) == []

    first = megam("deploy")
    assert re.fullmatch(rf"deployed {name}, revision 1, in \w+\n", first.out)
    assert f"deployment 1 of {name}" in first.err and "megam routes add" in first.err
    assert megam("up --build").out == f"nothing to change: {name} runs at revision 1\n"
    second = megam("deploy --input word=Welcome --json")
    assert (second.json["state"], second.json["revision"], second.json["number"]) == ("succeeded", 2, 3)
    assert f"{name}: revision 1 → 2" in second.err and second.err.count("env.WORD: Hello → Welcome") == 1

    megam.wait_output("logs", "says Welcome")
    assert "says Welcome" in megam("logs web.0").out
    assert "there is no assembly" in megam("logs wbe", expect=1).err
    assert megam("show --json").json["name"] == name
    assert [each["instance"] for each in megam("ps --json").json] == [f"{name}.web.0"]
    inside = megam("exec -n -- sh -c 'echo $WORD'")
    assert inside.out == "Welcome\n" and f"using {name}," in inside.err
    assert "megam routes add" in megam("open", expect=1).err
    assert megam("backups").out == f"no component of {name} has `backup`\n"
    assert f"{name}.web has no backups" in megam("backups run web", expect=1).err
    assert f"megam show {name} describes" in megam(f"status {name}", expect=2).err

    assert re.search(r"(?m)^3 +succeeded +2 ", megam(f"deployments {name}").out)
    shown = megam("deployments show 1 --json").json
    assert shown["deployment"]["revision"] == 1 and shown["isComplete"] and shown["lines"]
    assert "has no deployment 9" in megam("deployments show 9", expect=1).err

    assert f"using {name}," in megam("stop --wait").err
    assert "stopped" in megam("events").out and "stopped" in megam("events --from 0").out
    assert f"starting {name}" in megam("start").out
    megam("destroy", expect=2)


@pytest.mark.long("launches")
@pytest.mark.parametrize("way", ["gateway", "store"])
def test_the_exit_code_says_how_it_ended(platform: Platform, processes: Processes, way: str) -> None:
    megam = project(platform, processes.directory, "exits", way)
    megam.write({"megam.yaml": SHOP.replace("command", "comand")})
    assert "did you mean command?" in megam("deploy", expect=2).err
    assert states(megam) == []
    megam.write({"megam.yaml": SHOP})
    megam("deploy")

    crashed = megam("deploy --input word=crash --json", expect=3)
    assert crashed.json["state"] == "failed" and f"deployment 2 of {megam.name} has failed" in crashed.err
    assert not re.search(r"(?m)^failed: ", crashed.err)
    megam("deployments show -f", expect=3)
    assert re.search(r"(?m)^state +failed$", megam("deployments show").out)

    megam.write({"megam.yaml": SLOW})
    assert f"megam deployments show {megam.name} 3 -f" in megam("deploy --wait-timeout 1s", expect=4).err
    megam("deployments cancel")
    assert "was cancelled" in megam("deployments show -f", expect=1).err

    megam.write({"megam.yaml": SHOP})
    megam(f"stop {megam.name} --wait")
    assert f"{megam.name} is stopped" in megam("deploy --input word=Later").out
    assert states(megam) == ["stored", "cancelled", "failed", "succeeded"]


@pytest.mark.long("launches")
@pytest.mark.parametrize("way", ["gateway", "store"])
def test_ctrl_c_leaves_and_the_deployment_goes_on(platform: Platform, processes: Processes, way: str) -> None:
    megam = project(platform, processes.directory, "left", way)
    megam.write({"megam.yaml": SHOP})
    engine = platform.site.engines[0].freeze()
    try:
        waiting = processes.start([*megam.argv, "deploy"], "deploy", env=megam.environment, cwd=megam.home)
        log = processes.directory / "deploy.log"
        wait_until(lambda: f"deployment 1 of {megam.name}" in log.read_text(), "the deployment to be stored")
        waiting.send_signal(signal.SIGINT)
        assert waiting.wait(60) == 130
        assert f"megam deployments cancel {megam.name} 1" in log.read_text()
        assert f"deployment 1 of {megam.name} is under way" in megam("ps", expect=1).err
        assert megam("up -d --input word=Next --json").json["number"] == 2
    finally:
        engine.thaw()
    assert "revision 2" in megam("deployments show -f").out
    assert states(megam) == ["succeeded", "succeeded"]


@pytest.mark.long("launches")
def test_a_given_name_stays_with_the_folder_and_an_assembly_wins_over_a_component(platform: Platform, processes: Processes) -> None:
    site = platform.site
    megam = project(platform, processes.directory, "named", "gateway")
    staging, part = site.name("staging"), site.name("part")
    megam.write({"megam.yaml": SHOP.replace("web:", f"{part}:")})
    megam(f"deploy --name {staging} --plan")
    assert megam("deploy --plan --json").json["plan"]["name"] == megam.name
    megam(f"deploy --name {staging}")
    assert megam("show --json").json["name"] == staging and f"using the name {staging}" in megam("deploy").err
    assert [path.name for path in megam.home.iterdir()] == ["megam.yaml"]
    megam.write({"other.yaml": f"name: unrelated{SHOP}"})
    for file, meant in ("megam.yaml", staging), (f"{megam.home}/megam.yaml", staging), ("other.yaml", "unrelated"):
        assert megam(f"deploy {file} --plan --json").json["plan"]["name"] == meant
    (megam.home / "other.yaml").unlink()

    assert f"using {staging}.{part}," in megam(f"restart {part} --wait").err
    site.launch("part", site.shell("db", "exec sleep 600", ready_after="10ms"))
    assert megam(f"restart {part} --json").json["name"] == part

    megam(f"deploy --name {megam.name}")
    assert megam("show --json").json["name"] == megam.name
    (megam.home / "megam.yaml").unlink()
    assert {staging, megam.name} <= {row["name"] for row in megam("ps --json").json}


@pytest.mark.long("launches")
def test_a_deployment_keeps_a_count_and_an_update_does_not(platform: Platform, processes: Processes) -> None:
    megam = project(platform, processes.directory, "counts", "gateway")
    megam.write({"megam.yaml": SHOP})
    megam("deploy")
    megam("scale web=2 --wait")
    assert "megam scale" in megam("deploy --input word=Welcome").err
    assert megam("show --json").json["counts"] == {"web": 2}
    megam(f"update megam.yaml --name {megam.name} --wait")
    assert megam("show --json").json["counts"] == {"web": 1}
    assert f"using {megam.name}," in megam("rollback --wait").err
    assert len(megam("history --json").json) == 5 and "runs as wanted" in megam("why").out


def test_a_plan_warns_of_a_packed_env_file_and_of_a_new_name(platform: Platform, processes: Processes) -> None:
    megam = project(platform, processes.directory, "warned", "gateway")
    megam.write({"compose.yaml": "services: {web: {build: ., env_file: .env}}", "Dockerfile": "FROM scratch\n"})
    assert "give --name" in megam("deploy --plan", expect=2).err
    megam.write({".env": "API_TOKEN=correct-horse-battery\n"})
    planned = megam("deploy --plan", expect=None)
    assert re.search(r"holds \.env.*\.dockerignore", planned.err)
    assert "the image of web will be built first" in planned.out and "will be built first" not in planned.err


@pytest.mark.long("launches")
def test_a_first_release_that_never_listens_fails_and_its_fix_goes_on(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site:
        megam = Project(processes.directory / site.name("deaf"), MEGAM_ENDPOINTS=site.store.endpoints)
        web: dict[str, Any] = echo("web", [{"host": "shop.localhost", "tls": "off"}])
        del web["name"]
        deaf = {"command": "sleep 600", "ports": web["ports"], "routes": web["routes"], "update": {"healthy-within": "3s"}}
        megam.write({"megam.yaml": json.dumps({"components": {"web": deaf}})})
        assert "does not listen at the port of its route" in megam("deploy", expect=3).err
        megam.write({"megam.yaml": json.dumps({"components": {"web": web}})})
        fixed = megam("deploy --json").json
        assert "no ingress node is up" in str(fixed["warnings"]) and fixed["steps"][-1]["state"] == "unknown"


@pytest.mark.long("launches")
def test_a_first_release_that_ends_just_after_it_is_ready_is_no_success(platform: Platform, processes: Processes) -> None:
    megam = project(platform, processes.directory, "brief", "store")
    megam.write({"megam.yaml": "components: {web: {command: [sh, -c, 'sleep 6; exit 3'], ready-after: 5s, restart: never}}"})
    assert "code 3" in megam("deploy", expect=3).err


@pytest.mark.long("launches")
def test_it_prints_an_address_that_serves_and_open_hands_it_to_the_desktop(server: Server, programs: Programs, processes: Processes) -> None:
    with site_with_doors(server, programs, processes, ["n1"], agents=1, engines=1, lease=30) as doors:
        site = doors[0].agent.site
        megam = Project(processes.directory / site.name("routed"), MEGAM_ENDPOINTS=site.store.endpoints)
        web: dict[str, Any] = echo("web", [{"host": "shop.localhost", "tls": "off"}], version="7")
        del web["name"]
        megam.write({"megam.yaml": json.dumps({"components": {"web": web}})})
        url = megam("deploy").out.splitlines()[-1]
        assert url.startswith("http://shop.localhost") and megam("open").out == f"{url}\n"
        visit = ["curl", "-sS", "--noproxy", "*", "-H", "Host: shop.localhost", f"http://127.0.0.1:{doors[0].http}/"]
        assert json.loads(subprocess.check_output(visit, timeout=60))["version"] == "7"

        opened = megam.home / "opened"
        megam.write({"bin/xdg-open": f'#!/bin/sh\necho "$1" >{opened}\n'})
        (megam.home / "bin/xdg-open").chmod(0o755)
        desktop = megam.environment | {"DISPLAY": ":99", "PATH": f"{megam.home}/bin:{megam.environment['PATH']}"}
        keyboard, screen = pty.openpty()
        with open(keyboard, "rb"), open(screen, "wb") as terminal:
            subprocess.run([*megam.argv, "open"], stdout=terminal, env=desktop, cwd=megam.home, timeout=60, check=True)
            wait_until(lambda: opened.exists() and opened.read_text() == f"{url}\n", "xdg-open to get the address")
