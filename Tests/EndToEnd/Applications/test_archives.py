"""A component that backs itself up is restored as a whole: docs/reference/volumes.md."""

import subprocess
import time
from pathlib import Path

import pytest
from harness import Processes, Server, clean_environment
from launch_harness import Programs, Site, running_site
from test_volumes import folder, node_of
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it runs no other store")

# The first instance needs long to end. A restore to a moment in 2020 fails.
LEDGER = """cd "$MEGAM_VOLUME_DATA"
    trap 'sleep $((MEGAM_INDEX ? 0 : 2)); echo ends >>{journal}; exit' TERM
    grep -q TO=2020 megam-restore && {{ echo "the archive has a gap"; exit 1; }}
    [ ! -e megam-restore ] || {{ echo "restores $(grep TO= megam-restore)" >>{journal}; mv megam-restore order; }}
    while :; do cmp -s {report} "$MEGAM_OUTPUTS" || cp {report} "$MEGAM_OUTPUTS"; sleep 0.2; done"""

APART = {"one-each": {"components": ["db"], "apart": "node"}}


def shown(seconds: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def say(site: Site, name: str, report: Path, **outputs: object) -> None:
    report.write_text("".join(f"MEGAM_{key}={value}\n" for key, value in outputs.items()))
    wanted = {f"MEGAM_{key}": str(value) for key, value in outputs.items()}
    wait_until(lambda: all(site.report(name, f"{name}.db.{index}")["outputs"] == wanted for index in range(2)), "both reports")


@pytest.mark.long("buckets")
def test_all_instances_end_before_any_restores_and_their_data_stays(server: Server, programs: Programs, processes: Processes) -> None:
    journal, report, now = processes.directory / "journal", processes.directory / "report", int(time.time())
    for file in journal, report:
        file.touch()
        file.chmod(0o666)
    with running_site(server, programs, processes, agents=2, engines=1, lease=10) as site:
        fields = {"count": 2, "volumes": ["data"], "archive": {"to": "elsewhere"}, "restart": {"when": "always", "backoff": "50ms"}}
        name = site.launch("ledger", site.shell("db", LEDGER.format(journal=journal, report=report), ready_after="300ms", **fields), policies=APART)
        instances = [f"{name}.db.0", f"{name}.db.1"]
        for instance in instances:
            (folder(site, instance) / "rows").write_text("present")

        say(site, name, report, RESTORABLE_UNTIL=now + 86_400)
        assert "a time in the future" in site.megam("why", name, expect=None).out
        say(site, name, report, RESTORABLE_UNTIL=now, BACKUP_FAULT="the bucket is full")
        assert "the bucket is full" in site.megam("backups", "restore", name, expect=1).err
        say(site, name, report, RESTORABLE_SINCE=now - 900, RESTORABLE_UNTIL=now - 60, RESTORABLE_GAPS=f"{now - 500}-{now - 400}")
        assert "lacks the time" in site.megam("backups", "restore", name, "--from", shown(now - 450), expect=1).err
        assert "in the future" in site.megam("backups", "restore", name, "--from", shown(now + 3600), expect=None).err
        assert "reaches back only" in site.megam("backups", "restore", name, "--from", shown(now - 901), expect=1).err
        assert "reaches only up to" in site.megam("backups", "restore", name, "--from", shown(now - 30), "--wait-timeout=1s", expect=1).err
        assert "all instances at once" in site.megam("backups", "restore", instances[1], expect=None).err
        western = [programs.megam, "--endpoints", site.store.endpoints, "backups", "restore", name, "--from", shown(now - 100)[:-1]]
        assert "add the zone" in subprocess.run(western, env=clean_environment(TZ="WEST+5"), capture_output=True, text=True).stderr
        assert journal.read_text() == ""

        nodes = [node_of(site, each) for each in instances]
        site.megam("backups", "restore", name, "--from", shown(now - 100), "--wait")
        assert journal.read_text().splitlines() == ["ends"] * 2 + [f"restores TO={shown(now - 100)[:-1]}.000Z"] * 2
        assert [node_of(site, each) for each in instances] == nodes
        for instance in instances:
            assert not (folder(site, instance) / "rows").exists()
            assert (folder(site, instance, "data-replaced-*") / "rows").read_text() == "present"
        assert len({(folder(site, each) / "order").read_text() for each in instances}) == 1

        # Nothing says how far the archive of a stopped component reaches, so any moment is tried.
        site.megam("stop", name, "--wait")
        assert site.megam("status", "--json").json["withoutBackup"] == []
        site.megam("backups", "restore", name, "--from", "2020-01-01T00:00:00Z", "--wait")
        assert "only another restore" in site.megam("volumes", "cancel", instances[0], expect=1).err
        site.megam("start", name, "--wait", expect=3)
        assert "the archive has a gap" in site.megam("backups", "restore", name, "--from", "2020-01-02T00:00:00Z", "--wait", expect=3).text

        # An instance whose node is down gets the order when that returns, and never runs its former data again.
        site.megam("backups", "restore", name, "--wait")
        site.agent(nodes[1]).kill()
        wait_until(lambda: nodes[1] not in site.live_nodes, "the node to be lost")
        journal.write_text("")
        request = site.megam("backups", "restore", f"{name}.db", "--json").json["request"]["id"]
        wait_until(lambda: journal.read_text().splitlines() == ["ends", "restores TO="], "the other instance to restore")
        site.agent(nodes[1]).start()
        wait_until(lambda: journal.read_text().splitlines() == ["ends", "restores TO="] * 2, "the late instance to restore")
        site.megam("requests", request, "--wait")

        # The order has ended, so an instance whose volumes a person has deleted begins empty.
        site.megam("scale", name, "db=1", "--wait")
        site.megam("volumes", "rm", f"{instances[1]}:data")
        wait_until(lambda: not any(key.endswith(f"{instances[1]}:data") for key in site.keys("/megam/volumes/")), "the volume to go")
        site.megam("scale", name, "db=2", "--wait")
        assert not (folder(site, instances[1]) / "order").exists()
