"""The things that `megam clusters create --cloud` must tell a person. As in test_clusters.py, a stand-in takes the place of ssh."""

import contextlib
import json
import signal
import ssl
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from certificates import Authority, Identity
from harness import Processes, built
from hosts import Host, HostsImpossible, make_hosts
from namespace_sockets import socket_in
from platform_harness import Gateway
from secure_mode import SecureStore
from test_clusters import Laptop, laptop, store  # noqa: F401
from waiting import wait_until

KEY = "5e" * 32
REPORT = json.dumps({"readyMachines": 1, "voters": 1, "hasAssemblies": False, "status": {"failures": []}})
# With the file `boot` or `checks` beside it, that step prints the file, and then lasts as long as its megam.
SSH = f"""#!/bin/sh
for command; do :; done
linger() {{ if [ -e "${{0%/*}}/$1" ]; then cat "${{0%/*}}/$1" >&2; tail --pid=$PPID -f /dev/null; fi; }}
cat >/dev/null
case $command in
*ssh-keygen*) echo ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA ;;
*"sh -s "*) linger boot ;;
*"inside take-over"* | *"inside report"*) echo '{REPORT}' ;;
*login-link*) for token in one two; do echo "https://127.0.0.1/#/login?token=$token"; done; cat "${{0%/*}}/ca.crt" ;;
*"inside enrol"*) echo {KEY} ;;
*"inside facts"*) linger checks; exit 1 ;;
esac
"""


class Login(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        body = b'{"token": "session"}'
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextlib.contextmanager
def gateway_on(host: Host, identity: Identity) -> Iterator[None]:
    """Gives a session to anybody, at port 443 of the host's own loopback."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity.cert, identity.key)
    with ThreadingHTTPServer(("127.0.0.1", 443), Login, bind_and_activate=False) as server:
        server.socket.close()
        server.socket = context.wrap_socket(socket_in(host), server_side=True)
        server.socket.bind(server.server_address)
        server.server_activate()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def await_complaint_of_machine(user: Laptop, *flags: str) -> None:
    complaint = "cannot fetch gulpd.deb from http://files.example.test/ (no route), and keeps trying"
    (user.folder / "ssh").write_text(SSH)
    (user.folder / "boot").write_text(f"megam-step: {complaint}\n")
    user.processes.start([built("megam"), *user.create, *flags], "create", env=user.environment())
    wait_until(lambda: complaint in (user.processes.directory / "create.log").read_text(), "the machine's complaint")


def test_the_first_machine_says_at_once_that_it_cannot_fetch_the_packages(laptop: Laptop) -> None:  # noqa: F811
    await_complaint_of_machine(laptop)


@pytest.mark.long("clouds")
@pytest.mark.gulpd_only("its store is a secure one")
def test_a_platform_passes_that_complaint_on(laptop: Laptop, store: SecureStore, processes: Processes) -> None:  # noqa: F811
    gateway = Gateway(processes, store.endpoints, str(laptop.folder / "gateway.db")).start()
    laptop.megam("login", gateway.login_link())
    laptop.add_cloud()
    laptop.start_engine("e1")
    await_complaint_of_machine(laptop, "--platform")
    laptop.megam("clusters", "destroy", "shop", "--platform", "--yes")
    assert laptop.cloud.machines() == []


@pytest.mark.needs_root("a gateway listens at port 443 of a network of its own")
def test_an_interruption_of_the_final_checks_does_not_cost_the_recovery_key(laptop: Laptop, processes: Processes) -> None:  # noqa: F811
    try:
        [host] = make_hosts(processes, 1)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    identity = Authority(laptop.folder / "authority").issue("gateway")
    (laptop.folder / "ca.crt").write_text(identity.ca.read_text())
    (laptop.folder / "ssh").write_text(SSH)
    (laptop.folder / "checks").touch()
    argv = ["nsenter", f"--target={host.holder.pid}", "--net", built("megam"), *laptop.create, "--machines", "1", "--no-doors"]

    def said(name: str) -> str:
        return (processes.directory / f"{name}.log").read_text()

    with gateway_on(host, identity):
        first = processes.start(argv, "first", env=laptop.environment())
        wait_until(lambda: "check themselves" in said("first"), "the final checks")
        first.send_signal(signal.SIGINT)
        assert first.wait(60) == 130
        (laptop.folder / "checks").unlink()
        for name in "second", "third":
            assert processes.start(argv, name, env=laptop.environment()).wait(120) == 0, said(name)
    assert [KEY in said(name) for name in ("first", "second", "third")] == [False, True, False]
    assert "repeat the command to get its recovery key" in said("first")
    assert [each["state"] for each in laptop.clusters()] == ["ready"]
