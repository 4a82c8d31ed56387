"""megam through a gateway: the same words and exit codes as against the store, logins, and streams through restarts."""

import base64
import hashlib
import json
import os
import pty
import re
import shlex
import shutil
import signal
import subprocess
import termios
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest
from discovery_harness import make_certificate, web_server
from harness import ROOT, Processes, Server, clean_environment
from hosts import Host
from launch_harness import Answer, Programs, Site, agent_flags, running_site
from live_folder import paths_in
from platform_harness import Client, Platform, program
from secure_mode import administrator
from waiting import wait_until

pytestmark = pytest.mark.basic

SHOP = """
inputs: {word: Hello}
components:
  web:
    command: [sh, -c, 'cat $MEGAM_FILES/page; echo $WORD $MEGAM_QUEUES; printf "\\377\\n"; exec sleep 600']
    env: {WORD: "${word}"}
    files: ./public
    ready-after: 10ms
    update: {linger: 0s}
  db: {command: sleep 600, volumes: [data], ready-after: 10ms}
"""
VAULT = """
inputs: {password: null}
components:
  web:
    command: [sh, -c, 'echo "it is $P"; sha256sum < $MEGAM_FILES/large; exec sleep 600']
    env: {P: "${password}"}
    files: public
    ready-after: 10ms
    volumes: [data]
"""
TEMPLATE = """
tosca_definitions_version: tosca_simple_yaml_1_3
imports: [../types.yaml]
topology_template:
  inputs:
    password: {type: string, constraints: [{min_length: 12}]}
  node_templates:
    vm: {type: Compute}
    app:
      type: App
      requirements: [{host: vm}]
      artifacts: {pages: {type: tosca.artifacts.File, file: pages}}
      interfaces: {Standard: {create: {implementation: create.sh, inputs: {P: {get_input: password}}}}}
"""
TYPES = "tosca_definitions_version: tosca_simple_yaml_1_3\nnode_types: {App: {derived_from: SoftwareComponent}}"
SECRET = "correct-horse-battery"
EVENT = re.compile(r"^\d{4}-\S+Z  .*\n", re.MULTILINE)


class Laptop:
    """A home folder from which megam runs."""

    def __init__(self, home: Path, prefix: Sequence[str] = (), **variables: str) -> None:
        self.home, self.argv = home, [*prefix, str(program("megam"))]
        self.environment = clean_environment(XDG_CONFIG_HOME=str(home), **variables)
        self.login_file = home / "megam/login.json"
        self.seconds = 90

    def __call__(self, line: str, expect: int | None = 0, typed: str = "") -> Answer:
        done = subprocess.run(
            self.argv + shlex.split(line), input=typed, capture_output=True, errors="surrogateescape", timeout=self.seconds,
            env=self.environment, cwd=self.home,
        )  # fmt: skip
        assert expect in (None, done.returncode), f"megam {line}: {done.returncode}\n{done.stdout}{done.stderr}"
        return Answer(done.returncode, done.stdout, done.stderr)

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).write_text(text)

    def wait_output(self, line: str, text: str) -> None:
        wait_until(lambda: text in self(line, None).out, f"megam {line} to say {text}")


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Platform]:
    with running_site(server, programs, module_processes, agents=2, engines=1, lease=30) as site, Platform(site) as made:
        yield made


@pytest.fixture
def site(platform: Platform) -> Iterator[Site]:
    yield platform.site
    for row in platform.site.megam("list", "-o", "json").json:
        platform.site.megam("destroy", row["name"], "--volumes", "--wait", expect=None)


@pytest.fixture
def remote(platform: Platform, processes: Processes) -> Laptop:
    return Laptop(processes.directory, MEGAM_GATEWAY=platform.url, MEGAM_KEY=platform.admin.token)


@pytest.fixture
def direct(site: Site, processes: Processes) -> Laptop:
    return Laptop(processes.directory, MEGAM_ENDPOINTS=site.store.endpoints)


def timeless(answer: Answer) -> tuple[int, Any, str]:
    """Returns an answer without ages, and without the fields that only a gateway fills in."""
    if answer.out.startswith(("{\n", "[\n")):
        extra = ("organisation", "placement", "rollbackTo")
        out = json.loads(answer.out, object_hook=lambda fields: {k: v for k, v in fields.items() if k not in extra})
        return answer.code, out, answer.err
    return answer.code, re.sub(" +", " ", re.sub(r"\b\d+[sm]\b", "AGE", answer.out)), answer.err


def assert_same(direct: Laptop, remote: Laptop, line: str, expect: int = 0) -> None:
    """The cluster may change between two commands, so the gateway must agree with the store before or after."""
    before, through = timeless(direct(line, expect)), timeless(remote(line, expect))
    assert through == before or through == timeless(direct(line, expect)), line


def give_up_messages(megam: Laptop, name: str, bodies: list[bytes]) -> None:
    with Client(re.findall(r"https?://\S+", megam(f"logs {name}.web.0").out)[-1]) as queues:
        queues.verify = str(administrator().authorities) if Site.is_secure else True
        for body in bodies:
            queues.ok("POST", "/jobs", data=body)
            receipt = queues.ok("POST", "/jobs/claim?tries=1")["receipt"]
            queues.ok("POST", "/jobs/fail", params={"receipt": receipt}, data="no paint")


@pytest.mark.long("gateway")
def test_readings_and_refusals_are_the_same_both_ways(site: Site, direct: Laptop, remote: Laptop) -> None:
    """It comes first, because a gateway withholds the sentences of assemblies that were destroyed long ago."""
    policies = "policies: {busy: {components: [web], scale: {metric: load, target: 5, minimum: 1, maximum: 2}}}"
    direct.write({"shop.yaml": SHOP, "public/page": "a page\n", "busy.yaml": policies, "lost/shop.yaml": SHOP})
    name = site.name("read")
    request = remote(f"launch shop.yaml --name {name} --wait -o json").json["request"]["id"]
    direct(f"policy set {name} - --wait", typed="policies: {mend: {heal: {after: 10s}}}")
    give_up_messages(remote, name, [b"text", b"\xff"])
    remote.wait_output(f"top {name}", f"{name}.web.0")
    remote.write({"top.json": remote("top --since 1m -o json").out})
    readings = f"""list; show {name}; history {name}; why {name}; nodes; volumes; requests; requests {request[:9]} --wait;
        events {name}; events {name} --from 0; events --all; logs {name}; logs {name}.web --tail 2; policy list {name};
        schedules {name}; logs {name} --since 1h --timestamps; logs {name} --since 2999-01-01;
        policy test {name} busy.yaml --from top.json; queues; queues {name} jobs --group default;
        plan shop.yaml --name {name} --input word=Ho; plan shop.yaml --name other"""
    for line in readings.split(";"):
        assert_same(direct, remote, line)
        assert_same(direct, remote, f"{line} -o json")
    assert "\udcff" in remote(f"logs {name}").out
    assert re.search(r"admin@localhost\n.*\(unverified\)", remote(f"history {name}").out)
    refusals = {
        1: f"""show {name}x; stop a/b; logs {name}.wep; logs nil -f; top {name}.wep; events nil; events nil --from 0;
            launch shop.yaml --name {name}; update shop.yaml --name nil; rollback {name} --to 9; requests zz;
            start {name} --again wep; policy rm {name} nil; nodes forget n1; nodes adopt n1; nodes retire n9; drain n9; move {name}.db.0;
            volumes rm {name}.db.0:data; queues {name} nil; update --cancel {name}; restart {name}.wep; schedules nil""",
        2: f"""launch lost/shop.yaml --name x; plan shop.yaml --name {name} --reset-input nil; scale {name} web=-1;
            policy set {name} shop.yaml; logs {name}.web.0.0; volumes rm nil""",
    }
    for code, lines in refusals.items():
        for line in lines.split(";"):
            assert_same(direct, remote, line, code)
    for line in ("top", f"top {name}.db", f"policy test {name}", f"policy test {name} busy.yaml --since 1m"):
        ours, theirs = ([row.split()[:1] for row in megam(line).text.splitlines()] for megam in (remote, direct))
        assert ours == theirs, line


def test_a_day_of_changes_reads_the_same_both_ways(site: Site, direct: Laptop, remote: Laptop) -> None:
    direct.write({
        "shop.yaml": SHOP, "public/page": "a page\n", "mend.yaml": "policies: {mend: {heal: {after: 10s}}}",
        "stuck.yaml": SHOP.replace("files:", "requirements: {cores: 99}\n    files:"),
        "bad.yaml": "components: {web: {command: [sh, -c, 'echo oh; exit 7'], restart: never}}",
    })  # fmt: skip
    name = site.name("shop")
    script = f"""
        0 launch shop.yaml --name {name} --input word=Hi --wait
        0 queues {name} jobs --retry 1
        0 queues {name} jobs --discard all -o json
        0 queues {name} jobs --delete
        0 update shop.yaml --name {name} --wait
        0 update shop.yaml --name {name} --reset-input word --wait
        0 update stuck.yaml --name {name}
        0 update --cancel {name} --wait
        0 rollback {name} --to 1 --wait
        0 move {name}.web.0 --wait
        0 restart {name}.web --wait
        0 scale {name} web=2 --wait
        0 policy set {name} mend.yaml --wait
        0 policy rm {name} mend --wait
        0 stop {name} --wait
        0 start {name} --wait
        0 destroy {name} --wait
        0 volumes rm {name}.db.0:data
        0 drain n2 --wait
        0 drain n2 --cancel
        3 launch bad.yaml --name {name} --wait
        0 destroy {name} --volumes --wait
    """

    def day(megam: Laptop) -> Iterator[str]:
        for number, step in enumerate(script.strip().splitlines()):
            code, line = step.split(maxsplit=1)
            answer = megam(line, int(code))
            if number == 0:
                give_up_messages(megam, name, [b"one", b"two", b"three"])
            if line.startswith(("launch", "scale", "stop", "destroy")):
                assert EVENT.search(answer.out), f"{line} showed no progress"
            yield re.sub(r"\b([0-9a-f]{16}|n[12])\b", "X", f"{line}\n{EVENT.sub('', answer.out)}--\n{answer.err}")
        assert "being destroyed: 1 instance ends" in answer.out

    assert list(day(remote)) == list(day(direct))


@pytest.mark.long("gateway")
def test_local_files_travel_and_earlier_secrets_stay_in_the_gateway(site: Site, direct: Laptop, remote: Laptop) -> None:
    remote.write({"vault.yaml": VAULT, "types.yaml": TYPES, "app/app.yaml": TEMPLATE, "app/pages/a": "a"})
    (remote.home / "app/pages/empty").mkdir()
    vault, app = site.name("vault"), site.name("app")
    for command, large in ((f"launch --input password={SECRET}", "small"), ("update", os.urandom(2_200_000).hex())):
        remote.write({"public/large": large, "app/create.sh": f'echo "{command[:6]} with $P"'})
        said = remote(f"{command} vault.yaml --name {vault} --wait").text
        said += remote(f"{command} app/app.yaml --name {app} --wait").text
        remote.wait_output(f"logs {vault}", hashlib.sha256(large.encode()).hexdigest())
        assert f"{command[:6]} with {SECRET}" in direct(f"logs {app}").out
        assert f"{command[:6]} with (secret)" in remote(f"logs {app}").out
        assert SECRET not in said + remote(f"show {vault} -o json").out + remote(f"logs {vault}").out
    # Read against the store, the same files give the same specifications and digests.
    assert not direct(f"plan vault.yaml --name {vault} -o json").json["changed"]
    assert not direct(f"plan app/app.yaml --name {app} -o json").json["changed"]
    remote.write({"app/app.yaml": TEMPLATE.replace("../", "sub/"), "app/sub/types.yaml": TYPES})
    shutil.make_archive(str(remote.home / "packed"), "zip", remote.home / "app")
    for file in ("app", "packed.zip"):
        assert_same(direct, remote, f"plan {file} --input password={SECRET}")
    assert_same(direct, remote, "launch app --input password=short", 2)


@pytest.mark.long("gateway")
def test_streams_go_on_through_restarts(platform: Platform, site: Site, direct: Laptop, remote: Laptop, processes: Processes) -> None:
    gate, name = remote.home / "gate", site.name("count")
    counter = site.shell(
        "web",
        "while :; do echo $((i=i+1)); sleep 0.1; done",
        count=2,
        health={"command": f"test -e {gate}", "interval": "100ms"},
        ready_after="10ms",
    )
    file = site.write({"name": name, "components": [counter]})

    def start(line: str) -> subprocess.Popen:
        return processes.start(remote.argv + line.split(), line.split()[0], env=remote.environment)

    def said(command: str) -> str:
        return (processes.directory / f"{command}.log").read_text()

    def wait_more(command: str, text: str) -> None:
        known = said(command).count(text)
        wait_until(lambda: said(command).count(text) > known, f"{command} to say {text} again")

    launch = start(f"launch {file} --wait")
    direct.wait_output(f"logs {name}.web.1", "3\n")
    assert "was not running within" in remote(f"start {name} --wait --wait-timeout 300ms", 4).err
    logs, events, top = start(f"logs {name} -f --tail 2"), start(f"events {name} -w"), start(f"top {name} -w --timeout 1s")
    wait_until(lambda: said("logs") and said("events") and said("top"), "the streams to begin")
    platform.gateway.kill()
    assert "cannot be reached" in remote("list --timeout 100ms", 5).err
    gate.touch()
    site.wait_state(name, "running")
    wait_until(lambda: "waiting for it" in said("top"), "top to notice")
    platform.gateway.start()
    assert launch.wait(60) == 0, said("launch")
    wait_more("logs", "web.1 |")
    wait_more("top", f"{name}.web.0")
    # A gateway that stops ends its streams in good order, which must not look like the end of the assembly.
    assert platform.gateway.stop() == 0
    platform.gateway.start()
    wait_more("logs", "web.1 |")
    past = direct(f"events {name}").out
    platform.gateway.kill()
    last = EVENT.findall(direct(f"destroy {name} --wait").out)
    platform.gateway.start()
    assert (logs.wait(60), events.wait(60), top.poll()) == (0, 0, None)
    told = EVENT.findall(said("events"))
    assert "".join(told[: -len(last)]) == past
    for instance in ("web.0", "web.1"):
        numbers = [int(number) for number in re.findall(rf"{instance} \| (\d+)\n", said("logs"))]
        assert numbers == list(range(numbers[0], numbers[-1] + 1))


@pytest.mark.long("gateway")
def test_an_upload_outlasts_its_gateway(platform: Platform, site: Site, remote: Laptop, processes: Processes) -> None:
    name, large = site.name("large"), os.urandom(15_000_000).hex()
    remote.write({"vault.yaml": VAULT, "public/large": large})
    line = f"launch vault.yaml --name {name} --input password={SECRET} --wait --timeout 60s"
    launch = processes.start(remote.argv + line.split(), "launch", env=remote.environment)
    wait_until(lambda: paths_in(site.agents[0].data, "**/*.part"), "the upload to begin")
    platform.gateway.kill().start()
    assert launch.wait(240) == 0
    remote.wait_output(f"logs {name}", hashlib.sha256(large.encode()).hexdigest())


def test_logins(platform: Platform, site: Site, processes: Processes) -> None:
    megam, url = Laptop(processes.directory), platform.url
    link = platform.admin.ok("POST", "/v2/people", json={"email": "ann@example.com", "organisation": "default"})["link"]
    assert megam(f"login '{link}'").text == f"logged in to {url} as ann@example.com\n"
    assert megam.login_file.stat().st_mode & 0o777 == 0o600
    megam(f"login '{link}'", 1)
    assert megam("whoami").out == f"ann@example.com at {url}\n    operator of default\n"
    assert "unverified" in Laptop(megam.home, MEGAM_ENDPOINTS=site.store.endpoints)("whoami").out
    assert "unverified" in megam(f"whoami --endpoints {site.store.endpoints}").out
    assert "not logged in" in Laptop(megam.home, MEGAM_GATEWAY=f"{url}/other")("list", 2).err
    assert "megam login" in Laptop(megam.home, MEGAM_KEY="wrong")("list", 1).err

    ann = Client(url, json.loads(megam.login_file.read_text())["token"])
    ann.ok("PUT", "/v2/session/password", json={"password": SECRET})
    key = ann.ok("POST", "/v2/keys", json={"name": "script"})["secret"]
    megam("logout")
    assert ann.get("/v2/session").status_code == 401
    for flags, typed, code in [("", "ann@example.com\nwrong\n", 1), ("", "", 2), ("--key", "wrong", 1), ("--key", "a b", 2)]:
        megam(f"login {url} {flags}", code, typed)
    assert not megam.login_file.exists()
    megam(f"login {url}/ --key", typed=key)
    megam("logout")
    assert Client(url, key).get("/v2/session").ok
    megam.login_file.write_text("{")
    assert "login.json cannot be read" in megam("list", 2).err
    example = re.search(r"```console\n(.*?)```", (ROOT / "docs/reference/commands.md").read_text(), re.DOTALL)[1]
    for line in re.findall(r"\$ megam (.*)", example.replace("https://megam.example.com", url)):
        megam(line, typed=SECRET)

    for is_interrupted in (True, False):
        keyboard, terminal = pty.openpty()
        argv = [*megam.argv, "login", url, "--email", "ann@example.com"]
        with subprocess.Popen(argv, stdin=terminal, stdout=terminal, stderr=terminal, env=megam.environment) as login:
            assert os.read(keyboard, 99) == b"Password: "
            login.send_signal(signal.SIGINT) if is_interrupted else os.write(keyboard, f"{SECRET}\n".encode())
            assert login.wait(60) == (130 if is_interrupted else 0)
        assert termios.tcgetattr(terminal)[3] & termios.ECHO
        assert is_interrupted or SECRET.encode() not in os.read(keyboard, 999)
        os.close(keyboard)
        os.close(terminal)


def test_organisations_roles_and_wrong_requests(platform: Platform, site: Site, remote: Laptop) -> None:
    admin, ours, theirs = platform.admin, site.name("ours"), site.name("theirs")
    admin.ok("POST", "/v2/organisations", json={"name": "acme"})
    admin.ok("POST", "/v2/people", json={"email": "vi@example.com", "organisation": "acme", "role": "viewer"})
    client = platform.client("vi@example.com")
    viewer = Laptop(remote.home, MEGAM_GATEWAY=platform.url, MEGAM_KEY=client.token)
    remote.write({"shop.yaml": SHOP, "public/page": "a page\n"})
    assert "organisation" in remote(f"launch shop.yaml --name {ours} --organisation nil", 2).err
    remote(f"launch shop.yaml --name {ours} --organisation acme --wait")
    launch = remote(f"launch shop.yaml --name {theirs} -o json").json["launch"]
    assert re.fullmatch(rf"NAME .* ORGANISATION .*\n{ours} .* acme\n", viewer("list").out)
    assert "a page" in viewer(f"logs {ours}").out
    for line in (f"logs {theirs}", f"events {theirs}"):
        assert "there is no assembly" in viewer(line, 1).err
    assert client.get(f"/v2/assemblies/{theirs}/progress/stream?launch={launch}&after={launch}").status_code == 404
    for line in (f"stop {ours}", "launch shop.yaml --name new"):
        assert "operator" in viewer(line, 1).err

    bundle = {"digest": "0" * 64, "bytes": 3}
    step = {"bundle": bundle, "nodes": ["n1"], "upload": 1, "offset": 0, "data": "YWJj"}
    assert client.post("/v2/bundles", json=step).status_code == 403
    assert admin.post("/v2/bundles", json=step | {"offset": 2**63 - 1}).status_code == 400
    assert "damaged" in admin.ok("POST", "/v2/bundles", json=step)["failures"]["n1"]
    # The folder is on the gateway's disk too, which an excerpt must not reach.
    folder, new = str(remote.home / "public"), site.name("new")
    content = base64.b64encode(SHOP.replace("./public", folder).encode()).decode()
    for bundles, status in (({}, 422), ({folder: bundle}, 409)):
        excerpt = {"fileName": "shop.yaml", "content": content, "bundles": bundles}
        assert admin.post("/v2/assemblies", json={"name": new, "excerpt": excerpt}).status_code == status
    assert not site.keys(f"/megam/assemblies/{new}/")


def test_a_change_is_not_repeated_and_other_servers_are_explained(processes: Processes) -> None:
    replies: list[tuple[int, str] | None] = []
    with web_server(lambda *_: replies.pop(0)) as port:
        megam = Laptop(processes.directory, MEGAM_GATEWAY=f"http://127.0.0.1:{port}", MEGAM_KEY="key")
        for line, given, code, words in [
            ("list", [None, (502, ""), (200, '{"items": [], "next": "a"}'), (200, '{"items": []}'), (200, '{"items": []}')], 0, "NAME"),
            ("rollback shop", [None], 5, "may have been done"),
            ("list", [(307, "/other")], 1, "redirects to /other"),
            ("list", [(200, "<html>")], 1, "is it a megam-gateway"),
            ("logs shop -f", [(200, "<html>")], 1, "is it a megam-gateway"),
        ]:
            replies[:] = [*given, (200, "one call too many")]
            assert words in megam(line, code).text
            assert len(replies) == 1, line


@pytest.mark.long("features")
@pytest.mark.open_cluster("it starts an open cluster of its own")
@pytest.mark.needs_root("makes network namespaces")
@pytest.mark.parametrize("hosts", [2], indirect=True)
def test_a_laptop_that_reaches_only_the_gateway_by_https(hosts: list[Host], programs: Programs) -> None:
    cluster, far = hosts
    certificate, key = make_certificate(cluster.directory, f"IP:{cluster.address}")
    key.chmod(0o644)
    url = f"https://{cluster.address}:9000"
    common = ["--database", "gateway.db", "--public-url", url]
    link = cluster.run(program("megam-gateway"), "login-link", *common).stdout.strip()
    cluster.start("gulpd", programs.gulpd, "--name", "m1", *agent_flags(programs.guard, 30))
    cluster.start("megamd", programs.megamd)
    cluster.start(
        "gateway", program("megam-gateway"), *common, "--listen", f"{cluster.address}:9000", "--cert-file", certificate, "--key-file", key
    )
    megam = Laptop(far.directory, far.inside([]))
    assert "not trusted" in megam(f"login '{link}' --timeout 60s", 1).err
    megam(f"login '{link}' --cacert {certificate}")
    megam.wait_output("nodes", " up ")
    megam(f"list --endpoints {cluster.address}:2379 --timeout 200ms", 5)
    megam.write({"shop.yaml": SHOP, "public/page": "a page\n", "public/large": "x" * 2_000_000})
    megam("launch shop.yaml --name shop --wait")
    megam.wait_output("logs shop", "a page")
    megam.wait_output("top", "shop.web.0")
    assert "runs as wanted" in megam("why shop").out
    megam("destroy shop --volumes --wait")
