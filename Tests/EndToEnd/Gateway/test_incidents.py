"""Incidents, channels, `what-if` and `status`, with real receivers: docs/operate/incidents.md."""

import json
import re
import sqlite3
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest
from browser import Browser
from certificates import Authority
from etcd3.etcdrpc import rpc_pb2
from harness import ROOT, Processes, Server
from launch_harness import Programs, Site, running_site, tidy
from page_scene import FLAGS, faults_of_views
from platform_harness import Client, Platform
from prometheus_client.parser import text_string_to_metric_families
from receivers import MailServer, WebReceiver
from standardwebhooks import Webhook, WebhookVerificationError
from waiting import holds_for, wait_until

pytestmark = [pytest.mark.gulpd_only("incidents do not depend on the kind of store"), pytest.mark.long("features")]

SECRET = "correct-horse-battery"


@pytest.fixture(scope="module")
def authority(module_processes: Processes) -> Authority:
    return Authority(module_processes.directory / "mail-authority")


@pytest.fixture(scope="module")
def platform(server: Server, programs: Programs, module_processes: Processes, authority: Authority) -> Iterator[Platform]:
    def prepare(site: Site) -> None:
        for engine in site.engines:
            engine.flags = ("--incident-after", "2s", "--node-grace", "0s")
        for agent, zone in zip(site.agents, "aab", strict=True):
            agent.flags = ("--agent-zone", zone, "--agent-labels", f"name={agent.name}")

    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("MEGAMD_OPEN_RECEIVERS", "127.0.0.2")
        patch.setenv("SSL_CERT_FILE", str(authority.anonymous.ca))
        with running_site(server, programs, module_processes, prepare) as site, Platform(site, flags=FLAGS) as platform:
            yield platform


@pytest.fixture
def site(platform: Platform) -> Iterator[Site]:
    """Each test begins without channels, assemblies or open incidents."""
    wait_until(lambda: not platform.admin.items("/v2/incidents"), "the last test's incidents to close")
    with tidy(platform.site) as site:
        yield site
        for each in platform.admin.items("/v2/channels"):
            platform.admin.ok("DELETE", f"/v2/channels/{each['name']}", params={"organisation": each.get("organisation")})
        for each in platform.admin.items("/v2/assemblies"):
            platform.admin.delete(f"/v2/assemblies/{each['name']}?volumes=true")


@pytest.fixture
def web() -> Iterator[WebReceiver]:
    # The engines open this address to organisations.
    with WebReceiver("127.0.0.2") as receiver:
        yield receiver


def add_webhook(site: Site, web: WebReceiver, name: str, *flags: str) -> str:
    """Returns its signing secret."""
    return site.megam("notify", "add", "webhook", f"{web.url}/{name}", "--name", name, *flags, "--json").json["secret"]


def member(platform: Platform, organisation: str, role: str = "operator") -> Client:
    platform.admin.post("/v2/organisations", json={"name": organisation})
    email = f"{role}@{organisation}.example"
    platform.admin.post("/v2/people", json={"email": email, "organisation": organisation, "role": role})
    return platform.client(email)


def open_incident(site: Site, kind: str) -> dict[str, Any]:
    def found() -> list[dict[str, Any]]:
        return [each for each in site.megam("incidents", "--json").json if each["kind"] == kind]

    wait_until(found, f"an incident {kind}")
    return found()[0]


def test_a_crash_loop_reaches_each_kind_of_channel_without_its_secret(site: Site, web: WebReceiver, authority: Authority) -> None:
    password, switch = 'pa"ss\\ wörd', site.processes.directory / "crash"
    (password_file := site.processes.directory / "password").write_text(password + "\n")
    with MailServer(identity=authority.issue("mail", ("IP:127.0.0.1",)), login=("megam@shop.test", password)) as mail:
        site.megam("notify", "add", "mail", mail.url, "--login", "megam@shop.test", "--secret-file", password_file, "--to", "a@shop.test,b@shop.test")
        site.megam("notify", "add", "slack", f"{web.url}/slack")
        site.megam("notify", "add", "ntfy", web.url.replace("//", "//ann:pw@") + "/ntfy")
        secret = add_webhook(site, web, "hook")
        assert mail.subjects == ["Test: this channel works"] and mail.recipients == [["a@shop.test", "b@shop.test"]]

        script = f'until [ -e {switch} ]; do sleep 0.2; done; echo "<!channel> no login with $WORD"; echo .; exit 3'
        inputs = {"password": {"default": SECRET, "secret": True}}
        name = site.launch("shop", site.shell("web", script, env={"WORD": "${password}"}, ready_after="10ms"), inputs=inputs)
        switch.touch()
        wait_until(lambda: len(mail.mails) > 1 and web.story("/hook", secret) and len(web.accepted("/slack") + web.accepted("/ntfy")) > 3, "the messages")
        assert web.story("/hook", secret) == ["opened crash-loop"] and mail.subjects[1] == f"Incident: {name} keeps crashing"
        text = mail.mails[1].get_content()
        assert "exit code 3" in text and "| <!channel> no login with (secret)" in text and f"megam logs {name}.web.0" in text
        assert "&lt;!channel&gt;" in json.loads(web.accepted("/slack")[1].body)["text"]
        ntfy = web.accepted("/ntfy")[1]
        assert ntfy.headers["title"] == mail.subjects[1] and ntfy.headers["authorization"] == "Basic YW5uOnB3"
        shown = site.megam("incidents").out + site.megam("notify", "--json").out
        assert "keeps crashing" in shown and "ann:pw" not in shown and secret not in shown
        assert not any(SECRET in each for each in [text, shown, str(web.calls), str(site.keys("/megam/incidents/"))])
        with pytest.raises(WebhookVerificationError):
            Webhook(secret).verify(web.accepted("/hook")[1].body + b" ", web.accepted("/hook")[1].headers)

        site.megam("stop", name)
        wait_until(lambda: len(mail.mails) > 2 and len(web.story("/hook", secret)) > 1, "the end")
        assert web.story("/hook", secret) == ["opened crash-loop", "closed crash-loop"]
        assert mail.subjects[2:] == [f"Ended: the crash loop of {name}"] and mail.mails[1]["References"] == mail.mails[2]["References"]


def test_a_lost_node_is_foreseen_and_is_one_incident_that_outlasts_the_leader(site: Site, platform: Platform, web: WebReceiver) -> None:
    red, blue = member(platform, "red"), member(platform, "blue")
    secrets = {name: add_webhook(site, web, name, *flags) for name, flags in {"all": [], "red": ["--organisation=red"], "blue": ["--organisation=blue"]}.items()}
    here = {"labels": {"name": "n3"}}
    files = {
        "red": [site.shell("db", "exec sleep 1000", volumes=["data"], requirements=here, ready_after="10ms")],
        "blue": [site.shell("web", "exec sleep 1000", count=3, ready_after="10ms")],
    }
    for name, components in files.items():
        site.megam("launch", site.write({"name": site.name(name), "components": components}), "--organisation", name, "--wait")
    database = f"{site.name('red')}.db.0"
    wait_until(lambda: site.keys("/megam/volumes/n3/"), "the volume's record")
    forecast = site.megam("what-if", "lose", "b", "--json").json
    assert forecast == platform.admin.ok("GET", "/v2/what-if?lose=n3") and forecast["keepsQuorum"]
    assert [each["instance"] for each in forecast["stranded"] + forecast["volumes"]] == [database] * 2
    assert "loses everything" in site.megam("what-if", "lose", "n3").out
    assert not site.megam("what-if", "lose", "m1", "m2", "--json").json["keepsQuorum"]
    assert "did you mean" in site.megam("what-if", "lose", "n33", expect=1).err
    assert f"a machine only in part ({site.name('red')}.db on n3: no backup elsewhere)" in site.megam("status").out
    assert blue.ok("GET", "/v2/status")["outlook"]["summary"] == "survives the loss of any one machine"
    assert site.name("red") not in blue.get("/v2/what-if?lose=n3").text

    web.status = 503
    site.agent("n3").kill()
    incident = open_incident(site, "node-lost")
    wait_until(lambda: "HTTP 503" in site.megam("notify").out and red.items("/v2/incidents"), "a failed delivery")
    (move,) = forecast["moves"]
    wait_until(lambda: (move["to"], move["instance"]) in site.assignments(), "the move that was forecast")
    site.leading_engine().kill()
    web.status = 200
    wait_until(lambda: web.story("/all", secrets["all"]) and web.story("/red", secrets["red"]), "the next leader's deliveries")
    assert len({call.headers["webhook-id"] for call in web.calls if call.path == "/all"}) == 2
    assert database in web.events("/red", secrets["red"])[-1]["data"]["text"]
    assert blue.items("/v2/incidents") == [] and blue.get(f"/v2/incidents/{incident['id']}").status_code == 404
    assert red.post(f"/v2/incidents/{incident['id']}/silence", json={"seconds": 60}).status_code == 403

    key = platform.admin.ok("POST", "/v2/keys", json={"name": "prometheus", "verbs": ["metrics"]})["secret"]
    page = Client(platform.url, key).get("/v2/metrics").text
    samples = [sample for family in text_string_to_metric_families(page) for sample in family.samples]
    assert [each.labels["kind"] for each in samples if each.name == "megam_incident_open"] == ["node-lost"]
    assert {each.labels["node"]: each.value for each in samples if each.name == "megam_node_up"} == {"n1": 1, "n2": 1, "n3": 0}
    rules = (ROOT / "cluster/prometheus-alerts.yaml").read_text()
    assert set(re.findall(r"\bmegam_\w+", rules)) <= {each.name for each in samples}
    assert subprocess.run([ROOT / ".build-promtool/promtool", "check", "metrics"], input=page, text=True).returncode == 0

    site.megam("stop", site.name("red"))
    wait_until(lambda: len(web.story("/red", secrets["red"])) > 1, "the end for the organisation")
    assert len(web.story("/all", secrets["all"])) == 1 and open_incident(site, "node-lost")["affected"] == []
    site.agent("n3").start()
    wait_until(lambda: len(web.story("/all", secrets["all"])) > 1, "the end")
    story = ["opened node-lost", "closed node-lost"]
    assert [web.story(f"/{name}", secret) for name, secret in secrets.items()] == [story, story, []]

    site.megam("destroy", site.name("red"), "--volumes", "--wait")
    wait_until(lambda: platform.admin.delete("/v2/organisations/red").ok, "the organisation's removal")
    assert site.name("red") not in str(site.keys("/megam/incidents/")) and not site.keys("/megam/incidents/channels/red/")


@pytest.mark.long("gateway")
def test_a_failed_release_and_a_failed_job_are_told_with_their_last_lines(site: Site, web: WebReceiver) -> None:
    secret = add_webhook(site, web, "hook")
    job = site.shell("report", "echo no such table; exit 4", kind="job", schedule="0 0 1 1 *")
    name = site.launch("shop", site.shell("web", "exec sleep 1000", ready_after="10ms"), job)

    def update(script: str, expect: int) -> None:
        component = site.shell("web", script, ready_after="10ms", update={"stable-for": "2s", "linger": "0s"})
        site.megam("update", site.write({"name": name, "components": [component, job]}), "--wait", expect=expect)

    update("exec sleep 1001", 0)
    update("echo bad import; sleep 0.5; exit 1", 3)
    assert open_incident(site, "rolled-back")["lastLines"] == ["bad import"]
    update("exec sleep 1002", 0)
    wait_until(lambda: len(web.story("/hook", secret)) > 1, "the end")
    assert web.story("/hook", secret) == ["opened rolled-back", "closed rolled-back"]

    site.megam("start", name, "--again", "report")
    incident = open_incident(site, "job-failed")
    assert incident["lastLines"] == ["no such table"] and "exit code 4" in incident["text"]
    wait_until(lambda: len(web.story("/hook", secret)) > 2, "its message")
    site.megam("incidents", "silence", incident["id"], "--for", "1h")
    assert "silenced" in site.megam("incidents").out
    late = add_webhook(site, web, "late")
    holds_for(lambda: web.story("/late", late), 2, "a silenced incident must not be told")
    site.megam("incidents", "silence", incident["id"], "--cancel")
    wait_until(lambda: web.story("/late", late) == ["opened job-failed"], "the new channel to hear of it")


@pytest.mark.long("gateway")
def test_a_component_reports_its_own_backups_and_faults(site: Site, platform: Platform) -> None:
    client = site.shell("web", "exec sleep 1000", ready_after="10ms", binds=["db"])
    name = site.launch("ledger", site.shell("db", "exec sleep 1000", ready_after="10ms", count=2, volumes=["data"], ports=["sql"]), client)

    def say(index: int, **outputs: object) -> None:
        lines = [f"MEGAM_{key.upper()}={value}" for key, value in outputs.items()]
        site.megam("exec", "-n", f"{name}.db.{index}", "--", "sh", "-c", 'printf "%s\\n" "$@" >"$MEGAM_OUTPUTS"', "sh", *lines)

    def instances() -> dict[str, dict[str, Any]]:
        return {each["instance"].removeprefix(f"{name}."): each for each in site.megam("show", name, "--json").json["instances"]}

    def await_calm() -> None:
        wait_until(lambda: not site.megam("incidents", "--json").json, "the incident to close")

    before = instances()
    assert re.search(rf"no backup +{name}\.db\n", site.megam("status").out)
    say(0, restorable_until=int(time.time()) - 3600)
    say(1, restorable_until="unknown")
    assert open_incident(site, "backup-overdue")["cause"]["kind"] == "own-backup-behind"
    assert re.search(rf"{name}\.db: its own, up to .* ago; they fall behind", site.megam("status").out)
    assert platform.admin.ok("GET", "/v2/status")["withoutBackup"] == []
    [lost, *_] = site.megam("what-if", "lose", before["db.1"]["node"], "--json").json["volumes"]
    assert lost["hours"] == 1 and lost["lastBackup"]

    say(0, restorable_until="unknown")
    wait_until(lambda: "not said yet" in site.megam("backups", "list", name).out, "the report to arrive")
    holds_for(lambda: open_incident(site, "backup-overdue").get("recoveredAt"), 3, "a report without a time ends no incident")
    say(1, restorable_until=int(time.time()))
    await_calm()
    assert "makes its backups by itself" in site.megam("backups", "restore", f"{name}.db.0", expect=1).err

    say(1, restorable_until=int(time.time()), backup_fault="<b>denied</b>")
    say(0, restorable_until=10**30, fault="writes hang")
    assert open_incident(site, "backup-failed")["text"] == f"{name}.db.1 reports that its backups fail: <b>denied</b>"
    assert open_incident(site, "reported-fault")["text"] == f"{name}.db.0 reports a fault: writes hang"
    assert all(words in site.megam("why", name, expect=None).out for words in ("denied", "writes hang"))
    with Browser(site.processes) as page:
        page.log_in(platform.login_link())
        page.go("#/cluster")
        page.see(f"{name}.db: up to")
        page.go(f"#/assemblies/{name}/data")
        page.see("<b>denied</b>")
    say(0)
    say(1)
    await_calm()
    assert instances()["web.0"] == before["web.0"], "a report has restarted a client"


def test_a_plan_foresees_that_the_cluster_has_no_bucket(site: Site) -> None:
    file = site.write({"name": site.name("saved"), "components": [site.shell("db", "true", volumes=["data"], backup={"schedule": "0 3 * * *"})]})
    planned = site.megam("plan", file, expect=None)
    assert "will be refused: components.db.backup: the cluster has no bucket" in planned.out + planned.err
    assert "the cluster has no bucket" in site.megam("launch", file, expect=1).err


def test_a_failing_controller_warns_and_is_an_incident_that_outlasts_the_leader(site: Site) -> None:
    store, key, task = site.store.members[0].kv, b"/megam/upkeep/rollout", "go on with the upgrade or the reboots"
    first = site.leading_engine()
    store.Put(rpc_pb2.PutRequest(key=key, value=b"damaged"))
    try:
        incident = open_incident(site, "controller-failing")
        assert incident["text"] == f"megamd on {first.name} cannot {task}: a stored record cannot be read"
        assert "the rollout controller keeps failing" in site.megam("status").out
        assert re.search(f"(?i)warn.*cannot {task}", first.log)

        first.stop()
        second = wait_until(site.leading_engine, "another engine to lead")
        wait_until(lambda: open_incident(site, "controller-failing")["cause"]["names"] == [second.name], "the new leader's failure")
    finally:
        store.DeleteRange(rpc_pb2.DeleteRangeRequest(key=key))
    wait_until(lambda: not site.megam("incidents", "--json").json, "the incident to close")
    ended = [each for each in site.megam("incidents", "--all", "--json").json if each.get("name") == "rollout"]
    assert [(each["id"], each["relapses"]) for each in ended] == [(incident["id"], 0)]
    assert f"can {task} again" in second.log


@pytest.mark.long("gateway")
def test_the_failing_controllers_of_agents_and_gateways_are_written_once(site: Site, platform: Platform) -> None:
    def hosts() -> dict[str, int]:
        return {each["name"]: each["cause"]["count"] for each in site.megam("incidents", "--json").json}

    def rename_table(old: str, new: str) -> None:
        with closing(sqlite3.connect(platform.database, timeout=60)) as database:
            database.execute(f"ALTER TABLE {old} RENAME TO {new}")

    for agent in site.agents[:2]:
        agent.stop()
        (agent.data / "agent/messaging").unlink()
        (agent.data / "agent/messaging").mkdir()
        agent.start()
    rename_table("generation", "hidden")
    try:
        wait_until(lambda: hosts() == {"queues": 2, "accounts": 1}, "one incident for each controller")
        revision = site.revision()
        holds_for(lambda: site.revision() != revision, 12, "a lasting failure must cause no writes")
    finally:
        rename_table("hidden", "generation")
        for agent in site.agents[:2]:
            (agent.data / "agent/messaging").rmdir()
    wait_until(lambda: not hosts(), "the incidents to close")
    assert not site.keys("/megam/incidents/gateways/")


def test_a_heartbeat_writes_nothing_and_ends_with_the_last_engine(site: Site, web: WebReceiver) -> None:
    site.megam("notify", "add", "heartbeat", f"{web.url}/ping", "--every", "1s")
    revision, count = site.revision(), len(web.calls)
    wait_until(lambda: len(web.calls) > count + 4, "more beats")
    assert site.revision() == revision
    for engine in site.engines:
        engine.kill()
    wait_until(lambda: "none leads" in site.megam("status").out, "the status to miss the engine")
    count = len(web.calls)
    holds_for(lambda: len(web.calls) > count, 2, "the beats must stop")


def test_a_channel_that_cannot_work_says_why(site: Site, platform: Platform, web: WebReceiver, authority: Authority) -> None:
    def refusal(*arguments: object, expect: int = 1) -> str:
        said = site.megam("notify", "add", *arguments, "--replace", expect=expect).err
        assert SECRET not in said and "own words" not in said
        return said

    with WebReceiver() as own:
        for host in "127.0.0.1", "localhost", "0.0.0.0", "[::ffff:127.0.0.1]", "2130706433":
            assert "may not call" in refusal("slack", own.url.replace("127.0.0.1", host), "--organisation", "default")
        assert "may not call" in refusal("mail", own.url.replace("http", "smtp"), "--from=a@b.test", "--to=a@b.test", "--organisation=default")
        assert own.calls == []
    web.status = 307
    assert "redirects are not followed" in refusal("slack", f"{web.url}/{SECRET}")
    assert len(web.calls) == 1
    assert "there is a channel slack already" in site.megam("notify", "add", "slack", web.url, expect=1).err
    assert "url:" in refusal("slack", f"hooks.test/{SECRET}", expect=2)
    assert "to:" in refusal("mail", "mail.test", "--from=a@b.test", "--to=a@b.test>\r\nBcc: c@b.test", expect=2)
    assert member(platform, "green").post("/v2/channels", json={"kind": "heartbeat", "url": web.url}).status_code == 422

    (wrong := site.processes.directory / "wrong").write_text(SECRET)
    login, identity = ["--login=a@b.test", "--to=a@b.test", "--secret-file", wrong], authority.issue("mail-2", ("IP:127.0.0.1",))
    with MailServer() as plain, MailServer(identity=identity) as strict, MailServer(identity=identity, implicit=True) as implicit:
        assert "does not offer STARTTLS" in refusal("mail", plain.url, *login)
        assert "refuses the login" in refusal("mail", strict.url, *login)
        assert "not trusted" in refusal("mail", strict.url.replace("127.0.0.1", "localhost"), *login)
        for server, flags in (plain, ["--no-tls"]), (implicit, []):
            site.megam("notify", "add", "mail", server.url, "--from=a@b.test", "--to=a@b.test", "--replace", *flags)
        assert (len(plain.mails), len(strict.mails), len(implicit.mails)) == (1, 0, 1)


@pytest.mark.long("gateway")
def test_a_refused_mail_login_names_its_cause(site: Site, authority: Authority) -> None:
    (password := site.processes.directory / "mail-password").write_text(SECRET)
    identity = authority.issue("mail-3", ("IP:127.0.0.1",))

    def add(server: MailServer, expect: int) -> str:
        flags = ["--login=a@b.test", "--to=a@b.test", "--secret-file", password, "--replace"]
        said = site.megam("notify", "add", "mail", server.url, *flags, expect=expect).err
        assert SECRET not in said + site.megam("notify", "--json").out and "exit code" not in said
        return said

    with MailServer(identity=identity) as strict:
        for strict.refusal, advice in [
            ("534-5.7.9 Application-specific password required.\r\n534 5.7.9 Learn more", "make an app password"),
            ("535 5.7.139 Authentication unsuccessful, SmtpClientAuthentication is disabled for the Tenant.", "turned passwords for SMTP off"),
            ("535 5.7.139 Authentication unsuccessful, the user credentials were incorrect.", "check its name and password"),
            (f"535 5.7.8 {SECRET} is wrong", "check its name and password"),
        ]:
            said = add(strict, expect=1)
            assert f'refuses the login with SMTP {strict.refusal[:3]} "5.7.' in said and advice in said
            assert ("check its name and password" in said) == advice.startswith("check")

    login = ("a@b.test", SECRET)
    with MailServer(identity=identity, login=login, mechanisms=["GSSAPI", "LOGIN"]) as exchange:
        add(exchange, expect=0)
        assert exchange.subjects == ["Test: this channel works"]
    with MailServer(identity=identity, login=login, mechanisms=["GSSAPI"]) as kerberos:
        assert "takes no login by password, and offers GSSAPI" in add(kerberos, expect=1)


@pytest.mark.long("gateway")
def test_a_long_incident_arrives_at_chat_services_that_limit_its_length(site: Site, web: WebReceiver) -> None:
    web.limits = {"/usual": 2_000, "/strict": 600}
    for path in web.limits:
        site.megam("notify", "add", "slack", web.url + path, "--name", path[1:])
    secret = add_webhook(site, web, "whole")
    # Slack's form has five characters for each `&`.
    script = f'for number in 1 2 3 4 5 6 7 8 9; do echo "line $number {"a & b " * 60}"; done; echo the last line; exit 3'
    name = site.launch("shop", site.shell("web", script), wait=False)
    number = open_incident(site, "crash-loop")["id"]
    wait_until(lambda: web.story("/whole", secret) and all(len(web.accepted(path)) > 1 for path in web.limits), "the messages")
    assert len(web.events("/whole", secret)[-1]["data"]["text"]) > 2_000

    usual, brief = (json.loads(web.accepted(path)[1].body)["text"] for path in web.limits)
    for text in usual, brief:
        assert text.startswith(f"Incident: {name} keeps crashing") and f"Incident {number}, open since" in text and "is shortened" in text
    assert "| the last line" in usual and "Last lines" not in brief
    assert {call.status for call in web.calls if call.path == "/usual"} == {200}
    assert "HTTP 400" not in site.megam("notify").out


def test_the_page_shows_the_status_silences_an_incident_and_adds_a_channel(site: Site, platform: Platform, web: WebReceiver) -> None:
    parts = [site.shell("db", "exec sleep 1000", volumes=["data"], ready_after="10ms"), site.shell("web", "exec sleep 1000", ready_after="10ms")]
    shop = site.launch("shop", *parts)
    site.megam("restart", f"{shop}.web", "--wait")
    name = site.launch("reports", site.shell("web", "echo '<b>connection refused</b>'; exit 1"), wait=False)
    number = open_incident(site, "crash-loop")["id"]
    node = next(node for node, instance in site.assignments() if instance == f"{shop}.db.0")

    def views(page: Browser) -> Iterator[str]:
        page.go("#/")
        page.see(f"{name} keeps crashing", ".need")
        yield "overview"
        page.go("#/cluster")
        page.see(f"{shop}.db on {node}: no backup elsewhere", ".status")
        page.see(f"{name} keeps crashing", ".status")
        yield "status"
        page.go("#/incidents")
        page.press("Add a channel…")
        yield "add-channel"
        page.choose("Kind", "webhook")
        page.fill("URL", f"{web.url}/page")
        page.press("Add")
        page.see("signing secret")
        secret = page.value("Copy it now; it is not shown again")
        page.confirm("Close")
        page.see("Last message")
        page.see("<b>connection refused</b>")
        wait_until(lambda: web.story("/page", secret), "the message")
        yield "incidents"
        page.driver.get(web.events("/page", secret)[-1]["data"]["link"])
        page.see(f"Incident {number}", "h1")
        page.press("Silence…")
        page.confirm("Silence")
        page.see("silenced until")
        yield "incident"
        page.go(f"#/nodes/{node}")
        page.see("loses everything")
        yield "loss"
        page.go("#/data")
        page.see("leftover director")
        page.see(f"{shop}.db.0:data")
        page.see_no(f"{shop}.web.0@")
        yield "data"

    with Browser(site.processes) as page:
        page.log_in(platform.login_link())
        assert faults_of_views(page, views(page)) == {}
