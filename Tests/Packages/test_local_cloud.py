"""The provisioner `local`, through its protocol."""

import json
import shutil
import socket
import subprocess
from pathlib import Path

import pytest
from conftest import Packages, released_tree
from container_harness import busybox_layer
from hosts import Namespace
from local_cloud import PROGRAM, LocalCloud, LocalMachine
from waiting import wait_until

TOKEN = "the secret of this test"
# At four ports, the machine answers with its name and the caller's address.
GREETER = """#!/usr/bin/python3
import select, socket
listeners = [socket.create_server(("", port)) for port in (80, 81, 82, 443)]
print(f"BOOTED-{socket.gethostname()}", flush=True)
while True:
    connection, (caller, _) = select.select(listeners, [], [])[0][0].accept()
    connection.sendall(f"{socket.gethostname()} {caller}".encode())
    connection.close()
"""


def wanted(name: str, **fields: object) -> dict:
    return {"name": name, "pool": "web", "size": "small", "image": "debian-12", "userData": "#!/bin/sh\necho BOOTED-$(hostname)\n"} | fields


def boot(cloud: LocalCloud, name: str, **fields: object) -> LocalMachine:
    answer = cloud.call("create", token=TOKEN, machine=wanted(name, **fields))
    assert "error" not in answer, answer
    machine = cloud.machines()[name]
    cloud.wait_for_console(machine, f"BOOTED-{name}")
    return machine


def call_from(machine: LocalMachine, request: str) -> dict:
    """Calls as an unprivileged, sandboxed unit, which the engine is."""
    shutil.copytree(PROGRAM.parent, machine.path("/opt/local"), dirs_exist_ok=True)
    machine.write("/opt/request", request)
    machine.path("/opt/answer").unlink(missing_ok=True)
    machine.write(
        "/etc/systemd/system/call.service",
        "[Service]\nType=oneshot\nDynamicUser=true\nPrivateDevices=true\nExecStart=/opt/local/megam-local\n"
        "StandardInput=file:/opt/request\nStandardOutput=file:/opt/answer\n",
    )
    machine.run("systemctl", "start", "call")
    return json.loads(machine.read("/opt/answer"))


def test_a_machine_boots_creates_a_sibling_and_leaves_nothing(local_cloud: LocalCloud, tmp_path: Path) -> None:
    cloud, key = local_cloud, tmp_path / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    user = {"name": "root", "ssh_authorized_keys": [key.with_suffix(".pub").read_text()]}
    user_data = "#cloud-config\n" + json.dumps({"disable_root": False, "users": [user], "runcmd": ["echo BOOTED-$(hostname)"]})
    first = boot(cloud, "first", userData=user_data, zone="b")
    ssh = ["ssh", "-F", "none", "-i", key, "-oBatchMode=yes", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null"]
    assert subprocess.check_output([*ssh, f"root@{first.address}", "hostname"], text=True) == "first\n"
    assert not first.succeeds("runuser", "-u", "nobody", "cat", "/var/lib/cloud/seed/nocloud/user-data")
    again = cloud.call("create", machine=wanted("first"))["machine"]
    assert (again["id"], again["state"], again["zone"], again["pool"]) == (first.id, "running", "b", "web")

    # Only the token counts inside, and the settings are the host's.
    for token in ("", "another"):
        assert call_from(first, cloud.request("create", token=token, machine=wanted("no")))["error"]["kind"] == "credentials"
    request = cloud.request("create", owner="theirs", token=TOKEN, machine=wanted("second"), settings={"directory": str(tmp_path / "no")})
    assert call_from(first, request)["machine"]["name"] == "second"
    second = cloud.machines()["second"]
    assert sorted(cloud.machines()) == ["first", "second"] and not (tmp_path / "no").exists()
    second.run("python3", "-c", f"import socket; socket.create_connection(('{first.address}', 22))")

    assert [machine["name"] for machine in cloud.call("list")["machines"]] == ["first"]
    assert cloud.call("get", id=second.id) == {"machine": None}
    assert cloud.call("delete", id=second.id) == {} and "second" in cloud.machines()
    first.kill()
    wait_until(lambda: cloud.call("get", id=first.id)["machine"]["state"] == "stopped", "the killed machine to be listed as stopped")
    assert cloud.call("clean-up")["error"]["kind"] == "busy"
    assert cloud.call("delete", id=first.id) == cloud.call("delete", id=first.id) == cloud.call("clean-up") == {}
    assert cloud.call("get", owner="theirs", id=second.id)["machine"]["state"] == "running" and cloud.leftovers()
    assert cloud.call("delete", owner="theirs", id=second.id) == cloud.call("clean-up", owner="theirs") == {}
    assert cloud.leftovers() == []


def greeting(address: str, port: int, source: str, seconds: float = 60) -> str | None:
    """None if the firewall drops the connection."""
    try:
        with socket.create_connection((address, port), seconds, (source, 0)) as connection:
            return connection.recv(100).decode()
    except TimeoutError:
        return None


def test_public_addresses_have_a_firewall_and_the_clusters_own_moves(local_cloud: LocalCloud) -> None:
    cloud, admin, visitor, stranger = local_cloud, "203.0.113.1", "203.0.113.2", "192.0.2.1"
    for source in (admin, visitor, stranger):
        subprocess.run(["ip", "address", "add", source, "dev", "lo"], check=True)
    cloud.settings |= {"allow-from": admin, "routes-from": "203.0.113.0/24,198.18.0.0/15"}
    assert cloud.call("address") == {"address": None}
    address = cloud.call("reserve-address")["address"]["ip"]
    assert cloud.call("clean-up", owner="theirs") == {} and cloud.call("reserve-address") == {"address": {"ip": address}}
    first = boot(cloud, "first", userData=GREETER, publicPorts=[82], doorPorts=[80])
    own = cloud.public_address(first)
    assert own not in (address, first.address) and own not in first.run("ip", "address").stdout
    assert greeting(own, 82, admin) == f"first {admin}" and greeting(own, 80, visitor) == f"first {visitor}"
    assert [greeting(own, port, source, 0.3) for port, source in [(82, visitor), (80, stranger), (81, admin)]] == [None] * 3

    assert cloud.call("door-ports", ports=[80, 81]) == cloud.call("move-address", id=first.id) == {}
    second = boot(cloud, "second", userData=GREETER, doorPorts=[80])
    assert greeting(address, 81, visitor) == f"first {visitor}"
    assert cloud.call("door-ports", ports=[80]) == {} and greeting(address, 81, visitor, 0.3) is None
    for machine in (first, second):
        said = machine.run("python3", "-c", f"import socket; print(socket.create_connection(('{address}', 80), 60).recv(100).decode())")
        assert said.stdout == f"first {cloud.public_address(machine)}\n"

    # A connection that has begun towards the dead holder reaches the next one.
    first.run("nft", "add table ip dead; add chain ip dead input { type filter hook input priority 0; policy drop; }")
    with socket.socket() as early:
        early.setblocking(False)
        early.connect_ex((address, 80))
        assert cloud.call("move-address", id=second.id) == {}
        early.settimeout(60)
        assert early.recv(100).startswith(b"second ")
    assert cloud.call("address")["address"] == {"ip": address, "machineID": second.id}
    assert cloud.call("delete", id=second.id) == {} and cloud.call("address")["address"] == {"ip": address}

    # An admin outside routes-from reaches the page's port, and no other port of the doors.
    cloud.settings |= {"allow-from": stranger}
    third = boot(cloud, "third", userData=GREETER, doorPorts=[80, 443])
    assert greeting(cloud.public_address(third), 443, stranger) == f"third {stranger}"
    assert greeting(cloud.public_address(third), 80, stranger, 0.3) is None
    cloud.end()
    assert cloud.leftovers() == []


def test_wrong_requests_are_named_and_make_nothing(local_cloud: LocalCloud) -> None:
    def refusal(call: str, **fields: object) -> tuple[str, str | None]:
        error = local_cloud.call(call, **fields)["error"]
        return error["kind"], error["subject"]

    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    assert local_cloud.call("size", size="3x512M") == {"millicores": 3000, "memoryBytes": 512 << 20, "architecture": architecture}
    assert refusal("door-ports", ports=["80 }"]) == refusal("create", machine=wanted("m", publicPorts=[0])) == ("refused", None)
    assert refusal("move-address", id="none") == ("refused", "none")
    assert refusal("create", machine=wanted("m", size="huge")) == ("unknown-size", "huge")
    assert refusal("create", machine=wanted("m", image="/etc")) == ("unknown-image", "/etc")
    assert refusal("create", machine=wanted("m", zone="z")) == ("unknown-zone", "z")
    assert refusal("create", machine=wanted("../m")) == ("refused", None)
    for name, value in [("subnet", "10.0.0.1/24"), ("internet", "yes"), ("directory", "here"), ("allow-from", "::/0"), ("files", "/no/such")]:
        assert refusal("check", settings=local_cloud.settings | {name: value}) == ("setting", name)
    assert "Not a directory" in local_cloud.call("image", settings={"image-directory": f"{PROGRAM}/below"})["error"]["detail"]
    subprocess.run(["ip", "route", "add", "10.213.0.128/25", "dev", "lo"], check=True)
    assert refusal("create", machine=wanted("m")) == ("setting", "subnet")
    assert local_cloud.leftovers() == []


def test_it_says_that_it_needs_root(local_cloud: LocalCloud) -> None:
    # The capability lets it read a checkout in root's home.
    as_nobody = ["setpriv", "--reuid=65534", "--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search", PROGRAM]
    answer = json.loads(subprocess.check_output(as_nobody, input=local_cloud.request("check"), text=True))
    assert "sudo" in answer["error"]["advice"]


def test_an_interrupted_creation_is_listed_and_can_be_repeated(local_cloud: LocalCloud) -> None:
    with subprocess.Popen([PROGRAM], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as creator:
        creator.stdin.write(local_cloud.request("create", machine=wanted("m")))
        creator.stdin.close()
        while not local_cloud.machines() and creator.poll() is None:
            pass
        creator.kill()
    assert len(local_cloud.call("list")["machines"]) == 1
    made = local_cloud.call("create", machine=wanted("m"))["machine"]
    assert made["state"] == "running" and local_cloud.call("list")["machines"] == [made]
    local_cloud.end()
    assert local_cloud.leftovers() == []


@pytest.mark.long("machines")
def test_a_node_reports_the_size_of_its_machine(packages: Packages, local_cloud: LocalCloud) -> None:
    machine = boot(local_cloud, "m", size="7x300M")
    for name in ("gulpd", "megam"):
        shutil.copy(packages[name], machine.path(f"/root/{name}.deb"))
    machine.run("dpkg", "--install", "/root/gulpd.deb", "/root/megam.deb")
    machine.run("gulp-join", "--found")
    size = f'"memoryBytes":{300 << 20},"millicores":7000'
    wait_until(lambda: size in "".join(machine.run("megam", "nodes", "--json", check=False).stdout.split()), "a node of that size")
    request = local_cloud.request("list", token=TOKEN)
    assert '"name": "m"' in machine.run("sh", "-c", 'echo "$0" | /usr/share/megam/local/megam-local', request).stdout


@pytest.mark.long("machines")
def test_a_machine_survives_its_reboot(local_cloud: LocalCloud) -> None:
    machine = boot(local_cloud, "m", userData="#cloud-config\nbootcmd: ['echo >>/boots; echo BOOTED-m-$(wc -l </boots)-$( (nft list tables; ip link) | grep -c former)']\n")
    machine.run("sh", "-ec", "nft add table inet former; ip link add former type bridge")
    machine.run("systemctl", "--no-block", "start", "reboot.target", check=False)
    local_cloud.wait_for_console(machine, "BOOTED-m-2-0")
    assert local_cloud.call("get", id=machine.id)["machine"]["state"] == "running"


@pytest.mark.long("machines")
def test_a_stop_and_start_changes_only_a_machines_own_public_address(local_cloud: LocalCloud) -> None:
    cloud = local_cloud
    machine = boot(cloud, "m", publicPorts=[22], userData="#cloud-config\nbootcmd: ['echo >>/boots; echo BOOTED-m-$(wc -l </boots)']\n")
    before = cloud.public_address(machine)
    cloud.switch("stop", machine)
    assert cloud.call("get", id=machine.id)["machine"]["state"] == "stopped" and cloud.public_address(machine) is None
    cloud.switch("start", machine)
    cloud.wait_for_console(machine, "BOOTED-m-2")
    assert cloud.public_address(machine) not in (None, before)
    address = cloud.call("reserve-address")["address"]["ip"]
    cloud.call("move-address", id=machine.id)
    cloud.switch("stop", machine)
    cloud.switch("start", machine)
    wait_until(lambda: cloud.machines()["m"].is_active("ssh"), "sshd to start")
    assert greeting(address, 22, "0.0.0.0").startswith("SSH-")


@pytest.mark.long("machines")
def test_podman_builds_publishes_a_port_and_enforces_a_limit(local_cloud: LocalCloud) -> None:
    machine = boot(local_cloud, "m")
    machine.write("/root/site/Dockerfile", "FROM scratch\nADD busybox.tar /\nRUN echo built >/tmp/index.html\n")
    machine.path("/root/site/busybox.tar").write_bytes(busybox_layer())
    # A command that enters from the host is outside the machine's control groups.
    podman = ["systemd-run", "--quiet", "--wait", "--pipe", "--property=KillMode=process", "podman"]
    machine.run(*podman, "build", "--network=podman", "--tag=site", "/root/site")
    machine.run(*podman, "run", "--detach", "--publish=8000:80", "--cpus=0.5", "site", "httpd", "-f", "-h", "/tmp")
    curl = ["curl", "--silent", "--noproxy", "*", f"http://{machine.address}:8000/"]
    wait_until(lambda: subprocess.run(curl, capture_output=True).stdout == b"built\n", "the container to answer")
    hungry = ["site", "dd", "if=/dev/zero", "of=/dev/null", "bs=100M", "count=1"]
    assert [machine.run(*podman, "run", f"--memory={limit}", *hungry, check=False).returncode for limit in ("200m", "30m")] == [0, 137]
    assert machine.run(*podman, "info", "--format={{.Store.GraphDriverName}}").stdout == "overlay\n"
    local_cloud.end()
    assert local_cloud.leftovers() == []


@pytest.mark.long("machines")
def test_a_cloud_of_release_0_3_goes_on(local_cloud: LocalCloud, local_image: list[Path], tmp_path: Path) -> None:
    cloud = local_cloud
    released = released_tree("0.3", tmp_path / "released") / "cluster/megam-local"
    # Building its own image would take minutes.
    with open(released / "image.py", "a") as file:
        file.write(f"prepare = lambda _: {list(map(str, local_image))}\n")
    subprocess.run([released / "megam-local"], input=cloud.request("create", token=TOKEN, machine=wanted("old")), text=True, check=True)
    old = cloud.machines()["old"]
    cloud.wait_for_console(old, "BOOTED-old")
    assert "publicAddress" not in cloud.call("list", token=TOKEN)["machines"][0]
    new = call_from(old, cloud.request("create", token=TOKEN, machine=wanted("new", publicPorts=[80], userData=GREETER)))["machine"]
    cloud.wait_for_console(cloud.machines()["new"], "BOOTED-new")
    for address in (new["address"], new["publicAddress"]):
        old.run("python3", "-c", f"import socket; socket.create_connection(('{address}', 80), 60).recv(100)")
    cloud.end()
    assert cloud.leftovers() == []


@pytest.mark.long("machines")
@pytest.mark.parametrize("internet", [True, False])
def test_only_nat_reaches_another_network(local_cloud: LocalCloud, internet: bool) -> None:
    """The other network is one more namespace of this test."""
    forwarding = Path("/proc/sys/net/ipv4/ip_forward")
    forwarding.write_text("0")
    outside = Namespace()
    try:
        for command in (f"link add out type veth peer name in netns {outside.holder.pid}", "address add 10.99.0.1/24 dev out", "link set out up"):
            subprocess.run(["ip", *command.split()], check=True)
        outside.ip("address add 10.99.0.2/24 dev in")
        outside.ip("link set in up")
        local_cloud.settings["internet"] = str(internet).lower()
        machine = boot(local_cloud, "m")
        # Nothing listens there, and the outside has no route to the machines. So a refusal proves the translation.
        attempt = machine.run("python3", "-c", "import socket; socket.create_connection(('10.99.0.2', 9), 5)", check=False)
        assert ("ConnectionRefusedError" in attempt.stderr) == internet, attempt.stderr
        local_cloud.end()
        assert forwarding.read_text() == "0\n" and subprocess.check_output(["nft", "list", "tables"]) == b""
    finally:
        outside.end()
