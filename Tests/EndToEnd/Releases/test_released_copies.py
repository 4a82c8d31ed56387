"""A trial copy is left over when programs of release 0.4 come back. They know no copies, and must do no harm with it."""

import dataclasses
import os
import signal
import subprocess
from collections.abc import Iterator

import pytest
from harness import ROOT, Processes
from launch_harness import Programs
from network_fleet import INSIDE, MARKER
from trial_scene import BACKUP, INFIX, DrillScene, container, running_drill_scene
from waiting import Complaint, wait_until

pytestmark = [
    pytest.mark.long("older"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]

PREVIOUS = ROOT / ".build-released/0.4/bin"
#: It makes every login that it is asked for, and names its assembly on its page.
PROVIDER = f"""
mkdir -p /tmp/pages; echo {MARKER} $MEGAM_ASSEMBLY >/tmp/pages/index.html; httpd -p {INSIDE} -h /tmp/pages
while :; do
    names=$(grep ^MEGAM_CLIENTS= "$MEGAM_BINDINGS" | grep -o '"[^"]*":' | tr -d '":' | tr '\\n' ,)
    echo "CLIENTS=$names" >"$MEGAM_OUTPUTS.new"; mv "$MEGAM_OUTPUTS.new" "$MEGAM_OUTPUTS"
    echo "logins: $names"
    sleep 1
done
"""


class ReturningScene(DrillScene):
    """`shop` binds `pg`. Both are on vm2, and so are the kept copies of a failed drill."""

    megamd: subprocess.Popen
    copy = ""

    def start_client(self, name: str, *argv: object) -> None:
        self.megamd = self.processes.start(list(argv), name)

    def fill(self) -> None:
        super().fill()
        offer = {"env": {"LOGIN": "${client.name}:${client.password}@${self.host}:${self.port}"}}
        self.launch("pg", {"db": container(PROVIDER, "vm2", ports={"http": {"inside": INSIDE}}, offer=offer)})
        web = container("echo an order >/data/row; exec sleep 9000", "vm2", volumes={"data": "/data"}, backup=BACKUP, binds=["db.pg"])
        self.launch("shop", {"web": web})
        self.back_up("shop")
        self.drill("shop", "--keep", "--component", "web", "--", "false", expect=3)
        (self.copy,) = (name for name in self.copies() if name.startswith("shop"))


@pytest.fixture(scope="module")
def scene(programs: Programs, module_processes: Processes) -> Iterator[DrillScene]:
    assert PREVIOUS.exists(), f"no {PREVIOUS}; build it with: Tests/build-released.sh .build-released/0.4 0.4"
    with running_drill_scene(programs, module_processes, ReturningScene) as running:
        yield running


def test_the_released_engine_makes_no_login_for_a_copy(scene: ReturningScene) -> None:
    scene.megamd.terminate()
    scene.megamd.wait(60)
    scene.start_client("released-megamd", *scene.client(PREVIOUS / "megamd"))
    # This client gets its login after the engine has looked at all others.
    scene.launch("blog", {"web": container("exec sleep 9000", "vm2", binds=["db.pg"])})
    logins = scene.ask_megam("logs", "pg").out
    assert "blog," in logins and INFIX not in logins
    # That engine shows the copy production's names, and the walls still refuse them.
    wait_until(lambda: "web.blog" in scene.shell(f"{scene.copy}.web.0", "cat /etc/hosts"), "production's names")
    fetch = f"timeout 5 wget -Y off -qO- db.pg:{INSIDE}"
    wait_until(lambda: scene.shell("blog.web.0", fetch) == f"{MARKER} pg", "the new client to reach production")
    assert scene.shell(f"{scene.copy}.web.0", fetch) != f"{MARKER} pg"


def test_the_released_agent_starts_no_copy(scene: ReturningScene) -> None:
    instance = f"{scene.copy}.web.0"
    agent = scene.agents[scene.near.name]
    agent.terminate()
    agent.wait(60)
    os.kill(scene.container_pid(instance), signal.SIGKILL)
    scene.programs = dataclasses.replace(scene.programs, gulpd=str(PREVIOUS / "gulpd"), guard=str(PREVIOUS / "gulp-guard"))
    scene.start_agent(scene.near)

    def misses_secret() -> bool | Complaint:
        # The specification names the secret all along, so only the agent's report counts.
        instances = scene.ask_megam("show", scene.copy, "--json").json["instances"]
        reports = [each.get("report", {}) for each in instances if each["instance"] == instance]
        return any("secret GULP_TRIAL_WALLS" in report.get("reason", "") for report in reports) or Complaint(reports)

    wait_until(misses_secret, "the agent to miss the secret")
    assert scene.container(instance) is None
    assert scene.container("shop.web.0") is not None
