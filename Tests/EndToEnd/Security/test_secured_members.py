"""gulpd's own clients on a cluster with mutual TLS and logins: docs/store/self-repair.md, "A secured cluster"."""

import subprocess

import pytest
from certificates import Authority, Identity
from harness import READY, Cluster, Member, Processes, Server, built, clean_environment, current_etcd, current_etcd_program, free_ports
from snapshots import MakeCluster, snapshot
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd has no clients of its own")

QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--bcrypt-cost=4"]
REFUSED = "the store does not let this gulpd in"
LOGINS = [
    "user add root --no-password", "user grant-role root root", "role add machine",
    "role grant-permission machine --prefix read /gulp/", "role grant-permission machine --prefix readwrite /gulp/standbys/",
    "user add by-password:secret", "user grant-role by-password machine",
    "user add by-name --no-password", "user grant-role by-name machine",
]  # fmt: skip


class Machine(Member):
    """A gulpd without `--initial-cluster`."""

    def argv(self) -> list:
        words = super().argv()
        place = words.index("--initial-cluster")
        return words[:place] + words[place + 2 :]


class Site:
    """An authority, root's certificate, and the machines that it certifies."""

    def __init__(self, server: Server, processes: Processes) -> None:
        self.server, self.processes = server, processes
        self.authority = Authority(processes.directory / "authority")
        self.root = self.authority.issue("root")
        password = processes.directory / "password"
        password.write_text("secret\n")
        self.by_password = ["--store-user=by-password", f"--store-password-file={password}"]

    def by_name(self, name: str = "by-name") -> list[str]:
        identity = self.authority.issue(name)
        return [f"--store-cert={identity.cert}", f"--store-key={identity.key}"]

    def machine(self, name: str, *flags: str) -> Machine:
        """Its certificate names no user."""
        identity = self.authority.issue(name)
        flags = [*QUICK, *identity.server_flags(), *identity.server_flags("peer-"), *flags]
        data = self.processes.directory / name
        return Machine(self.server, self.processes, name, *free_ports(2), data, "", flags, client_scheme="https", peer_scheme="https")

    def attempt(self, member: Member, command: str, identity: Identity | None = None) -> subprocess.CompletedProcess:
        argv = [built("gulpctl"), f"--endpoints={member.client_url}", *(identity or self.root).client_flags(), "--command-timeout=20s"]
        return subprocess.run([*argv, *command.split()], capture_output=True, text=True, timeout=200, env=clean_environment())

    def ask(self, member: Member, command: str) -> str:
        """Runs gulpctl as root. Refusals that a busy machine causes are retried."""

        def attempt() -> subprocess.CompletedProcess | None:
            done = self.attempt(member, command)
            passing = ["unhealthy cluster", "in sync with leader", "leader changed", "request timed out"]
            return None if any(text in done.stderr for text in passing) else done

        done = wait_until(attempt, f"'{command}' to pass")
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def switch_logins_on(self, member: Member) -> None:
        # Users need the protocol version that the members agree on after their start.
        wait_until(lambda: self.attempt(member, LOGINS[0]).returncode == 0, "the first user")
        for command in [*LOGINS[1:], "put kept yes", "auth enable"]:
            self.ask(member, command)

    def found(self, cluster: Cluster) -> list[Member]:
        self.switch_logins_on(cluster.secure(self.authority).start().members[0])
        return cluster.members

    def voters(self, member: Member) -> dict[str, str]:
        """Each started voter's peer URL, by its name."""
        rows = [line.split(", ") for line in self.ask(member, "member list").splitlines()]
        return {row[2]: row[3] for row in rows if row[5] == "false" and row[1] == "started"}

    def wait_offer(self, member: Member, proxy: Member) -> None:
        wait_until(lambda: proxy.peer_url in self.ask(member, "get --prefix /gulp/standbys/"), f"the offer of {proxy.name}")


@pytest.fixture
def site(server: Server, processes: Processes) -> Site:
    return Site(server, processes)


def wait_log(member: Member, text: str) -> None:
    wait_until(lambda: text in member.log or not member.is_running, f"{member.name} to log '{text}'")
    assert text in member.log, member.log[-2000:]


def move(member: Member) -> Member:
    member.kill()
    member.client_port, member.peer_port = free_ports(2)
    return member.start()


def test_machines_join_with_credentials_and_are_told_when_they_lack_them(site: Site, make_cluster: MakeCluster) -> None:
    backups = site.processes.directory / "backups"
    [first] = site.found(make_cluster(1, flags=[*QUICK, f"--backup-dir={backups}", "--backup-interval=1s", "--backup-keep=2"]))
    earlier = set(backups.glob("*.db"))
    by_peer_port = site.machine("a", f"--join=127.0.0.1:{first.peer_port}", *site.by_password).start()
    by_client_port = site.machine("b", f"--join={first.client_url}", *site.by_name()).start()
    unknown = site.machine("c", f"--join=127.0.0.1:{first.peer_port}").start()
    plain = Machine(site.server, site.processes, "d", *free_ports(2), site.processes.directory / "d", "", [f"--join={first.endpoint}"]).start()
    for proxy in (by_peer_port, by_client_port):
        site.wait_offer(first, proxy.wait_ready())
        assert REFUSED not in proxy.log and "secret" not in proxy.log
        # A client of the proxy gets none of the machine's rights.
        assert site.attempt(proxy, "get /gulp/voters", site.authority.anonymous).returncode != 0
    wait_log(unknown, "--store-user")
    wait_log(plain, "no member answers")

    site.ask(first, "member promote a")
    wait_until(lambda: by_peer_port.log.count(READY) == 2, "the promotion")
    assert site.ask(by_peer_port, "get kept --print-value-only") == "yes" and sorted(site.voters(first)) == ["a", "m1"]
    wait_until(lambda: set(backups.glob("*.db")) - earlier, "another backup")
    assert "a backup failed" not in first.log


@pytest.mark.long("security")
def test_self_repair_replaces_a_dead_voter_which_returns_as_a_proxy(site: Site, make_cluster: MakeCluster) -> None:
    # The voters have no credentials: the leader needs none for its own member.
    cluster = make_cluster(3, flags=[*QUICK, "--autopilot-dead-after=3s"])
    first, second, dead = site.found(cluster)
    spare = site.machine("spare", f"--join=127.0.0.1:{first.peer_port}", *site.by_name()).start()
    site.wait_offer(first, spare)
    dead.kill()
    wait_until(lambda: sorted(site.voters(first)) == ["m1", "m2", "spare"], "the repair")
    assert site.ask(spare, "get kept --print-value-only") == "yes"

    assert dead.start().wait_end() == 0 and REFUSED in dead.log and (dead.data / "member").exists()
    dead.flags += site.by_password
    site.wait_offer(second, dead.start())


@pytest.mark.long("security")
def test_a_demoted_voter_goes_on_as_a_proxy_and_a_damaged_one_is_rebuilt(site: Site, make_cluster: MakeCluster) -> None:
    first, damaged, demoted = site.found(make_cluster(3, flags=[*QUICK, *site.by_password]))
    wait_until((damaged.data / "member/cluster.json").exists, "the note of the others")
    damaged.stop()
    (damaged.data / "member/state").rename(damaged.data / "member/lost")
    damaged.start()
    wait_until(lambda: damaged.log.count(READY) == 2 and len(site.voters(first)) == 3, "the rebuilt member")
    assert site.ask(damaged, "get kept --print-value-only") == "yes"

    site.ask(first, f"member demote {demoted.name}")
    wait_log(demoted, '"role":"proxy"')
    site.ask(first, f"member promote {demoted.name}")
    wait_until(lambda: len(site.voters(first)) == 3, "the promotion")


@pytest.mark.long("security")
def test_a_member_moves_with_any_credentials_while_all_voters_answer(site: Site, make_cluster: MakeCluster) -> None:
    members = site.found(make_cluster(3, flags=QUICK))
    for member, flags in zip(members, ([], site.by_password, site.by_name("root"))):
        member.flags += flags
        move(member).wait_ready()
        wait_until(lambda m=member: site.voters(m) == {m.name: m.peer_url for m in members}, f"the new address of {member.name}")


@pytest.mark.long("security")
def test_a_move_beside_a_dead_voter_names_the_command_that_root_must_run(site: Site, make_cluster: MakeCluster) -> None:
    first, *_, dead, moved = site.found(make_cluster(5, flags=[*QUICK, *site.by_password]))
    dead.kill()
    wait_log(move(moved), "gulpctl member update")
    site.ask(first, "member update" + moved.log.split("gulpctl member update")[1].split('"')[0])
    assert site.ask(moved.wait_ready(), "get kept --print-value-only") == "yes"


@pytest.mark.long("security")
@pytest.mark.parametrize("protocol", ["url", "token"])
def test_founders_meet_at_a_secured_service(site: Site, make_cluster: MakeCluster, protocol: str) -> None:
    [service] = site.found(make_cluster(1, flags=QUICK))
    shown = site.authority.anonymous
    flags = [f"--discovery-cacert={shown.ca}", f"--discovery-cert={shown.cert}", f"--discovery-key={shown.key}"]
    if protocol == "url":
        url = site.ask(service, "discovery new --size=2")
        flags.append(f"--discovery={url}")
    else:
        token = site.ask(service, "discovery new --size=2 --token-only")
        site.ask(service, f"role grant-permission machine --prefix readwrite /_etcd/registry/{token}/")
        flags += [f"--discovery-token={token}", f"--discovery-endpoints={service.endpoint}", "--discovery-user=by-password:secret"]
    founders = [site.machine(name, *flags).start() for name in ("a", "b")]
    for founder in founders:
        founder.wait_ready()
    site.switch_logins_on(founders[0])
    site.wait_offer(founders[1], site.machine("late", *flags, *site.by_password).start())
    if protocol == "url":
        wait_until(lambda: "members now: https://" in site.ask(service, f"discovery show {url}"), "the members at the service")


@pytest.mark.long("security")
def test_users_and_roles_come_along_from_a_directory_of_etcdutl(site: Site, make_cluster: MakeCluster) -> None:
    [old] = site.found(make_cluster(1, flags=QUICK, server=current_etcd(), directory="old"))
    file = site.processes.directory / "store.db"
    site.ask(old, f"snapshot save {file}")
    old.kill()
    [new] = make_cluster(1, flags=QUICK).secure(site.authority).members
    founder = ["--name", new.name, "--initial-cluster", new.cluster, "--initial-advertise-peer-urls", new.peer_url]
    snapshot(current_etcd_program("etcdutl"), "restore", file, "--data-dir", new.data, *founder)
    assert site.ask(new.start().wait_ready(), "get kept --print-value-only") == "yes"
    for key, status in (("/gulp/voters", 0), ("kept", 1)):
        assert site.attempt(new, f"--user=by-password:secret get {key}", site.authority.anonymous).returncode == status
