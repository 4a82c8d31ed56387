"""Guards, redirects, wildcards, gRPC, proxies, the log and added routes, through a real HAProxy: docs/reference/routes.md."""

import base64
import json
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc
import pytest
from doors import Door, echo
from harness import free_ports
from launch_harness import component
from test_routes import any_certificate, door, pytestmark  # noqa: F401
from waiting import Complaint, holds_for, no_complaint, wait_until

PASSWORD = "correct horse: bättery"
LOGIN = {"Authorization": "Basic " + base64.b64encode(f"ann:{PASSWORD}".encode()).decode()}
PROXY, STRANGER = "127.0.0.2", "127.0.0.3"


def plain(host: str, **fields: Any) -> dict[str, Any]:
    return {"host": host, "tls": "off", **fields}


def seen(door: Door, host: str, path: str = "/", **options: Any) -> dict[str, Any]:  # noqa: F811
    status, body = door.get(host, path, **options)
    assert status == 200, body
    return json.loads(body)


def exchange(port: int, source: str, data: bytes) -> bytes:
    """Returns all that the door answers; nothing if it drops the connection."""
    with socket.create_connection(("127.0.0.1", port), 30, (source, 0)) as connection, connection.makefile("rb") as answer:
        try:
            connection.sendall(data + b"GET / HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n\r\n")
            return answer.read()
        except ConnectionError:
            return b""


@pytest.mark.long("applications")
def test_guards_redirects_wildcards_and_the_log(door: Door) -> None:  # noqa: F811
    site, (tcp,) = door.agent.site, free_ports(1)
    routes = [
        plain("shop.test", log=True), plain("shop.test", path="/admin", user="ann", password=PASSWORD, log=True),
        plain("shop.test", path="/admin/open"), plain("inner.test", **{"allow-from": [f"{PROXY}/32"]}),
        plain("www.shop.test", **{"redirect-to": "shop.test"}), "*.users.test", plain("api.users.test", path="/v1"),
        {"tcp": tcp, "allow-from": PROXY},
    ]  # fmt: skip
    name = site.launch("shop", echo("web", routes))
    door.wait_status(200, "shop.test")
    door.wait_status(308, "ann.users.test")
    assert not any(PASSWORD[:13] in json.dumps(entry.value) for entry in site.keys("/megam/routes/").values())

    forged = "X-Real-IP True-Client-IP CF-Connecting-IP X-Client-IP Client-IP X-Cluster-Client-IP Fastly-Client-IP Forwarded-For"
    claims = "".join(f"{each}: 10.9.9.9\r\n" for each in f"{forged} {forged.replace('-', '_')} X_Forwarded_For X-Original-Forwarded-For".split())
    with socket.create_connection(("127.0.0.1", door.http), 30) as connection, connection.makefile("rb") as answer:
        connection.sendall(f"GET / HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n{claims}\r\n".encode())
        text = answer.read().decode()
    assert '"x-real-ip": ["127.0.0.1"]' in text and "10.9.9.9" not in text
    assert len(seen(door, "shop.test", Cookie="x" * 64_000)["cookie"][0]) == 64_000

    assert door.get("shop.test", "/admin")[0] == door.get("shop.test", "/admin/x", Authorization="Basic YW5uOng=")[0] == 401
    assert "authorization" not in seen(door, "shop.test", "/admin", **LOGIN)
    for path in "//admin /%61dmin /%2561dmin /x/../admin /ADMIN /admin;x /;x/admin /%5cadmin /admin%2fx /admin/open/../x /admin/open/%2e%2e".split():
        assert door.get("shop.test", path)[0] == 400, path
    assert [door.get("shop.test", path)[0] for path in ("/admin/open/a", "/administer", "/a%20b")] == [200] * 3
    assert [door.get("inner.test", source=source, X_Forwarded_For=PROXY)[0] for source in (PROXY, STRANGER)] == [200, 403]
    assert b" 200 " in exchange(tcp, PROXY, b"") and exchange(tcp, STRANGER, b"") == b""
    assert door.get("www.shop.test", "/a?b=c") == (308, f"http://shop.test:{door.http}/a?b=c")

    authority = site.keys("/megam/hosts/")["/megam/hosts/authority"].value["certificate"]
    assert seen(door, "ann.users.test", tls=ssl.create_default_context(cadata=authority))["host"] == ["ann.users.test"]
    assert [door.get(*each)[0] for each in [("users.test",), ("a.b.users.test",), ("api.users.test",), ("api.users.test", "/v1")]] == [404] * 3 + [200]

    door.get("shop.test", "/last?token=hidden")
    wait_until(lambda: "GET shop.test/last" in (text := site.megam("routes", "log", name).text) or Complaint(text), "the log")
    log = site.megam("routes", "log", name).text
    assert f"{name}.web.0" in log and " 401 " in log and "hidden" not in log and "inner.test" not in log

    # New runs behind the same rules need no reload, and the log stays.
    reloads = door.reloads
    site.megam("update", site.write({"name": name, "components": [echo("web", routes, "2")]}), "--wait")
    assert seen(door, "shop.test", "/admin", **LOGIN)["version"] == "2" and door.reloads == reloads
    assert site.megam("routes", "log", name).text.count("shop.test/last") == 1


@pytest.mark.long("applications")
def test_a_door_believes_only_its_trusted_proxies(door: Door) -> None:  # noqa: F811
    site = door.agent.site
    site.launch("shop", echo("web", ["shop.test"]))
    door.wait_status(308, "shop.test")
    door.wait_status(200, "shop.test", tls=any_certificate())
    for wrong, words in [("office", "no IP address"), ("0.0.0.0/0", "every client")]:
        assert words in site.megam("domain", "set", "--trusted-proxies", wrong, expect=None).text
    assert "10.1.0.0/16" in site.megam("domain", "set", "--trusted-proxies", f"{PROXY},10.1.0.0/16").text
    wait_until(lambda: door.get("shop.test", source=PROXY, X_Forwarded_Proto="https")[0] == 200, "the proxy to be trusted")

    for chain, client in [("9.9.9.9, 198.51.100.1", "198.51.100.1"), ("9.9.9.9, 2001:db8::1, 10.1.0.5", "2001:db8::1"), ("9.9.9.9, unknown", PROXY)]:
        got = seen(door, "shop.test", source=PROXY, X_Forwarded_For=chain, X_Forwarded_Proto="https")
        assert (got["x-forwarded-for"], got["x-real-ip"], got["x-forwarded-proto"]) == ([client], [client], ["https"])
    assert door.get("shop.test", "/a", source=PROXY, X_Forwarded_Proto="http") == (308, "https://shop.test/a")
    assert door.get("shop.test", source=STRANGER, X_Forwarded_Proto="https")[0] == 308
    assert seen(door, "shop.test", tls=any_certificate(), source=STRANGER, X_Forwarded_For="9.9.9.9")["x-real-ip"] == [STRANGER]

    site.launch("more", echo("web", [plain("shop.test", path="/plain")]))
    door.wait_status(200, "shop.test", "/plain")
    assert "PROXY protocol" in site.megam("domain", "set", "--proxy-protocol").text
    request = b"PROXY TCP4 198.51.100.7 127.0.0.1 5000 80\r\nGET /plain HTTP/1.1\r\nHost: shop.test\r\nX-Forwarded-For: 9.9.9.9\r\n\r\n"
    wait_until(lambda: b'"x-real-ip": ["198.51.100.7"]' in exchange(door.http, PROXY, request), "the PROXY protocol")
    assert b" 200 " not in exchange(door.http, STRANGER, request) and door.get("shop.test", "/plain", source=STRANGER)[0] == 200

    assert "PROXY protocol" in site.megam("domain", "set", "example.test").text
    assert "proxies" not in site.megam("domain", "set", "--trusted-proxies", "none").text
    wait_until(lambda: door.get("shop.test", source=PROXY, X_Forwarded_Proto="https")[0] == 308, "the trust to end")
    refused = site.megam("launch", site.write({"name": "all", "components": [echo("web", ["*.example.test"])]}), expect=None)
    assert "megam.example.test" in refused.text


@pytest.mark.long("applications")
def test_a_route_carries_grpc(door: Door) -> None:  # noqa: F811
    site, (port,) = door.agent.site, free_ports(1)
    # The component only holds the port's number. The server is the test's own, because a component's user may not read its packages.
    server = grpc.server(ThreadPoolExecutor(2))
    methods = {"Echo": grpc.stream_stream_rpc_method_handler(lambda requests, _: requests)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("test.Echo", methods)])
    api = component("api", "sleep", "600", ports={"grpc": port}, health={"command": ["true"]}, routes=[plain("rpc.test", protocol="grpc")])
    site.launch("rpc", api, wait=False)
    wait_until(lambda: "proto h2" in (door.directory / "current/haproxy.cfg").read_text(), "the server")
    server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    try:
        wait_until(lambda: no_complaint((door.directory / "changing").exists()), "the door")
        options = [("grpc.default_authority", "rpc.test"), ("grpc.enable_http_proxy", 0)]
        with grpc.insecure_channel(f"127.0.0.1:{door.http}", options) as channel:
            assert list(channel.stream_stream("/test.Echo/Echo")(iter([b"a", b"b"]), timeout=30)) == [b"a", b"b"]
            with pytest.raises(grpc.RpcError, match="Method not found"):
                channel.unary_unary("/test.Echo/Other")(b"", timeout=30)
    finally:
        server.stop(0)


@pytest.mark.long("applications")
def test_an_added_route_restarts_nothing_and_outlasts_updates(door: Door) -> None:  # noqa: F811
    site = door.agent.site
    name = site.launch("shop", echo("web", [plain("file.test")]))
    door.wait_status(200, "file.test")

    def runs() -> list[dict[str, Any]]:
        return site.keys("/megam/routes/")[f"/megam/routes/{name}"].value["targets"][0]["servers"]

    before = runs()
    site.megam("routes", "add", f"{name}.web", "Added.test", "--tls", "off", "--wait")
    door.wait_status(200, "added.test")
    assert runs() == before and door.reloads == 0
    site.megam("update", site.write({"name": name, "components": [echo("web", [plain("file.test")])]}))
    assert site.keys(f"/megam/assemblies/{name}/")[f"/megam/assemblies/{name}/spec"].value["revision"]["number"] == 2

    site.megam("update", site.write({"name": name, "components": [echo("web", [plain("file.test")], "2")]}), "--wait")
    assert seen(door, "added.test")["version"] == "2"
    for arguments, words in [
        (("update", site.write({"name": name, "components": [echo("other", [])]})), f"megam routes remove {name} added.test"),
        (("routes", "add", f"{name}.web", "file.test"), "is in the file"), (("routes", "remove", name, "file.test"), "is in the file"),
        (("routes", "add", f"{name}.web", "a b"), "is no host name"), (("routes", "add", f"{name}.web", "a.test", "--port", "9"), "the ports are http"),
        (("routes", "add", f"{name}.web", "a.test", "--password", "open sesame"), "write a route's password in the file"),
    ]:  # fmt: skip
        assert words in site.megam(*arguments, expect=None).text
    site.megam("routes", "add", f"{name}.web", "added.test", "--tls", "off", "--allow-from", "192.0.2.0/24", "--wait")
    door.wait_status(403, "added.test")
    assert "keeps its list" in site.megam("routes", "add", f"{name}.web", "added.test", "--tls", "off", "--log", "--wait").text
    stored = site.keys(f"/megam/assemblies/{name}/")[f"/megam/assemblies/{name}/spec"].value
    assert stored["components"][0]["routes"][-1]["allowFrom"] == ["192.0.2.0/24"]
    site.megam("routes", "remove", name, "added.test", "--wait")
    door.wait_status(404, "added.test")


@pytest.mark.long("applications")
def test_a_door_reports_a_dropped_run_until_its_last_request_has_ended(door: Door) -> None:  # noqa: F811
    site = door.agent.site
    name = site.launch("shop", echo("web", [plain("shop.test")], update={"linger": "60s"}))
    door.wait_status(200, "shop.test")
    (server,) = site.keys("/megam/routes/")[f"/megam/routes/{name}"].value["targets"][0]["servers"]
    with socket.create_connection(("127.0.0.1", door.http), 30) as connection:
        connection.sendall(b"GET / HTTP/1.1\r\nHost: shop.test\r\nContent-Length: 1\r\n\r\n")
        holds_for(lambda: door.status.get("busyTokens"), 1, "a run in its routes is not reported")
        site.megam("scale", name, "web=0")
        wait_until(lambda: door.status.get("busyTokens") == [server["token"]], "the busy run")
        holds_for(lambda: door.status.get("busyTokens") != [server["token"]], 2, "the run is busy")
        connection.sendall(b"x")
        assert b" 200 " in connection.recv(100)
        wait_until(lambda: no_complaint(door.status.get("busyTokens")), "the run to be idle")
