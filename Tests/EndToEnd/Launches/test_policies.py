"""Policies scale, heal and place, and each decision happens once although the engine is killed."""

import json
import re
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import etcd3
import pytest
from harness import ROOT, Processes, Server
from launch_harness import Programs, Site, running_site, tidy
from policy_harness import decisions, reporter
from waiting import holds_for, wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no agents")

QUICK = {"metric": "jobs", "target": 10, "maximum": 2, "window": "1s", "grace": "0", "up-cooldown": "0", "down-cooldown": "0"}


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    def give_zones(site: Site) -> None:
        for agent, zone in zip(site.agents, ["west", "west", "east"], strict=True):
            agent.flags = ("--agent-zone", zone)

    with running_site(server, programs, module_processes, give_zones, engines=1, lease=30, engine_lease=2) as site:
        yield site


@pytest.fixture
def site(shared: Site) -> Iterator[Site]:
    with tidy(shared):
        yield shared


def policy_file(site: Site, **policies: Any) -> Path:
    file = site.processes.directory / "policies.yaml"
    file.write_text(json.dumps({"policies": policies}))
    return file


def nodes(site: Site, name: str, component: str) -> list[str]:
    return sorted(node for node, instance in site.assignments(name) if f".{component}." in instance)


def kill_engine_at(site: Site, name: str, words: str) -> None:
    """Kills the engine as soon as a watch shows the decision, so that the kill races with the planner."""
    host, port = site.store.members[0].endpoint.split(":")
    killed = threading.Event()

    def look(response: Any) -> None:
        if not killed.is_set() and any(words.encode() in event.value for event in getattr(response, "events", [])):
            site.engines[0].kill()
            killed.set()

    with etcd3.client(host, port) as client:
        watch = client.add_watch_callback(f"/megam/assemblies/{name}/steering", look, start_revision=1)
        assert killed.wait(90), f"no decision says {words}: {decisions(site, name)}"
        client.cancel_watch(watch)
    site.engines[0].start()


@pytest.mark.long("features")
@pytest.mark.open_cluster("it looks for words in values that are sealed")
def test_a_killed_engine_scales_and_heals_once_and_a_replay_agrees(site: Site) -> None:
    load, starts, saved = (site.processes.directory / word for word in ("load", "starts", "saved"))
    load.write_text("jobs 20")
    check = {"command": ["false"], "interval": "500ms", "threshold": 1, "grace": "0"}
    name = site.launch(
        "both", reporter("web", load), site.shell("sick", f"echo $MEGAM_NODE >> {starts}; exec sleep 600", health=check), wait=False,
        policies={"busy": {"components": "web", "scale": QUICK}, "mend": {"components": "sick", "heal": {"after": "1s", "restarts": 1}}},
    )  # fmt: skip
    for words in ("from 1 to 2", "restarts sick.0", "replaces sick.0"):
        kill_engine_at(site, name, words)
    wait_until(lambda: len(nodes(site, name, "web")) == 2, "a second instance")
    load.write_text("jobs 1")
    kill_engine_at(site, name, "from 2 to 1")
    wait_until(lambda: len(nodes(site, name, "web")) == 1 and "gives up" in str(decisions(site, name)), "the last steps")

    # A slow machine may add that feedback is missing.
    told = [text for text in decisions(site, name) if "no feedback" not in text]
    assert sorted(text.split()[2] for text in told) == ["gives", "replaces", "restarts", "scales", "scales"], told
    assert "policy busy: scales web from 1 to 2: jobs averaged 20 over 1s on 1 instance, so the target of 10 needs 2" in told
    first, second, third = starts.read_text().split()
    assert first == second != third
    assert "gives up" in site.megam("policy", "list", name).out and "gives up" in site.megam("why", name, expect=None).out

    def stored() -> list[Any]:
        return [site.keys(f"/megam/assemblies/{name}/{key}") for key in ("steering", "spec")]

    before = stored()
    replayed = site.megam("policy", "test", name, "--policy", "busy").out
    assert re.findall(r"from (\d) to (\d)", replayed) == [("1", "2"), ("2", "1")]
    saved.write_text(site.megam("top", name, "--since", "1h", "-o", "json").out)
    proposed = policy_file(site, busy={"components": "web", "scale": QUICK | {"target": 4, "maximum": 9}})
    assert "from 1 to 5" in site.megam("policy", "test", name, proposed, "--from", saved, "-o", "json").json["decisions"][0]["text"]
    assert f"{load}:1:" in site.megam("policy", "test", name, "--from", load, expect=2).err
    holds_for(lambda: "it wrote" * (stored() != before), 1.5, "the manager is content")


def test_healing_does_not_wait_for_an_update_that_has_failed_for_good(site: Site) -> None:
    def broken(code: int) -> dict[str, Any]:
        return site.shell("a", f"exit {code}", restart={"attempts": 0}, ready_after="1m", update={"healthy-within": "1s"})

    name = site.launch("stuck", broken(1), expect=3)
    site.megam("update", site.write({"name": name, "components": [broken(2)], "policies": {"mend": {"heal": {"after": "0"}}}}))
    wait_until(lambda: "restarts a.0" in str(decisions(site, name)), "a restart")
    assert site.record(name)["rollout"]


def test_placement_rules_hold_at_the_launch_and_move_what_runs(site: Site) -> None:
    parts = [site.shell(word, "exec sleep 600", count=count, ready_after="0") for word, count in (("wide", 2), ("a", 1), ("b", 1))]
    pair = {"components": ["a", "b"]}
    name = site.launch("place", *parts, policies={"zones": {"components": "wide", "spread": "zone"}, "pair": pair | {"together": "node"}})
    assert nodes(site, name, "wide").count("n3") == 1 and nodes(site, name, "a") == nodes(site, name, "b")
    assert "contradicts pair" in site.megam("policy", "set", name, policy_file(site, far=pair | {"apart": "zone"}), expect=2).err
    site.megam("policy", "set", name, policy_file(site, pair=pair | {"apart": "zone"}), "--wait")
    wait_until(lambda: sorted(nodes(site, name, "a") + nodes(site, name, "b")) in (["n1", "n3"], ["n2", "n3"]), "one to leave")


def test_the_manuals_examples_run(site: Site) -> None:
    shop, policies, worker = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/reference/policies.md").read_text(), re.DOTALL)
    file, name = site.processes.directory / "example.yaml", site.name("shop")
    for text, command in (
        (worker, ["launch", file, "--name", site.name("worker")]),
        (shop, ["launch", file, "--name", name, "--wait"]),
        (policies, ["policy", "set", name, file, "--wait"]),
    ):
        file.write_text(text)
        site.megam(*command)
    assert len(nodes(site, name, "web")) >= 2 and "memory at 256MiB" in site.megam("policy", "list", name).out
    assert "it has busy, repair, zones" in site.megam("policy", "rm", name, "idle", expect=1).err
    site.megam("policy", "rm", name, "busy", "--wait")
    assert len(nodes(site, name, "web")) == 1
    wait_until(lambda: "jobs=12" in site.megam("top").out, "the worker's report")
