"""The provisioner `local`, through its protocol."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
from conftest import Packages
from hosts import Namespace, wait_until
from local_cloud import PROGRAM, LocalCloud, LocalMachine

TOKEN = "the secret of this test"


def wanted(name: str, **fields: str) -> dict:
    return {"name": name, "pool": "web", "size": "small", "image": "debian-12", "userData": "#!/bin/sh\necho BOOTED-$(hostname)\n"} | fields


def boot(cloud: LocalCloud, name: str, **fields: str) -> LocalMachine:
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
    wait_until(lambda: cloud.call("get", id=first.id)["machine"]["state"] == "stopped", "the killed machine is not listed as stopped")
    assert cloud.call("clean-up")["error"]["kind"] == "busy"
    assert cloud.call("delete", id=first.id) == cloud.call("delete", id=first.id) == cloud.call("clean-up") == {}
    assert cloud.call("get", owner="theirs", id=second.id)["machine"]["state"] == "running" and cloud.leftovers()
    assert cloud.call("delete", owner="theirs", id=second.id) == cloud.call("clean-up", owner="theirs") == {}
    assert cloud.leftovers() == []


def test_wrong_requests_are_named_and_make_nothing(local_cloud: LocalCloud) -> None:
    def refusal(call: str, **fields: object) -> tuple[str, str | None]:
        error = local_cloud.call(call, **fields)["error"]
        return error["kind"], error["subject"]

    assert local_cloud.call("size", size="3x512M") == {"millicores": 3000, "memoryBytes": 512 << 20}
    assert refusal("create", machine=wanted("m", size="huge")) == ("unknown-size", "huge")
    assert refusal("create", machine=wanted("m", image="/etc")) == ("unknown-image", "/etc")
    assert refusal("create", machine=wanted("m", zone="z")) == ("unknown-zone", "z")
    assert refusal("create", machine=wanted("../m")) == ("refused", None)
    for name, value in [("subnet", "10.0.0.1/24"), ("internet", "yes"), ("directory", "here")]:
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


@pytest.mark.long
def test_a_node_reports_the_size_of_its_machine(packages: Packages, local_cloud: LocalCloud) -> None:
    machine = boot(local_cloud, "m", size="7x300M")
    for name in ("gulpd", "megam"):
        shutil.copy(packages[name], machine.path(f"/root/{name}.deb"))
    machine.run("dpkg", "--install", "/root/gulpd.deb", "/root/megam.deb")
    machine.run("gulp-join", "--found")
    size = f'"memoryBytes":{300 << 20},"millicores":7000'
    wait_until(lambda: size in "".join(machine.run("megam", "nodes", "--json", check=False).stdout.split()), "no node has that size", 180)
    request = local_cloud.request("list", token=TOKEN)
    assert '"name": "m"' in machine.run("sh", "-c", 'echo "$0" | /usr/share/megam/local/megam-local', request).stdout


@pytest.mark.long
def test_a_machine_survives_its_reboot(local_cloud: LocalCloud) -> None:
    machine = boot(local_cloud, "m", userData="#cloud-config\nbootcmd: ['echo >>/boots; echo BOOTED-m-$(wc -l </boots)']\n")
    machine.run("systemctl", "--no-block", "start", "reboot.target", check=False)
    local_cloud.wait_for_console(machine, "BOOTED-m-2")
    assert local_cloud.call("get", id=machine.id)["machine"]["state"] == "running"


@pytest.mark.long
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
