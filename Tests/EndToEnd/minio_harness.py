"""A real S3 store for tests: MinIO, which checks signatures, regions, clocks and quotas."""

import hashlib
import hmac
import json
import shutil
import subprocess
import time
from collections.abc import Sequence

import pytest
from certificates import Identity
from harness import ROOT, Processes, free_ports
from waiting import LIMIT_SECONDS, wait_until

PROGRAM = ROOT / ".build-minio/bin/minio"


class MinIO:
    """A server that ends with `processes`. For another network namespace, `enter` is the command that leads there."""

    access_key = "access-of-the-tests"
    secret_key = "secret-of-the-tests"

    def __init__(
        self, processes: Processes, region: str = "us-east-1", host: str = "127.0.0.1", enter: Sequence[str] = (), identity: Identity | None = None
    ) -> None:
        """With an identity it serves TLS."""
        if not PROGRAM.exists():
            pytest.fail(f"{PROGRAM} is missing; make test-long installs it, with micromamba")
        [port] = free_ports(1)
        self.processes, self.address, self.region, self.enter, self.identity = processes, f"{host}:{port}", region, enter, identity
        self.url = f"{'https' if identity else 'http'}://{self.address}"
        self.folder = processes.directory / f"minio-{port}"
        self.folder.mkdir(exist_ok=True)
        if identity:
            shutil.copy(identity.cert, self.folder / "public.crt")
            shutil.copy(identity.key, self.folder / "private.key")
        self.start()

    def start(self) -> None:
        environment = {
            "PATH": "/usr/bin:/bin", "HOME": str(self.folder), "MINIO_ROOT_USER": self.access_key, "MINIO_ROOT_PASSWORD": self.secret_key,
            "MINIO_SITE_REGION": self.region, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
        }  # fmt: skip
        words = ["server", "--quiet", "--address", self.address, "--certs-dir", self.folder, self.folder / "data"]
        self.process = self.processes.start([*self.enter, PROGRAM, *words], "minio", env=environment)
        wait_until(lambda: "ListAllMyBucketsResult" in self.call("GET", "/", check=False), "MinIO to serve")

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def change_key(self) -> None:
        """Restarts it with another secret key."""
        self.stop()
        self.secret_key += "-next"
        self.start()

    def call(self, method: str, path: str, query: str = "", body: str = "", check: bool = True) -> str:
        """Sends a signed request, and returns the answer's body. The query must be sorted and escaped."""
        digest, moment = hashlib.sha256(body.encode()).hexdigest(), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = [f"host:{self.address}", f"x-amz-content-sha256:{digest}", f"x-amz-date:{moment}"]
        names, scope = "host;x-amz-content-sha256;x-amz-date", f"{moment[:8]}/{self.region}/s3/aws4_request"
        request = hashlib.sha256("\n".join([method, path, query, *headers, "", names, digest]).encode()).hexdigest()
        signature = f"AWS4{self.secret_key}".encode()
        for part in *scope.split("/"), f"AWS4-HMAC-SHA256\n{moment}\n{scope}\n{request}":
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers += [
            f"authorization:AWS4-HMAC-SHA256 Credential={self.access_key}/{scope}, SignedHeaders={names}, Signature={signature.hex()}",
            "content-type:application/octet-stream",
        ]
        argv = ["curl", "-sS", "--noproxy", "*", "--fail-with-body", "-X", method, "--data-binary", "@-", *(f"-H{each}" for each in headers)]
        argv += ["--cacert", str(self.identity.ca)] if self.identity else []
        url = f"{self.url}{path}?{query}"
        done = subprocess.run([*self.enter, *argv, url], input=body, capture_output=True, text=True, timeout=LIMIT_SECONDS)
        assert done.returncode == 0 or not check, done.stdout + done.stderr
        return done.stdout

    def make_bucket(self, name: str) -> str:
        """Returns the URL of a new bucket."""
        self.call("PUT", f"/{name}")
        return f"{self.url}/{name}"

    def set_quota(self, bucket: str, size: int) -> None:
        """Limits a bucket to so many bytes; 0 lifts the limit."""
        self.call("PUT", "/minio/admin/v3/set-bucket-quota", f"bucket={bucket}", json.dumps({"size": size, "quotatype": "hard"}))
