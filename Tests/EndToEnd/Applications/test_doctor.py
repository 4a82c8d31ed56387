"""`megam doctor` looks at a cluster now: docs/operate/doctor.md."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from certificates import Authority
from doors import Door, echo, site_with_doors
from harness import Processes, Server
from launch_harness import Programs, freeze, thaw
from minio_harness import MinIO
from waiting import Complaint, wait_until

pytestmark = pytest.mark.gulpd_only("the checks need nothing of the store that other tests do not try")


@pytest.fixture
def door(server: Server, programs: Programs, processes: Processes) -> Iterator[Door]:
    with site_with_doors(server, programs, processes, ["n1"], agents=1, engines=1, lease=30) as doors:
        yield doors[0]


def results(checkup: dict[str, Any], topic: str) -> list[str]:
    return [each["result"] for each in checkup["findings"] if each["topic"] == topic]


def test_doctor_passes_with_steps_left_and_names_a_frozen_door(door: Door, tmp_path: Path) -> None:
    site, report = door.agent.site, tmp_path / "report.json"

    def is_sound() -> bool | Complaint:
        checkup = json.loads(site.megam("doctor", "-o", "json", expect=None).out)
        return (checkup["servers"], results(checkup, "door")) == ("ok", ["ok", "ok"]) or Complaint(checkup)

    wait_until(is_sound, "the node and its door to pass")
    assert "megam offsite set" in site.megam("doctor").out
    pids = door.haproxy_pids()
    try:
        for pid in pids:
            freeze(pid)
        said = site.megam("doctor", "--save", report, expect=1).out
    finally:
        for pid in pids:
            thaw(pid)
    assert "HAProxy on n1 does not serve" in said
    saved = json.loads(report.read_text())
    assert saved["checkup"]["servers"] == "failed" and list(saved["nodeVersions"]) == ["n1"]
    assert results(saved["checkup"], "bucket") == ["todo"]
    assert all(each.get("fix") for each in saved["checkup"]["findings"] if each["result"] == "failed")
    assert "cannot be written" in site.megam("doctor", "--save", tmp_path / "no" / "folder", expect=1).text


def test_a_certificate_passes_only_if_this_computer_trusts_what_the_door_shows(door: Door, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    site, root = door.agent.site, Authority(tmp_path / "root")
    own = root.issue("own", ("DNS:www.own.test",))
    site.megam("certificates", "add", own.cert, own.key, root.cert)
    site.megam("launch", site.write({"name": site.name("own"), "components": [echo("web", [{"host": "www.own.test", "tls": "own"}])]}), "--wait")

    def is_judged(wanted: str) -> bool | Complaint:
        checkup = json.loads(site.megam("doctor", "-o", "json", expect=None).out)
        return results(checkup, "certificate") == [wanted] or Complaint(checkup)

    monkeypatch.setenv("SSL_CERT_FILE", str(root.cert))
    wait_until(lambda: is_judged("ok"), "the door to show the certificate")
    monkeypatch.delenv("SSL_CERT_FILE")
    assert is_judged("warning") is True


@pytest.mark.long("buckets")
def test_doctor_tries_the_bucket_although_its_last_backup_is_good(door: Door, processes: Processes, monkeypatch: pytest.MonkeyPatch) -> None:
    site, minio = door.agent.site, MinIO(processes)

    def bucket() -> list[str]:
        return results(json.loads(site.megam("doctor", "-o", "json", expect=None).out), "bucket")

    monkeypatch.setenv("MEGAM_S3_ACCESS_KEY", minio.access_key)
    monkeypatch.setenv("MEGAM_S3_SECRET_KEY", minio.secret_key)
    site.megam("offsite", "set", f"s3:{minio.make_bucket('offsite')}/shop")
    wait_until(lambda: set(found := bucket()) == {"ok"} or Complaint(found), "a backup in a working bucket")
    for label in re.findall("<Key>(shop/backups/.*?)</Key>", minio.call("GET", "/offsite", "list-type=2")):
        minio.call("DELETE", f"/offsite/{label}")
    assert "it is not there any more" in site.megam("doctor", expect=1).out
    minio.change_key()
    said = site.megam("doctor", expect=1).out
    assert "cannot use the bucket" in said and MinIO.secret_key not in said
    minio.stop()
    assert "cannot be reached" in site.megam("doctor", expect=1).out
