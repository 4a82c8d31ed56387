"""Receivers of the engine's messages: a real SMTP server, and a web server that keeps each request."""

import email
import email.policy
import json
import ssl
import threading
from collections.abc import Collection
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from email.message import EmailMessage
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Self

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult, Envelope, LoginPassword
from certificates import Identity
from harness import free_ports
from standardwebhooks import Webhook


class MailServer:
    """With an identity it demands STARTTLS and the login, or speaks TLS from the start.

    It offers `mechanisms`, and answers a wrong login with `refusal` if that is set.
    """

    def __init__(
        self, host: str = "127.0.0.1", identity: Identity | None = None, login: tuple[str, str] = ("", ""), implicit: bool = False,
        mechanisms: Collection[str] = ("LOGIN", "PLAIN"),
    ) -> None:  # fmt: skip
        self.refusal: str | None = None
        self.mails: list[EmailMessage] = []
        self.recipients: list[list[str]] = []
        (port,) = free_ports(1)
        self.url = f"smtp{'s' * implicit}://{host}:{port}"
        options: dict[str, Any] = {}
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity.cert, identity.key)
            options = {"ssl_context": context} if implicit else {"tls_context": context, "require_starttls": True, "auth_required": True}
        options["auth_exclude_mechanism"] = {"GSSAPI", "LOGIN", "PLAIN"} - set(mechanisms)

        def authenticate(*arguments: Any) -> AuthResult:
            given: LoginPassword = arguments[-1]
            is_right = (given.login.decode(), given.password.decode()) == login
            return AuthResult(success=is_right, handled=False, message=None if is_right else self.refusal)

        self.controller = Controller(self, hostname=host, port=port, authenticator=authenticate, server_hostname="mail.test", ready_timeout=60, **options)

    async def auth_GSSAPI(self, _server: object, _arguments: list[str]) -> AuthResult:  # noqa: N802 (aiosmtpd's name)
        """Exchange offers it, and no engine has a ticket for it."""
        return AuthResult(success=False, handled=False)

    async def handle_DATA(self, _server: object, _session: object, envelope: Envelope) -> str:  # noqa: N802 (aiosmtpd's name)
        self.recipients.append(envelope.rcpt_tos)
        self.mails.append(email.message_from_bytes(envelope.content, policy=email.policy.strict))
        return "250 OK"

    @property
    def subjects(self) -> list[str]:
        return [str(mail["Subject"]) for mail in self.mails]

    def __enter__(self) -> Self:
        self.controller.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.controller.stop()


@dataclass
class Call:
    path: str
    headers: dict[str, str]
    body: bytes
    status: int
    arrived: datetime


class WebReceiver:
    """Answers every request with `status`. As a chat service does, it refuses a `text` that is longer than its path's entry in `limits`."""

    def __init__(self, host: str = "127.0.0.1") -> None:
        self.calls: list[Call] = []
        self.status = 200
        self.limits: dict[str, int] = {}
        receiver = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body, status = self.rfile.read(int(self.headers.get("Content-Length", 0))), receiver.status
                if self.path in receiver.limits and len(json.loads(body)["text"]) > receiver.limits[self.path]:
                    status = 400
                receiver.calls.append(Call(self.path, {name.lower(): value for name, value in self.headers.items()}, body, status, datetime.now(UTC)))
                self.send_response(status)
                self.send_header("Location", "/redirected")
                self.end_headers()
                self.wfile.write(b"the receiver's own words")

            do_GET = do_POST  # noqa: N815 (the library's name)

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer((host, 0), Handler)
        self.url = f"http://{host}:{self.server.server_port}"

    def accepted(self, path: str) -> list[Call]:
        return [call for call in self.calls if call.path == path and call.status == 200]

    def events(self, path: str, secret: str) -> list[dict[str, Any]]:
        """The payloads of a webhook, each once. The library checks their signatures."""
        for call in self.accepted(path):
            sent = datetime.fromtimestamp(int(call.headers["webhook-timestamp"]), UTC)
            assert abs(call.arrived - sent) < timedelta(minutes=4)
            # `verify` refuses a message after five minutes, which a long test may take to look at it.
            if datetime.now(UTC) - sent < timedelta(minutes=4):
                Webhook(secret).verify(call.body, call.headers)
            else:
                assert Webhook(secret).sign(call.headers["webhook-id"], sent, call.body) == call.headers["webhook-signature"]
        return list({call.headers["webhook-id"]: json.loads(call.body) for call in self.accepted(path)}.values())

    def story(self, path: str, secret: str) -> list[str]:
        """Such as `opened node-lost`, without the tests."""
        events = [each for each in self.events(path, secret) if each["type"] != "channel.test"]
        return [f"{each['type'].removeprefix('incident.')} {each['data']['incident']['kind']}" for each in events]

    def __enter__(self) -> Self:
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.server.shutdown()
        self.server.server_close()
