"""The EC2 driver against moto, over TLS, with signatures checked, and with the IAM policy that the manual gives. Nothing boots."""

import base64
import json
import re
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import requests
from certificates import Authority
from cloud_drivers import Driver, forget_real_clouds, installed, keep_a_pool
from harness import ROOT, Processes, Server, free_ports, wait_until
from launch_harness import Programs

pytestmark = [pytest.mark.long, pytest.mark.gulpd_only("the drivers do not depend on the kind of store")]

REGION = "eu-west-1"
IMAGES = [
    ("ami-00000001", "debian-12-amd64-20240101-1", "x86_64", "136693071363"),
    ("ami-00000002", "debian-12-amd64-20250101-1", "x86_64", "136693071363"),
    ("ami-00000003", "debian-12-arm64-20250101-1", "arm64", "136693071363"),
    ("ami-00000004", "debian-12-amd64-20260101-1", "x86_64", "666666666666"),
]
# boto3 is in moto's environment alone. It answers one call for each line.
BOTO = """
import boto3, json, sys
for line in sys.stdin:
    client, call, fields = json.loads(line)
    print(json.dumps(getattr(boto3.client(**client), call)(**fields), default=str), flush=True)
"""


class Moto:
    """The user `megam` has the manual's policy, and the user `reader` may only describe. `call` acts as an admin."""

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

        wait_until(listens, 300, "moto listens")
        self.keys = {"admin": {"aws_access_key_id": "dummy", "aws_secret_access_key": "dummy"}}
        manual = re.search(r"```json\n(.*?)```", (ROOT / "docs/clouds.md").read_text(), re.DOTALL)[1]
        for user, policy in {"megam": manual, "reader": allowing("ec2:Describe*"), "admin": allowing("*")}.items():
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


def allowing(action: str, **more: object) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"} | more]})


@pytest.fixture(scope="module")
def moto(module_processes: Processes) -> Moto:
    return Moto(module_processes)


@pytest.fixture
def driver(moto: Moto, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Driver]:
    """Its files are as Windows saves them. The test must leave no instance, volume or group of a cluster."""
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
    assert volume["Size"] == 40 and {"Key": "megam-cluster", "Value": "c1"} in volume["Tags"]
    user_data = moto.call("describe_instance_attribute", InstanceId=private["id"], Attribute="userData")["UserData"]["Value"]
    assert base64.b64decode(user_data).decode() == "#cloud-config\n# é+&\n"

    def admitted(machine: dict) -> set[tuple]:
        groups = [group["GroupId"] for group in moto.instances()[machine["id"]]["NetworkInterfaces"][0]["Groups"]]
        rules = [rule for group in groups for rule in moto.groups()[group]["IpPermissions"]]
        ranges = {(rule["FromPort"], source["CidrIp"]) for rule in rules for source in rule["IpRanges"]}
        return ranges | {(rule["IpProtocol"], pair["GroupId"] in groups) for rule in rules for pair in rule["UserIdGroupPairs"]}

    assert admitted(private) == {("-1", True)}
    assert admitted(public) == {("-1", True), (22, "198.51.100.0/24"), (443, "198.51.100.0/24")}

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


def test_temporary_credentials_work_with_a_warning(moto: Moto, driver: Driver, monkeypatch: pytest.MonkeyPatch) -> None:
    trust = allowing("sts:AssumeRole", Principal={"AWS": moto.call("get_user", "iam", UserName="admin")["User"]["Arn"]})
    role = moto.call("create_role", "iam", RoleName="trial", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    moto.call("put_role_policy", "iam", RoleName="trial", PolicyName="policy", PolicyDocument=allowing("ec2:*"))
    keys = moto.call("assume_role", "sts", RoleArn=role, RoleSessionName="trial")["Credentials"]
    for name, field in {"ACCESS_KEY_ID": "AccessKeyId", "SECRET_ACCESS_KEY": "SecretAccessKey", "SESSION_TOKEN": "SessionToken"}.items():
        monkeypatch.setenv(f"AWS_{name}", keys[field])
    assert "temporary" in driver("check")["warnings"][0]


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
    driver.destroy()
    assert moto.groups()[group]["IpPermissions"] == []


@pytest.mark.usefixtures("driver")
def test_an_engine_keeps_a_pool(moto: Moto, server: Server, programs: Programs, processes: Processes) -> None:
    keep_a_pool(server, programs, processes, "ec2", "t3.small", lambda: len(moto.instances()))
