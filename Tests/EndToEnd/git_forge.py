"""A forge of the test's own: the real git by HTTP and by SSH, an LFS server, and one of the fakes in forge_api.py."""

import base64
import contextlib
import gzip
import hashlib
import hmac
import json
import re
import secrets
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import urllib.parse
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, NamedTuple, Self

from bare_repository import BareRepository, git_environment
from bare_repository import Files as Files
from forge_api import GITLAB_STATES, PREFIXES, STATES, ForgeAPI, Moved, Project, Pull, Refusal, Request, pull_ref
from harness import Processes, free_ports
from hosts import Host
from namespace_sockets import socket_in
from platform_harness import NOBODY, Client
from waiting import Complaint, wait_until

LFS_TYPE = "application/vnd.git-lfs+json"


class Seen(NamedTuple):
    """A request that was answered."""

    method: str
    #: With its query.
    path: str
    #: The names are in lower case.
    headers: dict[str, str]
    #: The size of the answer's body.
    sent_bytes: int


class Reply(NamedTuple):
    status: int
    headers: dict[str, str]
    body: bytes = b""


def json_reply(status: int, value: Any, media: str = "application/json") -> Reply:
    return Reply(status, {"Content-Type": media}, json.dumps(value).encode())


class Repository(BareRepository):
    """A repository at a `Forge`. No change of it sends a hook."""

    def __init__(self, forge: "Forge", name: str, private: bool) -> None:
        super().__init__(forge.folder / f"{name}.git", forge.environment)
        self.forge, self.name, self.is_private = forge, name, private
        self.url = f"{forge.url}/{name}.git"
        with forge.api.lock:
            self._project = forge.api.projects[name] = Project(len(forge.api.projects) + 1, self)

    def rename(self, name: str) -> str:
        """Returns the new URL. git and the API redirect from the old one."""
        (self.forge.folder / f"{name}.git").symlink_to(self.path)
        with self.forge.api.lock:
            self.forge.api.projects[name] = self.forge.api.projects.pop(self.name)
            self.forge.api.renamed[self.name] = name
        self.forge.move(self, name)
        return self.url

    def lose_lfs(self) -> None:
        """Deletes all objects of LFS, and keeps their pointers."""
        shutil.rmtree(self.lfs_object(""))

    def open_pull(self, branch: str, fork: bool = False, bot: bool = False) -> int:
        """Returns its number. Its head and its ref follow the branch until it is closed."""
        assert self.find(f"refs/heads/{branch}"), f"{self.name} has no branch {branch}"
        with self.forge.api.lock:
            number = len(self._project.pulls) + 1
            self.git("symbolic-ref", pull_ref(self.forge.kind, number), f"refs/heads/{branch}")
            self._project.pulls[number] = Pull(number, branch, fork, is_of_bot=bot)
        return number

    def close_pull(self, number: int) -> None:
        ref = pull_ref(self.forge.kind, number)
        with self.forge.api.lock:
            self.git("update-ref", "--no-deref", ref, self.git("rev-parse", ref))
            self._project.pulls[number].is_open = False

    def statuses(self, commit: str) -> list[dict[str, str]]:
        """Oldest first. Each has `context`, `description`, `url`, and a `state` in GitHub's words."""
        words = STATES | GITLAB_STATES
        with self.forge.api.lock:
            return [each | {"state": words[each["state"]]} for each in self._project.statuses.get(commit, [])]

    def wait_status(self, commit: str, state: str, context: str | None = None) -> dict[str, str]:
        """Waits until the last status of the context, or of all, has this state."""

        def last() -> dict[str, str] | Complaint:
            assert not self.forge.complaints, self.forge.complaints
            found = [each for each in self.statuses(commit) if context in (None, each["context"])]
            return found[-1] if found and found[-1]["state"] == state else Complaint(found)

        return wait_until(last, f"the status {state} of {commit}")

    def comments(self, number: int) -> list[str]:
        with self.forge.api.lock:
            return list(self._project.pulls[number].comments.values())

    def send_hook(self, url: str, secret: str, body: bytes = b"{}") -> int:
        """Signs as the forge's kind does, calls from the test's own network, and returns the HTTP status."""
        digest = hmac.new(secret.encode(), body, "sha256").hexdigest()
        own = {"gitlab": {"X-Gitlab-Token": secret}, "gitea": {"X-Gitea-Signature": digest}}
        signature = own.get(self.forge.kind, {"X-Hub-Signature-256": f"sha256={digest}"})
        with Client(url) as client:
            return int(client.post(url, data=body, headers={"Content-Type": "application/json", **signature}).status_code)


class Forge:
    """For a `with`, at whose end no client may have misused the API.

    `kind` is `github`, `gitlab`, `gitea`, or `plain` for none. It listens on loopback, or at the address of `host`.
    """

    def __init__(self, folder: Path, kind: str = "github", host: Host | None = None) -> None:
        assert kind in (*PREFIXES, "plain"), kind
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.kind = Path(tempfile.mkdtemp(prefix="forge-", dir=folder)), kind
        self.folder.chmod(0o755)
        self.environment = git_environment(self.folder)
        self.api, self.token = ForgeAPI(kind), secrets.token_hex(20)
        self.seen: list[Seen] = []
        #: The calls of the API that count against GitHub's hourly limit. One that is answered with 304 does not.
        self.counted_calls = 0
        self.complaints: list[str] = []
        self._repositories: dict[str, Repository] = {}
        self._redirects: dict[str, str] = {}
        self._api_failure: int | None = None
        self._greeting: Reply | None = None
        self._has_arrived, self._may_fetch = threading.Event(), threading.Event()
        self._may_fetch.set()
        self._server = Server(self, host)
        self.url = "http://{}:{}".format(*self._server.socket.getsockname())

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, args=[0.05], daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._may_fetch.set()
        self._server.shutdown()
        self._server.server_close()
        assert not self.complaints, self.complaints

    def repository(self, name: str, private: bool = True) -> Repository:
        """Makes one such as `acme/shop`, without a commit."""
        self._repositories[name] = Repository(self, name, private)
        return self._repositories[name]

    def move(self, repository: Repository, name: str) -> None:
        self._repositories[name] = repository
        old, repository.name, repository.url = repository.name, name, f"{self.url}/{name}.git"
        self.redirect(old, repository.url)

    def revoke(self) -> str:
        """Replaces the token, and returns the new one."""
        self.token = secrets.token_hex(20)
        return self.token

    def redirect(self, name: str, to: str) -> str:
        """Returns the URL of a repository that redirects to the repository at `to`."""
        self._redirects[name] = to
        return f"{self.url}/{name}.git"

    @contextlib.contextmanager
    def hold(self) -> Iterator[threading.Event]:
        """Fetches by HTTP wait during the block, and the first one sets the event. Looks go on."""
        self._has_arrived = threading.Event()
        self._may_fetch.clear()
        try:
            yield self._has_arrived
        finally:
            self._may_fetch.set()

    def fail_api(self, status: int | None) -> None:
        """Gives this status to every call of the API; None ends that."""
        self._api_failure = status

    def reply(self, request: Request) -> Reply:
        """Any thread may call it."""
        if request.path.startswith("/api/"):
            reply = self._reply_by_api(request)
            if request.method == "GET" and reply.status == 200 and self.kind != "gitea":
                reply.headers["ETag"] = f'W/"{hashlib.sha256(reply.body).hexdigest()}"'
                if request.headers.get("if-none-match") == reply.headers["ETag"]:
                    return Reply(304, {"ETag": reply.headers["ETag"]})
            self.counted_calls += 1
            return reply
        named = re.fullmatch(r"/(.+?)(?:\.git)?(/info/refs|/git-upload-pack|/info/lfs/.*)", request.path)
        if not named:
            return Reply(404, {})
        name, rest = named[1], named[2]
        if name in self._redirects:
            query = urllib.parse.urlencode(request.query)
            return Reply(302 if request.method == "GET" else 307, {"Location": f"{self._redirects[name]}{rest}?{query}".rstrip("?")})
        repository = self._repositories.get(name)
        # As at a real forge, a stranger cannot tell a private repository from a missing one.
        needs_login = not repository or repository.is_private or "authorization" in request.headers
        if needs_login and not self._has_token(request):
            return Reply(401, {"WWW-Authenticate": 'Basic realm="forge"', "Content-Type": "text/plain"}, b"Invalid username or token.\n")
        if not repository:
            return Reply(404, {"Content-Type": "text/plain"}, b"Repository not found.\n")
        return self._reply_by_lfs(request, repository, rest) if rest.startswith("/info/lfs/") else self._reply_by_git(request, repository, rest)

    def _has_token(self, request: Request) -> bool:
        scheme, _, login = request.headers.get("authorization", "").partition(" ")
        return scheme == "Basic" and base64.b64decode(login).partition(b":")[2] == self.token.encode()

    def _reply_by_api(self, request: Request) -> Reply:
        if failure := self._api_failure:
            return json_reply(failure, {"message": "the forge fails"})
        try:
            return json_reply(*self.api.answer(request, self.token))
        except Moved as moved:
            return Reply(moved.status, {"Location": moved.path if self.kind == "gitea" else self.url + moved.path})
        except Refusal as refusal:
            if not refusal.is_fair:
                self.complaints.append(f"{request.method} {request.path} {request.query} {request.body[:300]!r}: {refusal}")
            return json_reply(refusal.status, {"message": str(refusal)})

    def _reply_by_git(self, request: Request, repository: Repository, rest: str) -> Reply:
        protocol = request.headers.get("git-protocol", "")
        # Version 2 greets alike for every repository. Keeping that halves the processes that a hundred sources cost.
        is_greeting = (rest, protocol, request.query) == ("/info/refs", "version=2", {"service": "git-upload-pack"})
        if is_greeting and self._greeting:
            return self._greeting
        if re.search(rb"[0-9a-f]{4}want [0-9a-f]{40}", request.body) and not self._may_fetch.is_set():
            self._has_arrived.set()
            self._may_fetch.wait()
        variables = {
            "GIT_PROJECT_ROOT": str(self.folder), "GIT_HTTP_EXPORT_ALL": "1", "GIT_PROTOCOL": protocol, "REQUEST_METHOD": request.method,
            "PATH_INFO": f"/{repository.name}.git{rest}", "QUERY_STRING": urllib.parse.urlencode(request.query),
            "CONTENT_TYPE": request.headers.get("content-type", ""), "CONTENT_LENGTH": str(len(request.body)),
        }  # fmt: skip
        done = subprocess.run(["git", "http-backend"], cwd=self.folder, env=self.environment | variables, input=request.body, capture_output=True)
        head, _, body = done.stdout.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().splitlines())
        reply = Reply(int(headers.pop("Status", "200")[:3]), headers, body)
        if is_greeting and done.returncode == 0 and reply.status == 200:
            self._greeting = reply
        return reply

    def _reply_by_lfs(self, request: Request, repository: Repository, rest: str) -> Reply:
        named = re.fullmatch("/info/lfs/objects/([0-9a-f]{64})", rest)
        if named and repository.lfs_object(named[1]).exists():
            return Reply(200, {"Content-Type": "application/octet-stream"}, repository.lfs_object(named[1]).read_bytes())
        if (request.method, rest) != ("POST", "/info/lfs/objects/batch"):
            return json_reply(404, {"message": "Not Found"}, LFS_TYPE)
        objects = json.loads(request.body)["objects"]
        for each in objects:
            if repository.lfs_object(each["oid"]).exists():
                each["actions"] = {"download": {"href": f"{repository.url}/info/lfs/objects/{each['oid']}"}}
            else:
                each["error"] = {"code": 404, "message": "Object does not exist on the server"}
        return json_reply(200, {"transfer": "basic", "objects": objects}, LFS_TYPE)


class Server(ThreadingHTTPServer):
    def __init__(self, forge: Forge, host: Host | None) -> None:
        super().__init__(("127.0.0.1", 0), Handler, bind_and_activate=False)
        self.forge = forge
        if host:
            self.socket.close()
            self.socket = socket_in(host)
        self.socket.bind((host.address if host else "127.0.0.1", *free_ports(1)))
        self.socket.listen(256)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """A client may hang up at any moment. Any other error is the fake's own."""
        if not isinstance(sys.exception(), ConnectionError):
            self.forge.complaints.append(f"the forge has failed: {sys.exception()!r}")
            super().handle_error(request, client_address)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Server

    def respond(self) -> None:
        headers = {name.lower(): value for name, value in self.headers.items()}
        path, _, query = self.path.partition("?")
        reply = self.server.forge.reply(Request(self.command, path, dict(urllib.parse.parse_qsl(query)), headers, self.read_body()))
        self.server.forge.seen.append(Seen(self.command, self.path, headers, len(reply.body)))
        self.send_response(reply.status)
        for name, value in (reply.headers | {"Content-Length": str(len(reply.body)), "Connection": "close"}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply.body)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def read_body(self) -> bytes:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        while self.headers["Transfer-Encoding"] == "chunked":
            size = int(self.rfile.readline() or b"0", 16)
            body += self.rfile.read(size + 2)[:size]
            if not size:
                break
        return gzip.decompress(body) if self.headers["Content-Encoding"] == "gzip" else body

    def log_message(self, format: str, *args: Any) -> None:
        """`Forge.seen` is the log."""


SSH_SETTINGS = """
ListenAddress 127.0.0.1:{port}
HostKey {folder}/host-key
AuthorizedKeysFile {folder}/authorized
AuthenticationMethods publickey
AllowUsers git
StrictModes no
DisableForwarding yes
PermitTTY no
PidFile none
AcceptEnv GIT_PROTOCOL
SetEnv GIT_CONFIG_NOSYSTEM=1 GIT_CONFIG_GLOBAL={home}/gitconfig
ForceCommand exec git-shell -c "$(printf %s "$SSH_ORIGINAL_COMMAND" | sed "s,'/,',")"
"""
# The user `git` and the folder for sshd's children exist only in its own mounts.
SSH_START = 'mount -n --bind "$0/passwd" /etc/passwd; mount -n -t tmpfs -o mode=755 none /run; mkdir /run/sshd; exec /usr/sbin/sshd -Def "$0/settings"'


class SSHServer:
    """For a `with`, as root: serves a forge's repositories on loopback, to the keys that were authorised."""

    def __init__(self, forge: Forge, processes: Processes) -> None:
        assert Path("/usr/sbin/sshd").exists(), "no sshd; run: bash cluster/install-deps.sh long"
        self.processes, self.folder = processes, Path(tempfile.mkdtemp(prefix="ssh-", dir=forge.folder))
        self.folder.chmod(0o755)
        (self.port,) = free_ports(1)
        users = ["root:*:0:0::/:/bin/false", f"sshd:*:{NOBODY}:{NOBODY}::/run/sshd:/bin/false", f"git:*:{NOBODY}:{NOBODY}::{forge.folder}:/bin/sh"]
        (self.folder / "passwd").write_text("\n".join(users) + "\n")
        (self.folder / "settings").write_text(SSH_SETTINGS.format(port=self.port, folder=self.folder, home=forge.folder))
        (self.folder / "authorized").touch()
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self.change_host_key()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop()

    def url(self, repository: Repository) -> str:
        return f"ssh://git@127.0.0.1:{self.port}/{repository.name}.git"

    def authorize(self, public_key: str) -> None:
        with (self.folder / "authorized").open("a") as keys:
            keys.write(public_key.strip() + "\n")

    def change_host_key(self) -> None:
        """Starts the server with a new key."""
        self._stop()
        (self.folder / "host-key").unlink(missing_ok=True)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.folder / "host-key"], check=True)
        process = self._process = self.processes.start(["unshare", "--mount", "sh", "-ec", SSH_START, self.folder], "sshd")

        def listens() -> bool:
            assert process.poll() is None, self.processes.tails()
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.port)) == 0

        wait_until(listens, "sshd to listen")

    def _stop(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait(60)
