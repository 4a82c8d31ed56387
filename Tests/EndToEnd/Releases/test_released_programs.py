"""The programs of the first release are replaced under a running assembly, which is then updated."""

from pathlib import Path

import pytest
from harness import Processes, Server, released_gulpd
from launch_harness import Programs, running_site

pytestmark = pytest.mark.open_cluster("it is about releases without secure clusters")

@pytest.mark.needs_root("the released programs connect to the store only as root")
@pytest.mark.long("upgrade")
def test_an_assembly_runs_on_through_the_upgrade_and_is_updated(server: Server, programs: Programs, processes: Processes) -> None:
    folder = Path(released_gulpd()).parent
    released = Programs(*(str(folder / name) for name in ("gulpd", "gulp-guard", "megamd", "megam")))
    with running_site(Server(released.gulpd, "gulpd"), released, processes, engines=1, lease=30) as site:
        marks = processes.directory / "marks"
        job = site.shell("job", f"echo ran >>{marks}", restart="never", ready_after="1h")
        db = site.shell("db", "exec sleep 1000", on_disconnect="stop")
        web = site.shell("web", "exec sleep 1000", count=2, depends_on=["job"])
        name = site.launch("old", job, db, web)
        changed = site.write({"name": name, "components": [job, db, web | {"health": {"command": "true"}}]})

        def pids() -> list[int]:
            return [run.pid for _, run in sorted(site.runs(name).items())]

        before = pids()
        site.programs = programs
        for member in site.store.members:
            member.stop()
            member.server = server
            site.store.start()
        for agent in site.agents:
            agent.stop()
            agent.gulpd, agent.guard = programs.gulpd, programs.guard
            agent.start()
            site.wait_up()
        site.engines[0].stop()
        site.engines[0].start()
        site.megam("start", name, "--wait")
        assert pids() == before and len(before) == 3

        site.megam("update", changed, "--wait")
        assert [old == new for old, new in zip(before, pids(), strict=True)] == [True, False, False]
        site.megam("rollback", name, "--wait")

        # The released megam writes no requests, and its words count all the same.
        site.programs = released
        assert "warning" not in site.megam("show", name).text
        for command in ("stop", "start", "destroy"):
            site.megam(command, name, "--wait")
        assert marks.read_text() == "ran\n"
