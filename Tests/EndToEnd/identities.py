"""The identities of a secure cluster, and one way to make any call as any of them."""

import base64
import json
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import grpc
from secure_cluster import Credentials, Machine, SecureCluster


def message(*fields: tuple[int, int | str | bytes]) -> bytes:
    """Encodes a protobuf message from the numbers and values of its fields."""

    def varint(number: int) -> bytes:
        return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)

    def encoded(number: int, value: int | str | bytes) -> bytes:
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        data = value.encode() if isinstance(value, str) else value
        return varint(number << 3 | 2) + varint(len(data)) + data

    return b"".join(encoded(*each) for each in fields)


def openssl(*arguments: object, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *map(str, arguments)], input=given, capture_output=True, check=True).stdout


@dataclass
class Client:
    """Somebody who trusts the cluster's authority, and shows a certificate, a token, both or nothing."""

    authorities: Path
    credentials: Credentials | None = None
    token: str | None = None
    channels: dict[str, grpc.Channel] = field(default_factory=dict)

    def channel(self, port: Machine) -> grpc.Channel:
        if port.name not in self.channels:
            own = self.credentials
            pair = (own.key.read_bytes(), own.certificate.read_bytes()) if own else ()
            credentials = grpc.ssl_channel_credentials(self.authorities.read_bytes(), *pair)
            # Without a pool of its own, a channel would share the connection of another.
            self.channels[port.name] = grpc.secure_channel(port.endpoint, credentials, [("grpc.use_local_subchannel_pool", 1)])
        return self.channels[port.name]

    @property
    def metadata(self) -> list[tuple[str, str]]:
        return [("token", self.token)] if self.token else []

    @property
    def context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.authorities)
        if self.credentials:
            context.load_cert_chain(self.credentials.certificate, self.credentials.key)
        return context

    @contextmanager
    def stream(self, port: Machine, path: str, request: bytes, extra: tuple = ()) -> Iterator[Iterator[bytes]]:
        """Makes a call of any shape with one request, and yields its answers."""
        answers = self.channel(port).stream_stream(path)(iter([request]), metadata=[*self.metadata, *extra], timeout=120)
        try:
            yield answers
        finally:
            answers.cancel()

    def call(self, port: Machine, path: str, request: bytes = b"", extra: tuple = ()) -> bytes:
        """Returns the first answer."""
        with self.stream(port, path, request, extra) as answers:
            return next(answers)

    def ask_authority(self, port: Machine, method: str, request: dict) -> dict:
        """Returns the answer of a call of gulp.Trust."""
        answer = self.call(port, f"/gulp.Trust/{method}", message((1, json.dumps(request))))
        return json.loads(answer[answer.index(b'{"') :])["answer"]["_0"]

    def close(self) -> None:
        for channel in self.channels.values():
            channel.close()


class Issuer:
    """Gives out identities as agents and `gulpctl credentials new` do, and needs neither an engine nor an agent."""

    def __init__(self, cluster: SecureCluster) -> None:
        self.cluster, self.voter = cluster, cluster.voters[0]
        self.folder = cluster.processes.directory / "identities"
        self.folder.mkdir(exist_ok=True)
        self.authorities = cluster.admin.authorities
        self.clients: list[Client] = []

    def client(self, credentials: Credentials | None = None, token: str | None = None) -> Client:
        self.clients.append(Client(self.authorities, credentials, token))
        return self.clients[-1]

    def assign(self, instance: str, node: Machine) -> int:
        """Writes an assignment, and returns its create revision."""
        key = f"/megam/agents/{node.name}/assignments/{instance}"
        return int(json.loads(self.cluster.control("put", key, "{}", "-w", "json"))["header"]["revision"])

    def unassign(self, instance: str, node: Machine) -> None:
        self.cluster.control("del", f"/megam/agents/{node.name}/assignments/{instance}")

    def component(self, instance: str, node: Machine) -> tuple[Client, Client]:
        """Assigns an instance. Returns it with its certificate, and with its token."""
        assignment = self.assign(instance, node)
        request = {"instance": instance, "assignment": assignment}
        certified = self._certified(self.client(node.own), "ComponentCertificate", request)
        return certified, self.client(token=run_token(f"{uri_of(node)}/component/{instance}/{assignment}", node))

    def person(self, name: str, *roles: str) -> Client:
        """Adds a user whose password is its name, and returns it with a certificate."""
        self.cluster.control("user", "add", f"{name}:{name}")
        for role in roles:
            self.cluster.control("user", "grant-role", name, role)
        return self._certified(self.client(self.cluster.admin), "PersonCertificate", {"name": name, "lifetimeSeconds": 86400})

    def _certified(self, asker: Client, method: str, request: dict) -> Client:
        key, certificate = (self.folder / f"{len(self.clients)}.{kind}" for kind in ("key", "crt"))
        openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", key)
        public = base64.b64encode(openssl("pkey", "-in", key, "-pubout", "-outform", "DER")).decode()
        certificate.write_text(asker.ask_authority(self.voter, method, request | {"key": public})["certificate"])
        return self.client(Credentials(self.authorities, certificate, key))

    def close(self) -> None:
        for client in self.clients:
            client.close()


def uri_of(machine: Machine) -> str:
    return "gulp:{role}/{name}/{id}".format(**machine.membership["machine"])


def run_token(uri: str, signer: Machine) -> str:
    """Returns the token for a component's identity, signed by a machine's key."""
    signature = openssl("dgst", "-sha256", "-sign", signer.own.key, given=b"gulp run token\0" + uri.encode())
    return f"gulp-run.{base64.b64encode(uri.encode()).decode()}.{base64.b64encode(signature).decode()}"
