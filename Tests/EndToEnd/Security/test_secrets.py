"""megam secrets: directly, through a gateway and on the page."""

import hashlib
import os
import pty
import re
import secrets
import subprocess
import termios
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from browser import Browser
from harness import ROOT, Processes, Server
from launch_harness import Programs, Site, running_site
from platform_harness import Client, Platform
from test_remote_commands import Laptop
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

FILE = """
components:
  web:
    command: [sh, -c, 'echo "it is $P"; printf %s "$P" | sha256sum; exec sleep 600']
    secrets: {P: {secret: password}}
    ready-after: 10ms
"""


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with (
        running_site(server, programs, module_processes, agents=1, engines=1, lease=20) as site,
        Platform(site, analytics=True) as platform,
    ):
        yield platform


@pytest.fixture
def site(platform: Platform) -> Site:
    return platform.site


@pytest.fixture
def direct(site: Site, tmp_path: Path) -> Laptop:
    (tmp_path / "file.yaml").write_text(FILE)
    return Laptop(tmp_path, MEGAM_ENDPOINTS=site.store.endpoints)


def member(platform: Platform, organisation: str | None = None, role: str = "operator") -> tuple[str, Client]:
    """Returns an organisation, by default a new one, and a new person in it."""
    organisation = organisation or platform.admin.ok("POST", "/v2/organisations", json={"name": secrets.token_hex(4)})["name"]
    person = {"email": f"{secrets.token_hex(4)}@example.org", "organisation": organisation, "role": role}
    link = platform.admin.ok("POST", "/v2/people", json=person)["token"]
    return organisation, Client(platform.url, Client(platform.url).ok("POST", "/v2/session", json={"token": link})["token"])


def stored(site: Site, name: str) -> list[str]:
    return [key for key in site.keys("/") if name in key and "secrets" in key]


def wait_digest(megam: Laptop, name: str, value: str) -> None:
    digest = hashlib.sha256(value.encode()).hexdigest()
    wait_until(lambda: digest in megam(f"logs {name}", expect=None).out, "the component to get the secret")


def test_a_secret_reaches_its_component_and_no_answer(platform: Platform, site: Site, direct: Laptop) -> None:
    name, first, second = site.name("vault"), "first-horse-battery", "second horse\nof two lines"
    remote = Laptop(direct.home, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)
    shown = remote(f"secrets set {name} password -o json", typed=first + "\n").text
    remote(f"launch file.yaml --name {name} --wait")
    wait_digest(remote, name, first)
    (direct.home / "value").write_text(second + "\r\n", encoding="utf-16")
    direct(f"secrets set {name} password --file value")
    remote(f"stop {name} --wait")
    remote(f"start {name} --wait")
    wait_digest(remote, name, second)
    assert remote(f"secrets list {name} -o json").json == direct(f"secrets list {name} -o json").json != []
    assert "did you mean password?" in remote(f"secrets rm {name} pasword", expect=1).err
    remote(f"secrets rm {name} password")

    # A gateway that starts later still hides both values.
    late = Client(platform.add_gateway().url, platform.admin.token)
    wait_until(lambda: len(late.items("/v2/search/logs", assembly=name, text="secret")) >= 3, "the analytics to keep the lines")
    for path in (f"assemblies/{name}/logs", f"assemblies/{name}", f"search/logs?assembly={name}", "secrets", "audit"):
        shown += late.get(f"/v2/{path}").text
    shown += remote(f"logs {name}").out + platform.gateway.log_text() + site.engines[0].log
    assert "it is (secret)" in shown and "horse" not in shown and "two lines" not in shown
    audit = late.items("/v2/audit", subject=name, action="secret", outcome="done")
    assert [(each["method"], each["organisation"], each["detail"]) for each in audit] == [
        (method, "default", "the secret password") for method in ("DELETE", "PUT")
    ]

    remote(f"secrets set {name} other", typed="x")
    remote(f"destroy {name} --volumes --wait")
    assert stored(site, name) == []


@pytest.mark.open_cluster("its organisations lack outside-keys")
def test_an_organisation_cannot_read_overwrite_or_inherit_anothers_secrets(platform: Platform, site: Site, direct: Laptop) -> None:
    name, (home, owner), (_, stranger) = site.name("guarded"), member(platform), member(platform)
    path, viewer = f"/v2/secrets/{name}/password", member(platform, home, "viewer")[1]
    launch = {"text": FILE, "name": name}

    def is_guarded() -> None:
        assert stranger.items("/v2/secrets") == [] and [each["name"] for each in viewer.items("/v2/secrets")] == ["password"]
        for answer in (stranger.put(path, json={"value": "mine"}), stranger.put(f"{path}2", json={"value": "mine"}),
                       stranger.post("/v2/assemblies", json=launch)):  # fmt: skip
            assert answer.json()["cause"]["code"] == "name-taken" and home not in answer.text
        assert [stranger.delete(path).status_code, viewer.delete(path).status_code] == [404, 403]
        assert viewer.put(path, json={"value": "mine"}).status_code == 403
        assert platform.admin.delete(f"/v2/organisations/{home}").json()["cause"]["code"] == "in-use"

    owner.ok("PUT", path, json={"value": "the-owners-value"})
    is_guarded()
    assert f"--organisation {home}" in direct(f"launch file.yaml --name {name}", expect=1).err
    owner.ok("POST", "/v2/assemblies", json=launch)
    wait_digest(direct, name, "the-owners-value")
    is_guarded()

    for number, key in enumerate((f"/app/{name}/secrets/password", f"/megam/secrets/{name}/password")):
        borrower = site.name(f"borrower{number}")
        stranger.ok("POST", "/v2/assemblies", json={"text": FILE.replace("secret: password", f"key: {key}"), "name": borrower})
        wait_until(lambda: "not this assembly's" in direct(f"why {borrower}", expect=None).text, "the agent's refusal")  # noqa: B023
        assert not site.runs(borrower)

    direct(f"destroy {name} --wait")
    is_guarded()
    owner.ok("DELETE", path)
    assert stored(site, name) == []


def test_only_one_of_two_organisations_gets_a_free_name(platform: Platform, site: Site) -> None:
    (_, setter), (_, launcher) = member(platform), member(platform)
    with ThreadPoolExecutor(2) as pool:
        for number in range(5):
            name = site.name(f"race{number}")
            calls = [
                pool.submit(setter.put, f"/v2/secrets/{name}/password", json={"value": "wanted"}),
                pool.submit(launcher.post, "/v2/assemblies", json={"text": FILE, "name": name}),
            ]
            assert sorted(call.result().status_code for call in calls) in ([200, 409], [201, 409])


def test_wrong_values_are_refused_and_not_quoted(site: Site, direct: Laptop) -> None:
    name = site.name("wrong")
    (direct.home / "binary").write_bytes(b"h\0u\0\xff\x01")
    for line, typed, code, words in [
        ("password hunter2", "", 2, "no argument"),
        ("password=hunter2", "", 2, "no argument"),
        ("pass/word", "hunter2", 2, "a secret's name"),
        ("password", "\n", 2, "not empty"),
        ("password --file binary", "", 2, "base64"),
        ("password --file missing", "", 2, "cannot be read"),
        ("password", "hunter2" * 10_000, 1, "64 KiB"),
        ("password", "hunter2\n" * 3_000, 1, "2,000 lines"),
    ]:
        refusal = direct(f"secrets set {name} {line}", expect=code, typed=typed).text
        assert words in refusal and "hunter2" not in refusal, refusal
    assert stored(site, name) == []


@pytest.mark.parametrize(("typed", "code"), [(b"hunter2\n", 0), (b"hunter2\nhunter3\n", 2)])
def test_the_prompt_has_no_echo_and_takes_one_line(site: Site, direct: Laptop, typed: bytes, code: int) -> None:
    name, (ours, theirs) = site.name(f"typed{code}"), pty.openpty()
    with subprocess.Popen([*direct.argv, "secrets", "set", name, "password"], stdin=theirs, stdout=theirs, stderr=theirs,
                          env=direct.environment) as megam:  # fmt: skip
        wait_until(lambda: not termios.tcgetattr(theirs)[3] & termios.ECHO, "the prompt")
        os.write(ours, typed)
        assert megam.wait(60) == code
    assert b"hunter" not in os.read(ours, 4096) and bool(stored(site, name)) == (code == 0)
    for end in (ours, theirs):
        os.close(end)


def test_the_example_of_the_manual_runs(site: Site, direct: Laptop) -> None:
    manual, name = (ROOT / "docs/reference/secrets.md").read_text().replace("shop", site.name("shop")), site.name("shop")
    file, script = (re.search(rf"```{kind}\n(.*?)```", manual, re.DOTALL)[1] for kind in ("yaml", "sh"))
    direct.write({f"{name}.yaml": file})
    environment = direct.environment | {"PATH": f"{Path(direct.argv[0]).parent}:{os.environ['PATH']}"}
    assert "db-password" in subprocess.check_output(["sh", "-ec", script], cwd=direct.home, env=environment, text=True, timeout=90)


@pytest.mark.long("security")
def test_the_page_sets_replaces_and_removes_a_secret(platform: Platform, site: Site, processes: Processes) -> None:
    name = site.name("paged")
    with Browser(processes) as page:
        page.log_in(platform.login_link())
        page.go("#/data")
        page.press("Set a secret…")
        for label, text in (("Assembly", name), ("Name", "on-page"), ("Value", "first-horse")):
            page.fill(label, text)
        page.confirm("Set")
        page.press("Replace… on-page")
        page.fill("Value", "second-horse")
        assert not page.barriers()
        page.confirm("Set")
        assert "second-horse" in str(site.keys(f"/megam/secrets/{name}/")) and "horse" not in page.text()
        page.confirm("Remove… on-page", "Remove")
        page.see_no("on-page")
        assert stored(site, name) == [] and not page.errors()


def test_an_operator_keeps_registry_logins_that_other_organisations_do_not_see(platform: Platform, tmp_path: Path) -> None:
    own, other = (Laptop(tmp_path, MEGAM_GATEWAY=platform.url, MEGAM_KEY=member(platform)[1].token) for _ in range(2))
    own("registries add own.example:5000/a/b --user=ada", typed="word\n")
    assert "own.example:5000/a/b" in own("registries").out and "own.example" not in other("registries").out
    assert "has no login" in other("registries rm own.example:5000/a/b", None).text
    own("registries rm own.example:5000/a/b")
    assert "own.example" not in own("registries").out


@pytest.mark.long("security")
def test_the_page_adds_and_removes_a_registry_login(platform: Platform, site: Site, processes: Processes) -> None:
    with Browser(processes) as page:
        page.log_in(platform.login_link())
        page.go("#/data")
        page.press("Add a login…")
        for label, text in (("Registry", "images.example/team"), ("User", "ada"), ("Password or token", "third-horse")):
            page.fill(label, text)
        assert not page.barriers()
        page.confirm("Add")
        assert "third-horse" in str(site.keys("/megam/registries/")) and "horse" not in page.text()
        page.confirm("Remove… images.example/team", "Remove")
        page.see_no("images.example")
