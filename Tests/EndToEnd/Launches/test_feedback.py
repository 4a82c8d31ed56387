"""Agents measure their runs, take what these report, and serve both."""

import json
import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import Processes, Server
from identity import USER
from launch_harness import Programs, Site, process_environment, running_site, tidy
from live_folder import contents_in
from policy_harness import python, reporter, top
from waiting import holds_for, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

# At SIGUSR1 it uses 0.2 s each in a short-lived child, a child that is seen before it ends, an orphan and itself.
WORKER = """
import os, signal, time
def burn():
    end = time.process_time() + 0.2
    while time.process_time() < end: pass
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
signal.sigwait([signal.SIGUSR1])
for pause in (0, 1.5):
    if not os.fork():
        burn(); time.sleep(pause); os._exit(0)
    os.wait()
burn()
open("data", "wb", 0).write(bytes(4 << 20))
if not os.fork():
    if os.fork(): os._exit(0)
    burn()
    held = b"x" * (48 << 20)
signal.pause()
"""


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=30) as site:
        yield site


@pytest.fixture
def site(shared: Site) -> Iterator[Site]:
    with tidy(shared):
        yield shared


def latest(site: Site, instance: str) -> dict[str, float]:
    return next((line["instances"][instance]["metrics"] for line in top(site, instance) if line["instances"]), {})


@pytest.mark.long("features")
def test_a_whole_process_tree_is_counted_once_and_the_store_sees_nothing(site: Site) -> None:
    name = site.launch("tree", python("work", WORKER))
    instance = f"{name}.work.0"
    lines = site.processes.start([site.programs.megam, "--endpoints", site.store.endpoints, "top", name, "-w", "-o", "json"], "top")

    def watched() -> list[tuple[float, dict[str, float]]]:
        frames = map(json.loads, [line for line in (site.processes.directory / "top.log").read_text().split("\n")[:-1] if line.startswith("{")])
        return [(frame["spanMilliseconds"] / 1000, frame["instances"][instance]["metrics"]) for frame in frames]

    def has_finished() -> bool:
        return any(metrics.get("cpu") == 0 and metrics["memory"] > 48 << 20 for _, metrics in watched())

    # The work follows a rest, over which it must not be averaged.
    wait_until(lambda: sum(metrics.get("cpu") == 0 for _, metrics in watched()) >= 3, "the run to rest")
    revision, pid = site.revision(), site.report(name, instance)["pid"]
    os.kill(pid, signal.SIGUSR1)
    wait_until(has_finished, "the orphan's memory")
    lines.terminate()

    # The kernel's own account of the run: each living process with the children that it has waited for.
    fields = [Path(f"/proc/{each}/stat").read_text().rpartition(")")[2].split() for each in site.runs(name)[instance].pids]
    used = sum(int(ticks) for each in fields for ticks in each[11:15]) / os.sysconf("SC_CLK_TCK")
    written = int(Path(f"/proc/{pid}/io").read_text().split()[11])
    assert sum(span * metrics.get("cpu", 0) for span, metrics in watched()) == pytest.approx(used, abs=0.15)
    assert sum(span * metrics["disk-write"] for span, metrics in watched()) == pytest.approx(written, abs=1 << 20)
    assert "network-in" not in watched()[-1][1] and site.revision() == revision
    assert {"cpu", "memory", "disk-write", "disk-free", "disk-used", "network-in"} <= top(site)[0]["metrics"].keys()
    assert "no component" in site.megam("top", f"{name}.none", expect=1).err


@pytest.mark.long("features")
def test_reports_arrive_by_a_long_path_and_after_a_restart_and_then_the_sampler_slows_down(site: Site) -> None:
    file, agent = site.processes.directory / "lines", site.agents[0]
    file.write_text("jobs 7\nnonsense\nrestarts 9")
    name = site.launch("long" * 12, reporter("name" * 12, file))
    instance = f"{name}.{'name' * 12}.0"
    wait_until(lambda: latest(site, instance).get("jobs") == 7, "the report")
    wait_until(lambda: "dropping metrics" in agent.log, "the warning")
    assert "jobs=7\n" in site.megam("top").out and agent.log.count("dropping metrics") == 1
    link = Path(process_environment(site.report(name, instance)["pid"])["MEGAM_METRICS"]).parent

    agent.kill()
    assert "the agent of n1 gives no feedback" in site.megam("top", expect=1).err
    file.write_text("jobs 8")
    agent.start()
    site.wait_up()
    wait_until(lambda: latest(site, instance).items() >= {("jobs", 8), ("restarts", 0), ("healthy", 1)}, "the next report")

    assert link.is_symlink()
    site.destroy_all()
    wait_until(lambda: not link.is_symlink(), "the link to go")
    thread = next(path.parent for path, name in contents_in(Path(f"/proc/{agent.process.pid}/task"), "*/comm").items() if name == b"feedback\n")

    def sleeps() -> int:
        return int((thread / "status").read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0])

    wait_until(lambda: "(sleeping)" in (thread / "status").read_text(), "the last tick")
    before = sleeps()
    holds_for(lambda: "it woke often" * (sleeps() > before + 3), 6, "the sampler to rest without runs")


def test_a_flood_of_reports_is_read_to_its_end(site: Site) -> None:
    flood = """
import os, socket, time
out = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
for number in range(301): out.sendto(b"jobs %d" % number, os.environ["MEGAM_METRICS"])
time.sleep(300)"""
    name = site.launch("flood", python("c", flood))
    wait_until(lambda: latest(site, f"{name}.c.0").get("jobs") == 300, "the last report")


@pytest.mark.long("features")
@pytest.mark.needs_root("it runs a component as another user")
def test_another_user_can_report(server: Server, programs: Programs, processes: Processes) -> None:
    processes.directory.chmod(0o755)
    file = processes.directory / "lines"
    file.write_text("jobs 7")
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site:
        name = site.launch("user", reporter("a", file, user=USER))
        wait_until(lambda: latest(site, f"{name}.a.0").get("jobs") == 7, "the report")
