"""gulpctl with TLS and logins, beside etcdctl 3.5.16. Each has an etcd 3.5.16 of its own, so that both can make the same changes."""

import os
import pty
import select
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from certificates import Authority
from command_line import FORMATS, Client
from harness import Cluster, Processes, current_etcd, current_etcd_program
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("it tests gulpctl, and brings its own servers")

ROOT = ("--user", "root:r")


@dataclass
class Secured:
    """A member's address and the files for it, as a `Client` takes them."""

    endpoint: str
    authority: Authority

    @property
    def variables(self) -> dict[str, str]:
        identity = self.authority.anonymous
        return {"ETCDCTL_CACERT": str(identity.ca), "ETCDCTL_CERT": str(identity.cert), "ETCDCTL_KEY": str(identity.key)}


class SecuredClient(Client):
    def environment(self, extra: dict | None) -> dict[str, str]:
        return super().environment(self.member.variables | (extra or {}))

    def ok(self, *arguments: object, **options: object) -> bytes:
        output, problems, status = self.run(*map(str, arguments), **options)
        assert status == 0, f"{arguments}: {problems}"
        return output


@dataclass
class Twins:
    ours: SecuredClient
    theirs: SecuredClient

    def same(self, *arguments: str | bytes, **options: object) -> tuple[bytes, list[str], int]:
        ours, theirs = self.ours.run(*arguments, **options), self.theirs.run(*arguments, **options)
        # etcdctl prints its prompts on standard output, and gulpctl on standard error.
        answers = b"".join(line for line in theirs[0].splitlines(True) if not line.startswith((b"Password of", b"Type password")))
        assert ours == (answers if "stdin" in options else theirs[0], *theirs[1:]), arguments
        return ours


@pytest.fixture(scope="module")
def twins(gulpctl: str, module_processes: Processes) -> Iterator[Twins]:
    """Both stores have logins on, and the users root and ann, who may use `a/`."""
    clients, clusters = [], []
    for name, binary in (("ours", gulpctl), ("theirs", current_etcd_program("etcdctl"))):
        authority = Authority(module_processes.directory / f"{name}-authority")
        flags = ["--bcrypt-cost=4", "--heartbeat-interval=20", "--election-timeout=200"]
        cluster = Cluster(current_etcd(), module_processes, 1, flags, directory=name).secure(authority, peers=False)
        member = cluster.members[0]
        member.name, member.cluster = name, cluster.initial_cluster.replace("m1=", f"{name}=")
        clusters.append(cluster.start())
        clients.append(SecuredClient(binary, Secured(member.client_url, authority)))
    twins = Twins(*clients)
    assert twins.same("auth", "enable")[1] == ["Error: etcdserver: root user does not exist"]
    for line in ("user add root:r", "user add ann:a", "role add a", "role grant-permission a readwrite a/ --prefix",
                 "user grant-role ann a", "auth status", "auth enable"):  # fmt: skip
        assert twins.same(*line.split())[2] == 0
    yield twins
    for cluster in clusters:
        cluster.close()


def test_wrong_arguments_get_etcdctls_errors(twins: Twins) -> None:
    lines = ["auth enable x", "auth disable x", "auth status x", "user list x", "role list x", "user add :p", "user get a b"]
    lines += [f"user {word}" for word in ("add", "delete", "get", "passwd", "grant-role", "revoke-role")]
    lines += [f"role {word}" for word in ("add", "delete", "get", "grant-permission", "revoke-permission")]
    lines += [f"role grant-permission a {rest}" for rest in ("all k", "read k l --prefix", "read k l --from-key", "read k --prefix --from-key")]
    for line in lines:
        assert twins.same(*line.split())[2] == 128


@pytest.mark.long("security")
def test_users_and_roles_are_changed_and_shown_as_by_etcdctl(twins: Twins) -> None:
    ranges = [["k"], ["k", "m"], ["p", "--prefix"], ["z", "--from-key"], ["", "--prefix"], [""], [b"\xff", "--prefix"]]
    twins.same(*ROOT, "role", "add", "r")
    for kind, keys in zip(["READ", "write", "readwrite"] * 3, ranges):
        assert twins.same(*ROOT, "role", "grant-permission", "r", kind, *keys)[2] == 0
    twins.same(*ROOT, "user", "grant-role", "ann", "r")
    for output in FORMATS:
        for line in ("role get r", "role list", "user get ann", "user get ann --detail", "user list", "auth status", f"role add {output}"):
            twins.same(*ROOT, "-w", output, *line.split())
    for keys in [*ranges, ["missing"]]:
        twins.same(*ROOT, "role", "revoke-permission", "r", *keys)
    for line in ("user add b:c --new-user-password d", "user add bot --no-password", "user add bot:p", "user revoke-role ann r",
                 "role delete r", "role delete root", "user delete bot", "user list"):  # fmt: skip
        twins.same(*ROOT, *line.split())
    assert twins.same("--user", "b:c", "--password", "d", "user", "get", "b:c")[2] == 0


def test_passwords_are_read_from_standard_input(twins: Twins) -> None:
    assert twins.same(*ROOT, "user", "add", "cy", stdin=b"\n")[1] == ["Error: empty password"]
    assert twins.same(*ROOT, "user", "add", "cy", stdin=b"1\n2\n")[1] == ["Error: given passwords are different"]
    assert twins.same(*ROOT, "user", "add", "cy", stdin=b"a b\na b\n")[2] == 0
    assert twins.same("--user", "cy:a b", "user", "get", "cy")[2] == 0
    assert twins.same(*ROOT, "user", "passwd", "cy", "--interactive=false", stdin=b"word more\n")[2] == 0
    assert twins.same("--user", "cy:word", "user", "get", "cy")[2] == 0


def test_a_terminal_does_not_show_the_password(twins: Twins) -> None:
    twins.ours.ok(*ROOT, "user", "add", "dee:typed-word")
    master, terminal = pty.openpty()
    argv = ["setsid", "--ctty", "--wait", twins.ours.binary, "--user", "dee", "user", "get", "dee"]
    with subprocess.Popen(argv, stdin=terminal, stdout=terminal, stderr=terminal, env=twins.ours.environment(None)) as process:
        shown = b""

        def shows(text: bytes) -> bool:
            nonlocal shown
            if select.select([master], [], [], 0)[0]:
                shown += os.read(master, 4096)
            return text in shown

        try:
            wait_until(lambda: shows(b"Password: "), "the prompt")
            os.write(master, b"typed-word\n")
            wait_until(lambda: shows(b"User: dee"), "the answer")
        finally:
            process.kill()
            os.close(master)
            os.close(terminal)
    assert b"typed-word" not in shown


def test_refused_logins_have_etcdctls_errors_and_exit_codes(twins: Twins) -> None:
    assert twins.same("--user", "ann:wrong", "get", "a/1")[2] == 2
    assert twins.same("get", "a/1")[2] == 1
    assert twins.same("get", "b", env={"ETCDCTL_USER": "ann:a"})[1] == ["Error: etcdserver: permission denied"]
    assert twins.same("--user", "ann:a", "watch", "b")[2] == twins.same("watch", "b")[2] == 5


def test_tls_mistakes_are_named(twins: Twins, processes: Processes) -> None:
    ours, stranger = twins.ours, Authority(processes.directory / "stranger").anonymous
    get = ("--user", "ann:a", "--command-timeout", "60s", "get", "a/1")
    for flags, words, status in [
        ([f"--cacert={stranger.ca}"], "certificate", 2),
        ([f"--cert={stranger.cert}", f"--key={stranger.key}"], "alert", 2),
        ([f"--cert={stranger.cert}"], "--cert and ETCDCTL_KEY: ", 128),
        (["--cacert=/nonexistent"], "--cacert: ", 128),
    ]:
        _, (problem,), code = ours.run(*flags, *get)
        assert words in problem and code == status, problem
    ours.ok(f"--cacert={stranger.ca}", "--insecure-skip-tls-verify", *get)
    ours.ok("--endpoints", ours.member.endpoint.removeprefix("https://"), *get)
    named = ours.member.authority.issue("ann")
    assert ours.ok(*named.client_flags(), "put", "a/by-name", "") == b"OK\n"


def test_every_kind_of_command_connects(twins: Twins, processes: Processes, start) -> None:
    ours, other = twins.ours, twins.theirs.member
    (password := processes.directory / "password").write_text("r\n")
    root = ("--user", "root", "--password-file", str(password))
    for line in ("endpoint health --cluster", "endpoint status", "endpoint hashkv", "member list", "alarm list", "defrag",
                 "lease grant 5", "lock a/lock true", f"snapshot save {processes.directory}/s.db"):  # fmt: skip
        ours.ok(*root, *line.split())
    ours.ok(*root, "put", "a/m/1", "before")
    watch = start(ours, "--user", "ann:a", "watch", "--prefix", "a/m/", "--rev", "1").wait_for(b"before")
    destination = [flag.replace("--", "--dest-") for flag in other.authority.anonymous.client_flags()]
    mirror = start(ours, *root, "make-mirror", "--prefix", "a/m/", *destination, "--dest-user", "ann:a", other.endpoint)

    def copied(value: bytes) -> None:
        wait_until(lambda: value in twins.theirs.ok(*ROOT, "get", "--prefix", "a/m/"), f"the copy of {value}")

    copied(b"before")
    # This voids the token with which the mirror writes.
    twins.theirs.ok(*ROOT, "user", "passwd", "ann", "--interactive=false", stdin=b"a\n")
    ours.ok(*root, "put", "a/m/2", "after")
    copied(b"after")
    watch.wait_for(b"after").end(signal.SIGTERM)
    mirror.end(signal.SIGTERM)
    # The source's variables must not reach the destination.
    assert ours.run(*root, "make-mirror", "--dest-user", "ann:a", other.endpoint)[2] == 2


@pytest.mark.long("security")
def test_the_check_of_memory_reads_the_metrics_over_tls(twins: Twins) -> None:
    assert b"PASS" in twins.ours.check_data_scale(env={"ETCDCTL_USER": "root:r"}).stdout


def test_a_watch_logs_in_again_after_a_restart(gulpctl: str, make_cluster, start) -> None:
    cluster = make_cluster(1, flags=["--bcrypt-cost=4", "--heartbeat-interval=20", "--election-timeout=200"]).start()
    member = cluster.members[0]
    client = Client(gulpctl, member)
    for line in ("user add root:r", "auth enable", "put k before"):
        assert client.run(*ROOT, *line.split())[2] == 0
    watch = start(client, *ROOT, "watch", "k", "--rev", "1").wait_for(b"before")
    assert client.run(*ROOT, "user", "passwd", "root", "--interactive=false", stdin=b"r\n")[2] == 0
    member.kill()
    member.start().wait_ready()
    assert client.run(*ROOT, "put", "k", "after")[2] == 0
    assert watch.wait_for(b"after").end(signal.SIGTERM)[0].count(b"before") == 1


def test_a_token_is_sent_as_given(gulpctl: str, twins: Twins) -> None:
    argv = [gulpctl, "--debug", "get", "a/1"]
    done = subprocess.run(argv, env=twins.ours.environment({"ETCDCTL_AUTH_JWT_TOKEN": "made.up"}), capture_output=True, text=True)
    assert "Error: etcdserver: invalid auth token" in done.stderr and "made.up" not in done.stderr
