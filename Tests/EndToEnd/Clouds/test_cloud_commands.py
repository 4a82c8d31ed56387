"""megam clouds, pools and machines in an open cluster, directly and through a gateway. The tests write the engine's records."""

import json
import shlex
import subprocess
from collections.abc import Iterator

import pytest
from browser import NARROW, WIDE, Browser
from cloud_scene import TIME, delete, fake_cloud, put, put_machine
from fake_cloud import FakeCloud
from harness import VERSION, Processes, Server
from launch_harness import Agent, Programs, Site, component, running_site
from platform_harness import Platform
from test_remote_commands import Laptop
from waiting import wait_until

pytestmark = [pytest.mark.gulpd_only("clouds do not depend on the kind of store"), pytest.mark.long("features")]

IS_TOO_WIDE = "return [...document.querySelectorAll('html, dialog, .sheet')].some(e => e.scrollWidth > e.clientWidth)"


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=0, engines=1) as site, Platform(site) as made:
        site.engines[0].stop()
        yield made


@pytest.fixture
def site(platform: Platform) -> Iterator[Site]:
    yield platform.site
    for prefix in ("cloud/", "volumes/", "engine/", "nodes/", "agents/"):
        delete(platform.site, f"/megam/{prefix}")


@pytest.fixture
def cloud(site: Site) -> FakeCloud:
    cloud = fake_cloud(site)
    cloud.file.write_text("{}")
    return cloud


@pytest.fixture
def direct(site: Site, processes: Processes) -> Laptop:
    return Laptop(processes.directory, MEGAM_ENDPOINTS=site.store.endpoints)


@pytest.fixture
def remote(platform: Platform, processes: Processes) -> Laptop:
    return Laptop(processes.directory, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)


@pytest.fixture(params=["direct", "remote"])
def megam(request: pytest.FixtureRequest) -> Laptop:
    return request.getfixturevalue(request.param)


@pytest.fixture
def workers(platform: Platform, cloud: FakeCloud) -> None:
    platform.admin.ok("PUT", "/v2/clouds/lab", json={"kind": "command", "settings": cloud.settings})
    platform.admin.ok("POST", "/v2/pools/workers/set", json={"size": "small", "maximum": 3})


def add(cloud: FakeCloud, name: str = "lab") -> str:
    return f"clouds add {name} {shlex.join(cloud.arguments)}"


@pytest.mark.parametrize("megam", [pytest.param("direct", marks=pytest.mark.long("clouds")), "remote"], indirect=True)
def test_a_cloud_and_a_pool_come_change_and_go(megam: Laptop, cloud: FakeCloud, site: Site) -> None:
    assert megam(add(cloud)).out == "added lab\naccount: fake\nzones: a, b\ndefault size: medium\n"
    made = megam("pools set workers --size small --minimum 1 --maximum 10 --zones a,b --labels disk=ssd --disk 20GiB --idle-timeout 90s")
    assert made.out == "made workers: 1 to 10 machines of small (1 CPU, 1GiB) in lab\n" and "no megamd leads" in made.err
    (before,) = (row["pool"] for row in megam("pools --json").json)
    assert (before["template"]["image"], before["template"]["diskBytes"], before["idleSeconds"]) == ("debian-12", 20 << 30, 90)

    # A change of the bounds needs no cloud.
    with cloud.edit() as state:
        state["calls"] = []
    assert megam("pools set workers --maximum 4 --json").json["pool"] == before | {"maximum": 4, "generation": 2}
    with cloud.edit() as state:
        assert state["calls"] == []

    put_machine(site, "workers-a")
    assert "would replace workers-a" in megam("pools set workers --size large --dry-run").out
    assert "small" in megam("pools show workers").out
    assert "will replace workers-a" in megam("pools set workers --image other").out

    assert "is used by the pools workers" in megam("clouds rm lab", 1).err
    assert "workers-a will be drained and deleted" in megam("pools rm workers", 1, typed="no\n").err
    megam("pools rm workers", typed="yes\n")
    assert "still has the machines workers-a" in megam("clouds rm lab", 1).err
    delete(site, "/megam/cloud/machines/")
    megam("clouds rm lab")
    with cloud.edit() as state:
        assert state["calls"][-1] == "clean-up"
    assert list(site.keys("/megam/cloud/")) == ["/megam/cloud/owner"]


def test_a_mistake_gets_one_message_and_stores_nothing(remote: Laptop, workers: None, site: Site, platform: Platform) -> None:
    before = site.keys("/megam/cloud/")
    for flags, code, words in [
        ("workers --size tiny", 2, "lab: the cloud has no size tiny"),
        ("workers --image ubuntu", 2, "has no image ubuntu"),
        ("workers --zones a,bb", 2, 'lab has no zone "bb"; did you mean b?'),
        ("workers --cloud lap", 1, "did you mean lab?"),
        ("worker --minimum 1", 2, "did you mean workers?"),
        ("workers --minimum 4", 2, "minimum: 4 is more than the maximum of 3"),
        ("workers --services gateway", 2, "add --voters"),
    ]:
        answer = remote(f"pools set {flags}", code)
        assert words in answer.err and answer.err.count("\n") == 1, answer.err
    refusal = platform.admin.post("/v2/pools/workers/set", json={"size": "tiny"}).json()["cause"]
    assert refusal == {"code": "cloud-failed", "subject": "cloud", "name": "lab", "cloudError": "unknown-size"}
    for field, values in {
        "maximum": [-1, 1001, 2**63 - 1], "disk": ["1MiB", "big"], "size": ["", "a\nb"], "zones": [["a", "a"]],
        "labels": [{"zone": "a"}, {"megam.pool": "x"}, {"a": "b,c"}, {"a": ""}], "idleTimeout": ["0", "31d", "soon"],
    }.items():  # fmt: skip
        for value in values:
            answer = platform.admin.post("/v2/pools/workers/set", json={field: value})
            assert (answer.status_code, answer.json()["cause"]["name"]) == (422, field.replace("Timeout", "-timeout")), value
    assert site.keys("/megam/cloud/") == before


def test_an_open_cluster_tries_credentials_and_stores_none(direct: Laptop, cloud: FakeCloud, site: Site) -> None:
    with cloud.edit() as state:
        state["token"] = "right-token"
    line = f"{add(cloud)} --set secrets=FAKE_TOKEN"
    assert "shell's history" in direct(f"{line} --set FAKE_TOKEN=right-token", 2).err
    direct.environment["FAKE_TOKEN"] = "wrong-token"
    assert "does not accept the credentials" in direct(line, 1).err
    assert site.keys("/megam/cloud/") == {}
    direct.environment["FAKE_TOKEN"] = "right-token"
    if not site.is_secure:
        assert "an open cluster stores no credentials" in direct(line).err
        assert "right-token" not in str(site.keys("/megam/"))
        direct("clouds check lab")


def test_a_cloud_with_machines_stays_in_its_place(direct: Laptop, workers: None, cloud: FakeCloud, site: Site) -> None:
    put_machine(site, "workers-a", id="fake-1")
    owner = site.keys("/megam/cloud/")["/megam/cloud/owner"].value["id"]
    with cloud.edit() as state:
        state["machines"] = [{"id": "fake-1", "name": "workers-a", "owner": owner, "state": "running"}]
    elsewhere = FakeCloud(cloud.file.with_name("elsewhere.json"))
    assert "none of them is found after this change of file" in direct(add(elsewhere), 1).err
    assert "this has changed burst" in direct(f"{add(cloud)} --set burst=2").err

    # A machine without a record must not be forgotten with its cloud.
    for prefix in ("pools/", "machines/"):
        delete(site, f"/megam/cloud/{prefix}")
    assert "still runs workers-a" in direct("clouds rm lab", 1).err
    direct("clouds rm lab --force")
    assert len(cloud.machines()) == 1


@pytest.mark.parametrize("megam", [pytest.param("direct", marks=pytest.mark.long("clouds")), "remote"], indirect=True)
def test_machines_say_why_and_lose_volumes_only_by_a_persons_word(megam: Laptop, workers: None, site: Site) -> None:
    failure = {"machine": "workers-b", "kind": "never-joined", "time": TIME, "console": ["no route \x1b[2Jto host"]}
    put_machine(site, "workers-a", address="10.0.0.7", purpose={"kind": "demand", "subject": "shop.db.0"})
    put_machine(site, "workers-b", state="deleting", failure=failure)
    put_machine(site, "workers-c", state="unclaimed", reason={"kind": "unclaimed", "machine": "workers-c"})
    put(site, "/megam/volumes/workers-a/shop.db.0:data", {"since": TIME, "token": 1})
    listed = megam("machines").out
    assert all(words in listed for words in ("10.0.0.7", "shop.db.0", "| no route  [2Jto host", "megam machines adopt workers-c")), listed
    assert "did you mean workers-" in megam("machines show worker-a", 1).err

    assert "has the volumes shop.db.0:data" in megam("machines rm workers-a --yes", 1).err
    assert "will be lost: shop.db.0:data" in megam("machines rm workers-a --volumes", 1).err
    assert "only an unclaimed machine" in megam("machines adopt workers-a", 1).err
    assert site.keys("/megam/cloud/orders/") == {}
    megam("machines rm workers-a --volumes", typed="yes\n")
    megam("machines adopt workers-c")
    orders = [(order.value["kind"], order.value["lostVolumes"]) for order in site.keys("/megam/cloud/orders/").values()]
    assert orders == [("delete", ["shop.db.0:data"]), ("adopt", [])]


def test_new_doors_are_public_and_those_of_0_3_only_by_a_word(direct: Laptop, cloud: FakeCloud, site: Site) -> None:
    def template(flags: str) -> dict:
        return direct(f"pools set doors {flags} --json").json["pool"]["template"]

    direct(add(cloud))
    pool = direct("pools set doors --maximum 1 --labels door=true --json").json["pool"]
    assert pool["template"].pop("isPublic") and pool.pop("hasDefaultImage") and pool["template"].pop("diskBytes") == 30 << 30
    put(site, "/megam/cloud/pools/doors", pool)
    assert "isPublic" not in template("--labels door=true,disk=ssd")
    assert "--public" in direct("pools set doors --maximum 2").err
    assert template("--public --voters")["isPublic"]
    assert template("--labels disk=hdd")["labels"] == {"disk": "hdd", "door": "true"}
    assert "isPublic" not in template("--labels door=false")
    assert "only ingress nodes" in direct("pools set doors --public", 2).err


def test_a_laptop_keeps_a_cloud_for_itself(direct: Laptop, cloud: FakeCloud, site: Site) -> None:
    with cloud.edit() as state:
        state["token"] = "right-token"
    given = {"kind": "command", "settings": cloud.settings, "credentials": {"FAKE_TOKEN": "right-token"}}
    assert "right-token" not in direct("clouds add lab --here --from -", 2, typed=json.dumps(given)[:-1]).text
    assert "on this machine" in direct("clouds add lab --here --from -", typed=json.dumps(given)).out
    assert "right-token" not in direct("clouds list --here --json").out
    direct("clouds check lab --here")
    direct("clouds rm lab --here")
    assert direct("clouds list --here --json").json == [] and site.keys("/megam/cloud/") == {}


def walk(page: Browser, site: Site, cloud: FakeCloud) -> Iterator[str]:
    """Adds, changes and removes a cloud and a pool on the page, and yields the name of each view and dialog."""
    page.press("Later", "Cluster", "Machines", "Clouds", "Add a cloud…")
    page.fill("Name", "lab")
    page.choose("Kind", "command")
    page.fill("program", cloud.settings["program"])
    page.fill("The program's own settings", f"file={cloud.file}")
    yield "add-cloud"
    page.confirm("Check and add")
    page.see("command · fake")
    yield "clouds"
    page.press("Check lab")
    page.see("a, b", "dialog")
    page.confirm("Close")

    page.press("Pools", "Add a pool…")
    for label, text in {"Name": "workers", "Size": "tiny", "Minimum": "0", "Maximum": "3", "Zones": "a, b"}.items():
        page.fill(label, text)
    page.press("Add", "Image, disk, labels, voters and times")
    page.see("the cloud has no size tiny", "dialog")
    yield "add-pool"
    page.fill("Size", "small")
    page.fill("Labels", "disk=ssd")
    page.confirm("Add")

    failure = {"machine": "workers-b", "kind": "never-joined", "time": TIME, "console": ["<b class=planted>no route to host"]}
    put_machine(site, "workers-a", address="10.0.0.7", zone="a", purpose={"kind": "demand", "subject": "shop.db.0"})
    put_machine(site, "workers-b", state="deleting", failure=failure)
    put(site, "/megam/cloud/statuses/workers", {"failures": [failure], "brakedAt": 1})
    put(site, "/megam/volumes/workers-a/shop.db.0:data", {"since": TIME, "token": 1})
    page.go("#/pools/workers")
    page.see("keep failing")
    yield "pool"
    page.go("#/machines")
    page.see("no route to host")
    assert not page.count(".planted")
    yield "machines"
    page.press("workers-a", "Delete… workers-a")
    page.see("will be lost: shop.db.0:data", "dialog")
    yield "delete-machine"
    page.confirm("Delete the data of these volumes too", "Delete")
    page.see("has ordered to delete it")
    yield "machine"

    page.go("#/pools")
    page.press("Change… workers")
    page.fill("Size", "large")
    page.press("Save")
    page.see("Replace 1 machine?")
    page.confirm("Replace")
    page.see("large · 8 cores")
    yield "pools"
    pool = site.keys("/megam/cloud/pools/")["/megam/cloud/pools/workers"].value
    assert (pool["zones"], pool["template"]["labels"], pool["maximum"]) == (["a", "b"], {"disk": "ssd"}, 3)
    page.press("workers", "Remove…")
    page.see("workers-a stays", "dialog")
    page.confirm("Remove")
    page.see("No pools")


@pytest.mark.long("clouds")
def test_the_page_does_the_same_and_is_accessible(platform: Platform, site: Site, cloud: FakeCloud) -> None:
    with Browser(site.processes) as page:
        page.log_in(platform.login_link())
        for view in walk(page, site, cloud):
            assert not page.barriers(), view
            page.prefer("dark")
            assert not page.barriers(only="color-contrast"), view
            page.prefer("light")
            page.resize(*NARROW)
            assert not page.run(IS_TOO_WIDE), view
            page.resize(*WIDE)
        assert page.errors() == []


@pytest.fixture
def ann(platform: Platform, workers: None, site: Site, processes: Processes) -> Iterator[Laptop]:
    """An operator who is no admin, while the engine runs."""
    (processes.directory / f"gulpd_{VERSION}_amd64.deb").write_text("never installed")
    site.engines[0].flags = ("--packages", str(processes.directory))
    site.engines[0].start()
    platform.admin.post("/v2/people", json={"email": "ann@example.org", "organisation": "default", "role": "operator"})
    yield Laptop(processes.directory, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.client("ann@example.org").token)
    site.megam("destroy", site.name("app"), "--wait", expect=None)
    while site.agents:
        site.agents.pop().stop()
    site.engines[0].stop()


def app(site: Site, cores: float) -> str:
    web = component("web", "/bin/sleep", "600", requirements={"cores": cores}, ready_after="10ms")
    return str(site.write({"name": site.name("app"), "components": [web]}))


@pytest.mark.open_cluster("it starts an agent without its machine's join URL")
def test_a_launch_waits_for_its_machine(ann: Laptop, cloud: FakeCloud, site: Site) -> None:
    assert "admin" in ann("machines", 1).err
    assert "a machine of pool workers would not fit" in ann(f"plan {app(site, 500)}").err
    plan = ann(f"plan {app(site, 0.1)} --json").json
    assert plan["machines"] == [{"pool": "workers", "size": "small"}] and plan["instances"][0]["action"] == "add"

    argv = [*ann.argv, "launch", app(site, 0.1), "--wait"]
    with subprocess.Popen(argv, env=ann.environment, stdout=subprocess.PIPE, text=True) as launch:
        lines = [next(launch.stdout)]
        while "waits for 1 new machine of pool workers" not in lines[-1]:
            lines.append(next(launch.stdout))
        wait_until(lambda: cloud.machines(), "a machine")
        assert [finding["cause"]["kind"] for finding in ann(f"why {site.name('app')} --json").json["findings"]] == ["waits-for-machine"]
        site.agents.append(Agent(site, cloud.machines()[0]["name"]).start())
        lines += launch.stdout
    assert launch.returncode == 0 and "no node can take" not in "".join(lines), lines


@pytest.mark.open_cluster("it starts an agent without its machine's join URL")
def test_a_launch_hears_why_no_machine_comes(ann: Laptop, cloud: FakeCloud, site: Site) -> None:
    with cloud.edit() as state:
        state["quota"] = 0
    refused = ann(f"launch {app(site, 0.1)} --wait", 3).err
    assert "the account's quota is used up" in refused and "says the fake cloud" not in refused
