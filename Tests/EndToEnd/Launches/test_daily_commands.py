"""Restarts, scaling to 0, scheduled jobs and the times of logs, with real programs."""

import dataclasses
import re
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
from harness import Processes, Server
from launch_harness import Programs, Site, running_site
from platform_harness import Platform
from snapshots import founder_flags, save, snapshot
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("it is about gulp's own programs")


@pytest.fixture
def site(server: Server, programs: Programs, processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site:
        yield site


def wait_runs(site: Site, name: str, states: str) -> list[dict[str, Any]]:
    """Waits until the states of the job's runs match a pattern, and returns the runs."""
    runs: list[dict[str, Any]] = []

    def differs() -> str:
        runs[:] = site.megam("schedules", name, "--json", expect=None).json["items"][0]["runs"]
        return "" if re.fullmatch(states, " ".join(run["state"] for run in runs)) else str(runs)

    wait_until(lambda: no_complaint(differs()), f"the runs to be {states}")
    return runs


def shared_folder(site: Site) -> Path:
    """Makes a folder in which the user of any component may write."""
    folder = site.processes.directory / "shared"
    folder.mkdir()
    folder.chmod(0o777)
    return folder


def test_a_day_with_an_application(site: Site) -> None:
    quick = {"ready_after": "10ms", "update": {"stable-for": "0s"}}
    web = site.shell("web", "echo up $MEGAM_REVISION; exec sleep 1000", count=2, **quick)
    db = site.shell("db", "cd $MEGAM_VOLUME_DATA; printf x >> starts; cat starts; echo; exec sleep 1000", volumes=["data"], **quick)
    # The next 29th of February is far away, so only a person starts this job.
    job = site.shell("report", "echo due $MEGAM_DUE; exit 3", kind="job", schedule={"cron": "0 3 29 2 *", "time-zone": "Asia/Tokyo"})
    name = site.launch("shop", web, db, job)
    file = site.write({"name": name, "components": [web, db, job]})

    site.megam("restart", f"{name}.web", "--wait")
    wait_until(lambda: site.megam("logs", f"{name}.web").out.count("up 2") == 2, "both instances to have a new run")
    assert not site.megam("plan", file, "--json").json["changed"]
    assert "nothing to change" in site.megam("update", file).out
    assert "no earlier revision" in site.megam("rollback", name, expect=1).text
    assert re.search(r"^2 +current +\S+ +restart", site.megam("history", name).out, re.MULTILINE)
    assert "--again report" in site.megam("restart", f"{name}.report", expect=1).text

    lines = site.megam("logs", f"{name}.web.0", "--timestamps").out
    (stamp,) = re.findall(r"^(\S+Z) up 2$", lines, re.MULTILINE)
    recent = site.megam("logs", f"{name}.web.0", "--since", stamp).out
    assert "up 1" in lines and "up 1" not in recent and "up 2" in recent

    site.megam("scale", name, "db=0", "web=0", "--wait")
    shown = site.megam("show", name, "--json").json
    assert shown["state"]["state"] == "running" and not site.assignments(name)
    site.megam("scale", name, "db=1", "--wait")
    wait_until(lambda: "xx\n" in site.megam("logs", f"{name}.db").out, "the volume to have both starts")

    assert re.search(r"report +0 3 29 2 \* \(Asia/Tokyo\) +skip +run +\d+-02-28T18:00:00Z", site.megam("schedules", name).out)
    site.megam("start", name, "--again", "report")
    (run,) = wait_runs(site, name, "failed")
    assert run["code"] == 3 and run["isManual"]
    wait_until(lambda: f"due {run['due']}" in site.megam("logs", f"{name}.report").out, "the log of the ended run")
    wait_until(
        lambda: [each["cause"]["kind"] for each in site.megam("why", name, "--json", expect=None).json["findings"]] == ["run-failed"],
        "why to name only the failed run",
    )

    with Platform(site) as platform:
        admin, path = platform.admin, f"/v2/assemblies/{name}"
        assert [line["text"] for line in admin.items(f"{path}/logs", since=run["due"], text="due")] == [f"due {run['due']}"]
        assert admin.items(f"{path}/logs", since="2999-01-01") == []
        assert admin.get(f"{path}/logs?since=soon").status_code == 400
        # The run is so short that the gateway may never see its assignment.
        with admin.events(f"{path}/logs/stream", params={"text": "due"}) as events:
            events.until(lambda event: run["due"] in str(event.data))
            admin.ok("POST", f"{path}/start", json={"again": ["report"]})
            second = wait_runs(site, name, "failed failed")[1]
            events.until(lambda event: f"due {second['due']}" in str(event.data))
        assert admin.items(f"{path}/schedules")[0]["runs"] == [run, second]

        assert "scaled to 0" in admin.post(f"{path}/restart", json={"components": ["web"]}).json()["detail"]
        assert "scaled to 0" in admin.post(f"{path}/start", json={"again": ["web"]}).json()["detail"]
        request = admin.ok("POST", f"{path}/restart", json={"components": ["db"]})["request"]
        assert admin.ok("GET", f"/v2/requests/{request['id']}?wait=50")["state"] == "done"
        entry = admin.items("/v2/audit")[0]
        assert (entry["path"], entry["detail"], entry["outcome"]) == (f"{path}/restart", "db", "done")


@pytest.mark.long("launches")
def test_each_minute_has_one_run_while_engines_die(server: Server, programs: Programs, processes: Processes) -> None:
    with running_site(server, programs, processes, agents=2, engines=2, lease=10) as site:
        started = shared_folder(site) / "started"
        name = site.launch("jobs", site.shell("tick", f"echo $MEGAM_DUE >> {started}", kind="job", schedule="* * * * *"))
        # The leader dies before a due time, and then as it starts a run.
        for count, second in enumerate((55, 0.02), start=1):
            time.sleep((second - time.time()) % 60)
            leader = site.leading_engine()
            leader.kill()
            leader.start()
            wait_runs(site, name, " ".join(["succeeded"] * count) + ".*")
        runs = wait_runs(site, name, "succeeded( succeeded)+")
        times = [run["due"] for run in runs]
        assert started.read_text().split()[: len(times)] == times
        minutes = [datetime.fromisoformat(each).timestamp() / 60 for each in times]
        assert minutes == [minutes[0] + index for index in range(len(minutes))]


@pytest.mark.open_cluster("it restores its store by etcd's flags")
@pytest.mark.long("launches")
def test_a_restore_repeats_no_run(site: Site, gulpctl: str) -> None:
    folder = shared_folder(site)
    started, go = folder / "started", folder / "go"
    script = f"echo $MEGAM_DUE >> {started}; until [ -e {go} ]; do sleep 0.1; done"
    name = site.launch("jobs", site.shell("tick", script, kind="job", schedule={"cron": "* * * * *", "overlap": "wait"}))
    site.megam("start", name, "--again", "tick")
    wait_until(lambda: started.exists(), "the first run")
    file = save(gulpctl, site.store.leader())
    go.touch()
    wait_runs(site, name, "succeeded succeeded.*")

    site.store.kill_all()
    for member in site.store.members:
        member.data = member.data.with_name(f"restored-{member.name}")
        snapshot(gulpctl, "restore", file, *founder_flags(dataclasses.replace(member, flags=[])))
    site.store.start()
    site.wait_up()

    wait_runs(site, name, "(unknown|lost) unknown.*")
    site.megam("start", name, "--again", "tick")
    wait_runs(site, name, ".* succeeded")
    times = started.read_text().split()
    assert len(set(times)) == len(times) >= 3
