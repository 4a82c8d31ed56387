"""Sends a request of the v3 API by gRPC, JSON or WebSocket. Requests and answers are dictionaries in the JSON form."""

import base64
import functools
import http.client
import json
import ssl
import subprocess
from collections.abc import Callable
from dataclasses import dataclass, field

import grpc
from certificates import Identity
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from harness import ROOT
from web_socket import WebSocket

WAIT = 60
# RangeStream has no JSON path.
JSON_PATHS = {
    "Range": "kv/range", "Put": "kv/put", "DeleteRange": "kv/deleterange", "Txn": "kv/txn", "Watch": "watch",
    "LeaseGrant": "lease/grant", "LeaseRevoke": "lease/revoke", "LeaseKeepAlive": "lease/keepalive",
    "LeaseTimeToLive": "lease/timetolive", "LeaseLeases": "lease/leases",
    "Lock": "lock/lock", "Unlock": "lock/unlock", "Campaign": "election/campaign", "Proclaim": "election/proclaim",
    "Leader": "election/leader", "Observe": "election/observe", "Resign": "election/resign",
    "Snapshot": "maintenance/snapshot", "Status": "maintenance/status", "MemberList": "cluster/member/list",
    "AuthEnable": "auth/enable", "AuthDisable": "auth/disable", "Authenticate": "auth/authenticate",
    "UserAdd": "auth/user/add", "UserDelete": "auth/user/delete", "UserList": "auth/user/list",
    "UserChangePassword": "auth/user/changepw", "UserGrantRole": "auth/user/grant", "UserRevokeRole": "auth/user/revoke",
    "RoleAdd": "auth/role/add", "RoleDelete": "auth/role/delete",
    "RoleGrantPermission": "auth/role/grant", "RoleRevokePermission": "auth/role/revoke",
}  # fmt: skip


class Failure(Exception):
    """The error with which a call ended."""

    @property
    def is_refusal(self) -> bool:
        texts = ("permission denied", "user name is empty", "invalid auth token", "revision of auth store is old")
        return str(self).endswith(texts)


@dataclass(frozen=True)
class Method:
    path: str
    request: type
    answer: type
    is_stream: bool


@functools.cache
def methods() -> dict[str, Method]:
    """All methods by their names. etcd3's generated messages lack locks, elections and RangeStream."""
    protos = ROOT / "Sources/Networking/EtcdAPI/Protos"
    argv = ["protoc", f"-I{protos}", "--include_imports", "--descriptor_set_out=/dev/stdout", *(path.name for path in protos.glob("*.proto"))]
    files = descriptor_pb2.FileDescriptorSet.FromString(subprocess.check_output(argv)).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.AddSerializedFile(file.SerializeToString())
    factory = message_factory.MessageFactory(pool)

    def named(name: str) -> type:
        return factory.GetPrototype(pool.FindMessageTypeByName(name.lstrip(".")))

    return {
        rpc.name: Method(f"/{file.package}.{service.name}/{rpc.name}", named(rpc.input_type), named(rpc.output_type), rpc.server_streaming)
        for file in files
        for service in file.service
        for rpc in service.method
    }


def to_json(request: dict) -> str:
    return json.dumps(request, default=lambda raw: base64.b64encode(raw).decode())


def raw(message: dict, name: str) -> bytes:
    """Returns a field of bytes from an answer."""
    return base64.b64decode(message.get(name, ""))


def _unwrapped(line: dict | None) -> dict:
    if line is None:
        raise Failure("the stream has ended")
    if "error" in line or "code" in line:
        raise Failure(line.get("message") or line["error"]["message"])
    return line.get("result", line)


@dataclass
class Answers:
    """The answers of one call. `next` raises `Failure` when the call has ended."""

    next: Callable[[], dict]
    close: Callable[[], object]


@functools.cache
def _context(identity: Identity) -> ssl.SSLContext:
    return identity.ssl_context()


@dataclass
class Door:
    """The client port of a member or a proxy."""

    name: str
    port: int
    is_proxy: bool = False
    namespace: bytes = b""
    # Whether it serves the discovery route /new.
    makes_tokens: bool = False
    _channels: dict[Identity | None, grpc.Channel] = field(default_factory=dict, repr=False)

    def close(self) -> None:
        for channel in self._channels.values():
            channel.close()

    def channel(self, identity: Identity | None) -> grpc.Channel:
        if identity not in self._channels:
            target = f"127.0.0.1:{self.port}"
            self._channels[identity] = grpc.secure_channel(target, identity.grpc_credentials()) if identity else grpc.insecure_channel(target)
        return self._channels[identity]

    def http(self, identity: Identity | None) -> http.client.HTTPConnection:
        if identity:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=WAIT, context=_context(identity))
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=WAIT)


@dataclass(frozen=True)
class Way:
    """A door, a protocol and what the caller shows: a certificate if the door has TLS, and perhaps a token."""

    door: Door
    protocol: str = "grpc"
    identity: Identity | None = None
    token: str | None = None

    def call(self, method: str, **request: object) -> dict:
        """Returns the first answer."""
        answers = self.open(method, request)
        try:
            return answers.next()
        finally:
            answers.close()

    def open(self, method: str, request: dict) -> Answers:
        by = {"grpc": self._grpc, "json": self._json, "websocket": self._web_socket}
        return by[self.protocol if method in JSON_PATHS else "grpc"](method, request)

    def page(self, verb: str, path: str, body: str | None = None) -> tuple[int, str]:
        """Returns the status and the body of a plain HTTP request."""
        connection = self.door.http(self.identity)
        connection.request(verb, path, body, {"Authorization": self.token} if self.token else {})
        with connection.getresponse() as answer:
            text = answer.read().decode()
        connection.close()
        return answer.status, text

    def _grpc(self, name: str, request: dict) -> Answers:
        method = methods()[name]
        channel, coding = self.door.channel(self.identity), (method.path, method.request.SerializeToString, method.answer.FromString)
        message = json_format.Parse(to_json(request), method.request())
        options = {"timeout": 4 * WAIT, "metadata": [("token", self.token)] if self.token else []}
        # A stream costs Python two threads, so a single answer is fetched by a plain call, when it is asked for.
        stream = channel.stream_stream(*coding)(iter([message]), **options) if method.is_stream else None

        def receive() -> dict:
            try:
                answer = next(stream, None) if method.is_stream else channel.unary_unary(*coding)(message, **options)
            except grpc.RpcError as error:
                raise Failure(error.details()) from None
            return _unwrapped(answer and json_format.MessageToDict(answer, preserving_proto_field_name=True))

        return Answers(receive, stream.cancel if method.is_stream else lambda: None)

    def _json(self, name: str, request: dict) -> Answers:
        connection = self.door.http(self.identity)
        connection.request("POST", f"/v3/{JSON_PATHS[name]}", to_json(request), {"Authorization": self.token} if self.token else {})
        answer = connection.getresponse()
        return Answers(lambda: _unwrapped(json.loads(answer.readline() or "null")), lambda: (answer.close(), connection.close()))

    def _web_socket(self, name: str, request: dict) -> Answers:
        # A web page can set no header but this one.
        headers = {"Sec-WebSocket-Protocol": f"Bearer, {self.token}"} if self.token else {}
        socket = WebSocket(self.door.port, f"/v3/{JSON_PATHS[name]}", WAIT, self.identity and _context(self.identity), headers)
        socket.send(json.loads(to_json(request)))
        return Answers(lambda: _unwrapped(socket.receive()), socket.__exit__)
