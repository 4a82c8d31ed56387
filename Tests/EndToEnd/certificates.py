"""Authorities and certificates for tests, made by the `openssl` program in a test's own folder."""

import ssl
import subprocess
import time
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import grpc

LOOPBACK = ("IP:127.0.0.1", "DNS:localhost")
DAY = 24 * 60 * 60
CONFIGURATION = """
[ca]
default_ca = this
[this]
database = index.txt
new_certs_dir = .
certificate = ca.crt
private_key = ca.key
rand_serial = yes
unique_subject = no
default_md = sha256
default_crl_days = 30
policy = anything
[anything]
organizationName = optional
commonName = optional
"""


def _openssl(folder: Path, *arguments: object) -> None:
    done = subprocess.run(["openssl", *map(str, arguments)], cwd=folder, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def _new_key(path: Path) -> list[object]:
    return ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", path]


def _date(days_from_now: float) -> str:
    return time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days_from_now * DAY))


@dataclass(frozen=True)
class Identity:
    """The PEM files of a certificate, of its key and of the authority that signed it."""

    cert: Path
    key: Path
    ca: Path

    def server_flags(self, side: str = "") -> list[str]:
        """A member's flags for mutual TLS with clients, or with peers if `side` is `peer-`."""
        return [
            f"--{side}cert-file={self.cert}",
            f"--{side}key-file={self.key}",
            f"--{side}trusted-ca-file={self.ca}",
            f"--{side}client-cert-auth",
        ]

    def client_flags(self) -> list[str]:
        """The flags of etcdctl and gulpctl."""
        return [f"--cacert={self.ca}", f"--cert={self.cert}", f"--key={self.key}"]

    def grpc_credentials(self) -> grpc.ChannelCredentials:
        return grpc.ssl_channel_credentials(self.ca.read_bytes(), self.key.read_bytes(), self.cert.read_bytes())

    def ssl_context(self) -> ssl.SSLContext:
        """A client's context, for sockets and urllib."""
        context = ssl.create_default_context(cafile=self.ca)
        context.load_cert_chain(self.cert, self.key)
        return context


class Authority:
    """An authority with its files in `folder`: a root, or an intermediate that `parent` signs."""

    def __init__(self, folder: Path, parent: "Authority | None" = None) -> None:
        self.folder = Path(folder)
        self.folder.mkdir(parents=True)
        self.cert = self.folder / "ca.crt"
        self._issued = 0
        (self.folder / "openssl.cnf").write_text(CONFIGURATION)
        (self.folder / "index.txt").touch()
        key, subject = self.folder / "ca.key", f"/CN=authority {self.folder.name}"
        if parent:
            extensions = ["basicConstraints = critical, CA:TRUE", "keyUsage = keyCertSign, cRLSign"]
            parent._sign(self.cert, key, subject, extensions, (-1, 30))
        else:
            _openssl(self.folder, "req", "-x509", *_new_key(key), "-subj", subject, "-days", 30, "-out", self.cert)

    def issue(
        self,
        name: str | None,
        names: tuple[str, ...] = LOOPBACK,
        usage: str = "serverAuth, clientAuth",
        days: tuple[float, float] = (-1, 30),
    ) -> Identity:
        """A certificate with the common name `name`, or without one. `days` is its validity, counted from now."""
        self._issued += 1
        cert, key = self.folder / f"{self._issued}.crt", self.folder / f"{self._issued}.key"
        extensions = ["keyUsage = digitalSignature", f"extendedKeyUsage = {usage}"]
        if names:
            extensions.append(f"subjectAltName = {', '.join(names)}")
        self._sign(cert, key, "/O=tests" + (f"/CN={name}" if name else ""), extensions, days)
        return Identity(cert, key, self.cert)

    @cached_property
    def anonymous(self) -> Identity:
        """A certificate without a common name."""
        return self.issue(None)

    def revoke(self, *identities: Identity) -> Path:
        """Adds the certificates to the revocation list, and returns its PEM file."""
        for identity in identities:
            _openssl(self.folder, "ca", "-config", "openssl.cnf", "-revoke", identity.cert)
        _openssl(self.folder, "ca", "-config", "openssl.cnf", "-gencrl", "-out", "crl.part")
        return (self.folder / "crl.part").rename(self.folder / "crl.pem")

    def _sign(self, cert: Path, key: Path, subject: str, extensions: list[str], days: tuple[float, float]) -> None:
        (self.folder / "extensions.cnf").write_text("\n".join(extensions) + "\n")
        _openssl(self.folder, "req", "-new", *_new_key(key), "-subj", subject, "-out", "request.csr")
        _openssl(
            self.folder, "ca", "-batch", "-notext", "-config", "openssl.cnf", "-extfile", "extensions.cnf",
            "-startdate", _date(days[0]), "-enddate", _date(days[1]), "-in", "request.csr", "-out", cert,
        )  # fmt: skip
