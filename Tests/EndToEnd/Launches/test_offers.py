"""Generated secrets, and bindings across assemblies: docs/reference/inputs.md and bindings.md."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import pytest
from harness import ROOT, Processes, Server
from launch_harness import Programs, Site, component, running_site
from platform_harness import Platform
from test_secrets import member
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it needs nothing of the store that other tests do not try")

# It prints each client's login, and lists the clients as ready once the file `open` exists.
PROVIDER = """
import json, os, time
known = {}
while True:
    variables = dict(line.split("=", 1) for line in open(os.environ["MEGAM_BINDINGS"]).read().splitlines())
    clients = json.loads(variables["MEGAM_CLIENTS"])
    if clients != known and os.path.exists("open"):
        json.dump(clients, open("logins", "w"))
        open(os.environ["MEGAM_OUTPUTS"], "w").write("CLIENTS=" + ",".join(clients) + "\\n")
        known = clients
    time.sleep(0.1)
"""
QUICK = {"ready_after": "100ms", "stop_signal": "SIGKILL", "update": {"stable-for": "0s", "linger": "0s"}}


@pytest.fixture
def site(server: Server, programs: Programs, processes: Processes) -> Iterator[Site]:
    with running_site(server, programs, processes, agents=1, engines=1, lease=30) as site:
        yield site


def inside(site: Site, target: str, script: str) -> str:
    return site.megam("exec", target, "--", "sh", "-c", script, expect=None).out.strip()


@pytest.mark.long("features")
def test_a_generated_secret_lasts_as_long_as_the_volumes(site: Site) -> None:
    name = site.name("shop")

    def send(verb: str, version: str, *flags: str) -> str:
        main = site.shell("main", "exec sleep 900", env={"WORD": "${word}", "VERSION": version}, volumes=["data"], **QUICK)
        site.megam(verb, site.write({"name": name, "inputs": {"word": {"generate": True}}, "components": [main]}), "--wait", *flags)
        return inside(site, name, "echo $WORD")

    first = send("launch", "1")
    assert re.fullmatch("[A-Za-z0-9]{32}", first) and "tobegenerated" not in first
    assert send("update", "2") == first
    site.megam("rollback", name, "--wait")
    assert inside(site, name, "echo $VERSION $WORD") == f"1 {first}"
    site.megam("destroy", name, "--wait")
    assert send("launch", "1", "--input", "word=") == first
    site.megam("destroy", name, "--volumes", "--wait")
    assert send("launch", "1") != first
    assert send("update", "1", "--input", "word=my-own-word") == "my-own-word"


@pytest.mark.long("features")
def test_a_client_starts_with_its_own_login_when_the_provider_has_made_it(site: Site) -> None:
    offer = {"env": {"URL": "db://${client.name}:${client.password}@${self.host}:${self.port}"}}
    db, shop = site.name("db"), site.name("shop")
    site.launch("shop", site.shell("web", "exec sleep 900", binds=[f"main.{db}"], **QUICK), wait=False)

    def await_cause(kind: str) -> None:
        wait_until(lambda: kind in site.megam("why", shop, "--json", expect=None).out, kind)

    await_cause("unknown-provider")
    site.launch("db", component("main", os.path.realpath(sys.executable), "-SEc", PROVIDER, ports=["sql"], offer=offer, **QUICK))
    await_cause("waits-for-provider")
    assert not site.runs(shop)
    swapped = site.write({"name": site.name("blog"), "components": [site.shell("web", "true", binds=[f"{db}.main"])]})
    assert f"write main.{db}, with the component first" in site.megam("plan", swapped, expect=None).text
    inside(site, db, "touch open")
    site.wait_state(shop, "running")
    user, password = re.fullmatch(r"db://(.+):(\w{32})@127.0.0.1:\d+", inside(site, shop, "echo $URL")).groups()
    assert user == shop and inside(site, db, "cat logins") == f'{{"{shop}": "{password}"}}'

    (site.processes.directory / "password").write_text("another-password")
    site.megam("secrets", "set", shop, f"main.{db}", "--file", site.processes.directory / "password")
    wait_until(lambda: "another-password" in inside(site, shop, "echo $URL"), "the new password")
    wait_until(lambda: "another-password" in inside(site, db, "cat logins"), "the provider to have it")

    assert "binds" in site.megam("secrets", "rm", shop, f"main.{db}", expect=1).err
    assert shop in site.megam("destroy", db, expect=1).err
    site.megam("destroy", db, "--even-if-used", "--wait")
    await_cause("unknown-provider")
    assert site.runs(shop)


@pytest.mark.long("launches")
def test_a_foreign_client_cannot_change_what_the_providers_log_hides(site: Site) -> None:
    db, blog = site.name("db"), site.name("blog")
    with Platform(site) as platform:
        (acme, provider), (other, client) = member(platform), member(platform)
        binding = f"main.{db}.{acme}"

        def upload(name: str, main: dict[str, Any]) -> dict[str, str]:
            return {"text": site.write({"name": name, "components": [main]}).read_text()}

        def lines() -> list[str]:
            return [line["text"] for line in provider.ok("GET", f"/v2/assemblies/{db}/logs")["items"]]

        def hidden() -> str:
            return json.dumps([entry.value for entry in site.keys(f"/megam/assemblies/{db}/former-secrets").values()])

        # The provider prints the logins when the file `tell` exists. It lists no client as ready, so none starts.
        script = 'echo "ERROR with $TOKEN"; until [ -e tell ]; do sleep 0.2; done; grep MEGAM_CLIENTS "$MEGAM_BINDINGS"; exec sleep 900'
        offer = {"env": {"PASSWORD": "${client.password}"}, "organisations": [other]}
        provider.ok("PUT", f"/v2/secrets/{db}/token", json={"value": "the-former-secret"})
        provider.ok("POST", "/v2/assemblies", json=upload(db, site.shell("main", script, secrets={"TOKEN": {"secret": "token"}}, offer=offer, **QUICK)))
        site.wait_state(db, "running")
        wait_until(lambda: lines() == ["ERROR with (secret)"], "the provider's line")
        provider.ok("PUT", f"/v2/secrets/{db}/token", json={"value": "the-present-secret"})

        # Only the launch shows that a secret is the password of a binding.
        secret, file = f"/v2/secrets/{blog}/{binding}", upload(blog, site.shell("web", "exec sleep 900", binds=[binding], **QUICK))
        client.ok("PUT", secret, json={"value": "ERROR"})
        assert "at least 16 characters" in client.post("/v2/assemblies", json=file).text
        client.ok("DELETE", secret)
        client.ok("POST", "/v2/assemblies", json=file)
        assert "at least 16 characters" in client.put(secret, json={"value": "ERROR"}).text

        # A list of hidden values has room for 64.
        for number in range(70):
            password = f"the-password-number-{number:02}"
            client.ok("PUT", secret, json={"value": password})
            wait_until(lambda: password in hidden(), f"the engine to hide {password}")
        wait_until(lambda: password in inside(site, db, 'cat "$MEGAM_BINDINGS"'), "the provider to have the last password")
        inside(site, db, "touch tell")
        wait_until(lambda: len(lines()) == 2, "the line with the logins")
        first, logins = lines()
        assert first == "ERROR with (secret)" and "(secret)" in logins and password not in logins


@pytest.mark.parametrize("file", ["postgres/postgres.yaml", "redis.yaml"])
def test_the_shipped_entries_have_no_warning(programs: Programs, file: str) -> None:
    done = subprocess.run([programs.megam, "check", ROOT / "cluster/catalogue" / file], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0 and " 0 warnings" in done.stdout, done.stdout + done.stderr
