"""The EC2 driver against moto, over TLS, with signatures checked, and with the IAM policy that the manual gives. Nothing boots."""

import base64
import json
import os
import pty
import re
import socket
import subprocess
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest
import requests
from certificates import Authority
from cloud_drivers import DEADLINE, Driver, forget_real_clouds, installed, keep_a_pool
from harness import ROOT, Processes, Server, built, free_ports
from launch_harness import Programs
from live_folder import contents_in
from platform_harness import Gateway
from secure_mode import SecureStore
from test_clusters import Laptop
from waiting import no_complaint, wait_until

pytestmark = [pytest.mark.long("clouds"), pytest.mark.gulpd_only("the drivers do not depend on the kind of store")]

REGION = "eu-west-1"
IMAGES = [
    ("ami-00000001", "debian-12-amd64-20260101-1", "x86_64", "136693071363"),
    ("ami-00000002", "debian-13-amd64-20250101-1", "x86_64", "136693071363"),
    ("ami-00000003", "debian-12-arm64-20250101-1", "arm64", "136693071363"),
    ("ami-00000004", "debian-13-amd64-20260101-1", "x86_64", "666666666666"),
]
FORMER_RIGHTS = """DescribeImages DescribeInstances DescribeInstanceTypes DescribeSecurityGroups DescribeSubnets RunInstances CreateTags
TerminateInstances GetConsoleOutput CreateSecurityGroup AuthorizeSecurityGroupIngress DeleteSecurityGroup"""
NEEDS = {
    "template": {"size": "t3.small", "image": "ami-00000002", "labels": {}, "mayVote": True, "isPublic": True, "services": []},
    "machines": 3,
    "zones": [REGION + letter for letter in "abc"],
}
# boto3 is in moto's environment alone. It answers one call for each line.
BOTO = """
import boto3, json, sys
for line in sys.stdin:
    client, call, fields = json.loads(line)
    print(json.dumps(getattr(boto3.client(**client), call)(**fields), default=str), flush=True)
"""


class Moto:
    """The user `megam` has the manual's policy, `former` that of release 0.3, and `reader` may only describe. `call` acts as an admin."""

    def __init__(self, processes: Processes) -> None:
        python, folder, [port] = installed("moto") / "bin/python", processes.directory, free_ports(1)
        self.url, self.tls = f"https://127.0.0.1:{port}", Authority(folder / "authority").issue("moto")
        images = [
            {"ami_id": image, "name": name, "architecture": architecture, "owner_id": owner, "public": True,
             "root_device_name": "/dev/xvda", "creation_date": f"{name[16:20]}-01-01T00:00:00Z"}
            for image, name, architecture, owner in IMAGES
        ]
        (folder / "images.json").write_text(json.dumps(images))
        environment = {"PATH": "/usr/bin", "HOME": str(folder), "AWS_EC2_METADATA_DISABLED": "true"}
        argv = [python, "-m", "moto.server", "-H", "127.0.0.1", "-p", port, "-c", self.tls.cert, "-k", self.tls.key]
        processes.start(argv, "moto", env=environment | {"MOTO_AMIS_PATH": str(folder / "images.json")})
        self.boto = subprocess.Popen([python, "-c", BOTO], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment)
        processes.running.append(self.boto)

        def listens() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_until(listens, "moto listens", seconds=300)
        self.keys = {"admin": {"aws_access_key_id": "dummy", "aws_secret_access_key": "dummy"}}
        # moto evaluates only a policy's actions. EC2RoleTests evaluates its resources and conditions.
        blocks = re.findall(r"```json\n(.*?)```", (ROOT / "docs/operate/clouds.md").read_text(), re.DOTALL)
        self.users_policy, self.voters_policy = (allowing(re.findall(r'"(\w+:[A-Z]\w+)"(?!:)', block)) for block in blocks[:2])
        former = allowing([f"ec2:{action}" for action in FORMER_RIGHTS.split()])
        policies = {"megam": self.users_policy, "former": former, "reader": allowing("ec2:Describe*"), "admin": allowing("*")}
        for user, policy in policies.items():
            self.call("create_user", "iam", UserName=user)
            self.call("put_user_policy", "iam", UserName=user, PolicyName="policy", PolicyDocument=policy)
            key = self.call("create_access_key", "iam", UserName=user)["AccessKey"]
            self.keys[user] = {"aws_access_key_id": key["AccessKeyId"], "aws_secret_access_key": key["SecretAccessKey"]}
        # From here on moto checks every signature and permission.
        url = f"{self.url}/moto-api/reset-auth"
        requests.post(url, data="0", headers={"Content-Type": "text/plain"}, verify=self.tls.ca, timeout=120).raise_for_status()

    def call(self, name: str, service: str = "ec2", **fields: object) -> Any:
        client = {"service_name": service, "region_name": REGION, "endpoint_url": self.url, "verify": str(self.tls.ca)}
        print(json.dumps([client | self.keys["admin"], name, fields]), file=self.boto.stdin, flush=True)
        return json.loads(self.boto.stdout.readline())

    def instances(self) -> dict[str, dict]:
        found = [instance for reservation in self.call("describe_instances")["Reservations"] for instance in reservation["Instances"]]
        return {instance["InstanceId"]: instance for instance in found if instance["State"]["Name"] != "terminated"}

    def groups(self) -> dict[str, dict]:
        return {group["GroupId"]: group for group in self.call("describe_security_groups")["SecurityGroups"]}

    def admitted(self, machine: str) -> set[tuple]:
        """Returns a machine's open ports with their ranges, and `("-1", True)` for all traffic from its own groups."""
        groups = [group["GroupId"] for group in self.instances()[machine]["NetworkInterfaces"][0]["Groups"]]
        rules = [rule for group in groups for rule in self.groups()[group]["IpPermissions"]]
        ranges = {(rule["FromPort"], source["CidrIp"]) for rule in rules for source in rule["IpRanges"]}
        return ranges | {(rule["IpProtocol"], pair["GroupId"] in groups) for rule in rules for pair in rule["UserIdGroupPairs"]}

    def profiles(self) -> dict[str, str]:
        """Returns the name of the instance profile of each machine that has one."""
        arns = {machine: instance.get("IamInstanceProfile", {}).get("Arn") for machine, instance in self.instances().items()}
        return {machine: arn.rsplit("/", 1)[1] for machine, arn in arns.items() if arn}

    def session(self, name: str, policy: str) -> dict[str, str]:
        """Returns the temporary key of a new role."""
        trust = allowing("sts:AssumeRole", Principal={"AWS": self.call("get_user", "iam", UserName="admin")["User"]["Arn"]})
        role = self.call("create_role", "iam", RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        self.call("put_role_policy", "iam", RoleName=name, PolicyName="policy", PolicyDocument=policy)
        return self.call("assume_role", "sts", RoleArn=role, RoleSessionName=name)["Credentials"]


def allowing(action: str | list[str], **more: object) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"} | more]})


@pytest.fixture(scope="module")
def moto(module_processes: Processes) -> Moto:
    return Moto(module_processes)


@pytest.fixture
def driver(moto: Moto, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Driver]:
    """Its files are as Windows saves them. The test must leave no instance, volume, group, address or role of a cluster."""
    forget_real_clouds(monkeypatch, tmp_path)
    monkeypatch.setenv("AWS_ENDPOINT_URL", moto.url)
    monkeypatch.setenv("AWS_CA_BUNDLE", str(moto.tls.ca))
    monkeypatch.setenv("AWS_PROFILE", "megam")
    (tmp_path / ".aws").mkdir()
    files = {
        "credentials": "".join(f"[{user}]\n" + "".join(f"{k} = {v}\n" for k, v in key.items()) for user, key in moto.keys.items()),
        "config": "".join(f"[profile {user}]\nregion = {REGION}\n" for user in moto.keys),
    }
    for name, text in files.items():
        (tmp_path / ".aws" / name).write_text(text, encoding="utf-8-sig", newline="\r\n")
    yield Driver("ec2", "c1", "t3.small")
    assert not moto.instances() and not moto.call("describe_volumes")["Volumes"]
    assert not [group for group in moto.groups().values() if group["GroupName"].startswith("megam")]
    assert not moto.call("describe_addresses")["Addresses"] and not moto.call("list_instance_profiles", "iam")["InstanceProfiles"]
    assert not [role for role in moto.call("list_roles", "iam")["Roles"] if role["RoleName"].startswith("megam")]


@pytest.fixture
def metadata(moto: Moto, driver: Driver, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Points the test's programs at a stand-in for IMDSv2 on loopback, whose role has the manual's rights for voters."""
    key = moto.session("voters", moto.voters_policy)
    key["Token"] = key.pop("SessionToken")
    roles = "/latest/meta-data/iam/security-credentials/"
    pages = {"/latest/api/token": "pass", roles: "voters", roles + "voters": json.dumps(key)}

    class Service(BaseHTTPRequestHandler):
        def do_PUT(self) -> None:
            self.answer("X-aws-ec2-metadata-token-ttl-seconds" in self.headers and "Transfer-Encoding" not in self.headers)

        def do_GET(self) -> None:
            self.answer(self.headers["X-aws-ec2-metadata-token"] == "pass")

        def answer(self, is_permitted: bool) -> None:
            body = pages[self.path].encode() if is_permitted else b""
            self.send_response(200 if is_permitted else 401)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Service) as service:
        threading.Thread(target=service.serve_forever, daemon=True).start()
        monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", f"http://127.0.0.1:{service.server_port}")
        monkeypatch.delenv("AWS_EC2_METADATA_DISABLED")
        yield
        service.shutdown()


@pytest.fixture
def store(server: Server, processes: Processes) -> Iterator[SecureStore]:
    store = SecureStore(server, processes, 1)
    try:
        yield store.start()
    finally:
        store.close()


def test_machines_come_and_go_beside_those_of_another_cluster(moto: Moto, driver: Driver) -> None:
    assert driver("check")["zones"] == [REGION + letter for letter in "abc"]
    assert driver("capacity") == {"millicores": 2000, "memoryBytes": 2 << 30}
    assert [driver("image"), driver("image", size="t4g.small")] == ["ami-00000002", "ami-00000003"]
    neighbour = Driver("ec2", "c10", "t3.small")
    foreign = neighbour.create("m-1")
    driver.settings["allow-from"] = "198.51.100.0/24"
    private = driver.create("m-10", diskBytes=40 << 30)
    public = driver.wait_state(driver.create("m-1", publicPorts=[22, 443], zone=f"{REGION}b"), "running")
    assert driver.create("m-1") == public and public["zone"] == f"{REGION}b" and public["address"] and public["publicAddress"]
    assert {machine["id"] for machine in driver("list")} == {private["id"], public["id"]}
    assert driver("console", id=public["id"])

    instance = moto.instances()[private["id"]]
    assert instance["MetadataOptions"]["HttpTokens"] == "required" and instance["MetadataOptions"]["HttpPutResponseHopLimit"] == 1
    [volume] = moto.call("describe_volumes", VolumeIds=[instance["BlockDeviceMappings"][0]["Ebs"]["VolumeId"]])["Volumes"]
    assert volume["Size"] == 40 and volume["Encrypted"] and {"Key": "megam-cluster", "Value": "c1"} in volume["Tags"]
    user_data = moto.call("describe_instance_attribute", InstanceId=private["id"], Attribute="userData")["UserData"]["Value"]
    assert base64.b64decode(user_data).decode() == "#cloud-config\n# é+&\n"

    assert moto.admitted(private["id"]) == {("-1", True)}
    assert moto.admitted(public["id"]) == {("-1", True), (22, "198.51.100.0/24"), (443, "198.51.100.0/24")}

    assert driver("machine", id=foreign["id"]) is None
    driver("delete", fails="refused", id=foreign["id"])
    driver("cleanUp", fails="busy")
    driver.destroy()
    driver("delete", id="i-00000000000000000")
    assert list(moto.instances()) == [foreign["id"]]
    neighbour.destroy()


def test_wrong_keys_and_names_give_one_message_each(moto: Moto, driver: Driver, monkeypatch: pytest.MonkeyPatch) -> None:
    for key in (moto.keys["megam"]["aws_access_key_id"], "AKIAUNKNOWN"):
        message = driver("check", fails="credentials", settings={"access-key-id": key, "secret-access-key": "mistyped"})
        assert "check the key" in message and "mistyped" not in message
    for name in ("ami-99999999", IMAGES[3][1]):
        assert "by --image" in driver("image", fails="unknown-image", image=name)
    driver.create("m", fails="unknown-image", image="ami-99999999")
    driver("capacity", fails="unknown-size", size="t3.tiny")
    driver.create("m", fails="unknown-zone", zone="moon")
    driver("check", fails="setting", settings={"subnets": "subnet-99999999"})
    driver.settings["profile"] = "reader"
    assert "ec2:CreateSecurityGroup" in driver.create("m", fails="forbidden")
    monkeypatch.delenv("AWS_CA_BUNDLE")
    assert "ca-certificates=FILE" in driver("check", fails="setting")


def test_a_stored_session_works_with_a_warning(moto: Moto, driver: Driver) -> None:
    key = moto.session("trial", allowing("ec2:*"))
    driver.settings = {"access-key-id": key["AccessKeyId"], "secret-access-key": key["SecretAccessKey"], "session-token": key["SessionToken"]}
    assert "temporary" in driver("check")["warnings"][0]
    assert "instance-profile=" in driver("delegate", fails="forbidden")


def test_doors_have_rules_an_address_and_a_role(moto: Moto, driver: Driver) -> None:
    assert driver("architecture", size="t4g.small") == "arm64"
    assert driver("assess", needs=NEEDS) == {"zones": NEEDS["zones"], "hasMovableAddress": True, "isPrivate": False, "warnings": []}
    role = driver("delegate")["role"]
    assert driver("delegate")["role"] == role and driver("address") is None
    policy = moto.call("get_role_policy", "iam", RoleName=role, PolicyName="megam")["PolicyDocument"]
    [held] = moto.call("get_instance_profile", "iam", InstanceProfileName=role)["InstanceProfile"]["Roles"]
    assert {"Effect": "Allow", "Action": ["iam:PassRole"], "Resource": [held["Arn"]]} in policy["Statement"]

    address = driver("reserveAddress")
    doors = [driver.create(name, publicPorts=[22], doorPorts=[80, 443], isVoter=True, role=role)["id"] for name in ("a", "b")]
    worker = driver.create("worker")["id"]
    assert moto.profiles() == dict.fromkeys(doors, role)
    for door in doors:
        driver("moveAddress", id=door)
        assert driver("reserveAddress") == address | {"machineID": door}
        assert [(each["PublicIp"], each["InstanceId"]) for each in moto.call("describe_addresses")["Addresses"]] == [(address["ip"], door)]

    driver("setDoorPorts", ports=[80, 443, 5432])
    assert moto.admitted(doors[0]) == {("-1", True)} | {(port, "0.0.0.0/0") for port in (22, 80, 443, 5432)}
    driver("setDoorPorts", ports=[443], settings={"routes-from": "198.51.100.0/24", "allow-from": "203.0.113.7"})
    assert moto.admitted(doors[1]) == {("-1", True), (22, "203.0.113.7/32"), (443, "203.0.113.7/32"), (443, "198.51.100.0/24")}
    assert moto.admitted(worker) == {("-1", True)}
    driver.destroy()


def test_a_key_with_the_former_rights_works_with_warnings(driver: Driver) -> None:
    driver.settings["profile"] = "former"
    outlook, delegation = driver("assess", needs=NEEDS), driver("delegate")
    assert not outlook["hasMovableAddress"] and "Elastic IP" in outlook["warnings"][0]
    assert "role" not in delegation and "copy of your access key" in delegation["warning"]
    driver.create("first", publicPorts=[22], doorPorts=[80, 443], isVoter=True)
    driver.destroy()


@pytest.mark.usefixtures("metadata")
def test_a_session_creates_a_cluster_that_lives_on_its_role(moto: Moto, store: SecureStore, processes: Processes) -> None:
    laptop = Laptop(processes)
    (laptop.folder / "open").touch()
    key = moto.session("person", moto.users_policy)
    aws = laptop.folder / "aws"
    aws.write_text(f"#!/bin/sh\ncat /proc/$PPID/comm >>\"$0.callers\"\necho '{json.dumps(key)}'\n")
    aws.chmod(0o755)
    with (Path.home() / ".aws/config").open("a") as config:
        config.write(f"[profile sso]\nsso_session = company\nregion = {REGION}\n")
    add = ["clouds", "add", "aws", "--kind", "ec2"]
    laptop.megam(*add, "--here", "--set", "profile=sso")
    laptop.start_engine("e1")
    assert "cannot renew" in laptop.megam(*add, "--set", "profile=sso", code=2).stderr

    order = ["clusters", "create", "shop", "--cloud", "aws", "--packages", str(laptop.packages)]
    creator = processes.start([built("megam"), *order], "create", env=laptop.environment())
    wait_until(lambda: len(moto.profiles()) >= 3 or creator.poll() is not None, "three voters with the role", seconds=DEADLINE)
    creator.kill()
    creator.wait()
    [role] = set(moto.profiles().values())
    assert len(moto.profiles()) == 3 and moto.call("describe_addresses")["Addresses"][0]["InstanceId"] in moto.profiles()
    assert not any(key["SecretAccessKey"].encode() in content for content in contents_in(laptop.config).values())

    # This shell's AWS_PROFILE has a lasting key, which must not replace the role.
    gateway = Gateway(processes, store.endpoints, str(laptop.folder / "gateway.db")).start()
    laptop.megam("login", gateway.login_link())
    laptop.megam(*add, "--set", "allow-from=203.0.113.7")
    [settings] = [each["cloud"]["settings"] for each in json.loads(laptop.megam("clouds", "list", "-o", "json").stdout)]
    assert (settings["instance-role"], settings["instance-profile"], settings.get("profile")) == ("true", role, None)
    assert settings["allow-from"] == "203.0.113.7"
    for change, words in (({}, "does not lend"), ({"instance-role": "false", "profile": "sso"}, "IAM user's access key")):
        answer = gateway.client().put("/v2/clouds/other", json={"kind": "ec2", "settings": settings | change})
        assert answer.status_code == 422 and words in answer.text
    second = ["clusters", "create", "second", *order[3:], "--platform"]
    assert b"copy of the platform's credentials" in say_no(processes, [built("megam"), *second], laptop.environment())
    assert laptop.clusters("--platform") == []
    assert "serves only its own cluster" in laptop.megam(*second, code=1).stderr

    destroyer = processes.start([built("megam"), "clusters", "destroy", "shop", "--yes"], "destroy", env=laptop.environment())
    wait_until(lambda: no_complaint(moto.instances()), "the machines to go", seconds=DEADLINE)
    # It would clean up only after EC2's listing delay of five minutes.
    destroyer.kill()
    Driver("ec2", role.split("-")[1], "t3.small")("cleanUp")
    assert set(aws.with_suffix(".callers").read_text().split()) == {"megam"}


@pytest.mark.usefixtures("driver")
def test_a_failed_creation_leaves_neither_role_nor_address(moto: Moto, processes: Processes, monkeypatch: pytest.MonkeyPatch) -> None:
    """The launch is refused, since a machine's deletion waits five minutes for late lists. The fixture looks for leftovers."""
    rights = moto.users_policy.replace('"ec2:RunInstances", ', "")
    key = moto.session("no-launch", rights.replace('"ec2:ReleaseAddress", ', ""))
    for name, field in {"ACCESS_KEY_ID": "AccessKeyId", "SECRET_ACCESS_KEY": "SecretAccessKey", "SESSION_TOKEN": "SessionToken"}.items():
        monkeypatch.setenv(f"AWS_{name}", key[field])
    laptop = Laptop(processes)
    create = ["clusters", "create", "shop", "--cloud", "ec2", "--packages", str(laptop.packages)]
    said = laptop.megam(*create, code=1).stderr
    assert "ec2:ReleaseAddress" in said and "Nothing is left" not in said
    assert moto.call("describe_addresses")["Addresses"] and moto.call("list_instance_profiles", "iam")["InstanceProfiles"]

    moto.call("put_role_policy", "iam", RoleName="no-launch", PolicyName="policy", PolicyDocument=rights)
    said = laptop.megam(*create, code=1).stderr
    assert "ec2:RunInstances" in said and "Nothing is left" in said


def say_no(processes: Processes, argv: list[str | Path], environment: dict[str, str]) -> bytes:
    """Runs a command at a terminal, refuses what it asks for, and returns the screen."""
    master, terminal = pty.openpty()
    with open(master, "r+b", buffering=0) as person, open(terminal, "r+b", buffering=0) as line:
        os.set_blocking(master, False)
        asking = subprocess.Popen(argv, stdin=line, stdout=line, stderr=line, env=environment, start_new_session=True)
        processes.running.append(asking)
        screen = bytearray()

        def lacks(words: bytes) -> str:
            screen.extend(person.read(1 << 16) or b"")
            return "" if words in screen else repr(screen)

        wait_until(lambda: no_complaint(lacks(b"Type yes")), "the question", seconds=DEADLINE)
        person.write(b"no\n")
        wait_until(lambda: no_complaint(lacks(b"--yes")), "the refusal", seconds=DEADLINE)
        assert asking.wait(DEADLINE) == 1
        return bytes(screen) + (person.read(1 << 16) or b"")


@pytest.mark.usefixtures("driver")
def test_the_copy_of_a_key_needs_a_yes_or_gets_a_warning(moto: Moto, processes: Processes) -> None:
    laptop = Laptop(processes)
    argv = [built("megam"), "clusters", "create", "shop", "--cloud", "ec2", "--packages", laptop.packages]
    environment = laptop.environment() | {"AWS_PROFILE": "former"}
    screen = say_no(processes, argv, environment)
    assert b"copy of your access key" in screen and b"Nothing is left" in screen
    assert not moto.instances() and laptop.clusters() == []

    creator = processes.start(argv, "create", env=environment)
    log = processes.directory / "create.log"
    wait_until(lambda: "waiting for SSH" in log.read_text(), "the first machine", seconds=DEADLINE)
    creator.kill()
    assert re.search("warning: .*copy of your access key", log.read_text()) and not moto.profiles()
    [instance] = moto.instances().values()
    owner = next(tag["Value"] for tag in instance["Tags"] if tag["Key"] == "megam-cluster")
    Driver("ec2", owner, "t3.small", {"profile": "former"}).destroy()


def test_the_users_subnet_and_group_are_used_and_kept(moto: Moto, driver: Driver) -> None:
    vpc = moto.call("create_vpc", CidrBlock="192.0.2.0/24")["Vpc"]["VpcId"]
    subnet = moto.call("create_subnet", VpcId=vpc, CidrBlock="192.0.2.0/24")["Subnet"]["SubnetId"]
    group = moto.call("create_security_group", VpcId=vpc, GroupName="mine", Description="mine")["GroupId"]
    assert group in driver("check", fails="setting", settings={"security-groups": group})
    driver.settings |= {"subnets": subnet, "security-groups": group}
    assert "NAT gateway" in driver("check")["warnings"][0]
    machine = driver.create("private", publicPorts=[22])
    [interface] = moto.instances()[machine["id"]]["NetworkInterfaces"]
    assert machine["address"].startswith("192.0.2.") and [used["GroupId"] for used in interface["Groups"]] == [group]

    assert driver("assess", needs=NEEDS)["isPrivate"]
    gateway = moto.call("create_internet_gateway")["InternetGateway"]["InternetGatewayId"]
    moto.call("attach_internet_gateway", InternetGatewayId=gateway, VpcId=vpc)
    [table] = moto.call("describe_route_tables", Filters=[{"Name": "vpc-id", "Values": [vpc]}])["RouteTables"]
    moto.call("create_route", RouteTableId=table["RouteTableId"], DestinationCidrBlock="0.0.0.0/0", GatewayId=gateway)
    assert not driver("assess", needs=NEEDS)["isPrivate"]
    assert driver.create("public", doorPorts=[80])["publicAddress"]
    driver("setDoorPorts", ports=[80, 443])
    driver.destroy()
    assert moto.groups()[group]["IpPermissions"] == []


@pytest.mark.usefixtures("driver")
def test_an_engine_keeps_a_pool(moto: Moto, server: Server, programs: Programs, processes: Processes) -> None:
    keep_a_pool(server, programs, processes, "ec2", "t3.small", lambda: len(moto.instances()))
