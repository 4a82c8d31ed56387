"""Health checks, ports, bindings, secrets and volumes of processes, on one node whose gulpd is killed now and then."""

import json
import os
import pwd
import re
import signal
import sys
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, Server, in_venv
from identity import USER
from launch_harness import Programs, Site, component, process_environment, process_state, running_site, tidy
from live_folder import contents_in, paths_in
from waiting import LIMIT_SECONDS, holds_for, no_complaint, wait_until

pytestmark = pytest.mark.gulpd_only("it tests the agent")

ADDRESS = "127.0.0.2"
IDLE = "exec sleep 1000"
QUICK = {"ready_after": "0", "restart": {"backoff": "20ms"}}
OFTEN = {"interval": "200ms", "timeout": "20s", "threshold": 2}
# Answers with the content of the file `answer`, or else with 200.
SERVER = r"""
import os, socket, sys
server = socket.create_server((sys.argv[1], int(os.environ["PORT"])))
while True:
    with server.accept()[0] as client:
        try:
            if client.recv(4096):
                print("asked", file=open("asked", "a"))
                client.sendall(open("answer", "rb").read() if os.path.exists("answer") else b"HTTP/1.0 200 OK\r\n\r\nfine")
        except OSError:
            pass
"""


@pytest.fixture(scope="module")
def node(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    def set_flags(site: Site) -> None:
        site.agents[0].flags = ("--agent-listen-address", f"{ADDRESS}:0", "--agent-keep", "1s")

    with running_site(server, programs, module_processes, set_flags, agents=1, engines=1, lease=30) as site:
        yield site


@pytest.fixture
def site(node: Site) -> Iterator[Site]:
    with tidy(node):
        yield node
        for name in {key.split("/")[3] for key in node.keys("/megam/assemblies/")}:
            node.megam("destroy", name, "--volumes")


def serving(name: str, host: str, **fields: object) -> dict:
    python = os.path.realpath(sys.executable)
    return component(name, python, "-SE", "-c", SERVER, host, ports=["http"], update={"linger": "0"}, **QUICK, **fields)


def reported(site: Site, name: str, part: str, holds: Callable[[dict], object] = lambda r: r["state"] == "running") -> dict:
    """Waits for a report of the component's first instance."""
    report = None

    def differs() -> str:
        nonlocal report
        report = site.report(name, f"{name}.{part}.0")
        return "" if report and holds(report) else f"it is {report}"

    wait_until(lambda: no_complaint(differs()), f"a report of {part}")
    return report


def replaced(site: Site, name: str, part: str, old: dict) -> dict:
    return reported(site, name, part, lambda r: r["state"] == "running" and r["pid"] != old["pid"])


def work(report: dict) -> Path:
    return Path(os.readlink(f"/proc/{report['pid']}/cwd"))


def variable(report: dict, name: str) -> str:
    # The environment is empty for a moment while a shell becomes its last command.
    found: dict[str, str] = {}
    wait_until(lambda: found.update(process_environment(report["pid"])) or found, "an environment")
    return found[name]


def lines(path: Path) -> list[str]:
    return path.read_text().splitlines() if path.exists() else []


def restart_agent(site: Site) -> None:
    site.agents[0].kill().start()
    site.wait_up()


def update(site: Site, name: str, *components: dict) -> None:
    site.megam("update", site.write({"name": name, "components": list(components)}), "--wait")


def put(site: Site, key: str, value: str) -> None:
    site.store.leader().kv.Put(rpc_pb2.PutRequest(key=key.encode(), value=value.encode()), timeout=30)


def test_the_example_of_the_manual_runs(site: Site) -> None:
    (example,) = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/reference/components.md").read_text(), re.DOTALL)
    file, name = site.processes.directory / "example.yaml", site.name("notes")
    file.write_text(example)
    put(site, "/secrets/notes", "sesame")
    site.megam("launch", file, "--name", name, "--wait")
    line = f"db is at {ADDRESS}:{reported(site, name, 'db')['ports']['http']}"
    wait_until(lambda: line in site.megam("logs", name).out, line)


def test_checks_tell_their_answers_and_cost_no_write_while_nothing_changes(site: Site) -> None:
    command = ["sh", "-c", 'test ! -e answer || { echo "$MEGAM_COMPONENT is ill"; exit 3; }']
    name = site.launch(
        "health",
        serving("http", "127.0.0.1", health={"http": "/health", **OFTEN}),
        serving("tcp", ADDRESS, health={"tcp": "http", **OFTEN}, volumes=["data"]),
        site.shell("command", IDLE, health={"command": command, **OFTEN}),
    )
    web, shell = reported(site, name, "http"), reported(site, name, "command")
    before = site.keys("/megam/reports/") | site.keys("/megam/volumes/")
    restart_agent(site)
    revision, asked = site.revision(), len(lines(work(web) / "asked"))
    wait_until(lambda: len(lines(work(web) / "asked")) > asked + 8, "more probes")
    assert site.keys("/megam/reports/") | site.keys("/megam/volumes/") == before
    assert site.revision() == revision

    for part, report, answer, told in [
        ("http", web, "HTTP/1.0 503 No\r\n\r\nno database", "GET /health answered 503: no database"),
        ("command", shell, "", "the command ended with exit code 3: command is ill"),
        ("http", web, "nonsense\r\n", "GET /health failed: the answer is not HTTP"),
    ]:
        (work(report) / "answer").write_text(answer)
        assert reported(site, name, part, lambda r, told=told: r.get("unhealthy") == told)["state"] == "starting"
        (work(report) / "answer").unlink()
        assert reported(site, name, part)["pid"] == report["pid"]


def launch_unhealthy(site: Site, timeout: str) -> tuple[str, Path]:
    """Returns the name and the file of an assembly that has run, and now fails its check because of its file `ill`."""
    health = {"command": ["test", "!", "-e", "ill"], "interval": "200ms", "timeout": timeout, "grace": "3m", "threshold": 1}
    name = site.launch("ill", site.shell("main", IDLE, health=health))
    (work(reported(site, name, "main")) / "ill").touch()
    site.wait_state(name, "posterror")
    return name, site.processes.directory / f"{name}.yaml"


@pytest.mark.parametrize("verb", ["start", "update"])
def test_a_wait_lets_an_unhealthy_instance_pass_its_next_check(site: Site, verb: str) -> None:
    name, file = launch_unhealthy(site, timeout="1m")
    report = reported(site, name, "main", lambda report: "unhealthy" in report)
    command, log = site.start_megam(verb, name if verb == "start" else file, "--wait")
    wait_until(lambda: "to pass its health check" in log.read_text() or command.poll() is not None, "megam to see the old result")
    (work(report) / "ill").unlink()
    assert command.wait(LIMIT_SECONDS) == 0, log.read_text()
    assert site.record(name)["state"] == "running" and reported(site, name, "main")["pid"] == report["pid"]


@pytest.mark.long("features")
def test_a_wait_fails_if_the_instance_stays_unhealthy(site: Site) -> None:
    name, file = launch_unhealthy(site, timeout="5s")
    assert "is unhealthy" in site.megam("update", file, "--wait", "--wait-timeout", "1s", expect=3).err
    assert "is unhealthy" in site.megam("start", name, "--wait", "--wait-timeout", "1h", expect=3).err


def test_checks_that_get_no_answer_fail_and_leave_no_process(site: Site) -> None:
    impatient = {"timeout": "300ms", "grace": "0", "threshold": 1, "interval": "300ms"}
    command = ["sh", "-c", "setsid sleep 1000 & echo $! >> children; wait"]
    name = site.launch(
        "silent",
        site.shell("closed", IDLE, ports=["http"], health={"tcp": "http", **impatient}),
        serving("frozen", ADDRESS, health={"http": "/", **impatient, "grace": "1m"}),
        site.shell("slow", IDLE, health={"command": command, **impatient}),
        site.shell("endless", IDLE, health={"command": command, "timeout": "1h"}),
        wait=False,
    )
    # The server blocks when it opens this file.
    os.mkfifo(work(reported(site, name, "frozen")) / "answer")
    for part, told in [("closed", "Connection refused"), ("frozen", "no answer within 300 ms"), ("slow", "not end within")]:
        reported(site, name, part, lambda r, told=told: told in r.get("unhealthy", ""))
    slow, endless = (work(reported(site, name, part, lambda r: "pid" in r)) / "children" for part in ("slow", "endless"))
    wait_until(lambda: len(lines(slow)) > 1 and lines(endless), "the commands to run")
    assert process_state(lines(slow)[0]) is None
    site.agents[0].kill()
    wait_until(lambda: process_state(lines(endless)[0]) is None, "the command to end with its gulpd")


def test_ports_stay_through_restarts_and_updates_and_a_retired_directory_goes(site: Site) -> None:
    web = serving("web", ADDRESS, health={"http": "/"}, count=2)
    name = site.launch("ports", web)
    first = reported(site, name, "web")
    second = site.report(name, f"{name}.web.1")
    retired = work(second)
    assert first["ports"] != second["ports"] and first["ports"]["http"] >= 61_000
    site.agents[0].kill()
    os.kill(first["pid"], signal.SIGKILL)
    site.agents[0].start()
    restarted = replaced(site, name, "web", first)
    update(site, name, {**web, "env": {"NEW": "1"}, "count": 1})
    updated = replaced(site, name, "web", restarted)
    assert first["ports"] == restarted["ports"] == updated["ports"]
    assert (updated["revision"], variable(updated, "MEGAM_REVISION")) == (2, "2")
    with urllib.request.urlopen(f"http://{ADDRESS}:{variable(updated, 'MEGAM_PORT_HTTP')}/", timeout=30) as answer:
        assert answer.read() == b"fine"
    wait_until(lambda: not retired.exists(), "the directory of the second instance to go")


@pytest.mark.long("features")
def test_a_change_of_a_binding_restarts_signals_or_is_ignored(site: Site) -> None:
    listen = """trap 'cat "$MEGAM_BINDINGS" >> heard' USR1; touch ready; sleep 1000 & while :; do wait; done"""
    name = site.launch(
        "binds",
        site.shell("db", IDLE, ports=["sql"], **QUICK),
        site.shell("restarts", IDLE, binds=["db"], ready_after="0", restart={"attempts": 0}),
        site.shell("hears", listen, binds={"db": "SIGUSR1"}, health={"command": "test -e ready"}),
        site.shell("ignores", IDLE, binds={"db": "ignore"}, **QUICK),
        site.shell("job", "true", binds=["db"], restart="on-failure", ready_after="1h"),
    )
    db, restarts, hears, ignores = (reported(site, name, part) for part in ("db", "restarts", "hears", "ignores"))
    job = reported(site, name, "job", lambda r: r["state"] == "completed")
    assert variable(restarts, "DB_ADDRESSES") == f"{ADDRESS}:{db['ports']['sql']}"
    restart_agent(site)
    Path(variable(db, "MEGAM_OUTPUTS")).write_text("schema=2\n")
    again = replaced(site, name, "restarts", restarts)
    assert variable(again, "DB_SCHEMA") == "2" and "failures" not in again
    for file in (work(hears) / "heard", Path(variable(ignores, "MEGAM_BINDINGS"))):
        wait_until(lambda file=file: "DB_SCHEMA=2" in lines(file), f"the new value in {file}")
    for part, old in [("hears", hears), ("ignores", ignores), ("job", job)]:
        report = site.report(name, f"{name}.{part}.0")
        assert (report["since"], report["restarts"]) == (old["since"], 0)


def test_secrets_are_awaited_read_at_each_start_and_never_shown(site: Site) -> None:
    file = site.processes.directory / "password"
    secrets = {"A": {"file": str(file)}, "B": {"key": "/secrets/b"}}
    script = f'seq 20; echo "I know $A and $B"; touch said; {IDLE}'
    name = site.launch("secret", site.shell("app", script, secrets=secrets, health={"command": "ls said"}, **QUICK), wait=False)
    reported(site, name, "app", lambda r: f"secret A: the file {file} cannot be opened" in r.get("reason", ""))
    file.write_text("hush-file\n")
    reported(site, name, "app", lambda r: "secret B: the key /secrets/b is not in the store" in r.get("reason", ""))
    put(site, "/secrets/b", "hush-old")
    first = reported(site, name, "app")
    put(site, "/secrets/b", "hush-new")
    restart_agent(site)
    os.kill(first["pid"], signal.SIGKILL)
    second = replaced(site, name, "app", first)
    assert (variable(second, "A"), variable(second, "B")) == ("hush-file", "hush-new")
    assert second["lastEnd"]["lastLines"] == [*map(str, range(12, 21)), "I know *** and ***"]
    assert "hush" not in json.dumps([entry.value for entry in site.keys().values()]) + site.agents[0].log
    site.agents[0].kill()
    holders = [path for path, content in contents_in(site.agents[0].data).items() if b"hush" in content]
    assert holders and all(path.stat().st_mode & 0o077 == 0 for path in holders)


def test_a_volume_outlasts_all_but_an_order_and_never_begins_empty_by_itself(site: Site) -> None:
    db = site.shell("db", IDLE, volumes=["data"], on_disconnect="stop", **QUICK)
    name = site.launch("volume", db)
    report = reported(site, name, "db")
    volume, key = Path(variable(report, "MEGAM_VOLUME_DATA")), f"/megam/volumes/n1/{name}.db.0:data"
    assert volume.stat().st_mode & 0o777 == 0o700 and not list(volume.iterdir())
    (volume / "table").write_bytes(os.urandom(100_000))
    restart_agent(site)
    update(site, name, {**db, "env": {"NEW": "1"}})
    site.megam("destroy", name, "--wait")
    wait_until(lambda: site.keys(key)[key].value["bytes"] >= 100_000, "the size")
    site.launch("volume", db)
    assert variable(reported(site, name, "db"), "MEGAM_VOLUME_DATA") == str(volume) and (volume / "table").exists()

    def lose() -> None:
        pid = reported(site, name, "db")["pid"]
        site.agents[0].kill()
        volume.rename(site.processes.directory / "lost")
        os.kill(pid, signal.SIGKILL)
        site.agents[0].start()
        reported(site, name, "db", lambda r: "volume data is missing" in r.get("reason", ""))
        wait_until(lambda: site.keys(key)[key].value.get("isMissing"), "the record to say so")
        holds_for(volume.exists, 0.3, "it must stay missing")

    lose()
    (site.processes.directory / "lost").rename(volume)
    lose()
    site.megam("volumes", "rm", f"{name}.db.0:data")
    reported(site, name, "db")
    assert not list(volume.iterdir())

    (volume / "closed" / "inner").mkdir(parents=True)
    (volume / "closed").chmod(0o500)
    site.megam("destroy", name, "--volumes", "--wait")
    wait_until(lambda: not list(volume.parent.parent.iterdir()), "the volume to go")


def test_a_component_reads_writes_and_watches_the_store(site: Site) -> None:
    script = '''$C put "$MEGAM_PREFIX"a written && $C get "$MEGAM_PREFIX"a > seen && exec $C watch --rev 1 "$MEGAM_PREFIX"b >> seen'''
    name = site.launch("store", site.shell("app", f'export ETCDCTL_ENDPOINTS=$MEGAM_ENDPOINTS; C={in_venv("etcdctl")}; {script}', **QUICK))
    seen = work(reported(site, name, "app")) / "seen"
    put(site, f"/app/{name}/b", "watched")
    expected = [f"/app/{name}/a", "written", "PUT", f"/app/{name}/b", "watched"]
    wait_until(lambda: lines(seen) == expected, "the component to see both keys")


@pytest.mark.long("features")
@pytest.mark.needs_root("the agent changes users")
def test_a_volume_and_a_check_follow_the_components_user(server: Server, programs: Programs, processes: Processes) -> None:
    secret = processes.directory / "password"
    secret.touch(0o600)
    secret.write_text("sesame")
    check = 'test "$(id -un) $S" = "$USER sesame" && cat "$MEGAM_BINDINGS" && echo >> "$MEGAM_VOLUME_DATA/table"'
    fields = {"volumes": ["data"], "binds": ["other"], "secrets": {"S": {"file": str(secret)}}}
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site:
        other = site.shell("other", IDLE, **QUICK)
        db = site.shell("db", IDLE, health={"command": ["sh", "-c", check]}, **fields)
        name = site.launch("user", other, db)
        update(site, name, other, {**db, "user": USER})
        (table,) = paths_in(site.agents[0].data, "agent/volumes/*/*/data/table")
        assert table.stat().st_uid == pwd.getpwnam(USER).pw_uid


def test_outputs_written_before_the_check_passes_reach_the_first_run(site: Site) -> None:
    db = site.shell("db", f'sleep 0.1; echo user=shop >"$MEGAM_OUTPUTS"; touch up; {IDLE}', health={"command": "test -e up"})
    job = site.shell("job", 'test "$DB_USER" = shop', binds=["db"], restart="never", ready_after="1h")
    assert site.record(site.launch("early", db, job))["state"] == "running"
