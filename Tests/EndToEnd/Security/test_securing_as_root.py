"""`gulpctl secure` under an agent that is root. The node is on loopback, so it installs no packet filter."""

import json
from pathlib import Path

import pytest
from launch_harness import Site
from live_folder import paths_in
from securing_harness import Root
from test_securing import site  # noqa: F401
from waiting import wait_until

pytestmark = [
    pytest.mark.needs_root("the agent changes users"),
    pytest.mark.gulpd_only("etcd has no authority"),
    pytest.mark.open_cluster("the test itself secures the cluster"),
    pytest.mark.long("security"),
]


def test_a_run_of_root_gets_a_user_of_its_own_and_keeps_its_files(site: Site) -> None:  # noqa: F811
    root = Root(site, site.store.members[0])
    script = """umask 077; mkdir -p "$MEGAM_VOLUME_DATA/db"
        for file in "$MEGAM_VOLUME_DATA/db/table" notes; do id -un >>"$file"; done
        [ "$(id -u)" != 0 ] || chown -R nobody "$MEGAM_VOLUME_DATA/db"
        echo "volume=$MEGAM_VOLUME_DATA" >"$MEGAM_OUTPUTS"; exec sleep 600"""
    name = site.launch("db", site.shell("main", script, volumes=["data"], health={"command": ["sh", "-c", 'test -s "$MEGAM_OUTPUTS"']}))

    root.run("gulpctl", "secure", "--yes", "--wait-timeout=120s")
    key = f"/megam/reports/m1/{name}.main.0"
    report = json.loads(root.run("gulpctl", "get", "--unseal", "--print-value-only", key))
    assert report["isOpenRun"] is False
    files = [paths_in(root.member.data, "agent/volumes/*/*/data/db/table")[0], Path(f"/proc/{report['pid']}/cwd/notes")]
    wait_until(lambda: all(file.read_text().split() == ["root", f"gulp-{name}"] for file in files), "both runs' lines")
