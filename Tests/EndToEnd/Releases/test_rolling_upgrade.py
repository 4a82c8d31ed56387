"""Members of a released gulpd are replaced one at a time under load, and logins are switched on afterwards."""

import subprocess
from collections.abc import Callable

import pytest
from harness import Cluster, Member, Server, clean_environment, released_gulpd
from waiting import wait_until
from writers import Writers, assert_nothing_lost

pytestmark = [
    pytest.mark.needs_root("the first release serves clients only as root"),
    pytest.mark.long("upgrade"),
]
NEW_TLS_PEER = ("member", "add", "m4", "--learner", "--peer-urls=https://127.0.0.1:1")
ROOT_LOGIN = "--user=root:a long password"


def test_nothing_is_lost_and_logins_wait_for_the_last_member(make_cluster: Callable[..., Cluster], server: Server, gulpctl: str) -> None:
    def ask(member: Member, *arguments: str) -> subprocess.CompletedProcess:
        command = [gulpctl, f"--endpoints={member.endpoint}", "--command-timeout=30s", *arguments]
        return subprocess.run(command, capture_output=True, text=True, env=clean_environment(), timeout=60)

    released = Server(released_gulpd(), "gulpd")
    cluster = make_cluster(3, server=released).start()
    first = cluster.members[0]
    with Writers(cluster) as writers:
        for member in cluster.members:
            if member is not first:
                for command in [("user", "add", "root:a long password"), ("auth", "enable"), NEW_TLS_PEER]:
                    refusal = ask(first, *command)
                    assert refusal.returncode != 0 and "upgrade" in refusal.stderr, refusal
            before = writers.count
            wait_until(lambda: writers.count > before + 200, "more puts")
            member.stop()
            member.server = server
            member.start().wait_ready()
    assert_nothing_lost(cluster, writers.acknowledged)
    assert ask(first, "alarm", "list").stdout == ""

    wait_until(lambda: ask(first, "user", "add", "root:a long password").returncode == 0, "the cluster's version to rise")
    assert ask(first, "user", "grant-role", "root", "root").returncode == 0
    assert ask(first, "auth", "enable").returncode == 0
    for member in cluster.members:
        assert ask(member, ROOT_LOGIN, "get", "w/0/0").stdout.startswith("w/0/0\n")
        assert "user name is empty" in ask(member, "get", "w/0/0").stderr

    # The released program would ignore the logins, so it must not serve this data.
    first.stop()
    first.server = released
    assert first.start().wait_end() != 0
    first.server = server
    first.start().wait_ready()
    assert "user name is empty" in ask(first, "get", "w/0/0").stderr
