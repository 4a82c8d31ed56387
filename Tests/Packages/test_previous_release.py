"""A cluster of release 0.4, made by its own programs, takes today's packages by its own `megam upgrade`.

Whatever an upgrade must carry over or mend is a step in `STEPS`. A step uses 0.4 up to its `yield`, and checks the upgraded cluster after it.
"""

import base64
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from conftest import PROGRAMS, ROOT, Packages, build, released_tree
from laptop import PATIENCE, Laptop
from local_cloud import LocalCloud
from package_site import publishing
from site_assembly import SITE, create
from visitors import Visitor
from waiting import wait_until

pytestmark = pytest.mark.long("previous")

PREVIOUS = ROOT / ".build-released/0.4/bin"
WAIT = ("--wait", f"--wait-timeout={PATIENCE}s")
GUARDED = """
name: staff
inputs: {admin-password: {generate: true}}
components:
  web:
    command: [sh, -c, 'exec python3 -m http.server --directory /usr/share/base-files "$PORT"']
    env: {OWN: "${admin-password}", EDITION: first}
    ports: [http]
    routes: [{host: staff.example.test, tls: authority, password: "${admin-password}"}]
"""


@pytest.fixture(scope="session")
def previous_packages(folder: Path) -> Packages:
    assert PREVIOUS.exists(), "make test-long SHARD=previous builds the programs of 0.4"
    return build(released_tree("0.4", folder / "tree-0.4"), folder / "0.4", PROGRAMS=str(PREVIOUS), PACKAGE_VERSION="0.4.0")


@contextmanager
def generated_route_password(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    host, placeholder, file = "staff.example.test", "tobegenerated00000000000f19cfc7a", laptop.folder / "staff.yaml"
    for command, edition in [("launch", "first"), ("update", "second")]:
        file.write_text(GUARDED.replace("first", edition))
        laptop.megam(command, str(file), *WAIT)
    generated = laptop.megam("exec", "staff.web.0", "--", "printenv", "OWN").stdout.strip()

    def statuses() -> list[str]:
        logins = [base64.b64encode(f"admin:{word}".encode()).decode() for word in (generated, placeholder)]
        return [visitor.ask(host, headers={"Authorization": f"Basic {login}"})[:3] for login in logins]

    wait_until(lambda: statuses() == ["401", "200"], "0.4 to take the placeholder")
    with visitor.load(host, clients=1) as without_password:
        yield
        wait_until(lambda: statuses() == ["200", "401"], "the route to take only the generated password")
    # A route with a new guard answers 503 until its door has reloaded.
    assert {answer[:3] for answer in without_password} - {"503"} == {"401"}
    wait_until(lambda: "public password" in laptop.megam("status").stdout, "the owner to be told")
    assert "anybody could compute" in laptop.megam("events", "--all").stdout
    laptop.megam("rollback", "staff", *WAIT)
    assert statuses() == ["200", "401"]


@contextmanager
def limited_key(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    key = laptop.megam("keys", "add", "ci", "--assembly", "site,later").stdout.strip()
    laptop.megam("organisations", "add", "acme")
    yield
    assert "later (default), site (default)" in laptop.megam("status").stderr
    assert "running" in laptop.type("megam list", laptop.folder, MEGAM_KEY=key).stdout
    (laptop.folder / "later.yaml").write_text("{name: later, components: {web: {command: [sleep, '600']}}}")
    assert "this key is limited" in laptop.type("megam launch later.yaml --organisation acme", laptop.folder, MEGAM_KEY=key).stderr


@contextmanager
def site_under_load(laptop: Laptop, visitor: Visitor) -> Iterator[None]:
    machines = list(laptop.cloud.machines().values())
    instances = [machine.processes("python3") for machine in machines]
    with visitor.load(SITE) as answers:
        yield
    assert {answer[:3] for answer in answers} == {"200"}, [answer for answer in answers if answer[:3] != "200"]
    assert [machine.processes("python3") for machine in machines] == instances


# The checks run in reverse order, so the last step sees the upgrade alone.
STEPS = [generated_route_password, limited_key, site_under_load]


def test_a_cluster_of_0_4_is_upgraded_under_load(previous_packages: Packages, packages: Packages, local_cloud: LocalCloud, tmp_path: Path) -> None:
    # megam looks for the provisioner `local` where its package has it.
    (tmp_path / "usr/bin").mkdir(parents=True)
    shutil.copytree(ROOT / "cluster/megam-local", tmp_path / "usr/share/megam/local")
    laptop = Laptop(tmp_path, local_cloud, Path(shutil.copy(PREVIOUS / "megam", tmp_path / "usr/bin")), previous_packages["gulpd"].parent)
    visitor = create(laptop, 3)
    laptop.wait_for_machines(3, 0)

    with ExitStack() as steps:
        for step in STEPS:
            steps.enter_context(step(laptop, visitor))
        with publishing(laptop.folder / "site") as publish:
            upgrade = laptop.type(f"megam upgrade --packages {publish(packages['gulpd'].parent)}", laptop.folder)
        assert upgrade.returncode == 0
        assert laptop.megam("nodes").stdout.count(packages["gulpd"].name.split("_")[1]) == 3
        # The megam of 0.4 must read the records that are new to it.
        for command in ("status", "incidents", "events --all"):
            laptop.megam(*command.split())
        laptop.program = PROGRAMS / "megam"

    laptop.megam("clusters", "destroy", "shop", "--yes")
    assert local_cloud.machines() == {}
