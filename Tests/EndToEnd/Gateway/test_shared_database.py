"""Gateways that share one SQLite database through a secure cluster's store: docs/reference/gateway.md, "Several gateways"."""

import base64
import contextlib
import io
import os
import random
import sqlite3
import subprocess
import tarfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import grpc
import pytest
import requests
from authenticator import enrol
from etcd3.etcdrpc import rpc_pb2
from gateway_fleet import LOG, Fleet, started
from harness import Processes, Server, clean_environment
from launch_harness import freeze, thaw
from login_scene import PASSWORD, POLICY, add_person, log_in, outcome
from platform_harness import Client, Gateway, program
from waiting import wait_until

pytestmark = [pytest.mark.gulpd_only("it needs a secure cluster"), pytest.mark.long("features")]

FILE = "name: tiny\ncomponents: {main: {command: [sleep, '60']}}\n"


@pytest.fixture
def fleet(server: Server, processes: Processes) -> Iterator[Fleet]:
    with started(server, processes, 1) as fleet:
        yield fleet


def token_of(gateway: Gateway) -> str:
    return Client(gateway.url).ok("POST", "/v2/session", json={"token": gateway.login_link().partition("token=")[2]})["token"]


def status(gateway: Gateway, token: str) -> int:
    return Client(gateway.url, token).get("/v2/session").status_code


def rows(gateway: Gateway, *tables: str) -> list[list[tuple]]:
    with contextlib.closing(sqlite3.connect(gateway.database)) as database:
        return [database.execute(f"SELECT * FROM {table} ORDER BY 1, 2").fetchall() for table in tables]


def archive(size: int) -> str:
    """An entry of the catalogue that does not compress, in base64."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tar:
        for name, content in [("tiny.yaml", FILE.encode()), ("noise", random.Random(1).randbytes(size))]:
            member = tarfile.TarInfo(name)
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))
    return base64.b64encode(packed.getvalue()).decode()


def refusal(gateway: Gateway) -> str:
    done = subprocess.run(gateway.argv(), capture_output=True, text=True, timeout=90, env=clean_environment())
    assert done.returncode == 1, done.stderr
    return done.stderr


def test_a_change_is_named_in_the_audit_although_its_outcome_is_lost(fleet: Fleet) -> None:
    gateway = fleet.gateway("alone", None).start()
    client = Client(gateway.url, token_of(gateway))
    with contextlib.closing(sqlite3.connect(gateway.database, timeout=60)) as database:
        database.execute("CREATE TRIGGER lose BEFORE UPDATE ON audit WHEN new.status IS NOT NULL BEGIN SELECT RAISE(ABORT, 'lost'); END")
    client.ok("POST", "/v2/organisations", json={"name": "acme"})
    key = client.ok("POST", "/v2/keys", json={"name": "deploy"})
    client.ok("DELETE", f"/v2/keys/{key['id']}")
    lost = [(each["method"], each.get("subject")) for each in client.items("/v2/audit") if each["outcome"] == "unknown"]
    assert lost == [("DELETE", key["id"]), ("POST", key["id"]), ("POST", "acme")]


def test_a_used_database_is_taken_over_and_outlasts_its_gateway(fleet: Fleet) -> None:
    alone = fleet.gateway("first", None).start()
    token = token_of(alone)
    key = Client(alone.url, token).ok("POST", "/v2/keys", json={"name": "deploy", "signs": True})
    Client(alone.url, token).ok("POST", "/v2/people", json={"email": "ada@example.org"})
    alone.stop()
    second = fleet.gateway("second", "join").start()
    wait_until(lambda: "--share-database start" in second.log_text(), "the reason in the log")
    assert second.parts()["database"] == "away" and not fleet.stored()

    first = fleet.start("first", "start")
    second.wait_parts(database="ok")
    assert status(second, token) == status(second, key["secret"]) == 200
    Client(first.url, token).ok("DELETE", f"/v2/keys/{key['id']}")
    assert status(second, key["secret"]) == 401

    # Each entry makes a checkpoint due, and the second checkpoint drops the first changes.
    earliest = min(fleet.stored(LOG + b"changes/"))
    for name in "one", "two":
        before = fleet.stored(LOG + b"checkpoint-pieces/").keys()
        Client(second.url, token).ok("POST", "/v2/catalogue", json={"name": name, "base64": archive(700_000), "fileName": "tiny.tar.gz"})
        wait_until(lambda before=before: not before & fleet.stored(LOG + b"checkpoint-pieces/").keys(), "a checkpoint")
    assert earliest not in fleet.stored() and not any(b"example.org" in value or b"INSERT" in value for value in fleet.stored().values())

    tables = ["people", "credentials", "catalogue", "audit"]
    wanted = rows(second, *tables)
    first.kill()
    second.kill()
    third = fleet.start("third")
    assert rows(third, *tables) == wanted
    assert (status(third, token), status(third, key["secret"])) == (200, 401)
    # Without the flag, a file that was shared stays so.
    Client(third.url, token_of(fleet.gateway("first", None).start())).ok("POST", "/v2/people", json={"email": "bob@example.org"})


def test_other_accounts_are_never_replaced_and_an_open_store_gets_none(fleet: Fleet) -> None:
    token_of(fleet.start("first", "start"))
    other = fleet.gateway("other", None).start()
    token = token_of(other)
    other.stop()
    for role in "start", "join":
        assert "move the file away" in refusal(fleet.gateway("other", role))
    assert status(other.start(), token) == 200

    # The discovery service is an open store.
    argv = [program("megam-gateway"), "login-link", "--endpoints", fleet.store.service.endpoint, "--database", other.database]
    argv += ["--share-database", "start"]
    done = subprocess.run(argv, capture_output=True, text=True, timeout=90, env=clean_environment(GULP_CREDENTIALS=""))
    assert done.returncode == 1 and "only a secure cluster shares it" in done.stderr


def test_a_restored_store_brings_no_revoked_key_back(fleet: Fleet) -> None:
    first = fleet.start("first", "start")
    token = token_of(first)
    key = Client(first.url, token).ok("POST", "/v2/keys", json={"name": "deploy"})
    snapshot = fleet.stored()
    Client(first.url, token).ok("DELETE", f"/v2/keys/{key['id']}")
    for name, values in [("second", snapshot), ("third", {})]:
        first.kill()
        fleet.replace_log(values)
        first.start().wait_parts(database="ok")
        later = fleet.start(name)
        assert (status(later, token), status(later, key["secret"])) == (200, 401)
        later.kill()

    # If the restored store has gone further than the file, the store wins, and the file is kept.
    first.kill()
    fleet.replace_log(snapshot)
    fourth = fleet.start("fourth")
    for number in range(5):
        Client(fourth.url, token).ok("POST", "/v2/organisations", json={"name": f"later{number}"})
    first.start().wait_parts(database="ok")
    assert len(Client(first.url, token).items("/v2/organisations")) == 6
    [copy] = Path(first.database).parent.glob("first.db.replaced-*")
    assert copy.stat().st_size > 0 and copy.stat().st_mode & 0o077 == 0


def test_a_file_that_was_changed_by_hand_is_loaded_again_once(fleet: Fleet) -> None:
    first, second = fleet.start("first", "start"), fleet.start("second")
    admin = first.client()
    # It has loaded the checkpoint in this run, and would not try that again.
    second.kill().start().wait_parts(database="ok")
    with contextlib.closing(sqlite3.connect(second.database)) as database, database:
        database.execute("INSERT INTO organisations VALUES ('twice', 1)")
    admin.ok("POST", "/v2/organisations", json={"name": "twice"})
    assert status(second, admin.token) == 200 and rows(second, "organisations") == rows(first, "organisations")

    # A gateway that cannot follow says so, and does not fill its disk with copies.
    with contextlib.closing(sqlite3.connect(second.database)) as database, database:
        database.execute("CREATE TRIGGER older BEFORE INSERT ON organisations WHEN new.name = 'newer' BEGIN SELECT RAISE(ABORT, 'unknown'); END")
    admin.ok("POST", "/v2/organisations", json={"name": "newer"})
    second.wait_parts(database="away")
    assert [Client(second.url, admin.token).post("/v2/keys", json={"name": "k"}).status_code for _ in range(5)] == [503] * 5
    wait_until(lambda: "does not fit" in second.log_text(), "the reason in the log")
    assert len(list(Path(second.database).parent.glob("second.db.replaced-*"))) == 1


def test_an_admin_gets_in_while_the_store_is_full(server: Server, processes: Processes) -> None:
    with started(server, processes, 1, ["--quota-backend-bytes=8000000"]) as fleet:
        gateway = fleet.start("first", "start")
        gateway.client().ok("PUT", "/v2/session/password", json={"password": "a long enough phrase"})
        gateway.client().ok("POST", "/v2/people", json={"email": "ada@example.org"})
        member = gateway.client("ada@example.org")
        # Until its flush, a value counts with the allocator's padding, which can be more than so small a quota's reserve. This size has little.
        with pytest.raises(grpc.RpcError, match="database space exceeded"):
            for number in range(10_000):
                fleet.store.members[0].kv.Put(rpc_pb2.PutRequest(key=b"/filler/%d" % number, value=os.urandom(130_000)), timeout=60)

        changes = len(fleet.stored())
        assert Client(gateway.url).post("/v2/session", json={"email": "admin@localhost", "password": "a guess of a stranger"}).status_code == 401
        assert (member.post("/v2/keys", json={"name": "own"}).status_code, member.get("/v2/session").status_code) == (503, 200)
        assert len(fleet.stored()) == changes
        token = Client(gateway.url).ok("POST", "/v2/session", json={"email": "admin@localhost", "password": "a long enough phrase"})["token"]
        Client(gateway.url, token).ok("POST", "/v2/keys", json={"name": "rescue"})
        assert status(gateway, token_of(gateway)) == 200


@pytest.mark.long("gateway")
def test_no_acknowledged_change_is_lost_under_kills_and_freezes(server: Server, processes: Processes) -> None:
    with started(server, processes, 3) as fleet:
        gateways = [fleet.start("g0", "start"), fleet.start("g1"), fleet.start("g2")]
        token, done = token_of(gateways[0]), threading.Event()
        created: set[str] = set()
        revoked: set[str] = set()

        def call(gateway: Gateway, method: str, path: str, key: str = token, **options: object) -> requests.Response | None:
            with contextlib.suppress(requests.RequestException), Client(gateway.url, key) as client:
                return client.request(method, path, **options)
            time.sleep(0.1)
            return None

        def work(worker: int) -> None:
            chance, number = random.Random(worker), 0
            while not done.is_set():
                number += 1
                name = f"o{worker}-{number}"
                if call(chance.choice(gateways), "POST", "/v2/organisations", json={"name": name}):
                    created.add(name)
                key = call(chance.choice(gateways), "POST", "/v2/keys", json={"name": name})
                if key and call(chance.choice(gateways), "DELETE", f"/v2/keys/{key.json()['id']}"):
                    revoked.add(key.json()["secret"])
                    assert not any(call(gateway, "GET", "/v2/session", key.json()["secret"]) for gateway in gateways)

        def make_progress() -> None:
            before = len(revoked)
            wait_until(lambda: len(revoked) > before + 3 or any(each.done() for each in workers), "more changes")

        with ThreadPoolExecutor(3) as pool:
            workers = [pool.submit(work, worker) for worker in range(3)]
            try:
                for turn in range(6):
                    make_progress()
                    gateway, member = gateways[turn % 3], fleet.store.members[1 + turn % 2]
                    gateway.kill()
                    harm, heal = (member.kill, member.start) if turn < 3 else (partial(freeze, member.process.pid), partial(thaw, member.process.pid))
                    harm()
                    try:
                        make_progress()
                    finally:
                        heal()
                    member.wait_ready()
                    # Each gateway loses its disk once.
                    for path in processes.directory.glob(f"g{turn}.db*"):
                        path.unlink()
                    gateway.start()
            finally:
                done.set()
            for worker in workers:
                worker.result()

        for gateway in gateways:
            gateway.wait_parts(database="ok")
            assert created <= {each["name"] for each in Client(gateway.url, token).items("/v2/organisations")}
            assert {status(gateway, secret) for secret in revoked} == {401}
        assert all(rows(gateway, "organisations", "members", "audit") == rows(gateways[0], "organisations", "members", "audit") for gateway in gateways)
        assert created <= {row[7] for row in rows(gateways[0], "audit")[0]}


@pytest.mark.long("gateway")
def test_second_factors_are_shared_sealed_and_counted_through_the_store(fleet: Fleet) -> None:
    first, second = fleet.start("first", "start"), fleet.start("second")
    admin = first.client()
    email, person = add_person(admin)
    before = fleet.stored()
    admin.ok("PATCH", POLICY, json={"secondFactor": "optional"})
    app, proof = enrol(person), {"email": email, "password": PASSWORD}
    code = app.code()
    assert [outcome(log_in(gateway.url, **proof, code=code)) for gateway in (second, first) * 3] == ["ok"] + ["wrong-code"] * 5
    assert outcome(log_in(second.url, **proof, code=code)) == "too-many-requests"
    assert all(row[2].startswith("sealed:") for row in rows(second, "second_factors")[0])

    # After a restore of the store, a surviving gateway writes a checkpoint. It must bring the tables to a new gateway.
    second.kill()
    fleet.replace_log(before)
    assert outcome(log_in(first.url, **proof)) == "code-needed"
    third = fleet.start("third")
    with contextlib.closing(sqlite3.connect(third.database)) as database:
        assert database.execute("SELECT MAX(version) FROM migrations").fetchone() == (3,)
    assert [outcome(log_in(third.url, **proof, **more)) for more in ({}, {"code": app.recovery_codes[0]})] == ["code-needed", "ok"]
