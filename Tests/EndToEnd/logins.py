"""Callers of a member with logins on: users with a prefix each, over JSON and gRPC."""

import base64
import http.client
import json
import queue
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Member

QUICK_HASHES = ["--bcrypt-cost", "4"]
DENIED = "etcdserver: permission denied"
NO_USER = "etcdserver: user name is empty"
BAD_TOKEN = "etcdserver: invalid auth token"
BAD_LOGIN = "etcdserver: authentication failed, invalid user ID or password"
OLD_TOKEN = "etcdserver: revision of auth store is old"
BYTES_FIELDS = {"key", "range_end", "value"}


def b64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def encoded(value: Any) -> Any:
    """The request with its keys and values in Base64."""
    if isinstance(value, dict):
        return {name: b64(field) if name in BYTES_FIELDS else encoded(field) for name, field in value.items()}
    return [encoded(item) for item in value] if isinstance(value, list) else value


def prefix(name: str) -> dict[str, str]:
    """The range of all keys under `name/`."""
    return {"key": f"{name}/", "range_end": f"{name}0"}


def password_of(user: str) -> str:
    return f"the password of {user}"


@dataclass(frozen=True)
class Caller:
    member: Member
    token: str | None = None
    context: ssl.SSLContext | None = None

    def at(self, member: Member) -> "Caller":
        return replace(self, member=member)

    @contextmanager
    def open(self, path: str, **request: Any) -> Iterator[http.client.HTTPConnection]:
        """Sends a JSON request, and leaves its answer to be read."""
        if self.context:
            connection = http.client.HTTPSConnection(self.member.endpoint, timeout=60, context=self.context)
        else:
            connection = http.client.HTTPConnection(self.member.endpoint, timeout=60)
        try:
            headers = {} if self.token is None else {"Authorization": self.token}
            connection.request("POST", f"/v3/{path}", json.dumps(encoded(request)), headers)
            yield connection
        finally:
            connection.close()

    def ask(self, path: str, **request: Any) -> dict:
        """The answer, or the first message of a stream."""
        with self.open(path, **request) as connection:
            return json.loads(connection.getresponse().readline())

    def error(self, path: str, **request: Any) -> str | None:
        """The text with which the call is refused; None if it succeeds."""
        return error_in(self.ask(path, **request))

    def do(self, path: str, **request: Any) -> dict:
        answer = self.ask(path, **request)
        assert error_in(answer) is None, answer
        return answer

    def log_in(self, user: str, password: str | None = None) -> "Caller":
        password = password_of(user) if password is None else password
        return replace(self, token=self.do("auth/authenticate", name=user, password=password)["token"])

    def add_user(self, user: str, access: str = "READWRITE") -> None:
        """Adds a user, and a role of the same name with a right to the keys under `user/`."""
        self.do("auth/user/add", name=user, password=password_of(user))
        self.do("auth/role/add", name=user)
        self.do("auth/role/grant", name=user, perm={"permType": access, **prefix(user)})
        self.do("auth/user/grant", user=user, role=user)

    def new_user(self, user: str, access: str = "READWRITE") -> "Caller":
        self.add_user(user, access)
        return self.log_in(user)

    def revoke(self, user: str) -> None:
        self.do("auth/role/revoke", role=user, **prefix(user))

    def lease_with(self, key: str) -> str:
        """Puts the key under a new lease, and returns the lease."""
        lease = self.do("lease/grant", TTL=600)["ID"]
        self.do("kv/put", key=key, lease=lease)
        return lease

    @property
    def metadata(self) -> list[tuple[str, str]]:
        return [] if self.token is None else [("token", self.token)]


def error_in(answer: dict) -> str | None:
    # Debian's etcd has only `message`.
    error = answer.get("error") or answer.get("message")
    if isinstance(error, dict):
        return error["message"]
    return error or answer.get("result", {}).get("cancel_reason", "").partition("desc = ")[2] or None


def enable_logins(member: Member, context: ssl.SSLContext | None = None) -> Caller:
    """Switches logins on, and returns root."""
    anybody = Caller(member, context=context)
    anybody.do("auth/user/add", name="root", password=password_of("root"))
    anybody.do("auth/user/grant", user="root", role="root")
    anybody.do("auth/enable")
    return anybody.log_in("root")


class WatchStream:
    """One gRPC stream of watches."""

    def __init__(self, channel: grpc.Channel, metadata: list[tuple[str, str]]) -> None:
        self.requests: queue.Queue = queue.Queue()
        self.answers = rpc_pb2_grpc.WatchStub(channel).Watch(iter(self.requests.get, None), metadata=metadata, timeout=60)

    def request(self, key: str, range_end: str = "") -> None:
        create = rpc_pb2.WatchCreateRequest(key=key.encode(), range_end=range_end.encode())
        self.requests.put(rpc_pb2.WatchRequest(create_request=create))

    def create(self, key: str, range_end: str = "") -> rpc_pb2.WatchResponse:
        self.request(key, range_end)
        return self.next()

    def next(self) -> rpc_pb2.WatchResponse:
        return next(self.answers)

    def __enter__(self) -> "WatchStream":
        return self

    def __exit__(self, *_: object) -> None:
        self.requests.put(None)
        self.answers.cancel()
