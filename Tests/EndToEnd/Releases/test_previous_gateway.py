"""Gateways of earlier releases beside today's. That of 0.5 serves throughout, and that of 0.4 until an admin switches second factors on."""

import contextlib
from collections.abc import Iterator
from typing import Any

import pytest
from authenticator import enrol
from gateway_fleet import started
from harness import ROOT, Processes, Server
from login_scene import PASSWORD, POLICY, add_person, log_in, outcome, session_of
from platform_harness import Client, Gateway, Postgres
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it needs a secure cluster")


class ReleasedGateway(Gateway):
    release = ""

    def argv(self) -> list[Any]:
        program = ROOT / f".build-released/{self.release}/bin/megam-gateway"
        assert program.exists(), f"no {program}; build it with: Tests/build-released.sh .build-released/{self.release} {self.release}"
        return [program, *super().argv()[1:]]


@pytest.fixture(params=["file", "postgres", "store"])
def gateways(request: pytest.FixtureRequest, release: str, server: Server, processes: Processes) -> Iterator[tuple[Gateway, Gateway, Gateway]]:
    """The gateway of a release that has made the database, today's beside it, and today's in place of the first, which is not started."""
    with contextlib.ExitStack() as stack:
        endpoints = stack.enter_context(started(server, processes, 1)).store.endpoints
        database = stack.enter_context(Postgres()).url if request.param == "postgres" else str(processes.directory / "old.db")
        is_shared = request.param == "store"
        flags = ["--share-database", "start"] if is_shared else []
        old = ReleasedGateway(processes, endpoints, database, flags)
        old.release = release
        old.start().wait_parts(database="ok")
        own = (str(processes.directory / "new.db"), ["--share-database", "join"]) if is_shared else (database, [])
        new = Gateway(processes, endpoints, *own).start()
        new.wait_parts(database="ok")
        yield old, new, Gateway(processes, endpoints, database, flags)


@pytest.mark.long("previous")
@pytest.mark.parametrize("release", ["0.5"])
def test_the_previous_gateway_shares_people_keys_and_second_factors(gateways: tuple[Gateway, Gateway, Gateway]) -> None:
    old, new, upgraded = gateways
    admin = new.client()
    email, made_by_old = add_person(Client(old.url, admin.token))
    proof = {"email": email, "password": PASSWORD}
    key = made_by_old.ok("POST", "/v2/keys", json={"name": "ci"})["secret"]
    assert Client(new.url, key).get("/v2/keys").ok and Client(old.url, session_of(new.url, **proof).token).get("/v2/keys").ok

    admin.ok("PATCH", POLICY, json={"secondFactor": "optional"})
    app = enrol(made_by_old)
    assert [outcome(log_in(gateway.url, **proof)) for gateway in (old, new)] == ["code-needed"] * 2

    old.kill()
    upgraded.start().wait_parts(database="ok")
    assert outcome(log_in(upgraded.url, **proof, code=app.code())) == "ok"
    assert Client(upgraded.url, key).get("/v2/keys").ok


@pytest.mark.long("older")
@pytest.mark.parametrize("release", ["0.4"])
def test_the_gateway_of_0_4_serves_until_it_could_skip_a_code(gateways: tuple[Gateway, Gateway, Gateway]) -> None:
    old, new, upgraded = gateways
    admin = new.client()
    email, made_by_old = add_person(Client(old.url, admin.token))
    proof = {"email": email, "password": PASSWORD}
    key = made_by_old.ok("POST", "/v2/keys", json={"name": "ci"})["secret"]
    assert Client(old.url, session_of(new.url, **proof).token).get("/v2/keys").ok
    person = Client(new.url, made_by_old.token)
    assert [each.get("way") for each in person.items("/v2/sessions")] == [None, "password"]

    admin.ok("PATCH", POLICY, json={"secondFactor": "optional"})
    assert outcome(log_in(new.url, **proof)) == "ok"
    app = enrol(person)
    link = admin.ok("POST", f"/v2/people/{email}/link")["token"]
    refused = [log_in(old.url, **proof), log_in(old.url, token=link), made_by_old.post("/v2/keys", json={"name": "k"})]
    assert [answer.status_code for answer in refused] == [503] * 3
    wait_until(lambda: "version 3" in old.log_text(), "the old gateway to give its reason")

    old.kill()
    upgraded.start().wait_parts(database="ok")
    assert [outcome(log_in(upgraded.url, **proof, **code)) for code in ({}, {"code": app.code()})] == ["code-needed", "ok"]
    assert Client(upgraded.url, key).get("/v2/keys").ok
