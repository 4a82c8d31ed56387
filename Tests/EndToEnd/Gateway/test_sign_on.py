"""Single sign-on against fakes of providers, on both databases and with two gateways: docs/operate/sign-on.md."""

import json
import secrets
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import requests
from authenticator import enrol
from fake_provider import CLIENT, SECRET, Claims, FakeProvider, Key, compact
from harness import Processes, Server, free_ports
from launch_harness import Programs, Site, running_site
from login_scene import PASSWORD, POLICY, Terminal, add_person, log_in, new_email, outcome, session_of, sql
from platform_harness import Client, Gateway, Platform

pytestmark = pytest.mark.gulpd_only("logins do not depend on the kind of store")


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


PROVIDER, FINISH = "/v2/sign-on/provider", "/v2/sign-on/finish"
RULES = [
    {"group": "/staff", "organisation": "default", "role": "viewer"},
    {"group": "/staff/developers", "organisation": "default", "role": "operator"},
    {"group": "/platform", "admin": True},
]


@pytest.fixture(scope="module")
def key(tmp_path_factory: pytest.TempPathFactory) -> Key:
    return Key(tmp_path_factory.mktemp("keys"))


class Scene:
    """A gateway whose provider is set."""

    def __init__(self, admin: Client, provider: FakeProvider) -> None:
        self.admin, self.url, self.provider = admin, admin.url, provider

    def set_up(self, **fields: Any) -> None:
        self.admin.ok("PUT", PROVIDER, json=self.provider.settings(groups=RULES) | fields)

    def visit(self, claims: Claims, make_token: Callable[[Claims], str] | None = None) -> dict[str, str]:
        """Goes to the provider and back, and returns the body that finishes the sign-on."""
        start = Client(self.url).ok("POST", "/v2/sign-on/start")
        return {"secret": start["secret"]} | self.provider.authorize(start["url"], claims, make_token)

    def finish(self, body: dict[str, str]) -> requests.Response:
        return Client(self.url).post(FINISH, json=body)

    def attempt(self, claims: Claims) -> str:
        return outcome(self.finish(self.visit(claims)))

    def ticket(self, claims: Claims) -> str:
        return Client(self.url).ok("POST", FINISH, json=self.visit(claims))["token"]

    def sign_on(self, claims: Claims) -> Client:
        return session_of(self.url, token=self.ticket(claims))


@pytest.fixture
def scene(platform: Platform, key: Key) -> Iterator[Scene]:
    with FakeProvider(key) as provider:
        scene = Scene(platform.admin, provider)
        scene.set_up()
        platform.admin.ok("PATCH", POLICY, json={"secondFactor": "optional", "passwords": "everyone"})
        yield scene


def employee(**claims: Any) -> Claims:
    return {"sub": secrets.token_hex(8), "email": new_email(), "email_verified": True, "groups": ["/staff"]} | claims


def person_of(client: Client) -> Any:
    return client.ok("GET", "/v2/session")["person"]


def rights_of(client: Client) -> tuple[bool, dict[str, str]]:
    person = person_of(client)
    return person["admin"], {each["name"]: each["role"] for each in person["organisations"]}


def test_a_wrong_token_is_refused(scene: Scene, key: Key, tmp_path: Path) -> None:
    foreign = Key(tmp_path, "ES256")

    def unsigned(claims: Claims) -> str:
        return compact({"alg": "none"}, claims, lambda _: b"")

    def changed(claims: Claims) -> str:
        signature = key.token(claims | {"sub": "other"}).rpartition(".")[2]
        return f"{key.token(claims).rpartition('.')[0]}.{signature}"

    wrong_claims = [
        ("issuer", {"iss": f"{scene.provider.url}/realms/other"}), ("issuer", {"iss": None}),
        ("audience", {"aud": "other", "azp": None}), ("audience", {"azp": "account"}), ("audience", {"aud": []}),
        ("audience account", {"aud": [CLIENT, "account"]}), ("issuer", {"iss": scene.provider.issuer.removeprefix("http://")}),
        ("time of issue", {"iat": None}),
        ("nonce", {"nonce": "other"}), ("nonce", {"nonce": None}),
        ("expired", {"exp": 1}), ("expired", {"exp": None}), ("not valid yet", {"nbf": 1e18}),
        ("subject", {"sub": ""}),
    ]  # fmt: skip
    wrong_tokens = [("algorithm none", unsigned), ("algorithm HS256", key.token_by_hmac), ("signature", foreign.token), ("signature", changed)]
    cases = [(word, claims, None) for word, claims in wrong_claims] + [(word, {}, make) for word, make in wrong_tokens]
    people = scene.admin.items("/v2/people")
    for word, claims, make_token in cases:
        answer = scene.finish(scene.visit(employee(**claims), make_token))
        assert outcome(answer) == "sign-on-refused" and word in answer.json()["detail"], (word, claims, answer.text)
    assert scene.admin.items("/v2/people") == people
    assert scene.attempt(employee()) == "ok"


def test_an_admin_can_allow_a_further_audience_and_plain_http(scene: Scene) -> None:
    plain = {"redirectURL": "http://megam.invalid/"}
    assert [each["field"] for each in scene.admin.put(PROVIDER, json=scene.provider.settings(**plain)).json()["errors"]] == ["redirectURL"]
    scene.set_up(audiences=["project"], allowsHTTP=True, **plain)
    kept = scene.admin.ok("PUT", PROVIDER, json=scene.provider.settings(allowsHTTP=True))
    scene.set_up(audiences=["project"], redirectURL=f"{scene.url}/")
    assert kept["redirectURL"] == plain["redirectURL"]
    both = {"aud": [CLIENT, "project"]}
    assert scene.attempt(employee(**both)) == "ok"
    for claims in (both | {"azp": None}, {"aud": "project"}, {"aud": [CLIENT, "project", "other"]}):
        assert scene.attempt(employee(**claims)) == "sign-on-refused", claims


def test_an_answer_counts_once_and_only_in_its_own_tab_but_at_any_gateway(scene: Scene, second: Gateway) -> None:
    scene.provider.forgets_codes = False
    own, other = scene.visit(employee()), scene.visit(employee())
    end, _, random = own["secret"].partition(".")
    wrong = [{"state": other["state"]}, {"secret": other["secret"]}, {"code": other["code"]}, {"secret": f"{int(end) + 1}.{random}"}, {"secret": "."}]
    assert [outcome(scene.finish(own | change)) for change in wrong] == ["sign-on-refused"] * 5
    token = Client(second.url).ok("POST", FINISH, json=own)["token"]
    assert "used already" in scene.finish(own).json()["detail"]
    assert [outcome(log_in(url, token=token)) for url in (scene.url, second.url)] == ["ok", "credential-ended"]


def test_rotated_keys_are_followed(scene: Scene, key: Key, tmp_path: Path) -> None:
    ada = employee()
    assert scene.attempt(ada) == "ok"
    scene.provider.key = Key(tmp_path, "ES256")
    assert scene.attempt(ada) == "ok"
    assert outcome(scene.finish(scene.visit(ada, key.token))) == "sign-on-refused"


def test_google_admits_by_the_hosted_domain_and_not_by_the_email(platform: Platform, key: Key) -> None:
    with FakeProvider(key, "google") as provider:
        scene = Scene(platform.admin, provider)
        scene.set_up(groupsClaim="hd", groups=[{"group": "example.org", "organisation": "default", "role": "viewer"}])
        assert rights_of(scene.sign_on(employee(groups=None, hd="example.org"))) == (False, {"default": "viewer"})
        assert scene.attempt(employee(groups=None)) == "not-admitted"


def test_entra_needs_a_tenant_and_its_emails_prove_nothing(platform: Platform, key: Key) -> None:
    with FakeProvider(key, "entra") as provider:
        scene = Scene(platform.admin, provider)
        assert "tenant" in platform.admin.put(PROVIDER, json=provider.settings(issuer=f"{provider.url}/common/v2.0")).json()["detail"]
        scene.set_up(matchesEmails=True)
        assert "too many" in scene.finish(scene.visit(employee(groups=None, _claim_names={"groups": "src1"}))).json()["detail"]
        scene.set_up(matchesEmails=True, groupsClaim="roles")
        for email in ("admin@localhost", None):
            person = person_of(scene.sign_on(employee(email=email, email_verified=None, groups=None, roles=["/staff"], name="Ada")))
            assert person["email"].endswith("@sign-on.invalid") and (person["admin"], person["name"]) == (False, "Ada")


def test_a_default_client_of_authelia_gets_its_groups_from_user_info(platform: Platform, key: Key) -> None:
    with FakeProvider(key, "authelia") as provider:
        scene = Scene(platform.admin, provider)
        assert "copy both again" in platform.admin.put(PROVIDER, json=provider.settings(clientSecret="wrong")).json()["detail"]
        scene.set_up()
        ada = employee(groups=["/staff"])
        session = scene.sign_on(ada)
        assert (person_of(session)["email"], rights_of(session)) == (ada["email"], (False, {"default": "viewer"}))
        provider.false_user_info = {"sub": "somebody-else", "groups": ["/platform"]}
        assert scene.attempt(ada) == "sign-on-refused"


def test_a_proof_in_user_info_is_none_for_the_tokens_email(scene: Scene) -> None:
    scene.set_up(matchesEmails=True)
    scene.provider.false_user_info = {"email": new_email(), "email_verified": True, "groups": ["/staff"]}
    person = person_of(scene.sign_on(employee(email="admin@localhost", email_verified=None, groups=None)))
    assert person["email"].endswith("@sign-on.invalid") and not person["admin"]


def test_authentiks_refusal_of_a_redirect_url_is_named_as_such(platform: Platform, key: Key) -> None:
    with FakeProvider(key, "authentik") as provider:
        provider.redirect_url = platform.url
        assert "register exactly this redirect URL" in platform.admin.put(PROVIDER, json=provider.settings(redirectURL=f"{platform.url}/")).text
        assert platform.admin.put(PROVIDER, json=provider.settings(redirectURL=platform.url)).ok
        provider.redirect_url = None
        Scene(platform.admin, provider).set_up(redirectURL=f"{platform.url}/")


def test_a_groups_scope_of_another_client_can_be_left_out(scene: Scene) -> None:
    scene.provider.foreign_scopes = ["groups"]
    scene.set_up()
    assert "%20groups" in Client(scene.url).ok("POST", "/v2/sign-on/start")["url"]
    scene.set_up(omitsGroupsScope=True)
    assert scene.attempt(employee()) == "ok"


def test_groups_give_and_take_roles_and_leave_those_set_by_hand(scene: Scene) -> None:
    ada, own = employee(), secrets.token_hex(4)
    assert scene.attempt(ada | {"groups": ["/guests"]}) == "not-admitted"
    assert f"{ada['email']}, with the groups [/guests]: none of" in scene.admin.items("/v2/audit")[0]["detail"]
    assert scene.admin.get(f"/v2/people/{ada['email']}").status_code == 404
    first = scene.sign_on(ada | {"groups": ["/staff/developers", "/staff", "/platform"]})
    assert rights_of(first) == (True, {"default": "operator"})
    # The subject names the person, whatever the email has become.
    assert person_of(scene.sign_on(ada | {"email": new_email()}))["email"] == ada["email"]
    assert rights_of(first) == (False, {"default": "viewer"})
    assert scene.attempt(ada | {"groups": []}) == "not-admitted"
    assert outcome(first.get("/v2/session")) == "credential-ended"

    scene.admin.ok("POST", "/v2/organisations", json={"name": own})
    scene.admin.ok("PUT", f"/v2/organisations/{own}/members/{ada['email']}", json={"role": "owner"})
    assert rights_of(scene.sign_on(ada | {"groups": []})) == (False, {own: "owner"})
    scene.admin.ok("PATCH", f"/v2/people/{ada['email']}", json={"disabled": True})
    assert scene.attempt(ada) == "not-admitted"


def test_a_changed_rule_takes_rights_from_keys_at_once_and_gives_none(scene: Scene) -> None:
    ada, pinned = employee(groups=["/staff/developers", "/platform"]), employee()
    client, other = scene.sign_on(ada), scene.sign_on(pinned)
    key = Client(scene.url, client.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
    scene.admin.ok("PUT", f"/v2/organisations/default/members/{pinned['email']}", json={"role": "viewer"})
    scene.set_up(groups=[RULES[1] | {"role": "owner"}])
    assert rights_of(key) == (False, {"default": "operator"})
    scene.set_up(groups=[RULES[1] | {"role": "viewer"}])
    assert rights_of(key) == (False, {"default": "viewer"})
    scene.set_up(groups=[])
    assert (rights_of(key), outcome(client.get("/v2/session"))) == ((False, {}), "credential-ended")
    assert rights_of(other) == rights_of(scene.sign_on(pinned)) == (False, {"default": "viewer"})


def test_a_key_of_a_providers_session_ends_within_90_days(scene: Scene) -> None:
    client = scene.sign_on(employee())
    key = client.ok("POST", "/v2/keys", json={"name": "ci"})
    life = datetime.fromisoformat(key["expiresAt"]) - datetime.fromisoformat(key["createdAt"])
    assert timedelta(days=89) < life <= timedelta(days=90) and "90 days" in key["warning"]
    assert [outcome(client.post("/v2/keys", json={"name": "ci", "expiresInDays": days})) for days in (90, 91)] == ["ok", "invalid"]


def test_an_admin_of_the_provider_makes_links_only_for_others_and_the_audit_marks_them(scene: Scene) -> None:
    ada, robot = employee(groups=["/platform"]), new_email()
    client = scene.sign_on(ada)
    key = Client(scene.url, client.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
    assert [outcome(each.post(f"/v2/people/{ada['email'].upper()}/link")) for each in (client, key)] == ["forbidden"] * 2
    client.ok("POST", "/v2/people", json={"email": robot, "admin": True})
    key.ok("POST", f"/v2/people/{robot}/link")
    details = {each.get("detail") for each in scene.admin.items("/v2/audit") if each.get("subject") == robot}
    assert details == {"admin, a way in without the provider", "a way in without the provider"}
    scene.admin.ok("POST", f"/v2/people/{ada['email']}/link")


def let_a_month_pass(platform: Platform, claims: Claims) -> None:
    sql(platform, f"UPDATE identities SET confirmed_at = confirmed_at - {31 * 86_400_000} WHERE subject = '{claims['sub']}'")
    sql(platform, "UPDATE generation SET number = number + 1")


def try_change(client: Client) -> str:
    """A change is checked against the database, whereas a read may be a second behind it."""
    return outcome(client.request("DELETE", "/v2/keys/none"))


def test_a_lapsed_sign_on_suspends_keys_and_invited_accounts_until_the_next(scene: Scene, platform: Platform) -> None:
    ada = employee(groups=["/platform"])
    client = scene.sign_on(ada)
    key = Client(scene.url, client.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
    second_email, second = add_person(client, admin=True)
    _, third = add_person(second)
    _, unrelated = add_person(scene.admin)
    assert [try_change(each) for each in (key, second, third, unrelated)] == ["not-found"] * 4

    let_a_month_pass(platform, ada)
    assert [try_change(each) for each in (key, second, third, unrelated)] == ["credential-ended"] * 3 + ["not-found"]
    assert "one sign-on through the provider ends that" in key.get("/v2/session").json()["detail"]
    assert outcome(log_in(scene.url, email=second_email, password=PASSWORD)) == "credential-ended"

    scene.sign_on(ada)
    assert [try_change(each) for each in (key, second, third)] == ["not-found"] * 3


@pytest.mark.parametrize("words", [("set", "--disabled", "true"), ("rm",)], ids=["disabled", "removed"])
def test_an_account_goes_with_the_admin_who_has_invited_it(scene: Scene, platform: Platform, tmp_path: Path, words: tuple[str, ...]) -> None:
    ada, megam = employee(groups=["/platform"]), Terminal(tmp_path)
    email, invited = add_person(scene.sign_on(ada), admin=True)
    megam("login", platform.login_link())
    assert f"megam people link {email}" in megam("people", words[0], ada["email"], *words[1:]).stderr
    assert try_change(invited) == "credential-ended"
    token = json.loads(megam("people", "link", email, "-o", "json").stdout)["token"]
    assert (try_change(invited), outcome(log_in(scene.url, email=email, password=PASSWORD))) == ("credential-ended", "wrong-password")
    assert try_change(session_of(scene.url, token=token)) == "not-found"


@pytest.mark.parametrize("path", ["/v2/people/{email}/identity", PROVIDER], ids=["disconnected", "provider-removed"])
def test_a_suspension_outlasts_the_identity(scene: Scene, platform: Platform, path: str) -> None:
    ada = employee(groups=["/platform"])
    client = scene.sign_on(ada)
    key = Client(scene.url, client.ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
    _, invited = add_person(client, admin=True)
    let_a_month_pass(platform, ada)
    scene.admin.ok("DELETE", path.format(email=ada["email"]))
    assert [try_change(key), try_change(invited)] == ["credential-ended"] * 2


@pytest.fixture
def former_policy(scene: Scene, platform: Platform) -> Iterator[None]:
    """The policy as release 0.5 has stored it."""
    sql(platform, """UPDATE sign_on SET settings = '{"secondFactor": "optional", "passwords": "everyone"}' WHERE name = 'policy'""")
    yield
    scene.admin.ok("PATCH", POLICY, json={"lapsed": "suspended"})


@pytest.mark.usefixtures("former_policy")
def test_a_provider_of_an_earlier_release_suspends_nobody_and_warns(scene: Scene, platform: Platform, tmp_path: Path) -> None:
    ada, megam = employee(), Terminal(tmp_path)
    key = Client(scene.url, scene.sign_on(ada).ok("POST", "/v2/keys", json={"name": "ci"})["secret"])
    let_a_month_pass(platform, ada)
    assert try_change(key) == "not-found"
    megam("login", platform.login_link())
    assert "megam sign-on policy --lapsed suspended" in megam("sign-on").stderr
    megam("sign-on", "policy", "--lapsed", "suspended")
    assert (try_change(key), megam("sign-on").stderr) == ("credential-ended", "")


@pytest.mark.usefixtures("former_policy")
def test_an_admin_sees_a_lapsed_sign_on_and_one_command_ends_all_ways_in(scene: Scene, platform: Platform, tmp_path: Path) -> None:
    (email, client), megam, newcomer = add_person(scene.admin), Terminal(tmp_path), employee()
    ada, key = employee(email=email), Client(scene.url, client.ok("POST", "/v2/keys", json={"name": "old"})["secret"])

    def has_lapsed(who: str) -> bool:
        return scene.admin.ok("GET", f"/v2/people/{who}").get("signOnHasLapsed", False)

    assert (scene.attempt(newcomer), has_lapsed(newcomer["email"])) == ("ok", False)
    assert (scene.attempt(newcomer | {"groups": []}), has_lapsed(newcomer["email"])) == ("not-admitted", True)

    client.ok("POST", "/v2/session/identity", json=scene.visit(ada))
    let_a_month_pass(platform, ada)
    assert has_lapsed(email)
    assert (scene.attempt(ada), has_lapsed(email)) == ("ok", False)
    let_a_month_pass(platform, ada)
    megam("login", platform.login_link())
    assert f"megam people set {email} --disabled true" in megam("people").stderr
    megam("people", "set", email, "--disabled", "true")
    assert email not in megam("people").stderr
    assert [outcome(key.get("/v2/session")), outcome(log_in(scene.url, email=email, password=PASSWORD))] == ["credential-ended", "wrong-password"]


def test_sessions_without_a_code_end_when_the_provider_is_no_longer_trusted_for_it(scene: Scene) -> None:
    ada = employee()
    enrol(scene.sign_on(ada))
    scene.set_up(checksSecondFactor=True)
    spared = scene.sign_on(ada)
    scene.set_up()
    assert outcome(spared.get("/v2/session")) == "credential-ended"


def test_an_existing_account_opens_only_by_its_person_or_by_an_admins_trust_in_emails(scene: Scene) -> None:
    (connecting, person), (matched, _) = add_person(scene.admin), add_person(scene.admin)
    ada = employee(email=connecting)
    assert scene.attempt(ada) == "not-admitted"
    person.ok("POST", "/v2/session/identity", json=scene.visit(ada))
    assert person_of(scene.sign_on(ada))["email"] == connecting

    scene.set_up(matchesEmails=True)
    assert scene.attempt(employee(email=matched, email_verified=False, groups=[])) == "not-admitted"
    assert person_of(scene.sign_on(employee(email=matched, groups=[])))["email"] == matched
    assert scene.attempt(employee(email=matched)) == "conflict"
    scene.admin.ok("DELETE", f"/v2/people/{matched}/identity")
    assert scene.attempt(employee(email=matched)) == "ok"


def test_a_session_lasts_a_day_sets_no_password_and_needs_the_second_factor(scene: Scene) -> None:
    ada = employee()
    client = scene.sign_on(ada)
    (session,) = client.items("/v2/sessions")
    life = datetime.fromisoformat(session["expiresAt"]) - datetime.fromisoformat(session["createdAt"])
    assert session["way"] == "provider" and timedelta(hours=23) < life <= timedelta(days=1)
    assert outcome(client.put("/v2/session/password", json={"password": PASSWORD})) == "forbidden"

    scene.admin.ok("PATCH", POLICY, json={"secondFactor": "everyone"})
    assert outcome(client.get("/v2/keys")) == "second-factor-needed"
    app, token = enrol(client), scene.ticket(ada)
    assert [outcome(log_in(scene.url, token=token, **code)) for code in ({}, {"code": app.code()})] == ["code-needed", "ok"]
    scene.set_up(checksSecondFactor=True)
    assert [outcome(scene.sign_on(each).get("/v2/keys")) for each in (ada, employee())] == ["ok", "ok"]
    assert "hasFormerProvider" not in person_of(client)
    scene.admin.ok("DELETE", PROVIDER)
    assert scene.admin.ok("GET", f"/v2/people/{ada['email']}")["hasFormerProvider"]
    assert outcome(client.get("/v2/session")) == "credential-ended"


def test_a_provider_is_tried_before_it_is_saved_and_its_secret_stays_hidden(scene: Scene, platform: Platform) -> None:
    before, (closed,) = scene.admin.ok("GET", "/v2/sign-on/settings"), free_ports(1)
    for field, change in [
        ("issuer", {"issuer": f"http://127.0.0.1:{closed}"}), ("issuer", {"issuer": f"{scene.provider.url}/nowhere"}),
        ("issuer", {"issuer": f"{scene.provider.url}/alias"}), ("issuer", {"issuer": "id.example.org"}),
        ("clientSecret", {"clientSecret": "wrong"}), ("clientSecret", {"clientSecret": None, "issuer": f"{scene.provider.url}/alias"}),
        ("groupsClaim", {"groupsClaim": "email"}), ("groups[0]", {"groups": [{"group": "a"}]}),
        ("redirectURL", {"redirectURL": "javascript:alert(1)"}), ("authority", {"authority": "no certificate"}),
    ]:  # fmt: skip
        body = {name: value for name, value in (scene.provider.settings() | change).items() if value is not None}
        assert [each["field"] for each in scene.admin.put(PROVIDER, json=body).json()["errors"]] == [field], change
    assert scene.admin.ok("GET", "/v2/sign-on/settings") == before
    kept = scene.admin.ok("PUT", PROVIDER, json={"issuer": scene.provider.issuer + "/", "clientID": CLIENT, "groups": RULES})
    assert kept == before and scene.attempt(employee()) == "ok"
    assert SECRET not in json.dumps([kept, scene.admin.items("/v2/audit")]) + platform.gateway.log_text()


def test_an_admin_gets_in_while_the_provider_is_down(scene: Scene, platform: Platform, tmp_path: Path) -> None:
    (boss, _), (worker, _), megam = add_person(scene.admin, admin=True), add_person(scene.admin), Terminal(tmp_path)
    megam("login", scene.url, "--email", boss, typed=PASSWORD)
    client = ["--client-id", CLIENT]
    document = f"{scene.provider.issuer}/.well-known/openid-configuration"
    assert "the issuer: give the URL without" in megam("sign-on", "set", document, *client, typed=SECRET, expect=2).stderr
    assert "give the URL without" in scene.admin.items("/v2/audit", by=boss)[0]["detail"]
    bare = megam("sign-on", "set", scene.provider.issuer, *client, "--name", "Staff", typed=SECRET)
    assert "Staff" in bare.stdout and "no group has a rule" in bare.stderr
    shown = megam("sign-on", "set", scene.provider.issuer, "--client-id", CLIENT, "--group", "/staff=default:viewer", typed=SECRET).stdout
    assert f"{scene.url}/" in shown and "/staff=default:viewer" in shown
    megam("sign-on", "policy", "--passwords", "admins")
    assert [outcome(log_in(scene.url, email=email, password=PASSWORD)) for email in (boss, worker)] == ["ok", "forbidden"]
    listed = {line.split()[0]: line for line in megam("people").stdout.splitlines()}
    assert ["password" in listed[email] for email in (boss, worker)] == [True, False]
    assert "megam totp add" in megam("sign-on", "policy", "--passwords", "nobody", "--totp", "everyone").stderr
    begun = scene.visit(employee())
    scene.provider.stop()
    assert outcome(scene.finish(begun)) == "provider-failed"
    megam("login", scene.url, "--email", boss, typed=PASSWORD, expect=1)

    megam("login", platform.login_link(boss))
    megam("sign-on", "rm")
    assert outcome(log_in(scene.url, email=worker, password=PASSWORD)) == "ok"
