"""A plain client of the v2 API, which shows each answer as it is."""

import base64
import http.client
import json
import ssl
import urllib.parse
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace

from harness import Member


@dataclass(frozen=True)
class Answer:
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def json(self) -> dict:
        return json.loads(self.text)

    @property
    def node(self) -> dict:
        assert self.status in (200, 201), self.text
        return self.json["node"]

    @property
    def error(self) -> int | None:
        return self.json.get("errorCode")

    @property
    def index(self) -> int:
        return int(self.headers["X-Etcd-Index"])


@dataclass(frozen=True)
class V2:
    member: Member
    authorization: str | None = None
    context: ssl.SSLContext | None = None

    def basic(self, user: str, password: str) -> "V2":
        return replace(self, authorization="Basic " + base64.b64encode(f"{user}:{password}".encode()).decode())

    @contextmanager
    def open(self, method: str, target: str, body: str | None = None, **headers: str) -> Iterator[http.client.HTTPResponse]:
        """Sends a request, and yields the answer when its headers have come. Underscores in a header's name are dashes."""
        if self.context:
            connection = http.client.HTTPSConnection(self.member.endpoint, timeout=120, context=self.context)
        else:
            connection = http.client.HTTPConnection(self.member.endpoint, timeout=120)
        fields = {"Content-Type": "application/x-www-form-urlencoded"} | ({"Authorization": self.authorization} if self.authorization else {})
        with closing(connection):
            connection.request(method, target, body, fields | {name.replace("_", "-"): value for name, value in headers.items()})
            yield connection.getresponse()

    def send(self, method: str, target: str, body: str | None = None, **headers: str) -> Answer:
        with self.open(method, target, body, **headers) as answer:
            return Answer(answer.status, answer.headers, answer.read().decode())

    def ask(self, method: str, key: str, **parameters: object) -> Answer:
        """Asks about a key. The parameters of a PUT or POST go in its body."""
        form, path = urllib.parse.urlencode(parameters), "/v2/keys" + urllib.parse.quote(key)
        return self.send(method, path, form) if method in ("PUT", "POST") else self.send(method, f"{path}?{form}")

    def get(self, key: str, **parameters: object) -> Answer:
        """Reads with a quorum, and so sees the writes made through other members."""
        return self.ask("GET", key, quorum=True, **parameters)

    def put(self, key: str, **parameters: object) -> Answer:
        return self.ask("PUT", key, **parameters)

    def delete(self, key: str, **parameters: object) -> Answer:
        return self.ask("DELETE", key, **parameters)

    @contextmanager
    def events(self, key: str, **parameters: object) -> Iterator[Iterator[dict]]:
        """Begins a wait, and yields its events."""
        with self.open("GET", f"/v2/keys{urllib.parse.quote(key)}?wait=true&{urllib.parse.urlencode(parameters)}") as answer:
            assert answer.status == 200, answer.read()
            yield map(json.loads, iter(answer.readline, b""))


def leaves(node: dict) -> dict[str, str]:
    """The values of all files in a recursive listing, by key."""
    if not node.get("dir"):
        return {node["key"]: node["value"]}
    return {key: value for child in node.get("nodes", []) for key, value in leaves(child).items()}
