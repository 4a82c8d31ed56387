"""Backups in a real S3 store, with the restic of Debian 12 and of Debian 13: their cost, and what its refusals and faults lead to."""

import hashlib
import hmac
import json
import os
import random
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from bucket_front import DROP, Front, Request
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, Server, clean_environment
from launch_harness import Programs, Site, running_site
from live_folder import paths_in
from minio_harness import MinIO
from discovery_harness import make_certificate
from test_volumes import NEVER, PASSWORD, backups, content, folder, launch, set_secret
from waiting import LIMIT_SECONDS, wait_until

pytestmark = [pytest.mark.long("buckets"), pytest.mark.gulpd_only("etcd has no secure clusters")]

RESTICS = {"debian-12": Path("/usr/bin/restic"), "debian-13": ROOT / ".build-restic/usr/bin/restic"}
# Neither restic knows it.
REGION = "mx-central-1"
# The cluster's bucket, and one that a component names.
BOTH_BUCKETS = pytest.mark.parametrize("bucket", ["offsite", "own"])


@dataclass
class Bed:
    site: Site
    minio: MinIO
    front: Front
    recovery_key: str

    def launch(self, bucket: str, **fields: object) -> str:
        """Returns an instance on the worker, whose repository exists."""
        word = f"saved{len(self.front.requests)}"
        backup: dict[str, object] = {"schedule": NEVER, "verify": "100%"} | fields
        if bucket == "own":
            backup |= {"to": f"s3:{self.front.url}/own", "region": REGION}
            for secret, value in {"password": PASSWORD, "access-key": MinIO.access_key, "secret-key": MinIO.secret_key}.items():
                set_secret(self.site, self.site.name(word), secret, value)
                backup[secret] = {"secret": secret}
        db = launch(self.site, word, backup=backup, requirements={"zone": "worker"})
        wait_until(lambda: "no backup yet" in self.site.megam("backups", "list", self.site.name(word)).out, "the repository to be made")
        (folder(self.site, db) / "note").write_text("saved")
        return db

    def back_up(self, db: str, expect: int = 0) -> str:
        return self.site.megam("backups", "run", db, "--wait", expect=expect).text

    def run(self, repository: str, password: str, *argv: object, cwd: Path | None = None, expect: int = 0) -> str:
        """Runs a program with restic's variables."""
        environment = clean_environment(
            RESTIC_REPOSITORY=f"s3:{self.front.url}/{repository}", RESTIC_PASSWORD=password, AWS_DEFAULT_REGION=REGION,
            AWS_ACCESS_KEY_ID=MinIO.access_key, AWS_SECRET_ACCESS_KEY=MinIO.secret_key,
            RESTIC_CACHE_DIR=str(self.site.processes.directory / "plain-cache"),
        )  # fmt: skip
        done = subprocess.run(list(map(str, argv)), env=environment, cwd=cwd, capture_output=True, text=True, timeout=LIMIT_SECONDS)
        assert done.returncode == expect, done.stderr
        return done.stdout + done.stderr

    def restic(self, bucket: str, db: str, *words: object) -> str:
        """Runs plain restic on an instance's repository, as the manual says."""
        place = f"volumes/default/{db}"
        derived = hmac.digest(self.recovery_key.encode(), place.encode(), "sha256").hex()
        repository, password = (f"own/{db}", PASSWORD) if bucket == "own" else (f"offsite/shop/{place}", derived)
        return self.run(repository, password, "restic", "--quiet", *words, cwd=folder(self.site, db).parent)


@pytest.fixture(scope="module")
def running(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Bed]:
    def prepare(site: Site) -> None:
        site.agent("n2").flags = ("--agent-zone", "worker")

    minio = MinIO(module_processes, REGION)
    for bucket in "offsite", "own":
        minio.make_bucket(bucket)
    certificate, key = make_certificate(module_processes.directory, "IP:127.0.0.1")
    with Front(minio.address, certificate, key) as front, pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", str(module_processes.directory), prepend=os.pathsep)
        patch.setenv("SSL_CERT_FILE", str(certificate))
        patch.setenv("MEGAM_S3_ACCESS_KEY", MinIO.access_key)
        patch.setenv("MEGAM_S3_SECRET_KEY", MinIO.secret_key)
        with running_site(server, programs, module_processes, prepare, agents=2, engines=1, lease=120) as site:
            site.megam("offsite", "set", f"s3:{front.url}/offsite/shop", "--region", REGION)
            yield Bed(site, minio, front, site.megam("offsite", "key").out.strip())


@pytest.fixture(params=RESTICS)
def bed(running: Bed, request: pytest.FixtureRequest) -> Iterator[Bed]:
    assert RESTICS[request.param].exists(), "make test-long installs it"
    link = running.site.processes.directory / "restic"
    link.symlink_to(RESTICS[request.param])
    yield running
    link.unlink()
    # The repeated attempts of a failed backup would count in the next test.
    for _, instance in running.site.assignments():
        running.site.megam("destroy", instance.split(".")[0], "--volumes", "--wait")


@BOTH_BUCKETS
def test_a_backup_and_a_restore_cost_at_most_twice_those_of_plain_restic(bed: Bed, bucket: str, tmp_path: Path) -> None:
    db = bed.launch(bucket)
    data = folder(bed.site, db)
    (data / "film").write_bytes(random.Random(1).randbytes(40 << 20))
    for number in map(str, range(1_000)):
        (data / number).mkdir()
        (data / number / "photo").write_text(number)
    saved = content(data)
    bed.back_up(db)
    backup = bed.front.cost(lambda: bed.back_up(db))

    # This restore also fills plain restic's cache.
    plain_restore = bed.front.cost(lambda: bed.restic(bucket, db, "restore", "latest", "--target", tmp_path))
    steps = [["backup", "--host", db, "data"], ["check", "--read-data"], ["forget", "--prune", "--keep-last=3"]]
    plain_backup = bed.front.cost(lambda: [bed.restic(bucket, db, *step) for step in steps])
    restore = bed.front.cost(lambda: bed.site.megam("backups", "restore", db, "--wait"))
    print(f"requests and connections: {backup=} {plain_backup=} {restore=} {plain_restore=}")
    assert content(folder(bed.site, db)) == saved
    assert backup[0] <= 2 * plain_backup[0] and restore[0] <= 2 * plain_restore[0]
    assert 2 * backup[1] < backup[0] and 2 * restore[1] < restore[0]
    wait_until(lambda: not paths_in(bed.site.agent("n2").data, "**/backup-caches/*/*"), "the caches to be deleted")


def test_the_check_reads_the_bucket_and_not_the_cache(bed: Bed) -> None:
    def damage(request: Request) -> int | None:
        if request.method != "PUT" or "/index/" not in request.path:
            return None
        bed.minio.call("PUT", request.path, body="x" * int(request.headers["content-length"]))
        return 200

    db = bed.launch("offsite")
    with bed.front.disturbed(damage):
        assert "verification" in bed.site.megam("backups", "run", db, "--wait", expect=1, deadline=300).err
    assert "verifiedAt" not in backups(bed.site, db)


def deny_packs(request: Request) -> None:
    if "/data/" in request.path:
        del request.headers["authorization"]


def change_key(request: Request) -> None:
    if request.method == "PUT":
        request.headers["authorization"] = request.headers["authorization"].replace(MinIO.access_key, "unknown")


def turn_clock_back(request: Request) -> None:
    if request.method == "PUT":
        request.headers["x-amz-date"] = "20200101T000000Z"


@BOTH_BUCKETS
def test_a_lasting_refusal_ends_a_backup_and_a_restore_in_the_stores_words(bed: Bed, bucket: str) -> None:
    db = bed.launch(bucket)
    for disturbance, words in (change_key, "Access Key Id"), (turn_clock_back, "the request time"), (deny_packs, "Access Denied"):
        with bed.front.disturbed(disturbance):
            assert words in bed.back_up(db, expect=1)
    assert f"{db}/locks/" not in bed.minio.call("GET", f"/{bucket}")
    bed.minio.set_quota(bucket, 1)
    try:
        assert "Bucket quota exceeded" in bed.back_up(db, expect=1)
    finally:
        bed.minio.set_quota(bucket, 0)
    bed.back_up(db)

    with bed.front.disturbed(deny_packs):
        bed.site.megam("backups", "restore", db)
        wait_until(lambda: "Access Denied" in bed.site.megam("why", db.split(".")[0], expect=None).out, "the restore to fail")
    assert all(MinIO.secret_key not in agent.log for agent in bed.site.agents)


@BOTH_BUCKETS
def test_a_backup_outlasts_passing_faults(bed: Bed, bucket: str) -> None:
    db = bed.launch(bucket)
    # They outlast the voter's own attempts, so restic must repeat its request too.
    faults = [503, DROP, 500, 429] * 3
    with bed.front.disturbed(lambda request: faults.pop() if faults and request.method == "PUT" and "/index/" in request.path else None):
        bed.back_up(db)
    assert not faults


def test_restic_never_calls_the_bucket_for_the_clusters_own_backup_and_restore(bed: Bed, tmp_path: Path) -> None:
    """restic would choose an AWS host by its own table of regions."""
    start = len(bed.front.requests)
    restore = [bed.site.programs.megam, "clusters", "restic", "--", "--no-lock", "restore", "latest", "--verify", "--target", tmp_path]
    with bed.front.disturbed(deny_packs):
        assert "AccessDenied (Access Denied.)" in bed.site.megam("offsite", "run", expect=1).err
        assert "AccessDenied (Access Denied.)" in bed.run("offsite/shop/cluster", bed.recovery_key, *restore, expect=1)
    assert "NoSuchBucket" in bed.run("missing/shop/cluster", bed.recovery_key, *restore, expect=1)
    bed.site.megam("offsite", "run")
    bed.run("offsite/shop/cluster", bed.recovery_key, *restore)
    subprocess.run([Path(bed.site.programs.gulpd).parent / "gulpctl", "snapshot", "status", tmp_path / "data/store.db"], check=True)
    assert not [request for request in bed.front.requests[start:] if "user-agent" in request.headers]
    bed.run("offsite/shop/cluster", bed.recovery_key, "restic", "check", "--read-data")


def test_the_clusters_backup_has_the_parts_of_a_large_context(bed: Bed, tmp_path: Path) -> None:
    """A revision names only the list. The nodes here build nothing, so the test stores the three things itself."""
    cluster = bed.site.keys()["/megam/cluster"].value["id"]

    def store(content: bytes) -> dict[str, object]:
        digest = hashlib.sha256(content).hexdigest()
        shelf = bed.site.agent("n1").data / "agent/files" / cluster
        shelf.parent.mkdir(mode=0o700, exist_ok=True)
        shelf.mkdir(mode=0o700, exist_ok=True)
        (shelf / digest).write_bytes(content)
        return {"bytes": len(content), "digest": digest}

    part = store(b"a part")
    listed = store((b"gulp parts 1\n" + json.dumps({"parts": [part]}).encode()).ljust(4_099))
    revision = rpc_pb2.PutRequest(key=b"/megam/assemblies/gone/revisions/1", value=json.dumps(listed, separators=(",", ":")).encode())
    bed.site.store.members[0].kv.Put(revision, timeout=60)
    bed.site.megam("offsite", "run")
    bed.run("offsite/shop/cluster", bed.recovery_key, "restic", "restore", "latest", "--target", tmp_path)
    assert {part["digest"], listed["digest"]} <= {path.name for path in paths_in(tmp_path / "data/files", "*/*")}


@BOTH_BUCKETS
def test_a_repair_sends_lost_files_again_and_gives_up_only_the_backups_that_still_lack_data(bed: Bed, bucket: str) -> None:
    db = bed.launch(bucket, keep={"last": 10})
    data = folder(bed.site, db)
    bed.back_up(db)
    (data / "deleted").write_bytes(random.Random(1).randbytes(300_000))
    bed.back_up(db)
    (data / "deleted").unlink()
    (data / "kept").write_bytes(random.Random(2).randbytes(300_000))
    bed.back_up(db)
    newest, damaged, oldest = backups(bed.site, db)["backups"]
    for name, size in re.findall(r"<Key>(.*?)</Key>.*?<Size>(\d+)</Size>", bed.minio.call("GET", f"/{bucket}")):
        if f"{db}/data/" in name and int(size) > 200_000:
            bed.minio.call("DELETE", f"/{bucket}/{name}")

    assert f"megam backups run {db} --repair" in bed.back_up(db, expect=1)
    [advice] = re.findall(r"megam (backups run \S+ --repair)", bed.site.megam("why", db.split(".")[0], expect=None).out)
    bed.site.megam(*advice.split(), "--wait", deadline=300)
    found = backups(bed.site, db)
    assert "failure" not in found and {newest, oldest} <= set(found["backups"]) and damaged not in found["backups"]
    bed.restic(bucket, db, "check", "--read-data")
    bed.site.megam("backups", "restore", db, "--from", newest, "--wait")
    assert (folder(bed.site, db) / "kept").read_bytes() == random.Random(2).randbytes(300_000)


@pytest.mark.parametrize("bucket", ["offsite"])
def test_a_dead_machines_lock_holds_only_the_pruning_up(bed: Bed, bucket: str) -> None:
    db = bed.launch(bucket)
    bed.back_up(db)
    place = f"volumes/default/{db}"
    password = hmac.digest(bed.recovery_key.encode(), place.encode(), "sha256").hex()
    # Another host's restic reads its input for ever, and is killed with its lock in place.
    script = 'hostname dead; sleep 600 | restic --no-cache backup --stdin & until restic --no-cache --no-lock list locks | grep -q .; do :; done'
    bed.run(f"offsite/shop/{place}", password, "unshare", "--user", "--map-root-user", "--uts", "--pid", "--fork", "sh", "-c", script)
    for _ in range(4):
        bed.back_up(db)
    assert bed.restic(bucket, db, "--no-lock", "list", "locks") and len(backups(bed.site, db)["backups"]) == 5
