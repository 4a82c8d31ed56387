"""Second factors and sessions, on both databases and with two gateways: docs/operate/sign-on.md."""

import json
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from authenticator import FACTOR, App, enrol, present_step
from etcd3.etcdrpc import rpc_pb2
from harness import Processes, Server
from launch_harness import Programs, Site, running_site
from login_scene import PASSWORD, POLICY, Terminal, add_person, log_in, new_email, outcome, session_of
from platform_harness import Client, Gateway, Platform

pytestmark = pytest.mark.gulpd_only("logins do not depend on the kind of store")

ROLLOUT = b"/megam/upkeep/rollout"
UPGRADE = {
    "id": "a", "since": "2026-01-01T00:00:00.000Z", "state": "running", "packages": {"version": "9", "files": []}, "mayRaiseFormats": False,
    "reboots": [], "isCancelled": False, "isPrepared": False, "isCatchingUp": False, "orders": 0, "missingVoters": [],
}  # fmt: skip
OLD_NODE = {
    "name": "old", "address": "127.0.0.1", "agentAddress": "127.0.0.1:1", "labels": {}, "capacity": {"millicores": 0, "memoryBytes": 0},
    "version": "0.5.0", "system": {"build": "0.5.0", "services": {"megam-gateway": "0.4.0"}},
}  # fmt: skip
UNDER_WAY = {ROLLOUT: UPGRADE}
STOPPED_MIDWAY = {b"/megam/nodes/old": OLD_NODE, b"/megam/agents/old/alive": {"since": UPGRADE["since"], "pid": 1}}


@pytest.fixture(scope="module")
def site(server: Server, programs: Programs, module_processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, module_processes, agents=0, engines=1, lease=30) as site:
        yield site


@pytest.fixture(scope="module", params=["sqlite", pytest.param("postgres", marks=pytest.mark.long("gateway"))])
def platform(request: pytest.FixtureRequest, site: Site) -> Iterator[Platform]:
    with Platform(site, postgres=request.param == "postgres") as platform:
        yield platform


@pytest.fixture(scope="module")
def second(platform: Platform) -> Gateway:
    return platform.add_gateway()


@pytest.fixture
def admin(platform: Platform) -> Client:
    platform.admin.ok("PATCH", POLICY, json={"secondFactor": "optional"})
    return platform.admin


@pytest.mark.long("features")
def test_the_first_second_factor_raises_the_format_and_no_older_gateway_meets_it(platform: Platform, site: Site) -> None:
    with Platform(site, postgres=platform.postgres is not None) as fresh:
        email, person = add_person(fresh.admin)
        key = Client(fresh.url, person.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
        assert not fresh.admin.ok("GET", "/v2/sign-on/settings")["isSwitchedOn"]
        kv = site.store.members[0].kv
        # The engine would end an upgrade that has no machines.
        site.engines[0].freeze()
        outcomes = []
        try:
            for records in (UNDER_WAY, STOPPED_MIDWAY):
                for name, record in records.items():
                    kv.Put(rpc_pb2.PutRequest(key=name, value=json.dumps(record).encode()), timeout=60)
                outcomes += [outcome(fresh.admin.patch(POLICY, json={"secondFactor": "optional"})), outcome(person.post(FACTOR))]
                for name in records:
                    kv.DeleteRange(rpc_pb2.DeleteRangeRequest(key=name), timeout=60)
        finally:
            site.engines[0].thaw()
        assert outcomes == ["upgrade-needed"] * 4
        assert person.post(FACTOR).status_code == 201
        assert fresh.admin.ok("GET", "/v2/sign-on/settings")["isSwitchedOn"]
        older = {"name": "gulpd_0.4.0_amd64.deb", "sha256": "0" * 64, "bundle": {"digest": "0" * 64, "bytes": 1}}
        assert "nobody could log in" in fresh.admin.post("/v2/upgrade", json={"files": [older]}).text
        fresh.gateway.kill().start()
        assert [outcome(each) for each in (person.get("/v2/keys"), key.get("/v2/keys"), log_in(fresh.url, email=email, password=PASSWORD))] == ["ok"] * 3
        assert enrol(person).recovery_codes


def test_a_factor_counts_after_its_first_code_and_each_code_works_once(admin: Client, second: Gateway) -> None:
    email, person = add_person(admin)
    proof = {"email": email, "password": PASSWORD}
    app = App(person.ok("POST", FACTOR)["secret"])
    assert outcome(person.post(f"{FACTOR}/confirm", json={"code": app.wrong_code()})) == "wrong-code"
    earlier = session_of(admin.url, **proof)
    first = app.code()
    recovery = person.ok("POST", f"{FACTOR}/confirm", json={"code": first})["codes"]
    assert (outcome(earlier.get("/v2/session")), outcome(person.post(FACTOR))) == ("credential-ended", "conflict")

    assert outcome(log_in(second.url, **proof)) == "code-needed"
    assert outcome(log_in(second.url, **proof, code=first)) == "wrong-code"
    assert outcome(log_in(second.url, **proof, code=app.code_at(present_step() + 20))) == "wrong-code"
    assert outcome(log_in(second.url, email=email, password="a guess", code=recovery[0])) == "wrong-password"
    for code in (app.code(), recovery[0].lower()):
        with ThreadPoolExecutor(3) as pool:
            found = pool.map(lambda url: outcome(log_in(url, **proof, code=code)), [admin.url, second.url, second.url])
        assert sorted(found) == ["ok", "wrong-code", "wrong-code"]

    renewed = person.ok("POST", f"{FACTOR}/recovery-codes", json={"code": recovery[1]})["codes"]
    assert outcome(person.post(f"{FACTOR}/remove", json={"code": recovery[2]})) == "wrong-code"
    person.ok("POST", f"{FACTOR}/remove", json={"code": renewed[0]})
    assert outcome(log_in(second.url, **proof)) == "ok"
    audit = json.dumps(admin.items("/v2/audit", by=email))
    assert "by a password and a recovery code" in audit and app.secret not in audit and recovery[0] not in audit


def test_wrong_codes_are_counted_across_gateways_and_a_recovery_code_still_works(admin: Client, second: Gateway) -> None:
    email, person = add_person(admin)
    app, proof = enrol(person), {"email": email, "password": PASSWORD}
    wrong = app.wrong_code()
    assert [outcome(log_in(url, **proof, code=wrong)) for url in [admin.url, second.url] * 2 + [admin.url]] == ["wrong-code"] * 5
    assert outcome(log_in(second.url, **proof, code=app.code())) == "too-many-requests"
    assert "blocked" in admin.items("/v2/audit", by=email)[0]["detail"]
    assert log_in(second.url, **proof, code=app.recovery_codes[0]).json()["recoveryCodesLeft"] == 9
    assert "each recovery code works once" in log_in(second.url, **proof, code=app.recovery_codes[0]).json()["detail"]


def test_only_a_link_from_a_machine_needs_no_code_and_the_audit_says_so(platform: Platform, admin: Client) -> None:
    email, person = add_person(admin)
    app = enrol(person)
    token = admin.ok("POST", f"/v2/people/{email}/link")["token"]
    assert [outcome(log_in(admin.url, token=token, **code)) for code in ({}, {"code": app.wrong_code()})] == ["code-needed", "wrong-code"]
    assert outcome(log_in(admin.url, token=token, code=app.code())) == "ok"
    assert outcome(log_in(admin.url, token=token, code=app.recovery_codes[0])) == "credential-ended"
    assert platform.client(email).get("/v2/keys").ok
    assert admin.items("/v2/audit", by=email)[0]["detail"] == "by a link of login-link, without a code"

    key = Client(admin.url, admin.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
    reset = f"/v2/people/{email}/second-factor"
    refused = [key.delete(reset), key.post(FACTOR), key.patch(POLICY, json={"secondFactor": "optional"})]
    assert [outcome(answer) for answer in refused] == ["session-only"] * 3
    admin.ok("DELETE", reset)
    assert outcome(person.get("/v2/session")) == "credential-ended"
    assert outcome(log_in(admin.url, email=email, password=PASSWORD)) == "ok"


def test_a_required_factor_closes_every_other_route_to_old_sessions_and_invitations(admin: Client) -> None:
    _, person = add_person(admin)
    key = Client(admin.url, person.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
    admin.ok("PATCH", POLICY, json={"secondFactor": "admins"})
    assert outcome(person.get("/v2/keys")) == "ok"
    invited = session_of(admin.url, token=admin.ok("POST", "/v2/people", json={"email": new_email(), "admin": True})["token"])
    assert invited.ok("GET", "/v2/session")["needsSecondFactor"]
    open_routes = set()
    for path, operations in admin.ok("GET", "/v2/openapi.json")["paths"].items():
        for method in map(str.upper, operations):
            if (method, path) == ("DELETE", "/v2/session"):
                continue
            with invited.request(method, re.sub(r"\{\w+\}", "x", path), stream=True) as answer:
                is_closed = answer.status_code == 403 and outcome(answer) == "second-factor-needed"
            if not is_closed and Client(admin.url).request(method, re.sub(r"\{\w+\}", "x", path)).status_code == 401:
                open_routes.add(f"{method} {path}")
    # A webhook looks at no login. It refuses both callers, because they have no signature.
    assert open_routes == {"GET /v2/session", f"POST {FACTOR}", f"POST {FACTOR}/confirm", "POST /v2/hooks/{organisation}/{assembly}"}

    admin.ok("PATCH", POLICY, json={"secondFactor": "everyone"})
    assert (outcome(person.post("/v2/keys", json={"name": "new"})), outcome(key.get("/v2/keys"))) == ("second-factor-needed", "ok")
    enrol(person)
    assert outcome(person.post("/v2/keys", json={"name": "new"})) == "ok"


def test_people_see_and_end_their_sessions(admin: Client, second: Gateway) -> None:
    email, person = add_person(admin)
    others = [session_of(second.url, email=email, password=PASSWORD) for _ in range(2)]
    listed = person.items("/v2/sessions")
    assert [(each["way"], each["isCurrent"], each["address"]) for each in listed] == [("link", True, "127.0.0.1")] + [("password", False, "127.0.0.1")] * 2
    assert listed[0]["client"].startswith("python-requests")
    stranger = add_person(admin)[1]
    refused = [stranger.delete(f"/v2/sessions/{listed[1]['id']}"), stranger.get(f"/v2/sessions?email={email}"), stranger.delete(f"/v2/sessions?email={email}")]
    assert [outcome(answer) for answer in refused] == ["not-found", "admin-only", "admin-only"]
    person.ok("DELETE", f"/v2/sessions/{listed[1]['id']}")
    # A change is checked against the database at once.
    assert [outcome(each.post("/v2/keys", json={"name": "k"})) for each in others] == ["credential-ended", "ok"]
    person.ok("DELETE", "/v2/sessions")
    assert [each["id"] for each in admin.items("/v2/sessions", email=email)] == [listed[0]["id"]]


@pytest.mark.long("features")
def test_megam_sets_a_factor_up_and_logs_in_by_a_code_or_an_approval(admin: Client, tmp_path: Path) -> None:
    (email, _), megam = add_person(admin), Terminal(tmp_path)
    login = ["login", admin.url, "--email", email]
    megam(*login, typed=PASSWORD)
    with megam.start("totp", "add") as adding:
        app = App(next(line for line in adding.stderr if line.startswith("    ")).strip())
        recovery = adding.communicate(f"{app.wrong_code()}\n{app.code()}\n", timeout=120)[0].split()
    assert (adding.returncode, len(recovery)) == (0, 10)
    assert "no code of your second factor was given" in megam(*login, typed=PASSWORD, expect=2).stderr
    megam(*login, typed=f"{PASSWORD}\n{app.code()}\n")
    assert "has a second factor" in megam("totp").stdout
    assert "recovery codes left: 9" in megam(*login, typed=f"{PASSWORD}\n{recovery[1]}\n").stderr
    assert "(this one)" in megam("sessions", "--email", email).stdout

    page = session_of(admin.url, email=email, password=PASSWORD, code=recovery[0])
    megam("logout")
    with megam.start("login", admin.url, "--browser") as waiting:
        try:
            code = next(line for line in waiting.stderr if line.startswith("    ")).strip()
            key = Client(admin.url, page.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
            assert outcome(key.post("/v2/session/approvals", json={"code": code})) == "session-only"
            assert outcome(page.post("/v2/session/approvals", json={"code": code[:-1] + "0"})) == "invalid"
            page.ok("POST", "/v2/session/approvals", json={"code": code})
            assert [outcome(log_in(admin.url, **{field: code})) for field in ("approval", "token")] == ["approval-pending", "credential-ended"]
            assert email in waiting.communicate(timeout=120)[0]
        finally:
            waiting.kill()
    sessions = json.loads(megam("sessions", "--json").stdout)
    assert [each["expiresAt"] for each in sessions if each["isCurrent"]] == [page.ok("GET", "/v2/session")["expiresAt"]]
    megam("sessions", "rm", "--all")
    assert outcome(page.get("/v2/session")) == "credential-ended"
