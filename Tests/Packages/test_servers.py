"""Clusters on a person's own servers: the checks, the journey, growing and shrinking, a restore, and giving the servers back."""

import json
import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from conftest import ROOT
from container_harness import LOGIN
from database_scene import slim_debian  # noqa: F401
from debian_mirror import prepare_mirror
from guide import Guide
from internet import Internet
from laptop import PATIENCE, Laptop
from live_folder import paths_in
from local_cloud import LocalCloud, LocalMachine
from notes_assembly import BUCKET_KEYS, inside, launch_notes
from onlooker import capturing, open_ports
from servers import Rack
from visitors import Visitor
from waiting import Complaint, wait_until

pytestmark = pytest.mark.long("servers")

SITE = "guestbook.example.test"
WAIT = ["--wait", "--wait-timeout", f"{PATIENCE}s"]
BARE = ["debian-12-bare", "debian-13-bare"]


@pytest.fixture(scope="session")
def mirrors() -> dict[str, Path]:
    return {image: prepare_mirror(image) for image in BARE}


@pytest.fixture
def internet(mirrors: dict[str, Path], slim_debian: tuple[Path, Path], local_cloud: LocalCloud, tmp_path: Path) -> Iterator[Internet]:  # noqa: F811
    with Internet(tmp_path / "internet").running(mirrors | {"database": slim_debian[1]}) as internet:
        internet.serve_debian(slim_debian[0], "database")
        yield internet


def create(laptop: Laptop, servers: str) -> list[str]:
    return ["clusters", "create", "shop", "--ssh", servers, "--packages", str(laptop.packages)]


def installed(machine: LocalMachine) -> set[str]:
    return set(machine.run("dpkg-query", "--show", "--showformat=${Package}\n").stdout.split())


def roles(laptop: Laptop) -> dict[str, str]:
    return {node["record"]["name"]: node.get("storeRole", "none") for node in laptop.json("nodes")["nodes"] if node["up"]}


def wipe(machine: LocalMachine) -> None:
    """Leaves a server as a new installation of its system would: at its address, and without gulp's packages and data."""
    script = "".join((ROOT / "Sources/Clouds/ClusterBuilding/Scripts" / name).read_text() for name in ("undo.sh", "remove.sh"))
    variables = {
        "mark": machine.read("/var/lib/megam-server/cluster").strip(),
        "mark_file": "/var/lib/megam-server/cluster",
        "tools_file": "/var/lib/megam-server/tools",
        "packages_folder": "/var/lib/megam/packages",
        "data_folders": "/var/lib/gulpd /var/lib/megamd /var/lib/megam-gateway /var/lib/megam-analytics /var/backups/gulpd",
        "deletes_data": "true",
        "kept": "/unused",
    }
    machine.run("env", *(f"{name}={value}" for name, value in variables.items()), "sh", "-ec", script)


def containers_pass(laptop: Laptop, nodes: set[str]) -> bool | Complaint:
    """A busy node gives the outcome of its test only to the next check."""
    findings = json.loads(laptop.megam("doctor", "-o", "json", code=None).stdout)["findings"]
    tests = [each for each in findings if each["topic"] == "container"]
    assert all(each["result"] != "failed" for each in tests), tests
    return {each["node"] for each in tests if each["result"] == "ok"} == nodes or Complaint(tests or findings)


def move_the_database(laptop: Laptop, application: Path) -> None:
    """Follows the guide from the file's own service `db` to the catalogue's PostgreSQL."""
    guide = Guide(laptop, "postgres", application, {"shop": "guestbook", "web=0": "web=0 worker=0", "web=1": "web=1 worker=1"})
    for command in ("launch postgres --name db --wait", "web=0", "pg_dump -U", "import guestbook <~/guestbook.dump"):
        guide.type(command)
    compose = yaml.safe_load((application / "compose.yaml").read_text())
    del compose["services"]["db"], compose["x-app"]
    for service in compose["services"].values():
        del service["depends_on"], service["environment"]
        service.setdefault("x-megam", {}).update(binds=["postgres.db"], env={"DB_HOST": "$${postgres.db.PGHOST}"})
    (application / "compose.yaml").write_text(yaml.safe_dump(compose))
    guide.type("megam deploy")
    guide.type("web=1")
    assert laptop.megam("exec", "-n", "guestbook.web", "--", "sh", "-c", "echo $DB_HOST").stdout == "postgres.db\n"
    assert "guestbook.db" in laptop.megam("volumes").stdout


def test_all_that_is_wrong_is_named_before_anything_is_installed(laptop: Laptop) -> None:
    rack = Rack(laptop)
    rack.order("guest", "debian-12", user="ada")
    one, two = rack.rent("one", "two")
    guest = rack.receive("guest")
    assert "ada@guest: SSH has failed" in (said := laptop.megam(*create(laptop, "root@one,ada@guest"), code=1).stderr) and "host key" in said
    assert "guest" not in rack.known.read_text()

    rack.accept_host_key(guest)
    guest.run("sh", "-c", "rm /etc/sudoers.d/*cloud-init*")
    one.run("systemd-run", "--unit=web", "python3", "-m", "http.server", "--bind", "127.0.0.1", "80")
    wait_until(lambda: one.run("ss", "-Hltn", "sport = :80").stdout, "a listener")
    two.write("/var/lib/gulpd/cluster.json", "{}")
    said = laptop.megam(*create(laptop, "root@one,root@two,ada@guest,root@two:22"), code=1).stderr
    for complaint in ("root@one: python3 uses its port 80", "root@two: it has /var/lib/gulpd", "ada@guest: its user cannot become root", "same machine"):
        assert complaint in said

    one.run("systemctl", "stop", "web")
    two.run("rm", "-r", "/var/lib/gulpd")
    two.run("nft", "table inet own { chain in { type filter hook input priority 0; tcp dport { 2380, 61000-65535 } reject; udp dport 2390 drop; }; }")
    said = laptop.megam(*create(laptop, "root@one,root@two"), code=1).stderr
    assert f"root@two: root@one cannot reach it at {two.address}, TCP 2380, UDP 2390;" in said and "root@one: " not in said
    assert "61000" not in said
    for machine in (one, two):
        assert not machine.path("/var/lib/megam-server").exists() and not machine.is_active("megam-probe")
    assert laptop.json("clusters", "list") == []


def test_the_journey_on_three_bare_servers(internet: Internet, laptop: Laptop, tmp_path: Path) -> None:
    rack = Rack(laptop)
    laptop.cloud.settings["files"] = str(internet.machine_files)
    for name, image, user in [("anna", BARE[1], "root"), ("berta", BARE[0], "admin"), ("clara", BARE[0], "root")]:
        internet.lead_to_mirror(image)
        rack.order(name, image, user)
    machines = anna, berta, clara = [rack.receive("anna"), rack.receive("berta"), rack.receive("clara", jump="admin@berta")]
    for machine in machines:
        rack.accept_host_key(machine)
    anna.run("ip", "link", "set", "eth0", "mtu", "1400")
    before = {machine.name: installed(machine) for machine in machines}
    owners_ports = open_ports(anna)

    acme = ["--agree", "--acme", internet.acme.url, "--acme-trust", str(internet.acme.own.ca)]
    command = [*create(laptop, "root@anna,admin@berta,root@clara"), "--domain", "example.test", *acme]
    began = time.monotonic()
    interrupted = laptop.start(*command, until="letting them join")
    wait_until(berta.path("/var/lib/megam-server/cluster").exists, "the second server to get a mark", seconds=PATIENCE)
    interrupted.kill()
    interrupted.wait()
    assert "go on by megam clusters create shop --ssh root@anna,admin@berta,root@clara" in laptop.megam("clusters", "list").stdout
    made = laptop.json(*command)
    print(f"three servers are a cluster after {time.monotonic() - began:.0f} s")
    addresses = [laptop.cloud.public_address(machine) for machine in (anna, berta)]
    assert made["addresses"] == addresses and made["isLoggedIn"] and len(made["recoveryKey"]) == 64
    assert made["checkup"]["servers"] == "ok", made["checkup"]
    wait_until(lambda: containers_pass(laptop, {"anna", "berta", "clara"}), "doctor to see each node's container", seconds=PATIENCE)
    assert roles(laptop) == dict.fromkeys(["anna", "berta", "clara"], "voter")
    assert laptop.megam("clusters", "ssh", "shop", "--machine", "berta", "--", "id", "-un").stdout == "root\n"

    application = shutil.copytree(ROOT / "cluster/samples/guestbook", tmp_path / "guestbook")
    (application / ".env").write_text("DB_PASSWORD=open-sesame\nBACKUP_TO=node:clara\n")
    laptop.megam("secrets", "set", "guestbook", "backup-password", stdin="for the backups\n")
    laptop.megam("registries", "add", "docker.io", "--user", LOGIN.partition(":")[0], stdin=LOGIN.partition(":")[2] + "\n")
    laptop.megam("launch", str(application / "compose.yaml"), *WAIT)
    laptop.megam("run", "guestbook.web", "--", "python3", "guestbook.py", "migrate")
    internet.acme.lead_names_to(addresses[1])
    laptop.megam("routes", "add", "guestbook.web", SITE)
    visitors = [Visitor(address, internet.acme.root) for address in addresses]
    for visitor in visitors:
        visitor.expect(SITE, "200 Guestbook\n", PATIENCE)
    with capturing(machines, tmp_path / "capture") as capture:
        assert visitors[0].ask(SITE, body="Ada was here") == "200 Thank you.\n"
        for visitor in visitors:
            visitor.expect(SITE, "200 Guestbook\nAda was here\n", PATIENCE)
    assert b"Ada was here" not in capture.read_bytes() and subprocess.check_output(["tcpdump", "-nr", capture, "udp port 2390"])
    network = laptop.json("network")
    assert (network["privateNetwork"], network["walls"], network["tunnelProblems"], network["crossings"]) == ("on", "on", [], [])
    for machine in machines:
        # Only one voter's analytics listens, and the agent's port for queues is any of its range.
        ours = sorted(open_ports(machine) - owners_ports - {9010})
        assert ours[:6] == [80, 443, 2379, 2380, 2390, 9000] and all(28_100 <= port < 30_000 for port in ours[6:]) and len(ours) <= 7
        assert set(re.findall(r":(\d+) ", machine.run("ss", "-Hlun", "not src 127.0.0.0/8").stdout)) - {"2392"} == {"2390"}

    source = application / "guestbook.py"
    source.write_text(source.read_text().replace("8000", "8001"))
    assert "does not listen" in laptop.megam("update", str(application / "compose.yaml"), *WAIT, code=3).stderr
    wait_until(lambda: "rolled-back" in laptop.megam("incidents", "--json").stdout, "the failed release to open an incident", seconds=PATIENCE)
    assert set(re.findall(r" mtu (\d+) ", anna.run("ip", "link", "show", "type", "bridge").stdout)) == {"1400"}
    laptop.megam("backups", "run", "guestbook.db.0", *WAIT)
    laptop.megam("backups", "restore", "guestbook.db.0", *WAIT)
    visitors[1].expect(SITE, "200 Guestbook\nAda was here\n", PATIENCE)

    source.write_text(source.read_text().replace("8001", "8000"))
    move_the_database(laptop, application)
    visitors[1].expect(SITE, "200 Guestbook\nAda was here\n", PATIENCE)
    with capturing(machines, tmp_path / "replication") as capture:
        assert visitors[0].ask(SITE, body="Ada is back") == "200 Thank you.\n"
        visitors[1].expect(SITE, "200 Guestbook\nAda was here\nAda is back\n", PATIENCE)
    assert b"Ada is back" not in capture.read_bytes()

    laptop.megam("clusters", "destroy", "shop", code=1)
    laptop.megam("clusters", "destroy", "shop", "--yes")
    for machine in machines:
        assert not {"gulpd", "megam", "megam-gateway", "megam-analytics", "podman", "haproxy", "restic", "wireguard-go", "git"} & installed(machine)
        assert before[machine.name] <= installed(machine)
        assert not machine.processes("gulp-guard") + machine.processes("haproxy")
        # podman keeps one for a while after each health command.
        wait_until(lambda machine=machine: not machine.processes("conmon"), "all containers to end", seconds=PATIENCE)
        assert not re.search("gulp|2390:|netavark", machine.run("sh", "-c", "nft list tables; ip link; ip rule").stdout)
        assert paths_in(machine.path("/var/lib/megam-kept"), "shop-*/var/lib/gulpd/member")
    assert any(paths_in(machine.path("/var/lib/megam-kept"), "**/PG_VERSION") for machine in machines)
    assert [path.name for path in paths_in(laptop.folder / ".config/megam") if path.is_file()] == ["here.json"]


def test_a_cluster_grows_loses_its_first_server_and_comes_back_from_its_bucket(laptop: Laptop, bucket: str) -> None:
    rack = Rack(laptop)
    one, two, three, hand = rack.rent("one", "two", "three", "hand")
    key = laptop.json(*create(laptop, "root@one"))["recoveryKey"]
    assert one.run("journalctl", "--identifier=sshd", "--output=cat").stdout.count("Accepted publickey") == 1
    assert re.search(r"(?m)^one .* ready ", laptop.megam("machines").stdout)
    assert "added as a voter" in laptop.megam("nodes", "add", "root@one", code=1).stderr
    two.write("/root/.bashrc", "printf Welcome; read -r answer; export PATH=/nowhere MEGAM_ENDPOINTS=127.0.0.1:9; trap 'echo Bye' EXIT\n")
    two.run("nft", "table inet own { chain in { type filter hook input priority 0; tcp dport 443 reject; }; }")
    said = laptop.megam("nodes", "add", "root@one,root@two", "--voter").stderr
    assert "two: sending gulpd_" in said and "two: it does not vote" in said
    assert re.search(r"two: this computer cannot connect to \S+ at TCP port 443; .*nftables", said)
    two.run("nft", "delete table inet own")
    assert "does not vote" not in laptop.megam("nodes", "add", "root@three", "--voter").stderr
    wipe(two)
    wait_until(lambda: "two" not in roles(laptop), "two to be down", seconds=PATIENCE)
    assert "megam nodes add root@two --replace two" in laptop.megam("nodes", "add", "root@two", code=1).stderr
    assert "three is up" in laptop.megam("nodes", "add", "root@hand", "--replace", "three", code=1).stderr
    laptop.megam("nodes", "add", "root@two,root@hand", "--replace", "two", code=2)
    replace = ["nodes", "add", "root@two", "--replace", "two"]
    two.run("nft", "table inet own { chain in { type filter hook input priority 0; udp dport 2390 drop; }; }")
    assert "UDP 2390" in laptop.megam(*replace, code=1).stderr
    assert laptop.json("nodes")["security"]["admitted"]["two"] == "voter"
    two.run("nft", "delete table inet own")
    assert "takes the place of the voter two" in laptop.megam(*replace).stderr
    assert "forgetting" not in laptop.megam(*replace).stderr
    assert roles(laptop) == dict.fromkeys(["one", "two", "three"], "voter")
    laptop.megam("nodes", "add", "root@hand")
    assert laptop.json("nodes")["security"]["admitted"]["hand"] == "worker" and "megam" not in installed(hand)

    laptop.environment |= BUCKET_KEYS
    laptop.megam("offsite", "set", bucket)
    launch_notes(laptop, requirements="{labels: {door: 'true'}}")
    inside(laptop, 'echo row >"$MEGAM_VOLUME_DATA/rows"')
    laptop.megam("backups", "run", "notes.db.0", *WAIT)
    laptop.megam("nodes", "retire", "hand")
    wait_until(lambda: "gulp0" not in hand.run("ip", "link").stdout, "the retired server to lose its tunnel", seconds=PATIENCE)
    assert "was a node of this cluster" in laptop.megam("nodes", "add", "root@hand", code=1).stderr
    laptop.megam("offsite", "run")
    record = laptop.folder / ".config/megam/clusters/shop.json"
    stale = record.read_text()

    one.kill()
    wait_until(lambda: laptop.megam("list", code=None).returncode == 0, "megam to turn to another server", seconds=PATIENCE)
    wait_until(lambda: laptop.megam("clusters", "login", "shop", code=None).returncode == 0, "another server to let us in", seconds=PATIENCE)
    wait_until(lambda: laptop.megam("nodes", "forget", "one", code=None).returncode == 0, "one to be forgotten", seconds=PATIENCE)
    assert laptop.json("nodes")["store"]["voters"] == ["three", "two"] and laptop.json("clusters", "list")[0]["machines"] == 2
    assert sorted(laptop.json("status")["addresses"]) == sorted(laptop.cloud.public_address(machine) for machine in (two, three))

    said = laptop.megam("clusters", "destroy", "shop", "--yes", "--delete-data", code=1).stderr
    assert re.search(r"root@one: SSH has failed.*--forget", said, re.DOTALL)
    for machine in (two, three, hand):
        assert "podman" in installed(machine) and "gulpd" not in installed(machine)
        assert not any(machine.path(f"/var/lib/{name}").exists() for name in ("gulpd", "megam", "megam-gateway", "megam-kept", "megam-server"))
    laptop.megam("clusters", "destroy", "shop", "--yes", "--forget")

    laptop.environment["MEGAM_RECOVERY_KEY"] = key
    laptop.megam("clusters", "restore", *create(laptop, "root@two")[2:], "--from", bucket)
    assert inside(laptop, 'cat "$MEGAM_VOLUME_DATA/rows"; echo "$WORD"').split() == ["row", "open-sesame"]
    assert laptop.json("status")["addresses"] == [laptop.cloud.public_address(two)]

    # Another computer still has the old record, which names this server.
    record.write_text(stale)
    laptop.megam("clusters", "destroy", "shop", "--yes", "--delete-data", code=1)
    assert laptop.json("offsite", "run")["status"]["number"] > 1
