"""A strict OpenID Connect provider on loopback, with the habits of a real one. Debian's openssl makes its signatures."""

import base64
import hashlib
import hmac
import json
import secrets
import subprocess
import threading
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Self
from urllib.parse import parse_qsl, unquote_plus, urlsplit

CLIENT, SECRET = "megam client", "s3cret+/&=%:"
Claims = dict[str, Any]


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def openssl(*words: str | Path, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words], input=data, capture_output=True, check=True, timeout=120).stdout


class Key:
    """A key for RS256 or ES256."""

    def __init__(self, folder: Path, algorithm: str = "RS256") -> None:
        self.id, self.algorithm = secrets.token_hex(4), algorithm
        self.file = folder / f"{self.id}.key"
        if algorithm == "RS256":
            openssl("genrsa", "-out", self.file, "2048")
            modulus = openssl("rsa", "-in", self.file, "-noout", "-modulus").decode().strip().partition("=")[2]
            numbers = {"kty": "RSA", "n": base64url(bytes.fromhex(modulus)), "e": "AQAB"}
        else:
            openssl("ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", self.file)
            point = openssl("pkey", "-in", self.file, "-pubout", "-outform", "DER")[-64:]
            numbers = {"kty": "EC", "crv": "P-256", "x": base64url(point[:32]), "y": base64url(point[32:])}
        self.public = numbers | {"kid": self.id, "use": "sig"}

    def sign(self, message: bytes) -> bytes:
        signature = openssl("dgst", "-sha256", "-sign", self.file, data=message)
        if self.algorithm == "RS256":
            return signature
        end = 4 + signature[3]
        return b"".join(int.from_bytes(number).to_bytes(32) for number in (signature[4:end], signature[end + 2 :]))

    def token(self, claims: Claims) -> str:
        return compact({"alg": self.algorithm, "kid": self.id}, claims, self.sign)

    def token_by_hmac(self, claims: Claims) -> str:
        """The public key serves as the secret, which a client that believes the header would accept."""
        public = openssl("pkey", "-in", self.file, "-pubout")
        return compact({"alg": "HS256", "kid": self.id}, claims, lambda message: hmac.digest(public, message, "sha256"))


def compact(header: Claims, claims: Claims, sign: Callable[[bytes], bytes]) -> str:
    signed = ".".join(base64url(json.dumps(part).encode()) for part in (header, claims))
    return f"{signed}.{base64url(sign(signed.encode()))}"


class FakeProvider:
    """For a `with`. `habits` is "keycloak", "google", "entra", "authelia" or "authentik"."""

    def __init__(self, key: Key, habits: str = "keycloak") -> None:
        self.key, self.habits = key, habits
        #: A careless provider answers a code twice.
        self.forgets_codes = True
        self.grants: dict[str, tuple[dict[str, str], str]] = {}
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), self.handler())
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        self.issuer = self.url + {"keycloak": "/realms/acme", "google": "", "entra": "/9f1c/v2.0"}.get(habits, "")
        self.scopes = ["openid", "email", "profile"] + (["groups"] if habits == "authelia" else [])
        #: Keycloak also lists the scopes that only other clients have.
        self.foreign_scopes: list[str] = []
        #: Authentik compares it before it looks at the code.
        self.redirect_url: str | None = None
        #: The answer of UserInfo for each access token, and what a faulty provider changes in it.
        self.user_info: dict[str, Claims] = {}
        self.false_user_info: Claims = {}

    def __enter__(self) -> Self:
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def settings(self, **fields: Any) -> Claims:
        return {"issuer": self.issuer, "clientID": CLIENT, "clientSecret": SECRET} | fields

    def authorize(self, url: str, claims: Claims, make_token: Callable[[Claims], str] | None = None) -> dict[str, str]:
        """Plays the person who logs in, and returns the query with which the browser goes back. None removes a claim."""
        assert url.startswith(f"{self.url}/authorize?")
        query = dict(parse_qsl(urlsplit(url).query, strict_parsing=True))
        assert (query["client_id"], query["response_type"], query["code_challenge_method"]) == (CLIENT, "code", "S256")
        assert query["scope"].split() == self.scopes, "an unknown scope is an error"
        now = int(time.time())
        usual = {"iss": self.issuer, "aud": CLIENT, "nonce": query["nonce"], "iat": now, "exp": now + 3600} | {
            "keycloak": {"azp": CLIENT, "aud": [CLIENT], "typ": "ID"},
            "google": {"azp": CLIENT},
            "entra": {"nbf": now, "tid": "9f1c", "ver": "2.0"},
        }.get(self.habits, {})
        code = f"4/{secrets.token_hex(8)}+="
        self.user_info[f"access-{code}"] = {name: each for name, each in claims.items() if each is not None}
        if self.habits == "authelia":
            # By default the claims of scopes are only in UserInfo.
            claims = {"sub": claims["sub"]}
        self.grants[code] = query, (make_token or self.key.token)({name: each for name, each in (usual | claims).items() if each is not None})
        return {"state": query["state"], "code": code}

    def document(self, path: str, authorization: str | None) -> tuple[int, Claims]:
        if path == "/userinfo":
            claims = self.user_info.get((authorization or "").removeprefix("Bearer "))
            return (401, {}) if claims is None else (200, claims | self.false_user_info)
        if path == "/keys":
            for_encryption = {"kty": "RSA", "kid": "enc", "use": "enc", "alg": "RSA-OAEP", "n": "AQAB", "e": "AQAB"}
            # Entra's keys name no algorithm.
            own = self.key.public | ({} if self.habits == "entra" else {"alg": self.key.algorithm})
            return 200, {"keys": [for_encryption, own] if self.habits == "keycloak" else [own]}
        base = self.url + path.removesuffix("/.well-known/openid-configuration")
        issuer = {self.issuer: self.issuer, f"{self.url}/common/v2.0": self.url + "/{tenantid}/v2.0", f"{self.url}/alias": self.issuer}.get(base)
        if not issuer:
            return 404, {}
        ways = ["client_secret_basic"] + ([] if self.habits == "keycloak" else ["client_secret_post"])
        endpoints = {"authorization_endpoint": f"{self.url}/authorize", "token_endpoint": f"{self.url}/token", "jwks_uri": f"{self.url}/keys"}
        return 200, endpoints | {
            "issuer": issuer, "userinfo_endpoint": f"{self.url}/userinfo", "scopes_supported": self.scopes + self.foreign_scopes,
            "token_endpoint_auth_methods_supported": ways,
        }  # fmt: skip

    def exchange(self, form: dict[str, str], authorization: str | None) -> tuple[int, Claims]:
        login = [form.get("client_id"), form.get("client_secret")]
        if authorization:
            login = [unquote_plus(part) for part in base64.b64decode(authorization.removeprefix("Basic ")).decode().split(":")]
        if login != [CLIENT, SECRET]:
            return 401, {"error": "unauthorized_client" if self.habits == "keycloak" else "invalid_client"}
        # Authelia lists both methods, and enforces the client's, which is the header by default.
        if self.habits == "authelia" and not authorization:
            return 401, {"error": "invalid_client"}
        if self.redirect_url and form["grant_type"] == "authorization_code" and form["redirect_uri"] != self.redirect_url:
            return 400, {"error": "invalid_client"}
        code = form.get("code", "")
        grant = self.grants.pop(code, None) if self.forgets_codes else self.grants.get(code)
        challenge = base64url(hashlib.sha256(form.get("code_verifier", "").encode()).digest())
        if not grant or (challenge, form["redirect_uri"]) != (grant[0]["code_challenge"], grant[0]["redirect_uri"]):
            return 400, {"error": "invalid_grant"}
        return 200, {"id_token": grant[1], "access_token": f"access-{code}", "token_type": "Bearer"}

    def handler(self) -> type[BaseHTTPRequestHandler]:
        provider = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                self.answer(*provider.document(self.path, self.headers["Authorization"]))

            def do_POST(self) -> None:
                form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
                self.answer(*provider.exchange(form, self.headers["Authorization"]))

            def answer(self, status: int, content: Claims) -> None:
                body = json.dumps(content).encode()
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: object) -> None:
                pass

        return Handler
