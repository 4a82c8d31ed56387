"""Changing what runs, as a user does it: plan, update, rollback, scale, drain, move, volumes, requests and why."""

import contextlib
import os
import re
import select
import signal
import socket
import socketserver
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import ROOT, Processes, Server
from launch_harness import Programs, Site, process_environment, running_site, tidy
from live_folder import paths_in
from waiting import Complaint, no_complaint, wait_until


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, engine_lease=2) as site:
        yield site


@pytest.fixture
def site(shared: Site) -> Iterator[Site]:
    with tidy(shared):
        yield shared
        for row in ask(shared, "list"):
            shared.megam("destroy", row["name"], "--volumes", expect=None)


def ask(site: Site, *arguments: object) -> dict | list:
    return site.megam(*arguments, "-o", "json").json


def write(site: Site, word: str, *components: dict) -> tuple[str, Path]:
    """The name and the file of an assembly with the input `v`."""
    name = site.name(word)
    return name, site.write({"name": name, "inputs": {"v": "1"}, "components": components})


def service(site: Site, name: str, version: str = "${v}", script: str = "", **fields: object) -> dict:
    """A component that notes each start in its log and in a file, and is healthy unless it is `held`."""
    prefix = f"{site.processes.directory}/$MEGAM_ASSEMBLY"
    check = f'if [ -e "{prefix}-held-$V" ]; then echo "$V is held"; exit 1; fi'
    return site.shell(
        name,
        f'echo "$MEGAM_COMPONENT.$MEGAM_INDEX=$V" | tee -a "{prefix}-starts"\n{script}\nexec sleep 1000',
        env={"V": version},
        ready_after="100ms",
        health={"command": ["sh", "-c", check], "interval": "300ms", "timeout": "30s", "threshold": 1, "grace": "0s"},
        **fields,
    )


def database(site: Site) -> dict:
    """A component whose output `seen` lists the nodes of all starts that its volume has seen."""
    note = 'cd "$MEGAM_VOLUME_DATA"; printf "$MEGAM_NODE," >> seen; echo "seen=$(cat seen)" > "$MEGAM_OUTPUTS"'
    return service(site, "db", script=note, volumes=["data"])


@contextlib.contextmanager
def held(site: Site, name: str, version: int) -> Iterator[None]:
    path = site.processes.directory / f"{name}-held-{version}"
    path.touch()
    yield
    path.unlink()


def starts(site: Site, name: str) -> list[str]:
    return sorted((site.processes.directory / f"{name}-starts").read_text().split())


def versions(site: Site, name: str) -> list[str]:
    """The versions that the live processes have, in the order of their instances."""
    reports = [site.report(name, instance) for instance in sorted(site.wait_settled(name))]
    return [process_environment(report["pid"])["V"] for report in reports]


def places(site: Site, name: str) -> dict[str, str]:
    return {instance: node for node, instance in site.assignments(name)}


def wait_said(site: Site, arguments: list, *patterns: str) -> None:
    def missing() -> str:
        text = site.megam(*arguments).text
        return "" if all(re.search(pattern, text) for pattern in patterns) else f"it says: {text}"

    wait_until(lambda: no_complaint(missing()), f"megam {arguments} to say {patterns}")


def test_an_update_does_what_its_plan_says(site: Site) -> None:
    staying = [service(site, "web", count=2), database(site), service(site, "same", "1")]
    name, file = write(site, "plan", *staying, service(site, "old"))
    foreseen = {step["instance"]: step["to"] for step in ask(site, "plan", file)["instances"]}
    site.megam("launch", file, "--wait")
    assert places(site, name) == foreseen

    write(site, "plan", *staying, service(site, "new"))
    steps = ask(site, "plan", file, "--input", "v=2")["instances"]
    actions = ["replace-in-place", "add", "remove", "keep", "replace-beside", "replace-beside"]
    assert [step["action"] for step in steps] == actions
    assert ask(site, "update", file, "--input", "v=2", "--wait")["request"]["state"] == "done"
    assert versions(site, name) == ["2", "2", "1", "2", "2"]
    assert places(site, name) == {step["instance"]: step["to"] for step in steps if "to" in step}
    assert starts(site, name).count("same.0=1") == 1
    wait_said(site, ["logs", f"{name}.web.0"], r"(?s)web.0=1.*web.0=2")
    wait_said(site, ["logs", f"{name}.old"], "old.0=1")
    assert "nothing to change" in site.megam("update", file, "--wait").out


@pytest.mark.long("features")
def test_a_failed_update_goes_back_and_a_rollback_passes_over_it(site: Site) -> None:
    name, file = write(site, "back", service(site, "web"))
    site.megam("launch", file, "--wait")
    site.megam("update", file, "--input", "v=2", "--wait")
    write(site, "back", service(site, "web", update={"healthy-within": "1s"}))
    with held(site, name, 3):
        assert "rolled back to revision 2" in site.megam("update", file, "--input", "v=3", "--wait", expect=3).err
    assert versions(site, name) == ["2"]
    assert "the last update failed" in site.megam("why", name).out
    assert [row["status"] for row in ask(site, "history", name)] == ["replaced", "replaced", "failed", "current"]
    assert ask(site, "rollback", name, "--wait")["restores"] == 1
    assert versions(site, name) == ["1"]


def test_an_update_under_way_is_explained_followed_and_cancelled(site: Site) -> None:
    name, file = write(site, "cancel", service(site, "web"))
    site.megam("launch", file, "--wait")
    with held(site, name, 2):
        request = ask(site, "update", file, "--input", "v=2")["request"]["id"]
        wait_said(site, ["why", name], "not healthy: .*2 is held", "rollout: revision 2", "update --cancel")
        wait_said(site, ["show", name], "rollout +revision 2", "web.0 +unhealthy", "health: passes")
        assert request in site.megam("update", file, "--wait", "--wait-timeout", "200ms", expect=4).err
        site.megam("update", "--cancel", name, "--wait")
    assert "superseded" in site.megam("requests", request[:10], "--wait", expect=1).err
    assert versions(site, name) == ["1"]
    assert starts(site, name) == ["web.0=1", "web.0=2"]
    requests = [(row["action"], row["state"]) for row in ask(site, "requests") if row["subject"] == name]
    assert requests == [("launch", "done"), ("update", "superseded"), ("cancel", "done")]


@pytest.mark.long("features")
def test_the_next_engine_finishes_an_update_and_a_rollback(site: Site) -> None:
    name, file = write(site, "kill", service(site, "web", count=2))
    site.megam("launch", file, "--wait")
    log = site.processes.directory / "follow.log"
    site.processes.start([site.programs.megam, "--endpoints", site.store.endpoints, "logs", name, "-f"], log.stem)
    for version, command in ((2, ["update", file, "--input", "v=2"]), (1, ["rollback", name])):
        with held(site, name, version):
            request = ask(site, *command)["request"]["id"]
            wait_said(site, ["show", name], f"{version} is held")
            engine = site.leading_engine().kill()
        site.megam("requests", request, "--wait")
        assert versions(site, name) == [str(version)] * 2
        engine.start()
    expected = [f"web.{index}={version}" for index in (0, 1) for version in (1, 1, 2)]
    assert starts(site, name) == expected

    def not_followed() -> str:
        return "" if sorted(re.findall(r"\| (web.\d=\d)", log.read_text())) == expected else f"{log.read_text()}."

    wait_until(lambda: no_complaint(not_followed()), "megam logs -f to show each start once")


@pytest.mark.long("features")
def test_a_drained_node_keeps_only_volumes_and_gets_nothing_new(site: Site) -> None:
    name, file = write(site, "drain", database(site), service(site, "web", count=3))
    site.megam("launch", file, "--wait")
    db = f"{name}.db.0"
    node = places(site, name)[db]
    drain = ask(site, "drain", node, "--wait")
    assert len(drain["moving"]) == 1 and [stay["instance"] for stay in drain["staying"]] == [db]
    assert re.search(rf"{node} +up,drained", site.megam("nodes").out)
    wait_said(site, ["why", name], f"next: .*megam move {db}")
    site.megam("scale", name, "web=4", "--wait")
    assert len(versions(site, name)) == 5
    assert [instance for instance, at in places(site, name).items() if at == node] == [db]
    site.megam("drain", node, "--cancel")
    site.megam("scale", name, "web=1", "--wait")
    site.megam("move", f"{name}.web.0", "--to", node, "--wait")
    assert places(site, name) == {db: node, f"{name}.web.0": node}


@pytest.mark.long("features")
def test_a_volume_outlasts_its_node_a_move_and_its_assembly(site: Site) -> None:
    name, file = write(site, "data", database(site))
    site.megam("launch", file, "--wait")
    db, volume = f"{name}.db.0", f"{name}.db.0:data"
    home = places(site, name)[db]
    site.agent(home).kill()
    wait_until(lambda: no_complaint(site.keys(f"/megam/agents/{home}/alive")), "the node to be lost")
    wait_said(site, ["why", name], re.escape(f"megam move {db} --without-data"))
    assert "in use" in site.megam("volumes", "rm", volume, expect=1).err
    assert "--without-data" in site.megam("move", db, expect=1).err
    away = ask(site, "move", db, "--without-data", "--wait")["to"]
    wait_said(site, ["show", name], f"seen={away},\n")

    site.agent(home).start()
    site.wait_up()
    site.wait_settled(name)
    site.megam("move", db, "--to", home, "--wait")
    wait_said(site, ["show", name], f"seen={home},{home},\n")
    assert f"leaving volume {volume} on {home}" in site.megam("destroy", name, "--wait").out
    site.megam("launch", file, "--wait")
    wait_said(site, ["show", name], f"seen={home},{home},{home},\n")

    for node, command in ((away, ["volumes", "rm", volume, "--node", away]), (home, ["destroy", name, "--volumes"])):
        (data,) = [path for path in paths_in(site.agent(node).data, "**/seen") if name in str(path)]
        site.megam(*command)
        wait_until(lambda: no_complaint(data.exists()), f"the volume on {node} to go")


@pytest.mark.long("features")
def test_after_a_power_cut_why_blames_no_file_and_start_keeps_the_order(site: Site) -> None:
    order = site.processes.directory / "order"
    base = site.shell("base", f"echo base >>{order}; sleep 1; echo ready >>{order}; exec sleep 1000", restart="never", ready_after="3s")
    once = site.shell("once", f"echo once >>{order}; exec sleep 1000", restart="never", ready_after="100ms", depends_on=["base"])
    name, file = write(site, "cut", service(site, "web"), base, once)
    site.megam("launch", file, "--wait")
    runs = site.runs(name)
    agents = [site.agent(node) for node in {run.node for run in runs.values()}]
    for agent in agents:
        agent.kill()
    for run in runs.values():
        os.kill(run.guard, signal.SIGKILL)
    for agent in agents:
        agent.start()

    def findings() -> list[tuple[str, str]]:
        return sorted((each["cause"]["kind"], each["cause"].get("instance", "")) for each in ask(site, "why", name)["findings"])

    wait_until(lambda: order.exists() and site.runs(name).keys() == {f"{name}.web.0"}, "the next run of web")
    expected = [("has-failed", f"{name}.base.0"), ("has-failed", f"{name}.once.0")]
    wait_until(lambda: findings() == expected or Complaint(findings()), "why to name only the instances without a restart")
    said = site.megam("why", name).out
    assert f"megam start {name}" in said and "megam update" not in said
    site.megam("start", name, "--wait")
    assert findings() == [] and order.read_text().split() == ["base", "ready", "once"] * 2


def test_why_explains_a_launch_until_it_is_mended(site: Site) -> None:
    name, file = write(site, "why", service(site, "db", requirements={"cores": 9}))
    site.megam("launch", file, "--wait", expect=3)
    wait_said(site, ["why", name], "needs 9000 millicores", "n3 has 8000 of 8000", "next: .*requirements.cores")
    web = service(site, "web", depends_on=["db"], ports={"http": "auto"})
    write(site, "why", site.shell("db", "echo no tables; exit 7", restart="never", ready_after="1h"), web)
    site.megam("update", file)
    wait_said(site, ["why", name], "failing: .*exit code 7", r"\| no tables", "waiting: .*waits for db")
    write(site, "why", service(site, "db"), web)
    site.megam("update", file, "--wait")
    address = ask(site, "show", name)["instances"][1]["addresses"]["http"]
    assert f"{address} refuses connections" in site.megam("why", name).out
    host, port = address.split(":")
    with socket.create_server((host, int(port))):
        assert ask(site, "why", name)["findings"] == []


def test_why_does_not_call_a_program_that_never_started_a_crash(site: Site) -> None:
    key = f"/app/{site.name('unstarted')}/token"
    keyless = service(site, "keyless", secrets={"TOKEN": {"key": key}})
    name, file = write(site, "unstarted", keyless, {"name": "absent", "command": ["/no/such/program"]})
    site.megam("launch", file)
    wait_said(site, ["why", name], f"failing: .*{key}", "failing: .*/no/such/program")
    said = site.megam("why", name, expect=None).out
    assert "stay up" not in said and "megam logs" not in said, said


@pytest.mark.open_cluster("its relay reads the plain connection")
def test_a_change_whose_answer_is_lost_is_made_once(site: Site) -> None:
    name, file = write(site, "lost", service(site, "web"))
    site.megam("launch", file)
    key, lost = f"/megam/assemblies/{name}/wanted", threading.Event()

    class Relay(socketserver.BaseRequestHandler):
        """Passes bytes on, but hangs up in place of answering the first change."""

        def handle(self) -> None:
            with socket.create_connection(("127.0.0.1", site.store.members[0].client_port)) as member:
                other = {member: self.request, self.request: member}
                while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                    other[source].sendall(data)
                    if b"/megam/requests/" in data and not lost.is_set():
                        wait_until(lambda: site.keys(key)[key].value["generation"] != 1, "the change")
                        return lost.set()

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        threading.Thread(target=relay.serve_forever, args=(0.05,), daemon=True).start()
        answer = site.megam("start", name, "--endpoints", f"127.0.0.1:{relay.server_address[1]}", expect=None)
        relay.shutdown()
    assert lost.is_set() and answer.code == 0, answer.text
    assert site.keys(key)[key].value["generation"] == 2


def test_the_example_of_the_manual(site: Site) -> None:
    name = site.name("greeter")
    page = (ROOT / "docs/reference/commands.md").read_text().replace("greeter", name)
    text, commands = re.findall(r"```(?:yaml|sh)\n(.*?)```", page, re.DOTALL)
    file = site.processes.directory / f"{name}.yaml"
    file.write_text(text)
    for line in commands.splitlines():
        site.megam(*[file if word == file.name else word for word in line.split()[1:]])
    assert [row["note"]["cause"] for row in ask(site, "history", name)] == ["launch", "update", "scale", "rollback"]
