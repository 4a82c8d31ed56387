"""Debian's gmond and gmetad take what analytics gives them. All runs on a host of its own, because gmetad listens on all addresses."""

import json
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree

import pytest
from harness import ROOT, free_ports
from hosts import Host
from launch_harness import Programs
from platform_harness import program
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agent")

GMOND, OURS, GMETAD = 8649, 8650, 8651
GMOND_CONF = """
globals { daemonize = no setuid = no mute = yes }
cluster { name = "pushed" }
tcp_accept_channel { bind = 127.0.0.1 port = 8649 }
"""
GMETAD_CONF = """
data_source "pushed" 2 127.0.0.1:8649
setuid off
rrd_rootdir "."
RRAs "RRA:AVERAGE:0.5:1:10"
"""
REPORTER = 'socket S, 1, 2, 0; while (1) { send S, "queue:jobs 12.5", 0, pack("S Z108", 1, $ENV{MEGAM_METRICS}); sleep 1 }'


def from_manual(start: str) -> str:
    return re.search(rf"^    ({start}.*)", (ROOT / "docs/operate/logs-and-health.md").read_text(), re.MULTILINE)[1]


def read(host: Host, port: int) -> dict[str, str]:
    """Returns the values in a port's XML by CLUSTER/HOST/METRIC."""
    text = host.run("bash", "-c", f"cat </dev/tcp/127.0.0.1/{port}").stdout
    assert text.isascii()
    return {
        "/".join(each.get("NAME") for each in (cluster, node, metric)): metric.get("VAL")
        for cluster in ElementTree.fromstring(text or "<none/>").iter("CLUSTER")
        for node in cluster.iter("HOST")
        for metric in node.iter("METRIC")
    }


@pytest.mark.needs_root("it makes a host")
@pytest.mark.parametrize("hosts", [1], indirect=True)
def test_gmetad_gets_the_figures_through_gmond_and_without_it(hosts: list[Host], programs: Programs) -> None:
    [host] = hosts

    def lacks(port: int, cluster: str) -> Callable[[], object]:
        wanted = {"n1/megam_shop.web.0.queue_jobs": "12.5", "n1/megam_instances": "1", "n2/megam_instances": "0"}
        return lambda: {(f"{cluster}/{name}", value) for name, value in wanted.items()} - read(host, port).items()

    def start_gmond() -> subprocess.Popen:
        return host.start("gmond", "/usr/sbin/gmond", "--foreground", "--conf", "gmond.conf")

    web = {"command": ["perl", "-e", REPORTER], "requirements": {"zone": "west"}}
    (host.directory / "shop.yaml").write_text(json.dumps({"name": "shop", "components": {"web": web}}))
    (host.directory / "gmond.conf").write_text(f"{GMOND_CONF}{from_manual('udp_recv_channel')}\n")
    (host.directory / "gmetad.conf").write_text(f"{GMETAD_CONF}{from_manual('data_source').replace(' 15 ', ' 2 ')}\n")
    # Both nodes have the same address, and one has a zone that would break the XML.
    host.start("n1", programs.gulpd, "--name=n1", "--agent", "--agent-zone=west")
    second = host.start("n2", programs.gulpd, "--name=n2", "--agent", "--agent-zone=<Zürich>", "--agent-endpoints=http://127.0.0.1:2379")
    host.start("engine", programs.megamd)
    flags = from_manual("megam-analytics --gmond").split()[1:]
    analytics = host.start("analytics", program("megam-analytics"), *flags, "--gmond-interval=1s")
    wait_until(lambda: "megam/n1/megam_instances" in read(host, OURS), "the first node")
    launch = host.run(programs.megam, "launch", "shop.yaml")
    assert launch.returncode == 0, launch.stderr

    log = host.processes.directory / "analytics.log"
    wait_until(lambda: "cannot send to gmond" in log.read_text(), "a word on the missing gmond")
    gmond = start_gmond()
    wait_until(lambda: no_complaint(lacks(GMOND, "pushed")()), "the figures in gmond")
    assert log.read_text().count("cannot send to gmond") == 1
    gmond.kill()
    gmond.wait()
    start_gmond()
    wait_until(lambda: no_complaint(lacks(GMOND, "pushed")()), "the figures in a restarted gmond")

    host.start("gmetad", "/usr/sbin/gmetad", "--debug=1", "--conf", "gmetad.conf")
    for cluster in ("pushed", "megam"):
        wait_until(lambda: no_complaint(lacks(GMETAD, cluster)()), "the figures in gmetad")
        wait_until(lambda: (host.directory / cluster / "n1/megam_memory.rrd").exists(), "a file for graphs")

    twin = host.run(program("megam-analytics"), *flags, "--listen=127.0.0.1:0", "--data-dir=twin")
    assert twin.returncode == 1 and "--ganglia-listen: cannot listen" in twin.stderr
    assert host.run(program("megam-analytics"), "--data-dir=twin").returncode == 1, "its own port is taken too"
    second.terminate()
    wait_until(lambda: {name.split("/")[1] for name in read(host, OURS)} == {"n1"}, "the silent node's figures to go")
    analytics.terminate()
    assert analytics.wait(30) == 0


@pytest.mark.parametrize("flag", ["--gmond=127.0.0.1:0", "--ganglia-listen=8650", "--ganglia-cluster=Zürich", "--gmond-interval=2m"])
def test_a_bad_flag_is_named(flag: str, tmp_path: Path) -> None:
    argv = [program("megam-analytics"), flag, "--listen=127.0.0.1:0", f"--endpoints=127.0.0.1:{free_ports(1)[0]}"]
    done = subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and re.search(f"{flag.split('=')[0]} .*: write ", done.stderr)
