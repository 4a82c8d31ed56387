"""gulpctl's commands for the upkeep of a cluster, next to etcdctl 3.5.1's, and its completion in real shells."""

import os
import re
import signal
import subprocess
from pathlib import Path

import pytest
from command_line import FORMATS, Client
from etcd3.etcdrpc import rpc_pb2
from harness import in_venv
from waiting import wait_until


@pytest.fixture
def one(rivals):
    """One endpoint for both: headers name who answered."""
    return {"ETCDCTL_ENDPOINTS": rivals[0].members[0].endpoint}


def raise_alarm(cluster):
    """One: of several, etcd answers in any order."""
    member = cluster.members[0]
    request = rpc_pb2.AlarmRequest(action="ACTIVATE", memberID=member.status().header.member_id, alarm="CORRUPT")
    member.maintenance.Alarm(request, timeout=60)


@pytest.mark.parametrize("form", FORMATS)
def test_alarms_in_every_format(rivals, one, form):
    cluster, clients = rivals
    clients.same("alarm", "list", "-w", form, env=one)
    raise_alarm(cluster)
    clients.same("alarm", "list", "-w", form, env=one)
    if form == "fields":  # etcdctl crashes
        assert clients.ours.run("alarm", "disarm", "-w", form, env=one)[0].count(b'"AlarmType" : CORRUPT') == 1
    else:
        theirs = clients.theirs.run("alarm", "disarm", "-w", form, env=one)
        raise_alarm(cluster)
        assert clients.ours.run("alarm", "disarm", "-w", form, env=one) == theirs
    assert clients.ours.run("alarm", "list", env=one) == (b"", [], 0)


@pytest.mark.long("features")
def test_members_are_defragmented(rivals):
    cluster, clients = rivals
    assert clients.same("defrag")[0].count(b"Finished defragmenting etcd member[") == 3
    clients.same("defrag", "--cluster", "-w", "json")
    clients.same("defrag", env={"ETCDCTL_ENDPOINTS": f"{cluster.members[0].endpoint},127.0.0.1:1", "ETCDCTL_COMMAND_TIMEOUT": "5s"})


@pytest.mark.parametrize("form", FORMATS)
def test_the_leader_is_moved(rivals, form):
    """etcdctl takes the endpoints for this from the flag alone."""
    cluster, clients = rivals
    outcomes = []
    for client in (clients.ours, clients.theirs):
        leader = cluster.leader()
        other = next(member for member in cluster.members if member is not leader)
        target = f"{other.status().header.member_id:x}"
        flags = ("--endpoints", cluster.endpoints, "-w", form)
        outcome = client.run("move-leader", target, *flags, env={"ETCDCTL_ENDPOINTS": None})
        assert outcome[2] != 1, outcome
        wait_until(lambda: cluster.leader() is other, f"{other.name} to lead")
        outcomes.append((re.sub(rb"\b[0-9a-f]{15,16}\b", b"ID", outcome[0]), *outcome[1:]))
    assert outcomes[0] == outcomes[1]


@pytest.mark.parametrize(
    "arguments",
    [
        "move-leader", "move-leader zz", "move-leader 1 2", "move-leader 1", "move-leader 10000000000000000", "move-leader -- -1",
        "move-leader 1 -w bogus", "alarm list x", "alarm disarm x", "alarm list -w bogus", "make-mirror", "make-mirror a b",
        "make-mirror --dest-prefix=x --no-dest-prefix 127.0.0.1:1", "check perf --load bogus", "check datascale --load bogus",
        "check perf --prefix taken", "check datascale --prefix taken",
    ],
)  # fmt: skip
def test_mistakes(rivals, arguments):
    cluster, clients = rivals
    leader = cluster.leader().endpoint
    clients.ours.run("put", "taken", "1")
    clients.same(*arguments.split(), "--endpoints", leader, env={"ETCDCTL_ENDPOINTS": None})


@pytest.mark.long("store")
def test_a_mirror_has_what_etcdctls_mirror_has(rivals, start):
    cluster, clients = rivals
    kv = cluster.members[0].kv

    def change(*operations):
        kv.Txn(rpc_pb2.TxnRequest(success=operations), timeout=10)

    def put(key, value):
        return rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=key.encode(), value=value.encode()))

    for hundred in range(11):  # more than a page
        change(*(put(f"src/{hundred:02}{number:02}", "x" * hundred) for number in range(100)))
    destination = cluster.members[1].endpoint
    for client, prefix in ((clients.ours, "ours/"), (clients.theirs, "theirs/")):
        start(client, "make-mirror", "--prefix=src/", f"--dest-prefix={prefix}", destination)

    def content(prefix):
        answer = kv.Range(rpc_pb2.RangeRequest(key=prefix.encode(), range_end=prefix[:-1].encode() + b"0"), timeout=10)
        return [(pair.key.decode().removeprefix(prefix), pair.value) for pair in answer.kvs]

    def are_mirrored():
        source = content("src/")
        return content("ours/") == source == content("theirs/")

    wait_until(are_mirrored, "both mirrors to have what was there")
    change(put("src/new", "1"), put("src/0000", "2"), put("elsewhere", "3"))
    deletion = rpc_pb2.DeleteRangeRequest(key=b"src/00", range_end=b"src/01")
    change(rpc_pb2.RequestOp(request_delete_range=deletion), put("src/last", "4"))
    wait_until(are_mirrored, "both mirrors to have the changes")
    assert len(content("src/")) == 1002


def test_a_mirror_goes_on_when_its_destination_comes_back(rivals, start, make_cluster):
    cluster, clients = rivals
    other = make_cluster(1).start().members[0]
    mirror = start(clients.ours, "make-mirror", "--prefix=kept/", "--no-dest-prefix", other.endpoint)
    there = Client(clients.ours.binary, other)
    for value in (b"1", b"2"):
        clients.ours.run("put", "kept/a", value)
        wait_until(lambda: there.run("get", "a") == (b"a\n" + value + b"\n", [], 0), f"the mirror to have {value}")
        other.kill()
        clients.ours.run("put", "kept/meanwhile", value)
        other.start().wait_ready()
        wait_until(lambda: there.run("get", "meanwhile")[0] == b"meanwhile\n" + value + b"\n", "what changed meanwhile")
    assert mirror.end(signal.SIGTERM)[2] == -signal.SIGTERM


@pytest.mark.long("store")
def test_the_data_scale_is_checked_as_by_etcdctl(rivals, one):
    def shape(output):
        return re.sub(rb"(?m)^\r.*", b"PROGRESS", re.sub(rb"revision \d+|: [0-9.-]+ MB", b"N", output))

    _, clients = rivals
    outcomes = []
    for client in (clients.theirs, clients.ours):
        done = client.check_data_scale(one)
        outcomes.append((shape(done.stdout), done.returncode))
    assert outcomes[0] == outcomes[1]
    assert b"\r 10000 / 10000  100.00% " in done.stdout and b"PASS: Approximate system memory used" in done.stdout


@pytest.mark.long("store")
def test_the_performance_is_checked(rivals, one):
    """etcdctl takes a minute for it; test_etcdctl_commands.py lets it."""
    _, clients = rivals
    output, problems, status = clients.ours.run("check", "perf", "--duration=2s", env=one)
    assert problems == [] and (status == 0) == output.endswith(b"\nPASS\n")
    lines = output.decode().rsplit("\r", 1)[1].splitlines()
    assert lines[0].startswith(" 2 / 2  100.00% ")
    assert re.search(r"Throughput (is|too low:) \d+ writes/s", lines[1])
    assert re.search(r"Slowest request took (too long: )?\d\.\d{6}s", lines[2])
    assert re.search(r"Stddev (is|too high:) \d\.\d{6}s", lines[3]) and lines[4] in ("PASS", "FAIL")
    assert clients.ours.run("get", "/etcdctl-check-perf/", "--prefix", env=one) == (b"", [], 0)


def options(help_text):
    return set(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", help_text, re.MULTILINE)) - {"--help"}


def test_every_flag_of_etcdctl_is_known(gulpctl):
    def printed(program, *arguments):
        return subprocess.run([program, *arguments], capture_output=True, text=True, timeout=60).stdout

    etcdctl = in_venv("etcdctl")
    overview = printed(etcdctl, "help")
    commands = re.findall(r"^\t([a-z-]+(?: [a-z-]+)?)\t+[A-Z\[]", overview, re.MULTILINE)
    later = ("auth", "role", "user", "help")
    commands = [command for command in commands if not command.startswith(later)]
    assert len(commands) == 32, commands
    for command in commands:
        missing = options(printed(etcdctl, *command.split(), "--help")) - options(printed(gulpctl, *command.split(), "--help"))
        assert not missing, f"gulpctl {command} lacks {missing}"


COMPLETIONS = [
    ("gulpctl lease re", ["revoke"]),
    ("gulpctl get --order=D", ["--order=DESCEND"]),
    ("gulpctl -w json endpoint h", ["hashkv", "health"]),
    ("gulpctl get key --limit ", []),
]


@pytest.mark.parametrize("line,expected", COMPLETIONS)
@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_a_shell_completes_a_command_line(gulpctl, shell, line, expected):
    words = line.split(" ")
    if shell == "bash":
        # bash itself takes words apart at the sign, and puts back only what follows it.
        words = [part for word in words for part in re.split("(=)", word)]
        expected = [word.partition("=")[2] or word for word in expected]
        script = f"""
            source <(gulpctl completion bash)
            COMP_WORDS=({' '.join(word or "''" for word in words)}) COMP_CWORD={len(words) - 1}
            _gulpctl
            printf '%s\\n' "${{COMPREPLY[@]}}" """
    elif shell == "zsh":
        script = f"""
            compdef() {{ [[ $* == "_gulpctl gulpctl" ]] }}
            _describe() {{ print -rl -- "${{(@P)2}}" }}
            source <(gulpctl completion zsh) || exit 1
            words=({' '.join(word or "''" for word in words)}) CURRENT={len(words)}
            _gulpctl"""
    else:
        script = f"gulpctl completion fish | source; complete -C '{line}'"
    path = f"{Path(gulpctl).parent}:{os.environ['PATH']}"
    flags = {"bash": ["--norc"], "zsh": ["-f"], "fish": ["--no-config"]}[shell]
    done = subprocess.run(
        [shell, *flags, "-c", script], env={**os.environ, "PATH": path, "TERM": "dumb"}, capture_output=True, text=True, timeout=60
    )
    # Behind the word, and a colon or a tab, stands what it means.
    offered = [re.split(r"[:\t]", completion)[0] for completion in done.stdout.splitlines() if completion]
    assert (offered, done.stderr, done.returncode) == (expected, "", 0)


def test_a_path_is_left_to_the_shell(gulpctl):
    done = subprocess.run([gulpctl, "__complete", "check", "data", "--data-dir", ""], capture_output=True, timeout=60)
    assert done.stdout == b":files\n"
    for arguments in ([], ["tcsh"], ["bash", "zsh"]):
        assert subprocess.run([gulpctl, "completion", *arguments], capture_output=True, timeout=60).returncode == 128
