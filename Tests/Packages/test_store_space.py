"""The advice for a store near its quota. Only an agent from the package can carry it out."""

from typing import Any

import pytest
from advice import advising, follow
from hosts import Host
from steps import DEFAULTS, found_cluster, launch_keeper, wait_for_keeper
from waiting import Complaint, no_complaint, wait_until

QUOTA = 32 << 20


@pytest.mark.long("packages")
def test_reclaim_ends_the_incident_of_a_store_near_its_quota(host: Host) -> None:
    def incidents() -> list[dict[str, Any]]:
        return [each for each in host.json("megam", "incidents", "--json") if each["kind"] == "store-near-quota" and "recoveredAt" not in each]

    def fill() -> Complaint:
        """Each value replaces the last, so nearly all of the store is history."""
        status = host.json("gulpctl", "endpoint", "status", "-w", "json")[0]["Status"]
        if status["dbSize"] < QUOTA * 0.85:
            host.run("sh", "-c", "head -c 750000 /dev/urandom | base64 | gulpctl put filler")
        return Complaint(status)

    host.write(DEFAULTS, f"GULPD_QUOTA_BACKEND_BYTES={QUOTA}\n")
    host.write("/etc/default/megamd", "MEGAMD_FLAGS=--incident-after=1s\n")
    found_cluster(host)
    launch_keeper(host)
    host.run("gulpctl", "put", "note", "precious")

    printed = wait_until(lambda: advising("reclaim-store", incidents()) or fill(), "the advice to reclaim")
    follow("reclaim-store", printed, lambda *words: host.run("megam", *words))
    wait_until(lambda: no_complaint(incidents()), "the incident to end")
    assert host.run("gulpctl", "get", "note", "--print-value-only").stdout == "precious\n"
    wait_for_keeper(host, starts=1)
