"""Settings outlast an assembly's file, and a deployment keeps the values that its source lacks: docs/reference/settings.md."""

from collections.abc import Iterator
from typing import Any

import pytest
from harness import Processes, Server
from launch_harness import Programs, Site, running_site, tidy
from platform_harness import Platform
from test_remote_commands import Laptop

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

#: With a digest, nobody looks the image up.
IMAGE = "localhost/box@sha256:" + "0" * 64
PROCESS = "components:\n  web: {command: sleep 600, env: {LOG: info}, ready-after: 10ms, update: {stable-for: 0s, linger: 0s}}\n"
IDLE = f"""\
services:
  web: {{image: "{IMAGE}", restart: always, env_file: .env, deploy: {{replicas: 0}}}}
  db: {{image: "{IMAGE}", restart: always, environment: {{POSTGRES_PASSWORD: "${{DB_PASSWORD:?}}"}}, deploy: {{replicas: 0}}}}
x-megam: {{names: false}}
"""


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=60) as site, Platform(site) as made:
        yield made


@pytest.fixture(autouse=True)
def without_leftovers(platform: Platform) -> Iterator[None]:
    """The variants of a test use one name."""
    with tidy(platform.site):
        yield


def laptop(way: str, platform: Platform, processes: Processes) -> Laptop:
    if way == "direct":
        return Laptop(processes.directory, MEGAM_ENDPOINTS=platform.site.store.endpoints)
    return Laptop(processes.directory, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)


@pytest.fixture(params=["direct", "gateway"])
def megam(request: pytest.FixtureRequest, platform: Platform, processes: Processes) -> Laptop:
    return laptop(request.param, platform, processes)


def stored(site: Site, name: str) -> dict[str, Any]:
    key = f"/megam/assemblies/{name}/spec"
    return site.keys(key)[key].value


def variables(site: Site, name: str) -> dict[str, dict[str, str]]:
    return {each["name"]: each["environment"] for each in stored(site, name)["components"]}


def listed(megam: Laptop, name: str) -> dict[str, dict[str, Any]]:
    return {each["name"]: each for each in megam(f"env list --name {name} -o json").json["variables"]}


def test_a_setting_outlasts_the_file_until_it_is_unset(platform: Platform, megam: Laptop) -> None:
    site, name = platform.site, platform.site.name("outlast")
    megam.write({"megam.yaml": f"name: {name}\n{PROCESS}"})
    megam("deploy")
    assert "LOG (megam env) overrides the file for web" in megam("env set LOG=debug").out
    assert "hunter2000" not in megam("env set KEY --secret", typed="hunter2000\n").text
    assert megam(f"exec {name}.web.0 -n -- sh -c 'test $KEY$LOG = hunter2000debug && echo same'").out.strip() == "same"
    assert "LOG (megam env) overrides" in megam("deploy --plan").text
    assert "LOG (megam env) overrides" in megam("plan megam.yaml").text
    assert "LOG (megam env) overrides" in megam("update megam.yaml").text
    assert variables(site, name)["web"] == {"KEY": "hunter2000", "LOG": "debug"}
    table = megam("env list").out
    assert "megam env (overrides the file)" in table and "(secret)" in table and "hunter2000" not in table
    assert "now has its value from the file" in megam("env unset LOG").out
    assert "its value comes from the file" in megam("env unset LOG", expect=1).err
    assert "the setting KEY is removed" in megam(f"rollback {name} --to 1").text
    assert "settings" not in stored(site, name)


@pytest.mark.long("launches")
def test_a_setting_that_breaks_the_assembly_is_no_success(platform: Platform, processes: Processes) -> None:
    megam, name = laptop("gateway", platform, processes), platform.site.name("broken")
    web = "{command: [sh, -c, 'test -z \"$BREAK\" && exec sleep 600'], ready-after: 500ms, update: {healthy-within: 10s}}"
    megam.write({"megam.yaml": f"name: {name}\ncomponents:\n  web: {web}\n"})
    megam("deploy")
    assert "deployed" not in megam("env set BREAK=1", expect=3).out


@pytest.mark.long("launches")
def test_the_engines_rollback_takes_a_setting_back(platform: Platform, processes: Processes) -> None:
    megam, name = laptop("gateway", platform, processes), platform.site.name("undone")
    web = "{command: [sh, -c, 'test $MODE = good && exec sleep 600'], ready-after: 500ms, update: {healthy-within: 10s}}"
    megam.write({"megam.yaml": f"name: {name}\ncomponents:\n  web: {web}\n"})
    megam("env set MODE=good")
    megam("deploy")
    assert "it was rolled back to revision 1" in megam("env set MODE=bad EXTRA=1", expect=3).err
    rows = listed(megam, name)
    assert list(rows) == ["MODE"] and (rows["MODE"]["value"], rows["MODE"]["origin"]) == ("good", "setting")
    assert megam(f"exec {name}.web.0 -n -- sh -c 'echo $MODE$EXTRA'").out.strip() == "good"
    megam("deploy")
    assert variables(platform.site, name)["web"] == {"MODE": "good"}


@pytest.mark.long("features")
def test_a_setting_does_not_let_an_update_drop_a_file(platform: Platform, megam: Laptop) -> None:
    name = platform.site.name("dropped")
    megam.write({"compose.yaml": f"name: {name}\n{IDLE}", ".env": "DB_PASSWORD=hunter2000\nURL=db/${DB_PASSWORD}\n"})
    megam("deploy")
    megam("env set DB_PASSWORD=hunter2001")
    (megam.home / ".env").unlink()
    assert "no setting replaces its URL" in megam("update .", expect=2).err
    megam("deploy")
    assert "URL is kept as it was made from the earlier DB_PASSWORD" in megam("env set DB_PASSWORD=hunter2002").err


@pytest.mark.long("features")
def test_a_deployment_without_dotenv_keeps_its_values(platform: Platform, megam: Laptop) -> None:
    site, name = platform.site, platform.site.name("kept")
    megam.write({"compose.yaml": f"name: {name}\n{IDLE}", ".env": "DB_PASSWORD=hunter2000\nLOG=info\n"})
    megam("deploy")
    before = variables(site, name)
    (megam.home / ".env").unlink()
    assert "LOG keeps its last value" in megam("deploy").text
    assert variables(site, name) == before
    assert listed(megam, name)["LOG"] | {"path": ""} == {
        "name": "LOG", "value": "info", "isSecret": False, "origin": "kept", "path": "", "components": ["web"],
    }  # fmt: skip
    assert "hunter2000" not in megam("env list -o json").out
    megam("env unset LOG")
    megam("deploy")
    assert variables(site, name)["web"] == {"DB_PASSWORD": "hunter2000"}
    assert "there is no file .env" in megam("update .", expect=2).err


@pytest.mark.long("features")
@pytest.mark.parametrize("verb", ["launch .", "deploy"])
def test_settings_wait_for_the_launch(platform: Platform, megam: Laptop, verb: str) -> None:
    site, name = platform.site, platform.site.name("waiting")
    megam.write({"compose.yaml": f"name: {name}\n{IDLE}"})
    (megam.home / "live.env").write_bytes("export DB_PASSWORD='pa$word-2000'\r\nLOG=a$$b\r\n".encode("utf-16"))
    assert "megam env import" in megam(verb, expect=2).err
    assert "LOG waits for the first deployment" in megam("env import live.env").out
    assert listed(megam, name)["LOG"]["value"] == "a$b"
    assert megam("plan . -o json", expect=None).json["name"] == name
    megam(verb)
    expected = {"web": {"DB_PASSWORD": "pa$word-2000", "LOG": "a$b"}, "db": {"POSTGRES_PASSWORD": "pa$word-2000"}}
    assert variables(site, name) == expected
    assert not site.keys(f"/megam/waiting-settings/default/{name}")
    megam("update . --input LOG=c")
    assert listed(megam, name)["LOG"]["origin"] == "setting" and variables(site, name)["web"]["LOG"] == "c"
    megam("update . --reset-input LOG")
    assert "LOG" not in variables(site, name)["web"]


def test_mistakes_are_refused_without_their_values(platform: Platform, processes: Processes) -> None:
    megam, name = laptop("gateway", platform, processes), platform.site.name("mistaken")
    megam.write({"cut.env": "A=pa$hunter2\n", "empty.env": "# nothing\n"})
    for line, reason in {
        "set A=1 hunter2": "NAME=VALUE", "set MEGAM_A=hunter2": "set by the agent", "set A=hunter2 --secret --plain": "only one",
        "set A": "no value was given", "import cut.env": "cut.env:1", "import empty.env": "no line",
    }.items():  # fmt: skip
        said = megam(f"env {line} --name {name}", expect=2).err
        assert reason in said and "hunter2" not in said, line
    assert "A is not set" in megam(f"env unset A --name {name}", expect=1).err
    assert "no variables wait" in megam(f"env list --name {name}", expect=1).err
    assert "give --name" in megam("env list", expect=2).err
