"""Generated inputs at a real door, and the warning of a port that leads past a route's guard: docs/reference/inputs.md and routes.md."""

import contextlib
import json
import re
import secrets
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from doors import Door, echo, site_with_doors
from etcd3.etcdrpc import rpc_pb2
from generated_values import GENERATED, password_hash, placeholder, specification
from harness import Processes, Server, free_ports
from launch_harness import Programs, Site
from platform_harness import Platform
from sealed_values import reseal, sealing_keys
from test_remote_commands import Laptop
from test_secrets import member
from waiting import Complaint, wait_until

pytestmark = [pytest.mark.long("launches"), pytest.mark.gulpd_only("it needs nothing of the store that other tests do not try")]

PUBLIC = placeholder("WORD")
GIVEN = "the-word-that-was-given"


@pytest.fixture(scope="module")
def door(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Door]:
    with site_with_doors(server, programs, module_processes, ["n1"], agents=1, engines=1, lease=60) as doors:
        yield doors[0]


@pytest.fixture(scope="module")
def platform(door: Door) -> Iterator[Platform]:
    with Platform(door.agent.site) as made:
        yield made


@pytest.fixture
def site(platform: Platform) -> Site:
    return platform.site


@pytest.fixture
def name(site: Site) -> Iterator[str]:
    own = site.name(f"a{secrets.token_hex(3)}")
    yield own
    site.megam("destroy", own, "--volumes", "--wait", expect=None)


@pytest.fixture(params=["direct", "through a gateway"])
def megam(request: pytest.FixtureRequest, platform: Platform, tmp_path: Path) -> Laptop:
    if request.param == "direct":
        return Laptop(tmp_path, MEGAM_ENDPOINTS=platform.site.store.endpoints)
    return Laptop(tmp_path, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)


def guarded(name: str) -> list[dict[str, str]]:
    """Only the file tells how the second password was made, so its repair takes another way."""
    return [{"host": f"{host}.{name}.test", "tls": "off", "password": f"{prefix}${{WORD}}"} for host, prefix in (("whole", ""), ("part", "staff-"))]


def own_file(name: str, edition: int = 1, routes: list[Any] | None = None, **fields: Any) -> str:
    web = echo("web", guarded(name) if routes is None else routes, f"{edition} ${{WORD}}") | fields
    return json.dumps({"name": name, "inputs": {"WORD": {"generate": True}}, "components": {web.pop("name"): web}})


def compose_file(name: str, edition: int = 1, ports: str = "8000") -> str:
    web = {"image": "localhost/web", "ports": [ports], "environment": {"VERSION": f"{edition} ${{WORD}}"}, "x-megam": {"routes": guarded(name)}}
    return json.dumps({"name": name, "x-megam": {"inputs": {"WORD": {"generate": True}}}, "services": {"web": web}})


def word_of(site: Site, name: str) -> str:
    """The value that the component gets."""
    return specification(site, name)["components"][0]["environment"]["VERSION"].split()[1]


def statuses(door: Door, name: str, word: str) -> list[int]:
    return [door.log_in(f"whole.{name}.test", word)[0], door.log_in(f"part.{name}.test", f"staff-{word}")[0]]


def wait_only(door: Door, name: str, word: str, *refused: str, status: int = 200) -> None:
    """Waits until both routes answer `word` with this status, and refuse the others."""
    # A door answers everybody with 503 while it takes up a new guard, so `word` is tried before and after the others.
    tried, wanted = [word, *refused, word], [[status] * 2, *[[401] * 2] * len(refused), [status] * 2]
    wait_until(lambda: (got := [statuses(door, name, each) for each in tried]) == wanted or Complaint(got), "the door to take one password")


def test_a_door_takes_the_generated_password_and_not_its_placeholder(door: Door, site: Site, megam: Laptop, name: str) -> None:
    megam.write({"shop.yaml": own_file(name)})
    said = megam("plan shop.yaml").text + megam("launch shop.yaml --wait").text
    word = word_of(site, name)
    assert re.fullmatch(GENERATED, word) and word not in said
    wait_only(door, name, word, PUBLIC)
    assert json.loads(door.log_in(f"whole.{name}.test", word)[1])["version"] == f"1 {word}"
    assert megam("plan shop.yaml -o json").json["changes"] == [] and not megam("update shop.yaml -o json").json["changed"]

    megam.write({"shop.yaml": own_file(name, 2)})
    megam("update shop.yaml --wait")
    wait_only(door, name, word, PUBLIC)


def test_a_compose_file_keeps_its_password_without_the_env_file_until_it_is_reset(door: Door, site: Site, megam: Laptop, name: str) -> None:
    megam.write({"compose.yaml": compose_file(name), ".env": f"WORD={GIVEN}\n"})
    megam("launch compose.yaml")
    (megam.home / ".env").unlink()
    for edition in 2, 3:
        megam.write({"compose.yaml": compose_file(name, edition)})
        for command in "plan", "update":
            warnings = megam(f"{command} compose.yaml").err
            assert "--reset-input WORD" in warnings and GIVEN not in warnings, command
        assert specification(site, name)["components"][0]["environment"]["VERSION"] == f"{edition} {GIVEN}"
    # No node runs containers, so a visitor whom the door admits gets 503.
    wait_only(door, name, GIVEN, PUBLIC, status=503)

    megam("update compose.yaml --reset-input WORD")
    drawn = word_of(site, name)
    assert re.fullmatch(GENERATED, drawn)
    wait_only(door, name, drawn, GIVEN, PUBLIC, status=503)
    again = megam("plan compose.yaml -o json")
    assert again.json["changes"] == [] and "--reset-input" not in again.text


def test_a_compose_file_launches_with_a_generated_password(door: Door, site: Site, megam: Laptop, name: str) -> None:
    megam.write({"compose.yaml": compose_file(name)})
    megam("launch compose.yaml")
    assert re.fullmatch(GENERATED, word := word_of(site, name))
    wait_only(door, name, word, PUBLIC, status=503)


def test_a_new_secret_says_which_command_puts_it_into_effect(door: Door, site: Site, megam: Laptop, name: str) -> None:
    megam.write({"shop.yaml": own_file(name)})
    megam("launch shop.yaml --wait")
    drawn, advice = word_of(site, name), f"update {name} --reset-input WORD"
    assert advice in megam(f"secrets set {name} WORD", typed=GIVEN).err
    assert advice not in megam(f"secrets set {name} other", typed=GIVEN).text
    megam(f"{advice} --wait")
    wait_only(door, name, GIVEN, drawn)


def test_a_given_value_lasts_as_long_as_the_volumes(door: Door, site: Site, megam: Laptop, name: str) -> None:
    megam.write({"shop.yaml": own_file(name, volumes=["data"])})
    megam("launch shop.yaml --input WORD=the-word-of-the-launch --wait")
    megam(f"update shop.yaml --input WORD={GIVEN} --wait")
    megam(f"destroy {name} --wait")
    megam("launch shop.yaml --wait")
    assert word_of(site, name) == GIVEN
    wait_only(door, name, GIVEN, PUBLIC)

    megam(f"destroy {name} --volumes --wait")
    megam("launch shop.yaml")
    assert re.fullmatch(GENERATED, word_of(site, name))


def stored_hashes(site: Site, name: str) -> dict[str, set[str]]:
    """The hashes of passwords in an assembly's revisions and in its record for the doors, by key."""
    entries = site.keys(f"/megam/assemblies/{name}/") | site.keys(f"/megam/routes/{name}")
    found = {key: set(re.findall(r'"hash": "(\w+:\w+)"', json.dumps(entry.value))) for key, entry in entries.items()}
    return {key: hashes for key, hashes in found.items() if hashes}


def store_as_release_0_4(site: Site, name: str, word: str) -> None:
    """Puts the hashes of the placeholder in place of those of the value."""
    first = site.store.members[0]
    for key, hashes in stored_hashes(site, name).items():
        (stored,) = site.ask(rpc_pb2.RangeRequest(key=key.encode())).kvs
        text = site.value_of(stored).decode()
        for salt in {each.partition(":")[0] for each in hashes}:
            for prefix in "", "staff-":
                text = text.replace(password_hash(prefix + word, salt), password_hash(prefix + PUBLIC, salt))
        first.kv.Put(rpc_pb2.PutRequest(key=stored.key, value=reseal(key, stored.value, text.encode(), sealing_keys(first.data))), timeout=60)


@contextlib.contextmanager
def always_guarded(door: Door, name: str) -> Iterator[None]:
    """A visitor without a password asks throughout the block, and must never reach the component."""
    answers: set[int] = set()
    has_ended = threading.Event()

    def visit() -> None:
        while not has_ended.wait(0.02):
            answers.update(door.get(f"{host}.{name}.test")[0] for host in ("whole", "part"))

    visitor = threading.Thread(target=visit)
    visitor.start()
    try:
        yield
    finally:
        has_ended.set()
        visitor.join()
    # A route with a new guard answers 503 until the door has reloaded.
    assert answers - {503} == {401}


@pytest.mark.parametrize("form", ["own", "compose"])
def test_an_engine_repairs_the_revisions_of_release_0_4(door: Door, platform: Platform, site: Site, name: str, tmp_path: Path, form: str) -> None:
    (_, owner), (_, outsider) = member(platform, role="owner"), member(platform)
    megam = Laptop(tmp_path, MEGAM_GATEWAY=platform.url, MEGAM_KEY=owner.token)
    text, wait, admitted = (own_file, "--wait", 200) if form == "own" else (compose_file, "", 503)
    for edition, command in enumerate(["launch", "update", "update"], 1):
        megam.write({"shop.yaml": text(name, edition)})
        megam(f"{command} shop.yaml {wait}")
    word = word_of(site, name)
    wait_only(door, name, word, PUBLIC, status=admitted)

    site.engines[0].stop()
    right, runs = stored_hashes(site, name), site.runs(name)
    try:
        assert len([key for key in right if "/revisions/" in key]) >= 2
        store_as_release_0_4(site, name, word)
        assert not [key for key, hashes in stored_hashes(site, name).items() if hashes & right[key]]
        wait_only(door, name, PUBLIC, word, status=admitted)
    except BaseException:
        site.engines[0].start()
        raise

    def incidents() -> list[dict[str, Any]]:
        return [each for each in owner.items("/v2/incidents") if each["kind"] == "route-password"]

    def events() -> list[str]:
        return [line for line in megam(f"events {name} --from 0").out.splitlines() if "anybody could compute" in line]

    with always_guarded(door, name):
        site.engines[0].start()
        wait_only(door, name, word, PUBLIC, status=admitted)
        wait_until(lambda: (now := stored_hashes(site, name)) == right or Complaint(now), "the older revisions to be repaired")
        assert specification(site, name)["revision"]["number"] == 3 and site.runs(name) == runs

        (incident,) = wait_until(incidents, "the incident")
        (event,) = wait_until(events, "the event")
        for told in incident["text"], event:
            assert f"whole.{name}.test" in told and f"part.{name}.test" in told and word not in told
        assert f"a route of {name} had a public password" in megam("status").out and outsider.items("/v2/incidents") == []

        megam(f"rollback {name} --to 1 {wait}")
        assert specification(site, name)["components"][0]["environment"]["VERSION"] == f"1 {word}"
        assert set().union(*stored_hashes(site, name).values()) == set().union(*right.values())
        wait_only(door, name, word, PUBLIC, status=admitted)
    assert events() == [event] and [each["id"] for each in incidents()] == [incident["id"]]


def test_a_fixed_port_beside_a_guarded_route_gets_a_warning(megam: Laptop, name: str) -> None:
    (port,) = free_ports(1)
    fixed, plain = {"ports": {"http": port}, "count": 0}, {"host": f"{name}.test", "tls": "off"}
    warning = f"port {port} of web answers on its node without the route's "
    for command, text, guard in [
        ("plan", own_file(name, **fixed), "`password`"),
        ("plan", own_file(name, routes=[plain | {"allow-from": ["192.0.2.0/24"]}], **fixed), "`allow-from`"),
        ("plan", own_file(name, routes=[plain], **fixed), None),
        ("plan", own_file(name), None),
        ("plan", compose_file(name), None),
        ("plan", compose_file(name, ports=f"{port}:8000"), "`password`"),
        ("launch", compose_file(name, ports=f"{port}:8000"), "`password`"),
        ("update", own_file(name, **fixed), "`password`"),
    ]:
        megam.write({"shop.yaml": text})
        said = megam(f"{command} shop.yaml", None).text
        assert name in said and (said.count(warning + guard) == 1 if guard else "answers on its node" not in said), f"{command} {text}: {said}"
