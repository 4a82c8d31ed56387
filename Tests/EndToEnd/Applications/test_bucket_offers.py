"""The cluster's bucket without being asked: automatic backups, and the folder of a component that keeps an archive."""

import hmac
import json
import subprocess

import pytest
from cloud_drivers import installed
from harness import clean_environment
from launch_harness import Site
from minio_harness import MinIO
from test_buckets import Bed, running  # noqa: F401
from test_volumes import backups, folder, launch
from waiting import LIMIT_SECONDS, wait_until

pytestmark = [pytest.mark.long("buckets"), pytest.mark.gulpd_only("etcd has no secure clusters")]

# boto3 is a client that nobody here has written.
PRELUDE = """import boto3, botocore.config, hashlib, io, os, random, sys
from boto3.s3.transfer import TransferConfig
url, key, own, other = os.environ["MEGAM_ARCHIVE_URL"], os.environ["MEGAM_ARCHIVE_KEY"], *sys.argv[1:]
plain = botocore.config.Config(s3={"addressing_style": "path"}, request_checksum_calculation="when_required", retries={"max_attempts": 0})
s3 = boto3.client("s3", "us-east-1", endpoint_url=url.rpartition("/")[0], aws_access_key_id=key, aws_secret_access_key=key,
                  verify=os.environ["MEGAM_STORE_CACERT"], config=plain)
def read(name, **more): return s3.get_object(Bucket="archive", Key=name, **more)["Body"].read()
def refusal(call, **arguments):
    try: call(Bucket="archive", **arguments)
    except botocore.exceptions.ClientError as error: return error.response["Error"]["Code"]
"""
USE = """
big = random.Random(1).randbytes(12_000_000)
s3.upload_fileobj(io.BytesIO(big), "archive", f"{own}/a/big", Config=TransferConfig(multipart_threshold=5 << 20, multipart_chunksize=5 << 20))
for name in "empty", "a&<b>+c": s3.put_object(Bucket="archive", Key=f"{own}/{name}", Body=b"")
assert read(f"{own}/a/big") == big and read(f"{own}/a/big", Range="bytes=100-9000000") == big[100:9000001] and read(f"{own}/empty") == b""
assert s3.head_object(Bucket="archive", Key=f"{own}/a/big")["ContentLength"] == len(big)
listed = s3.list_objects_v2(Bucket="archive", Prefix=f"{own}/", Delimiter="/")
assert [each["Key"] for each in listed["Contents"]] == [f"{own}/a&<b>+c", f"{own}/empty"] and listed["CommonPrefixes"] == [{"Prefix": f"{own}/a/"}]
s3.delete_objects(Bucket="archive", Delete={"Objects": [{"Key": f"{own}/empty"}]})
assert refusal(s3.get_object, Key=f"{own}/empty") == "NoSuchKey"
assert refusal(s3.get_object, Key=f"{other}/a/big") == refusal(s3.list_objects_v2, Prefix="") == "AccessDenied"
assert refusal(s3.delete_objects, Delete={"Objects": [{"Key": f"{own}/../../../backups/1"}]}) == "AccessDenied"
assert refusal(s3.copy_object, Key=f"{own}/copy", CopySource="offsite/shop/cluster/config") == "NotImplemented"
"""
READ_ONLY = """
assert len(read(f"{other}/a/big")) == 12_000_000
assert refusal(s3.put_object, Key=f"{other}/a/big", Body=b"") == refusal(s3.delete_object, Key=f"{other}/a/big") == "AccessDenied"
"""


def variables(site: Site, instance: str) -> dict[str, str]:
    lines = site.megam("exec", "-n", instance, "--", "env").out.splitlines()
    return dict(line.split("=", 1) for line in lines if "=" in line)


def call(site: Site, instance: str, script: str, other: str) -> None:
    environment = clean_environment(AWS_EC2_METADATA_DISABLED="true") | {k: v for k, v in variables(site, instance).items() if k.startswith("MEGAM_")}
    argv = [installed("moto") / "bin/python", "-c", PRELUDE + script, instance.split(".")[0], other]
    done = subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=LIMIT_SECONDS)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("node", ["n1", "n2"], ids=["on a voter", "on a worker"])
def test_a_component_gets_its_folder_and_nothing_else_of_the_bucket(running: Bed, node: str) -> None:  # noqa: F811
    site = running.site
    db = launch(site, f"first-{node}", on=node, archive={"to": "auto"})
    name = db.split(".")[0]
    drill = launch(site, f"drill-{node}", on=node, archive={"reads": name})
    call(site, db, USE, other=drill.split(".")[0])
    call(site, drill, READ_ONLY, other=name)
    assert f"shop/archives/default/{name}/a/big" in running.minio.call("GET", "/offsite", "list-type=2")
    assert MinIO.secret_key not in json.dumps(variables(site, db))

    ask = 'curl -sS -H "Authorization: Bearer $MEGAM_ARCHIVE_KEY$1" "$MEGAM_ARCHIVE_URL/$0?password"'
    derived = hmac.digest(running.recovery_key.encode(), f"archives/default/{name}".encode(), "sha256").hex()
    assert site.megam("exec", "-n", db, "--", "sh", "-c", ask, name).out == derived
    assert "InvalidAccessKeyId" in site.megam("exec", "-n", db, "--", "sh", "-c", ask, name, "x").out
    assert "AccessDenied" in site.megam("exec", "-n", db, "--", "sh", "-c", ask, drill.split(".")[0]).out
    assert "backs up there" in site.megam("offsite", "rm", expect=1).err

    # The agent knows the key of any run, and only the voter knows that this one has no archive.
    plain = launch(site, f"plain-{node}", on=node, backup="none")
    queues = variables(site, plain)["MEGAM_QUEUES"].split("/")
    words = ["curl", "-sS", "-H", f"Authorization: Bearer {queues[3]}", f"https://{queues[2]}/archive/{plain.split('.')[0]}?password"]
    assert "no assignment with an archive" in site.megam("exec", "-n", plain, "--", *words).out


def test_a_volume_is_backed_up_unasked_until_its_file_declines(running: Bed) -> None:  # noqa: F811
    site, name = running.site, running.site.name("unasked")

    def file(**fields: object) -> object:
        return site.write({"name": name, "components": [site.shell("db", "exec sleep 600", volumes=["data"], ready_after="10ms", **fields)]})

    site.megam("offsite", "automatic", "off")
    site.megam("launch", file(), "--wait")
    assert f"{name}.db" in site.megam("status", "--json").json["withoutBackup"] and "offsite automatic on" in site.megam("status").out
    started = site.report(name, f"{name}.db.0")["startedAt"]
    assert f"{name}.db.0:data" in site.megam("offsite", "automatic", "on", "--json").json["waitingVolumes"]
    wait_until(lambda: f"{name}.db" not in site.megam("status", "--json").json["withoutBackup"], "the node to get the backup")
    assert not site.megam("plan", name, "--json").json["changed"]
    assert site.report(name, f"{name}.db.0")["startedAt"] == started, "nothing restarts for it"

    db = f"{name}.db.0"
    wait_until(lambda: backups(site, db)["isListed"], "the repository to be made")
    site.megam("backups", "run", db, "--wait")
    (folder(site, db) / "note").write_text("saved")
    site.megam("backups", "run", db, "--wait")
    assert "possibly inconsistent" not in site.megam("backups", "list", name).out and backups(site, db)["isAutomatic"]
    (folder(site, db) / "note").write_text("later")
    site.megam("backups", "restore", name, "--wait")
    assert (folder(site, db) / "note").read_text() == "saved"

    site.megam("offsite", "automatic", "off")
    assert not site.megam("plan", file(), "--json").json["changed"]
    site.megam("offsite", "automatic", "on")
    site.megam("update", file(backup="none"), "--wait")
    assert f"{name}.db" in site.megam("status", "--json").json["withoutBackup"]
