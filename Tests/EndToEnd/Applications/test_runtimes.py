"""One suite for both runtimes, and then the tests that only containers need. All share one node and one engine."""

import base64
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from container_harness import LOGIN, ContainerEngine, Registry, require_containers
from harness import ROOT, Processes, Server, clean_environment
from launch_harness import Programs, Site, live_runs, process_environment, process_state, running_site, tidy
from live_folder import contents_in, paths_in
from waiting import Complaint, holds_for, no_complaint, wait_until

pytestmark = pytest.mark.needs_root("it runs a container engine")
long = pytest.mark.long("applications")
containers_only = pytest.mark.parametrize("app", ["container"], indirect=True)

# A shell runs its traps at once only during `wait`.
IDLE = "while :; do sleep 1000 & wait $!; done"
SERVE = f"trap 'exit 0' TERM; {IDLE}"


@dataclass
class App:
    """An assembly whose component `main` runs on the runtime under test."""

    site: Site
    engine: ContainerEngine
    registry: Registry
    image: str
    kind: str = ""
    name: str = ""

    def component(self, script: str | None, name: str = "main", **fields: Any) -> dict[str, Any]:
        usual = {"name": name, "ready-after": "10ms", "stop-grace": "1s"}
        if script:
            usual["command"] = ["busybox", "sh", "-c", script]
        if self.kind == "container":
            usual["image"] = self.image
        return usual | {key.replace("_", "-"): value for key, value in fields.items()}

    def launch(self, script: str | None, *others: dict[str, Any], **fields: Any) -> None:
        self.name = self.site.launch(f"a{os.urandom(3).hex()}", self.component(script, **fields), *others, wait=False)

    def report(self, component: str = "main") -> dict[str, Any]:
        return self.site.report(self.name, f"{self.name}.{component}.0") or {}

    def wait(self, state: str, holds: Callable[[dict[str, Any]], Any] = bool, component: str = "main") -> dict[str, Any]:
        """Returns the first report of that state for which the condition holds."""
        report = {}

        def complaint() -> str:
            nonlocal report
            report = self.report(component)
            return "" if report.get("state") == state and holds(report) else f"it reports {report}"

        wait_until(lambda: no_complaint(complaint()), f"{component} to be {state}")
        return report

    def wait_reason(self, *words: str) -> None:
        self.wait("waiting", lambda report: all(word in report["reason"] for word in words))

    def log(self) -> str:
        return self.site.megam("logs", f"{self.name}.main.0", expect=None).text

    def wait_log(self, text: str) -> None:
        self.wait("running")
        wait_until(lambda: text in (log := self.log()) or Complaint(f"it has {log[-500:]!r}"), f"{text!r} in the log")

    def restart(self) -> None:
        for command in "stop", "start":
            self.site.megam(command, self.name, "--wait")

    def folder(self, name: str) -> Path:
        path = self.site.processes.directory / f"{name}-{self.kind}"
        path.mkdir()
        return path

    def guard(self) -> int:
        return live_runs(self.site.tag)[f"{self.name}.main.0"][0].guard

    @contextlib.contextmanager
    def dead_agent(self) -> Iterator[None]:
        agent = self.site.agents[0].kill()
        yield
        agent.start()
        self.site.wait_up()


def wait_dead(pid: int) -> None:
    wait_until(lambda: process_state(pid) in (None, "Z"), f"process {pid} to end")


def child_of(pid: int) -> int:
    return int(Path(f"/proc/{pid}/task/{pid}/children").read_text())


def fetch(port: int) -> bytes:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/", timeout=30) as answer:
        return answer.read()


@pytest.fixture(scope="module")
def shared(server: Server, programs: Programs, module_processes: Processes) -> Iterator[App]:
    require_containers()
    registry = Registry(module_processes)
    engine = ContainerEngine(module_processes, [registry.public, registry.private]).start()

    def prepare(site: Site) -> None:
        site.agents[0].flags = ("--agent-container-engine", engine.address)

    with contextlib.ExitStack() as stack:
        stack.enter_context(pytest.MonkeyPatch.context()).setenv("DOCKER_CONFIG", str(module_processes.directory))
        site = stack.enter_context(running_site(server, programs, module_processes, prepare, agents=1, engines=1))
        stack.callback(engine.end)
        yield App(site, engine, registry, registry.push("busybox"))


@pytest.fixture(params=["process", "container"])
def app(request: pytest.FixtureRequest, shared: App) -> Iterator[App]:
    shared.kind = request.param
    with tidy(shared.site):
        yield shared
        if not shared.engine.services:
            shared.engine.start()
        shared.site.megam("destroy", shared.name, "--volumes", expect=None)
    wait_until(lambda: no_complaint(shared.engine.containers()), "no container to be left")


@long
def test_a_changed_backup_kills_the_command_of_the_old_one(app: App) -> None:
    site, seconds = app.site, str(10**6 + os.getpid())
    app.name = site.name(f"hung-{app.kind}")

    def file(*before: str) -> Path:
        backup = {"schedule": "0 0 29 2 *", "to": "node:n1", "password": {"secret": "word"}, "before": ["busybox", *before]}
        return site.write({"name": app.name, "components": [app.component(SERVE, volumes=["data"], backup=backup)]})

    def sleepers() -> str:
        return subprocess.run(["pgrep", "--full", f"^[a-z/]*busybox sleep {seconds}$"], capture_output=True, text=True).stdout

    command = [site.programs.megam, "--endpoints", site.store.endpoints, "secrets", "set", app.name, "word"]
    subprocess.run(command, input=b"a long password", check=True, env=clean_environment())
    site.megam("launch", file("sleep", seconds), "--wait")
    pid = app.wait("running")["pid"]
    site.megam("backups", "run", f"{app.name}.main.0")
    wait_until(sleepers, "the backup's command to start")
    site.megam("update", file("true"), "--wait")
    wait_until(lambda: no_complaint(sleepers()), "the old command to end")
    assert app.wait("running")["pid"] == pid


# Both runtimes.


def test_a_check_counts_only_the_listener_of_the_run(app: App) -> None:
    with socket.create_server(("127.0.0.1", 0)) as stranger:
        port = stranger.getsockname()[1]
        script = f"until busybox httpd -p 127.0.0.1:{port} 2>/dev/null; do sleep 0.1; done; {SERVE}"
        app.launch(script, health={"tcp": port, "grace": "0", "threshold": 1, "interval": "100ms"})
        app.wait("starting", lambda report: "not part of this instance" in report.get("unhealthy", ""))
    app.wait("running")


def test_a_job_gets_its_variables_secrets_and_files_and_leaves_outputs(app: App) -> None:
    files, secret = app.folder("files"), app.folder("secret") / "word"
    (files / "note").write_text("brought")
    secret.write_text("hush")
    script = 'echo "SEEN=$GREETING $WORD $(cat note) $(cat $MEGAM_FILES/note) $MEGAM_NODE" >$MEGAM_OUTPUTS'
    app.launch(script, restart="never", env={"GREETING": "grüß=dich"}, secrets={"WORD": {"file": str(secret)}}, files=str(files))
    assert app.wait("completed")["outputs"] == {"SEEN": "grüß=dich hush brought brought n1"}


def test_a_failure_is_restarted_and_told_with_its_code_and_last_lines(app: App) -> None:
    app.launch("printf 'no luck' >&2; exit 3", restart={"when": "on-failure", "attempts": 1, "backoff": "10ms"})
    report = app.wait("failed")
    assert (report["restarts"], report["lastEnd"]["code"], report["lastEnd"]["lastLines"]) == (1, 3, ["no luck"])


def test_a_stop_sends_the_signal_and_kills_after_the_grace(app: App) -> None:
    app.launch(f"trap 'echo I stay' USR1; echo armed; {IDLE}", stop_signal="SIGUSR1", stop_grace="2s")
    app.wait_log("armed")
    pid = app.report()["pid"]
    app.site.megam("stop", app.name, "--wait")
    end = app.wait("stopped")["lastEnd"]
    assert process_state(pid) in (None, "Z") and "I stay" in app.log()
    assert end.get("signal") == 9 or end.get("code") == 137


def test_a_run_is_adopted_with_no_line_lost_or_doubled(app: App) -> None:
    app.launch(f"n=0; trap 'seq $((n+1)) $((n+2000)) | sed s/^/line-/; n=$((n+2000))' USR1; echo armed; {SERVE}")
    app.wait_log("armed")
    pid = app.report()["pid"]

    def write_lines(last: int) -> None:
        os.kill(pid, signal.SIGUSR1)
        runs = app.site.agents[0].data / f"agent/runs/{app.name}.main.0"
        wait_until(lambda: any(f"line-{last}".encode() in log for log in contents_in(runs, "*/log.*").values()), f"line {last}")

    write_lines(2000)
    with app.dead_agent():
        write_lines(4000)
    write_lines(6000)
    assert app.wait("running")["pid"] == pid
    assert list(map(int, re.findall(r"line-(\d+)", app.log()))) == list(range(1, 6001))


@pytest.mark.long("features")
def test_the_deadline_kills_a_run_before_the_lease_of_a_dead_agent_ends(app: App) -> None:
    app.launch(SERVE, on_disconnect="stop")
    pid = app.wait("running")["pid"]
    with app.dead_agent():
        wait_until(lambda: no_complaint(app.site.keys("/megam/agents/n1/alive")), "the lease to end")
        assert process_state(pid) in (None, "Z")
    app.wait("running", lambda report: report["pid"] != pid)


@pytest.mark.long("features")
def test_a_user_keeps_data_in_a_volume(app: App) -> None:
    script = f"cd $MEGAM_VOLUME_DATA; id -u >>runs; echo RUNS=$(cat runs) >$MEGAM_OUTPUTS; {SERVE}"
    app.launch(script, user="nobody", volumes=["data"])
    app.wait("running", lambda report: report["outputs"])
    app.restart()
    assert app.wait("running", lambda report: report["outputs"])["outputs"] == {"RUNS": "65534 65534"}


@long
@containers_only
def test_a_containers_volume_is_backed_up_after_a_command_and_restored(app: App) -> None:
    backup = {"schedule": "0 0 29 2 *", "to": "node:n1", "password": {"secret": "word"}}
    backup["before"] = ["busybox", "sh", "-c", "echo saved >/kept/note"]
    app.launch(SERVE, user="nobody", volumes={"data": "/kept"}, backup=backup)
    secret = app.site.processes.directory / "word"
    secret.write_text("a password for the repository")
    app.site.megam("secrets", "set", app.name, "word", "--file", secret)
    app.wait("running")
    instance = f"{app.name}.main.0"

    def inside(script: str) -> str:
        return app.site.megam("exec", instance, "-n", "--", "busybox", "sh", "-c", script).out

    app.site.megam("backups", "run", instance, "--wait")
    inside("echo spoilt >/kept/note")
    app.site.megam("backups", "restore", instance, "--wait")
    assert inside("echo more >>/kept/note; busybox cat /kept/note") == "saved\nmore\n"


def test_a_health_command_runs_in_the_surroundings_of_its_run(app: App) -> None:
    check = ["sh", "-c", 'test -e $MEGAM_OUTPUTS || { echo "$MEGAM_COMPONENT is cold"; exit 7; }']
    health = {"command": check, "interval": "300ms", "timeout": "30s", "threshold": 1, "grace": "0s"}
    app.launch(f"trap 'touch $MEGAM_OUTPUTS' USR1; {SERVE}", health=health)
    report = app.wait("starting", lambda report: "exit code 7: main is cold" in report.get("unhealthy", ""))
    os.kill(report["pid"], signal.SIGUSR1)
    app.wait("running")


@pytest.mark.open_cluster("its client sends no credentials")
def test_a_server_writes_to_the_store_and_serves_what_it_reads_there(app: App) -> None:
    script = """cd $(dirname $MEGAM_OUTPUTS); key=$(printf %sx $MEGAM_PREFIX | base64)
        ask() { wget -Y off -qO index.html --post-data '{"key":"'$key'"'$2} $(echo $MEGAM_ENDPOINTS | cut -d, -f1)/v3/kv/$1; }
        ask put ',"value":"aGk="'; ask range; exec httpd -f -p 127.0.0.1:$PORT"""
    app.launch(script, ports={"http": "auto"}, health={"http": "/", "interval": "100ms"}, stop_signal="SIGKILL")
    assert json.loads(fetch(app.wait("running")["ports"]["http"]))["kvs"][0]["value"] == "aGk="


def test_a_changed_binding_comes_as_a_signal_and_a_file(app: App) -> None:
    db = app.component(f"trap 'echo WORD=new >$MEGAM_OUTPUTS' USR1; {SERVE}", name="db")
    script = f"trap 'cat $MEGAM_BINDINGS' HUP; echo armed $DB_HOST; {SERVE}"
    app.launch(script, db, binds={"db": "SIGHUP"}, user="nobody")
    app.wait_log("armed 127.0.0.1")
    os.kill(app.report("db")["pid"], signal.SIGUSR1)
    app.wait_log("DB_WORD=new")
    assert app.report()["restarts"] == 0


def test_a_run_dies_with_its_guard_before_the_next_one_starts(app: App) -> None:
    # Without the marker, no sweep finds it.
    app.launch("exec env -i /bin/sleep 1000", restart={"backoff": "10ms"}, stop_signal="SIGKILL")
    pid = app.wait("running")["pid"]
    os.kill(app.guard(), signal.SIGKILL)
    app.wait("running", lambda report: report["restarts"] == 1)
    assert process_state(pid) in (None, "Z")


@long
def test_a_run_is_sampled_and_its_metrics_reach_a_new_agent(app: App) -> None:
    script = f"test -w $MEGAM_METRICS && echo writable; dd if=/dev/zero bs=100M count=1 | sleep 1000 & {SERVE}"
    app.launch(script, user="nobody")
    app.wait_log("writable")
    pid = app.report()["pid"]
    with app.dead_agent():
        pass

    def complaint() -> str:
        # busybox sends no datagrams, so the test does, through the run's view of the files.
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender, contextlib.suppress(OSError):
            sender.sendto(b"jobs 3\n", f"/proc/{pid}/root{process_environment(pid)['MEGAM_METRICS']}")
        top = app.site.megam("top", app.name, "-o", "json", expect=None).out
        memory = re.search(r'"memory": ?([\d.e+]+)', top)
        return "" if re.search(r'"jobs": ?3', top) and memory and float(memory[1]) >= 100 << 20 else f"top shows {top}"

    wait_until(lambda: no_complaint(complaint()), "the samples")


@long
def test_a_job_that_ends_while_the_agent_is_dead_does_not_run_again(app: App) -> None:
    app.launch(f"trap 'exit 0' USR1; echo armed; {IDLE}", restart="on-failure")
    app.wait_log("armed")
    pid, guard = app.report()["pid"], app.guard()
    with app.dead_agent():
        os.kill(pid, signal.SIGUSR1)
        wait_dead(guard)
    assert app.wait("completed")["restarts"] == 0


@long
@pytest.mark.parametrize("field", ["command", "user"])
def test_a_wrong_name_is_told(app: App, field: str) -> None:
    app.launch("true", restart="never", **{field: "no-such-name"})
    assert re.search("could not be started.*no-such-name", app.wait("failed")["reason"])


@long
def test_health_commands_that_hang_are_killed(app: App) -> None:
    script = 'cd $(dirname $MEGAM_OUTPUTS); for pid in $(cat pids); do kill -0 $pid && echo piled; done 2>&-; echo $$ >>pids; echo x >>n'
    check = ["sh", "-c", f"{script}; echo CHECKS=$(wc -l <n) >$MEGAM_OUTPUTS; exec sleep 1000"]
    app.launch(SERVE, health={"command": check, "interval": "500ms", "timeout": "2s", "threshold": 2, "grace": "0s"})
    answer = app.wait("starting", lambda report: int(report["outputs"].get("CHECKS", 0)) >= 3)["unhealthy"]
    assert "did not end within 2000 ms" in answer and "piled" not in answer


@long
def test_a_flood_of_output_arrives_whole(app: App) -> None:
    app.launch("seq 100000 | sed s/^/line-/", restart="never")
    app.wait("completed")
    assert list(map(int, re.findall(r"line-(\d+)", app.log()))) == list(range(1, 100_001))


@long
def test_an_update_changes_the_runtime_and_keeps_the_volume(app: App) -> None:
    script = f"cd $MEGAM_VOLUME_DATA; echo $(($$ == 1)) >>runs; echo RUNS=$(cat runs) >$MEGAM_OUTPUTS; {SERVE}"
    app.launch(script, volumes=["data"])
    app.wait("running", lambda report: report["outputs"])
    app.kind, runs = ("process", "1 0") if app.kind == "container" else ("container", "0 1")
    app.site.megam("update", app.site.write({"name": app.name, "components": [app.component(script, volumes=["data"])]}), "--wait")
    app.wait("running", lambda report: report["outputs"] == {"RUNS": runs})


@long
def test_stops_and_kills_of_the_agent_during_starts_leave_one_run_each(app: App) -> None:
    app.launch(SERVE, count=4)
    for _ in range(3):
        wait_until(lambda: live_runs(app.site.tag), "a guard")
        app.site.megam("stop", app.name, "--wait")
        assert not live_runs(app.site.tag)
        app.site.megam("start", app.name)
        wait_until(lambda: live_runs(app.site.tag), "a guard")
        with app.dead_agent():
            pass
    app.site.wait_settled(app.name)
    assert len(app.engine.containers()) == (4 if app.kind == "container" else 0)


# Containers alone.


@containers_only
def test_the_example_of_the_manual_runs_within_its_limits(app: App) -> None:
    (example,) = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/reference/containers.md").read_text(), re.S)
    path = app.folder("manual") / "pages.yaml"
    path.write_text(example.replace('"$PORT"', '"127.0.0.1:$PORT"'))
    app.name = app.site.name("pages")
    app.site.megam("launch", path, "--name", app.name, "--input", f"image={app.image}", "--wait")
    assert fetch(app.report("web")["ports"]["http"]) == b"hello\n"
    host = json.loads(app.engine.call("GET", f"/containers/{app.engine.containers()[0]['Id']}/json"))["HostConfig"]
    assert (host["CpuQuota"] / host["CpuPeriod"], host["Memory"]) == (0.5, 64 << 20)


@containers_only
def test_a_kill_for_lack_of_memory_is_named(app: App) -> None:
    app.launch("exec dd if=/dev/zero of=/dev/null bs=100M count=1", limits={"memory": "32MiB"}, restart="never")
    assert "of memory (limits.memory is 32MiB)" in app.wait("failed")["reason"]


@containers_only
def test_a_private_image_waits_for_the_right_login(app: App) -> None:
    logins = app.site.processes.directory / "config.json"

    def log_in(login: str) -> None:
        logins.write_text(json.dumps({"auths": {app.registry.private: {"auth": base64.b64encode(login.encode()).decode()}}}))

    app.launch("true", image=f"{app.registry.private}/busybox", restart={"when": "never", "backoff": "200ms"})
    app.wait_reason("cannot pull", f"megam registries add {app.registry.private}", str(logins))
    log_in("ada:wrong")
    app.wait_reason("and the login for")
    log_in(LOGIN)
    app.wait("completed")


@long
@containers_only
@pytest.mark.parametrize(("pull", "words"), [("missing", "manifest unknown"), ("never", "`pull` is never")])
def test_an_image_that_is_not_there_is_told(app: App, pull: str, words: str) -> None:
    app.launch("true", image=f"{app.registry.public}/absent", pull=pull)
    app.wait_reason("absent:latest", words)


@long
@containers_only
@pytest.mark.parametrize(("pull", "edition"), [("missing", "1"), ("always", "2")])
def test_only_pull_always_follows_a_tag(app: App, pull: str, edition: str) -> None:
    app.launch(f"echo E=$E >$MEGAM_OUTPUTS; {SERVE}", image=app.registry.push(pull, Env=["PATH=/bin", "E=1"]), pull=pull)
    app.wait("running")
    app.registry.push(pull, Env=["PATH=/bin", "E=2"])
    app.restart()
    assert app.wait("running", lambda report: report["outputs"])["outputs"] == {"E": edition}


@long
@containers_only
@pytest.mark.parametrize(("fields", "word", "code"), [({}, "its", 5), ({"arguments": ["ours"], "stop_signal": "TERM"}, "ours", 6)])
def test_an_image_has_its_own_defaults(app: App, fields: dict[str, Any], word: str, code: int) -> None:
    script = f"trap 'exit 5' USR2; trap 'exit 6' TERM; echo $0 $PWD $(stat -c %u:%g /kept); {IDLE}"
    settings = {"User": "app", "WorkingDir": "/tmp", "StopSignal": "SIGUSR2", "Volumes": {"/kept": {}, "/lost": {}}}
    image = app.registry.push("own", Entrypoint=["sh", "-c", script], Cmd=["its"], **settings)
    app.launch(None, image=image, volumes={"data": "/kept"}, stop_grace="30s", **fields)
    app.wait_log(f"{word} /tmp 4711:4712")
    assert re.findall(r"keeps data in (/\w+)", app.log()) == ["/lost"]
    app.site.megam("stop", app.name, "--wait")
    assert app.wait("stopped")["lastEnd"]["code"] == code
    assert not json.loads(app.engine.call("GET", "/volumes"))["Volumes"]


@containers_only
def test_a_killed_attendant_leaves_nothing_and_other_containers_stay(app: App) -> None:
    app.launch(SERVE, restart={"backoff": "10ms"})
    pid = app.wait("running")["pid"]
    (old,) = app.engine.containers()
    assert old["Labels"]["io.megam.cluster"] == app.site.keys("/megam/cluster")["/megam/cluster"].value["id"]
    twin = {"Image": old["ImageID"], "Labels": old["Labels"] | {"io.megam.agent": "another"}, "HostConfig": {"NetworkMode": "none"}}
    foreign = json.loads(app.engine.call("POST", "/containers/create", twin))["Id"]
    with app.dead_agent():
        os.kill(child_of(app.guard()), signal.SIGKILL)
        wait_dead(pid)
    assert "attends its container" in app.wait("running", lambda report: report["restarts"] == 1)["lastEnd"]["text"]
    left = {container["Id"] for container in app.engine.containers()}
    app.engine.remove(foreign)
    assert foreign in left and old["Id"] not in left


@long
@containers_only
def test_a_container_that_somebody_removes_is_replaced(app: App) -> None:
    app.launch(SERVE)
    app.wait("running")
    app.engine.remove(app.engine.containers()[0]["Id"])
    app.wait("running", lambda report: report["restarts"] == 1)


@long
@containers_only
@pytest.mark.parametrize("damage", ["specification", "directory"])
def test_a_damaged_run_does_not_live_beside_the_next(app: App, damage: str) -> None:
    app.launch("exec env -i /bin/sleep 1000", stop_signal="SIGKILL")
    pid = app.wait("running")["pid"]
    with app.dead_agent():
        os.kill(app.guard(), signal.SIGKILL)
        (path,) = paths_in(app.site.agents[0].data, f"agent/runs/{app.name}.main.0/*/specification")
        path.write_text("damaged") if damage == "specification" else shutil.rmtree(path.parent)
    app.wait("running", lambda report: report["pid"] != pid)
    assert process_state(pid) in (None, "Z") and len(app.engine.containers()) == 1


@long
@containers_only
def test_runs_go_on_through_a_restart_of_the_engine(app: App) -> None:
    job = app.component(f"trap 'exit 0' USR1; echo A=1 >$MEGAM_OUTPUTS; {IDLE}", name="job", restart="on-failure")
    health = {"command": ["true"], "interval": "300ms", "timeout": "30s", "threshold": 2}
    app.launch(f"trap 'echo still here' USR1; {SERVE}", job, health=health)
    pid, job_pid = app.wait("running")["pid"], app.wait("running", lambda report: report["outputs"], "job")["pid"]
    app.engine.stop()
    os.kill(job_pid, signal.SIGUSR1)
    holds_for(lambda: app.report().get("unhealthy"), 2, "a check that cannot run does not fail")
    app.engine.start()
    assert app.wait("completed", component="job")["restarts"] == 0
    app.wait_log("lines may be missing")
    os.kill(pid, signal.SIGUSR1)
    app.wait_log("still here")


@long
@containers_only
def test_a_silent_engine_makes_no_container_unhealthy(app: App) -> None:
    app.launch(SERVE, health={"command": ["true"], "interval": "5s", "timeout": "4s", "threshold": 1})
    app.wait("running")
    with contextlib.ExitStack() as stack:
        for service in app.engine.services:
            service.send_signal(signal.SIGSTOP)
            stack.callback(service.send_signal, signal.SIGCONT)
        holds_for(lambda: app.report().get("unhealthy"), 17, "a check that cannot run does not fail")


@containers_only
def test_a_container_stops_without_its_engine_and_starts_when_that_is_back(app: App) -> None:
    app.launch(SERVE, restart={"backoff": "200ms"})
    pid = app.wait("running")["pid"]
    app.engine.stop()
    app.site.megam("stop", app.name, "--wait")
    assert process_state(pid) in (None, "Z")
    app.site.megam("start", app.name)
    app.wait_reason(f"the container engine at {app.engine.address} does not answer")
    app.engine.start()
    app.wait("running")
    assert len(app.engine.containers()) == 1
