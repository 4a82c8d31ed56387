"""`megam workflow`: steps across hosts, their failures, and the deaths of everything around them."""

import os
import signal
from collections.abc import Iterator

import pytest
from harness import Processes, Server
from launch_harness import Programs, Site, process_state, running_site
from test_tosca_lifecycle import Template
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("it tests launches, which the store does not change")


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=2, engines=1, lease=30, engine_lease=5) as site:
        yield site


def step(target: str, *activities: str | dict, **rest: object) -> dict:
    return {"target": target, "activities": [{"call_operation": each} if isinstance(each, str) else each for each in activities], **rest}


def launched(site: Site, word: str) -> Template:
    """`app` on host a has a service. The dump of `db` on host b waits for a file, and ends with the input `code`."""
    t = Template(site, word)
    t.node("app", "a", start=t.script("start", 'setsid sleep 300 &\necho $! >"$HERE/pid"'))
    t.node("db", "b")
    dump = t.script("dump", 'until [ -e "$HERE/go" ]; do sleep 0.1; done\nexport FILE="dump-$CODE"\nexit $CODE')
    file = {"get_operation_output": ["db", "Care", "dump", "FILE"]}
    care = {"dump": dump, "note": t.script("note", 'echo "$FILE" >"$HERE/noted"', FILE=file), "alarm": t.script("alarm")}
    t.types["Cared"] = {"derived_from": "SoftwareComponent", "interfaces": {"Care": {"type": "tosca.interfaces.Root", "operations": care}}}
    for node in "app", "db":
        t.topology["node_templates"][node]["type"] = "Cared"
    call = {"call_operation": {"operation": "Care.dump", "inputs": {"CODE": {"get_input": "code"}}}}
    t.topology["workflows"] = {
        "backup": {
            "inputs": {"code": {"type": "integer", "default": 0, "constraints": [{"less_than": 10}]}},
            "preconditions": [{"target": "db", "condition": [{"state": [{"equal": "started"}]}]}],
            "steps": {
                "resume": step("app", "Standard.start", "Care.note"),
                "pause": step("app", "Standard.stop", on_success=["dump"]),
                "dump": step("db", call, on_success=["resume"], on_failure=["alarm"]),
                "alarm": step("app", "Care.alarm", {"delegate": "start"}),
            },
        },
        "wipe": {"steps": {"s": step("db", "Standard.delete")}},
    }
    assert "the workflow wipe cannot run" in t.do("launch").err
    t.taken = len(t.new_calls())
    return t


@pytest.mark.long("features")
def test_steps_run_in_order_across_hosts_and_the_exit_code_tells_the_result(site: Site) -> None:
    t = launched(site, "flow")
    service = int((t.folder / "pid").read_text())
    assert "[code]" in site.megam("workflow", t.name).out
    assert "did you mean backup?" in site.megam("workflow", t.name, "bakup", expect=1).err
    assert "calls Standard.delete" in site.megam("workflow", t.name, "wipe", expect=1).err
    assert "code must be less than 10" in site.megam("workflow", t.name, "backup", "--input", "code=12", expect=2).err

    site.megam("workflow", t.name, "backup", "--detach")
    t.expect("a0:stop b0:dump")
    assert process_state(service) is None
    assert "is running" in site.megam("workflow", t.name, "backup", expect=1).err
    (t.folder / "go").touch()
    assert "dump: Care.dump of db on b.0: succeeded" in site.megam("workflow", t.name, "--follow").out
    t.expect("a0:start a0:note")
    assert (t.folder / "noted").read_text() == "dump-0\n"

    failed = site.megam("workflow", t.name, "backup", "--input", "code=7", "-o", "json", expect=3)
    t.expect("a0:stop b0:dump a0:alarm a0:start")
    assert "exit code 7" in failed.json["reason"]
    assert {each["state"] for each in failed.json["activities"] if each["step"] == "resume"} == {"not-run"}
    assert t.report("a")["restarts"] == 0
    t.do("destroy")
    # A runner that cannot reach the store in time leaves its record to its lease.
    wait_until(lambda: no_complaint(site.keys(f"/app/{t.name}/")), "the records of the runners to go")


@pytest.mark.long("launches")
def test_a_run_outlives_gulpd_and_the_engine_and_repeats_no_step(site: Site) -> None:
    t = launched(site, "kills")
    site.megam("workflow", t.name, "backup", "--wait-timeout=1ms", expect=4)
    t.expect("a0:stop b0:dump")
    for program in site.agents + site.engines:
        program.kill().start()
    (t.folder / "go").touch()
    site.megam("workflow", t.name, "--follow")
    t.expect("a0:start a0:note")
    site.wait_up()

    (t.folder / "go").unlink()
    site.megam("workflow", t.name, "backup", "--detach")
    t.expect("a0:stop b0:dump")
    os.kill(t.report("b")["pid"], signal.SIGKILL)
    assert "was cut off" in site.megam("workflow", t.name, "--follow", expect=3).err
    wait_until(lambda: sorted(t.new_calls()) == ["a0:alarm", "a0:start", "b0:start"], "the alarm and the two starts")
    t.taken += 3

    wait_until(lambda: no_complaint(site.megam("workflow", t.name, "backup", "--detach", expect=None).code), "the host to be ready again")
    t.expect("a0:stop b0:dump")
    site.megam("workflow", t.name, "backup", "--cancel")
    (t.folder / "go").touch()
    wait_until(lambda: "b.0: succeeded" in site.megam("workflow", t.name).out.partition("  dump:")[2], "the end of the dump")
    assert "cancelled" in site.megam("workflow", t.name, "--follow", expect=3).err
    t.expect("")
    wait_until(lambda: t.report("a")["outputs"].get("stopped-by-workflow") == "app", "the stopped node in the report")

    (t.folder / "go").unlink()
    site.megam("workflow", t.name, "backup", "--detach")
    t.expect("b0:dump")
    t.do("stop")
    (t.folder / "go").touch()
    t.do("start")
    assert "interrupted" in site.megam("workflow", t.name, "--follow", expect=3).err
    assert sorted(t.new_calls()) == ["a0:start", "b0:start", "b0:stop"]
    t.do("destroy")
