"""TOSCA templates whose scripts run, and write down that they did."""

import json
import os
import re
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_harness import ContainerEngine, busybox_layer, require_containers
from harness import Processes, Server
from launch_harness import Answer, Programs, Site, freeze, process_environment, process_state, running_site, thaw
from waiting import Complaint, holds_for, no_complaint, wait_until

pytestmark = [pytest.mark.gulpd_only("it tests launches, which the store does not change"), pytest.mark.long("features")]

ADDRESS = {"get_attribute": ["HOST", "private_address"]}


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=1, engines=1, lease=30, engine_lease=5) as site:
        yield site


class Template:
    """A template in a folder of its own, which its scripts know as $HERE."""

    def __init__(self, site: Site, word: str) -> None:
        self.site, self.name = site, site.name(word)
        self.folder = site.processes.directory / self.name
        self.folder.mkdir()
        (self.folder / "calls").touch()
        self.topology: dict = {"node_templates": {}}
        self.types: dict = {}
        self.taken = 0

    def script(self, name: str, body: str = "", shell: str = "bash", timeout: int = 120, **inputs: object) -> dict:
        """An operation whose file was saved on Windows, and is not executable."""
        note = f'echo "$MEGAM_COMPONENT$MEGAM_INDEX:{name}${{MEGAM_PEER:+>$MEGAM_PEER}}" >>"$HERE/calls"'
        file = f"{name}-{len(body)}.sh"
        (self.folder / file).write_text(f"#!/bin/{shell} -e\n{note}\n{body}\n", "utf-8-sig", newline="\r\n")
        return {"implementation": {"primary": file, "timeout": timeout}, "inputs": {"HERE": str(self.folder), **inputs}}

    def node(self, name: str, host: str, *requirements: dict, **operations: dict) -> None:
        """A node with all five operations."""
        plain = {each: self.script(each) for each in ("create", "configure", "start", "stop", "delete")}
        self.topology["node_templates"].setdefault(host, {"type": "Compute"})
        self.topology["node_templates"][name] = {
            "type": "SoftwareComponent",
            "requirements": [{"host": host}, *requirements],
            "interfaces": {"Standard": {"operations": plain | operations}},
        }

    def write(self) -> Path:
        head = {"tosca_definitions_version": "tosca_simple_yaml_1_3", "metadata": {"template_name": self.name}}
        (self.folder / "t.yaml").write_text(json.dumps(head | {"node_types": self.types, "topology_template": self.topology}, indent=1))
        return self.folder / "t.yaml"

    def do(self, command: str, *arguments: str, expect: int = 0) -> Answer:
        subject = self.write() if command in ("launch", "update") else self.name
        return self.site.megam(command, subject, *arguments, "--wait", expect=expect)

    def new_calls(self) -> list[str]:
        return (self.folder / "calls").read_text().split()[self.taken :]

    def expect(self, calls: str) -> None:
        """Waits until exactly these scripts have begun since the last call."""
        wait_until(lambda: len(self.new_calls()) >= len(calls.split()) or Complaint(f"only {self.new_calls()}"), calls)
        assert self.new_calls() == calls.split()
        self.taken += len(calls.split())

    def report(self, host: str) -> dict:
        return self.site.report(self.name, f"{self.name}.{host}.0")


def test_operations_run_on_their_sides_and_in_order_through_a_whole_life(site: Site) -> None:
    t = Template(site, "life")
    text = "a 'b' \"c\" $(exit 1) `exit 1`;\n*"
    names = [f"{when}_configure_{side}" for when in ("pre", "post") for side in ("source", "target")]
    configure = {name: t.script(name) for name in [*names, "add_target", "add_source", "remove_target"]}
    link = {"node": "db", "relationship": {"type": "DependsOn", "interfaces": {"Configure": configure}}}
    made = {"get_operation_output": ["db", "Standard", "create", "MADE"]}
    copy = t.script("configure", 'export SEEN="$X"', "sh", X=made) | {"outputs": {"SEEN": ["SELF", "tosca_name"]}}
    t.node("app", "a", {"dependency": link}, configure=copy)
    t.node("db", "b", create=t.script("create", 'trap : EXIT\nexport MADE="$X@$Y"\nexit', X=text, Y=ADDRESS))
    t.topology["outputs"] = {"seen": {"value": {"get_attribute": ["app", "tosca_name"]}}}
    t.write()
    site.megam("launch", shutil.make_archive(str(t.folder), "zip", t.folder), "--wait")
    target = "b0:create b0:pre_configure_target b0:configure b0:post_configure_target b0:start"
    linked = "a0:add_target>b.0 b0:add_source>a.0"
    t.expect(f"{target} a0:create a0:pre_configure_source a0:configure a0:post_configure_source a0:start {linked}")
    assert site.megam("show", t.name, "-o", "json").json["outputs"] == {"seen": f"{text}@127.0.0.1"}

    t.do("scale", "b=2")
    t.expect(f"{target.replace('b0', 'b1')} a0:add_target>b.1 b1:add_source>a.0")
    t.do("scale", "b=1")
    t.expect("a0:remove_target>b.1 b1:stop b1:delete")
    t.do("stop")
    t.expect("a0:remove_target>b.0 a0:stop b0:stop")
    t.do("start")
    t.expect(f"b0:start a0:start {linked}")
    t.do("destroy")
    t.expect("a0:remove_target>b.0 a0:stop a0:delete b0:stop b0:delete")
    assert not site.keys(f"/app/{t.name}/")


def test_kills_repeat_no_step_and_a_dead_service_is_started_again(site: Site) -> None:
    t = Template(site, "kills")
    held = {name: t.script(name, f'until [ -e "$HERE/{name}" ]; do sleep 0.2; done') for name in ("create", "configure", "delete")}
    t.node("app", "a", start=t.script("start", 'setsid sleep 300 &\necho $! >"$HERE/pid"'), **held)
    site.megam("launch", t.write())
    t.expect("a0:create")
    for program in site.agents + site.engines:
        program.kill().start()
    (t.folder / "create").touch()
    t.expect("a0:configure")
    site.wait_up()
    wait_until(lambda: t.report("a")["outputs"] == {"lifecycle": "configure of app"}, "the step in the report")
    assert t.report("a")["state"] == "starting"

    os.kill(t.report("a")["pid"], signal.SIGKILL)
    assert "configure of app was cut off" in site.wait_state(t.name, "posterror")["reason"]
    t.expect("")
    (t.folder / "configure").touch()
    t.do("start")
    t.expect("a0:configure a0:start")

    os.kill(int((t.folder / "pid").read_text()), signal.SIGKILL)
    t.expect("a0:start")
    wait_until(lambda: "service of app ended by signal 9" in str(t.report("a")), "the reason")
    t.do("stop")
    assert process_state(int((t.folder / "pid").read_text())) is None
    site.megam("destroy", t.name)
    t.expect("a0:stop a0:delete")
    site.agents[0].kill().start()
    site.wait_up()
    assert site.record(t.name)["state"] == "destroying"
    (t.folder / "delete").touch()
    wait_until(lambda: no_complaint(site.record(t.name)), "the end of the assembly")
    t.expect("")


def test_a_host_runs_when_its_attributes_are_stored_or_the_store_stays_away(site: Site) -> None:
    t = Template(site, "stored")
    t.node("app", "a", start=t.script("start", 'until [ -e "$HERE/go" ]; do sleep 0.1; done\ntouch "$HERE/done"'))
    site.megam("launch", t.write())
    t.expect("a0:create a0:configure a0:start")
    wait_until(lambda: t.report("a").get("pid"), "the runner's pid in the report")
    outputs = Path(process_environment(t.report("a")["pid"])["MEGAM_OUTPUTS"])
    # In a secure cluster the runner's record goes through the agent.
    freeze(site.agents[0].process.pid)
    try:
        (t.folder / "go").touch()
        wait_until(lambda: (t.folder / "done").exists(), "the last script to end")
        holds_for(lambda: "lifecycle=started" in outputs.read_text(), 2, "the host waits for its record")
        wait_until(lambda: "lifecycle=started" in outputs.read_text(), "the host to run without the store")
    finally:
        thaw(site.agents[0].process.pid)
    site.wait_state(t.name, "running")
    t.do("destroy")


def test_failures_are_named_and_an_update_runs_only_what_has_changed(site: Site) -> None:
    t = Template(site, "mend")
    t.node("app", "a", configure=t.script("configure", "echo no luck >&2\nsh -c 'exit 7'\ntrue"))
    storage = {"node": "disk", "relationship": {"type": "AttachesTo", "properties": {"location": "var/data"}}}
    t.topology["node_templates"]["a"]["requirements"] = [{"local_storage": storage}]
    t.topology["node_templates"]["disk"] = {"type": "BlockStorage", "properties": {"name": "d", "size": "1 GB"}}
    said = t.do("launch", expect=3).err
    assert re.search(r"configure of app \(configure-\d+.sh\) ended with exit code 7, after .no luck.;", said), said
    t.expect("a0:create a0:configure")

    t.node("app", "a", configure=t.script("configure", 'test var/data -ef "$MEGAM_VOLUME_DISK"'))
    t.node("extra", "a", delete=t.script("delete-extra"))
    t.do("update")
    t.expect("a0:configure a0:start a0:create a0:configure a0:start")
    del t.topology["node_templates"]["extra"]
    t.do("update")
    t.expect("a0:stop a0:stop a0:delete-extra a0:start")

    t.node("app", "a", configure=t.script("hang", "sleep 300", timeout=1))
    assert "timeout of 1 s" in t.do("update", expect=3).err
    t.expect("a0:stop a0:hang a0:configure a0:start")


def test_a_secret_and_its_parts_reach_the_scripts_but_not_the_bundle(site: Site) -> None:
    t = Template(site, "hush")
    t.topology["inputs"] = {"password": {"type": "string"}}
    note = 'echo "$PART$MEGAM_SCRIPT_INPUTS_0" >>"$HERE/calls"'
    part = {"token": [{"get_input": "password"}, ":", 1]}
    t.node("app", "a", configure=t.script("configure", note, PART=part), delete=t.script("delete", note, PART=part))

    def files() -> dict:
        return site.megam("show", t.name, "-o", "json").json["specification"]["components"][0]["files"]

    t.do("launch", "--input", "password=one:first-part")
    t.expect("a0:create a0:configure first-part a0:start")
    before = files()
    said = site.megam("plan", t.write(), "--input", "password=one:second-part", expect=None).out
    assert "script-inputs" in said and "first-part" not in said.replace("one:first-part", "")
    t.do("update", "--input", "password=one:second-part")
    t.expect("a0:stop a0:configure second-part a0:start")
    assert files() == before
    t.do("destroy")
    t.expect("a0:stop a0:delete second-part")


def test_a_target_hears_of_a_source_that_leaves(site: Site) -> None:
    t = Template(site, "leave")
    configure = {name: t.script(name) for name in ("add_source", "remove_target", "remove_source")}
    t.node("app", "a", {"dependency": {"node": "db", "relationship": {"type": "DependsOn", "interfaces": {"Configure": configure}}}})
    t.node("db", "b")
    t.do("launch")
    t.expect("b0:create b0:configure b0:start a0:create a0:configure a0:start b0:add_source>a.0")
    t.do("scale", "a=2")
    t.expect("a1:create a1:configure a1:start b0:add_source>a.1")
    t.do("scale", "a=1")
    wait_until(lambda: len(t.new_calls()) >= 4, "the scripts of both ends")
    # The two hosts go on side by side.
    first, *rest = t.new_calls()
    assert (first, sorted(rest)) == ("a1:remove_target>b.0", ["a1:delete", "a1:stop", "b0:remove_source>a.1"])
    t.do("destroy")


def test_artifacts_arrive_and_an_update_policy_is_followed(site: Site) -> None:
    t = Template(site, "bring")
    (t.folder / "pages/deep").mkdir(parents=True)
    (t.folder / "pages/deep/a b.html").write_text("page ")
    (t.folder / "motd.txt").write_text("motd ")
    inputs = {"PAGES": {"get_artifact": ["SELF", "pages"]}, "MOTD": {"get_artifact": ["SELF", "motd", "etc/motd"]}}
    create = t.script("create", 'cat "$PAGES/deep/a b.html" "www/deep/a b.html" "$MOTD" etc/motd >"$HERE/seen"', **inputs)
    artifacts = {"motd": "motd.txt", "pages": {"type": "File", "file": "pages", "deploy_path": "www"}}
    t.node("app", "a", create=create)
    t.topology["node_templates"]["app"]["artifacts"] = artifacts
    t.do("launch")
    t.expect("a0:create a0:configure a0:start")
    assert (t.folder / "seen").read_text() == "page page motd motd "

    (t.folder / "pages/deep/a b.html").write_text("new ")
    t.do("update")
    t.expect("a0:stop a0:create a0:configure a0:start")
    assert (t.folder / "seen").read_text() == "new new motd motd "

    t.topology["policies"] = [{"quick": {"type": "Update", "targets": ["app"], "properties": {"healthy_within": "2 s"}}}]
    t.topology["node_templates"]["app"]["interfaces"]["Standard"]["operations"]["start"] = t.script("start", "sleep 8")
    said = t.do("update", expect=3).text
    assert "not healthy after 2s" in said and "exit code 0" not in said
    t.do("destroy")


def test_a_refused_template_writes_nothing(site: Site) -> None:
    t = Template(site, "refused")
    (site.processes.directory / "private.sh").touch()
    (t.folder / "link.sh").symlink_to("../private.sh")
    (t.folder / "make.py").touch()
    t.node("app", "a", create={"implementation": "make.py"}, start={"implementation": "link.sh"})
    said = t.do("launch", expect=2).err
    assert re.search(r"t.yaml:\d+:.*make.py is a Python script.*\n.*t.yaml:\d+:.*leaves the template's folder", said)
    assert not site.keys(f"/megam/assemblies/{t.name}/")
    assert "a launch is refused: make.py" in site.megam("check", t.write()).err


def test_a_service_that_dies_at_once_never_counts_as_running(site: Site) -> None:
    t = Template(site, "dying")
    t.node("app", "a", start=t.script("start", "(until rm die 2>/dev/null; do sleep 0.05; done; exit 5) &\necho $! >pid"))
    # It dies while the next node starts, whose service must not be taken for its successor.
    t.node("next", "a", start=t.script("next", "touch die\nwhile kill -0 $(cat pid); do sleep 0.05; done\nsleep 300 &"))
    site.megam("launch", t.write())
    wait_until(lambda: "service of app ended with exit code 5" in str(t.report("a")), "the reason")
    assert site.record(t.name)["state"] != "running"
    t.do("destroy")


@pytest.mark.needs_root("it runs a container engine")
def test_a_script_reaches_the_container_that_it_requires(server: Server, programs: Programs, processes: Processes) -> None:
    require_containers()
    engine = ContainerEngine(processes).start()

    def prepare(site: Site) -> None:
        site.agents[0].flags = ("--agent-container-engine", engine.address)

    engine.call("POST", "/images/create?fromSrc=-&repo=localhost/busybox", busybox_layer())
    with running_site(server, programs, processes, prepare, agents=1, engines=1, lease=30) as site:
        try:
            t = Template(site, "box")
            command = ["/bin/sh", "-c", "echo hello >/index.html; exec httpd -f -h / -p 127.0.0.1:$PORT"]
            t.types["Box"] = {
                "derived_from": "tosca.nodes.Container.Application",
                "properties": {"command": {"type": "list", "entry_schema": "string", "default": command}},
                "capabilities": {"http": "tosca.capabilities.Endpoint"},
                "artifacts": {"image": {"type": "tosca.artifacts.Deployment.Image.Container.Docker", "file": "localhost/busybox"}},
            }
            t.topology["node_templates"] = {"docker": {"type": "Container.Runtime"}, "box": {"type": "Box"}}
            ask = 'export PAGE=$(curl -s --noproxy "*" --retry 9 --retry-connrefused "127.0.0.1:$P")'
            t.node("app", "a", {"dependency": "box"}, create=t.script("create", ask, P={"get_attribute": ["box", "http", "port"]}))
            t.topology["outputs"] = {"page": {"value": {"get_operation_output": ["app", "Standard", "create", "PAGE"]}}}
            t.do("launch")
            assert "output    page=hello" in site.megam("show", t.name).out
        finally:
            site.agents[0].kill()
            engine.end()
