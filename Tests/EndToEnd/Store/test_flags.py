"""A member's output before it serves anything: flags, versions, and refusals that touch nothing."""

import json
import os
import socket
import subprocess
from pathlib import Path

import pytest
from etcd3.etcdrpc import rpc_pb2
from gateway import Gateway
from harness import built, clean_environment, free_ports
from live_folder import stats_in


class Tried:
    """One start that is expected to end by itself."""

    def __init__(self, server, argv, directory, env=None):
        done = subprocess.run(
            [server.binary, *map(str, argv)],
            cwd=directory, env=env or clean_environment(), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=30, text=True,
        )  # fmt: skip
        self.server, self.code, self.output = server, done.returncode, done.stdout

    def assert_refused(self, *words):
        """Exit 1 or 2, and one line with all of `words` (etcd, which is not that terse: among its lines)."""
        assert self.code in (1, 2), f"exit {self.code}, output:\n{self.output}"
        for word in words:
            assert word in self.output, f"no {word!r} in:\n{self.output}"
        if not self.server.is_etcd:
            lines = self.output.strip().splitlines()
            assert len(lines) == 1, f"one line was promised, not:\n{self.output}"


def picture(directory):
    """Every path under `directory` with its size and content's time: equal pictures mean nothing was touched."""
    return {
        os.path.relpath(path, directory): (None if path.is_dir() else about.st_size, about.st_mtime_ns)
        for path, about in stats_in(Path(directory)).items()
    }


@pytest.fixture
def tried(server, processes):
    """Starts the server in an empty directory with some flags, and checks that it left nothing there."""

    def run(*argv, env=None):
        before = picture(processes.directory)
        result = Tried(server, argv, processes.directory, env)
        assert picture(processes.directory) == before, "a start that was refused has touched the disk"
        return result

    return run


def urls(client, peer):
    return [
        "--listen-client-urls", f"http://127.0.0.1:{client}", "--advertise-client-urls", f"http://127.0.0.1:{client}",
        "--listen-peer-urls", f"http://127.0.0.1:{peer}", "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}",
    ]  # fmt: skip


def test_an_unknown_flag_is_refused(tried):
    tried("--no-such-flag", "1").assert_refused("no-such-flag")


@pytest.mark.parametrize(
    "url", ["http://127.0.0.1", "127.0.0.1:2379", "http://127.0.0.1:port", "gopher://127.0.0.1:70"]
)
def test_a_malformed_url_is_refused(tried, url):
    tried("--listen-client-urls", url, "--advertise-client-urls", "http://127.0.0.1:2379").assert_refused(url)


def test_listening_without_advertising_is_refused(tried):
    tried("--listen-client-urls", "http://127.0.0.1:4001").assert_refused("advertise-client-urls")


@pytest.mark.gulpd_only("it creates the data directory first")
def test_a_name_missing_from_the_initial_cluster_is_refused(tried):
    client, peer = free_ports(2)
    tried("--name", "other", *urls(client, peer), "--initial-cluster", f"m1=http://127.0.0.1:{peer}").assert_refused(
        "other", "initial-cluster"
    )


@pytest.mark.gulpd_only("it creates the data directory first")
@pytest.mark.parametrize("whose", ["client", "peer", "agent"])
def test_a_taken_port_is_refused_before_anything_is_written(tried, whose):
    client, peer, agent = ports = free_ports(3)
    port = dict(zip(("client", "peer", "agent"), ports))[whose]
    with socket.socket() as other:
        other.bind(("127.0.0.1", port))
        other.listen()
        tried(*urls(client, peer), "--agent", "--agent-listen-address", f"127.0.0.1:{agent}").assert_refused(
            f":{port}", "in use"
        )
    tried(*urls(client, client)).assert_refused(f":{client}", "the same address")
    socket_url = ["--listen-client-urls", "unix:///nowhere/socket"]
    tried(*urls(client, peer), *socket_url).assert_refused("/nowhere/socket", "No such file")


@pytest.mark.gulpd_only("it has no agent")
def test_an_agent_that_cannot_run_is_refused_before_anything_is_written(tried):
    client, peer = free_ports(2)
    tried(*urls(client, peer), "--agent", "--agent-guard", "/nowhere/guard").assert_refused("/nowhere/guard")
    tried(*urls(client, peer), "--agent", "--name", "no node").assert_refused("no node")


@pytest.mark.gulpd_only("it has one log with its data")
def test_a_log_of_another_member_is_refused_before_anything_is_written(make_cluster, server, processes):
    member = make_cluster(1, flags=[f"--wal-dir={processes.directory}/wal"]).start().members[0]
    assert member.stop() == 0
    before = picture(processes.directory)
    argv = [part if part != member.data else processes.directory / "data/new" for part in member.argv()[1:]]
    Tried(server, argv, processes.directory).assert_refused("data/new", "wal")
    assert picture(processes.directory) == before, "a start that was refused has touched the disk"


@pytest.mark.gulpd_only("it serves the v2 proxy")
def test_a_flag_that_would_be_unsafe_to_ignore_is_refused_with_the_fix(tried):
    tried("--proxy=on").assert_refused("--proxy", "voting member", "--join")


@pytest.mark.gulpd_only("it panics, or creates the data directory first")
def test_a_log_file_or_metrics_port_that_cannot_be_used_is_refused(tried):
    client, peer, metrics = free_ports(3)
    tried(*urls(client, peer), "--log-outputs=nowhere/a.log").assert_refused("nowhere/a.log", "No such file")
    with socket.create_server(("127.0.0.1", metrics)):
        tried(*urls(client, peer), f"--listen-metrics-urls=http://127.0.0.1:{metrics}").assert_refused("in use")


@pytest.mark.parametrize(
    "flag, value",
    [
        ("auto-compaction-retention", "0"),
        ("quota-backend-bytes", "0"),
        ("client-cert-auth", "false"),
        ("max-snapshots", "5"),
        ("strict-reconfig-check", "true"),
        ("proxy", "off"),
    ],
)
def test_a_flag_at_its_default_is_accepted(make_cluster, flag, value):
    member = make_cluster(1, flags=[f"--{flag}={value}"]).start().members[0]
    assert member.http("/health")[0] == 200


@pytest.mark.gulpd_only("GULPD_ variables are gulpd's")
def test_the_environment_gives_flags_and_gulpds_own_form_wins(make_cluster, tried):
    tried(env=clean_environment(ETCD_LISTEN_CLIENT_URLS="http://127.0.0.1:4001")).assert_refused(
        "advertise-client-urls"
    )
    member = make_cluster(1).members[0]
    argv = member.argv()
    at = argv.index("--name")
    del argv[at : at + 2]
    member.argv = lambda: argv
    member.environment = {"ETCD_NAME": "other", "GULPD_NAME": "m1"}
    member.start().wait_ready()


@pytest.mark.gulpd_only("it waits for the lock")
def test_a_data_directory_locked_by_a_living_process_is_refused(make_cluster, server, processes):
    member = make_cluster(1).start().members[0]
    client, peer = free_ports(2)
    argv = [
        "--name",
        "m1",
        "--data-dir",
        member.data,
        *urls(client, peer),
        "--initial-cluster",
        f"m1=http://127.0.0.1:{peer}",
    ]
    Tried(server, argv, processes.directory).assert_refused(str(member.data))
    assert member.is_running
    assert member.http("/health")[0] == 200


@pytest.mark.parametrize(
    "change",
    [
        lambda part: "another-token" if part == "end-to-end" else part,
        lambda part: "x=http://127.0.0.1:1" if str(part).startswith("m1=") else part,
        lambda part: "nothing" if str(part).startswith("m1=") else part,
    ],
    ids=["token", "name", "list"],
)
def test_once_there_is_data_the_initial_settings_are_not_looked_at(make_cluster, change):
    member = make_cluster(1).start().members[0]
    member.kv.Put(rpc_pb2.PutRequest(key=b"a", value=b"b"), timeout=60)
    assert member.stop() == 0
    argv = [change(part) for part in member.argv()]
    assert argv != member.argv()
    member.argv = lambda: argv
    member.start().wait_ready()
    assert member.kv.Range(rpc_pb2.RangeRequest(key=b"a"), timeout=60).kvs[0].value == b"b"


def test_a_member_starts_with_its_data_at_another_peer_address(make_cluster):
    member = make_cluster(1).start().members[0]
    assert member.stop() == 0
    (port,) = free_ports(1)
    argv = [str(part).replace(str(member.peer_port), str(port)) for part in member.argv()]
    member.argv = lambda: argv
    member.start().wait_ready()


def test_the_log_is_json_whatever_the_environment_holds(make_cluster):
    member = make_cluster(1).members[0]
    member.environment = {"ETCD_VERIFY": "all"}
    member.start().wait_ready()
    lines = [json.loads(line) for line in member.log.splitlines()]
    assert any("ETCD_VERIFY" in str(line) for line in lines)
    assert all({"level", "ts", "caller", "msg"} <= line.keys() for line in lines), lines


@pytest.mark.parametrize("place", ["flag", "variable"])
def test_a_path_is_bytes_and_stays_what_it_is(make_cluster, processes, place):
    member = make_cluster(1).members[0]
    data, log = bytes(processes.directory) + b"/donn\xe9es/m1", bytes(processes.directory) + b"/journ\xe9e"
    argv = member.argv()
    at = argv.index("--data-dir")
    del argv[at : at + 2]
    given = ["--data-dir", os.fsdecode(data), "--wal-dir", os.fsdecode(log)]
    if place == "flag":
        argv += given
    else:
        member.environment = {"ETCD_DATA_DIR": given[1], "ETCD_WAL_DIR": given[3]}
    member.argv = lambda: argv
    before = set(os.listdir(bytes(processes.directory)))
    for _ in range(2):
        member.start().wait_ready()
        assert member.stop() == 0
    assert os.path.isdir(data + b"/member")
    assert os.listdir(log)
    assert set(os.listdir(bytes(processes.directory))) - before <= {b"donn\xe9es", b"journ\xe9e", b"m1.log"}


def test_a_config_file_takes_the_place_of_flags(make_cluster, processes):
    member = make_cluster(1).members[0]
    url, peer = f"http://127.0.0.1:{member.client_port}", f"http://127.0.0.1:{member.peer_port}"
    config = processes.directory / "config.yaml"
    config.write_text(
        f"name: m1\ndata-dir: {member.data}\nlisten-client-urls: {url}\nadvertise-client-urls: {url}\n"
        f"listen-peer-urls: {peer}\ninitial-advertise-peer-urls: {peer}\ninitial-cluster: m1={peer}\n"
    )
    member.argv = lambda: [member.server.binary, "--config-file", config, "--name", "ignored"]
    member.start().wait_ready()
    assert member.data.is_dir()


def test_version(server):
    output = subprocess.run([server.binary, "--version"], capture_output=True, text=True, timeout=60)
    assert output.returncode == 0
    expected = "etcd Version: 3.5.1" if server.is_etcd else "etcd Version: 3.6.14"
    assert expected in output.stdout.splitlines()


@pytest.mark.gulpd_only("etcd has no such programs")
@pytest.mark.parametrize("name", ["megamd", "megam-gateway", "megam-analytics"])
def test_a_service_names_the_release_of_megam(name: str) -> None:
    release = subprocess.check_output([built("megam"), "--version"], text=True, timeout=60).split()[1]
    assert subprocess.check_output([built(name), "--version"], text=True, timeout=60) == f"{name} {release}\n"


def test_the_default_member_has_etcds_ids(make_cluster, server, processes):
    """Name, peer URL and token at their defaults give the ids that etcd's own computation gives."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", 2380))
        except OSError:
            pytest.skip("port 2380, whose URL the ids are made of, is taken on this machine")
    (client,) = free_ports(1)
    member = make_cluster(1).members[0]
    member.client_port = client
    url = f"http://127.0.0.1:{client}"
    member.argv = lambda: [
        server.binary, "--data-dir", member.data, "--listen-client-urls", url, "--advertise-client-urls", url,
        "--listen-peer-urls", "http://127.0.0.1:2380",
    ]  # fmt: skip
    member.start().wait_ready()
    header = member.status().header
    assert (f"{header.member_id:x}", f"{header.cluster_id:x}") == ("8e9e05c52164694d", "cdf818194e3a8c32")


def test_http_on_the_client_port(three, server):
    expected = dict(zip(["etcdserver", "etcdcluster"], ["3.5.1", "3.5.0"] if server.is_etcd else ["3.6.14", "3.6.0"]))
    for member in three.members:
        code, body = member.http("/version")
        assert (code, json.loads(body)) == (200, expected)
        code, body = member.http("/health")
        assert (code, json.loads(body)["health"]) == (200, "true")
        code, body = member.http("/metrics")
        assert code == 200
        samples = [line for line in body.splitlines() if line and not line.startswith("#")]
        assert any(line.startswith("etcd_server_has_leader 1") for line in samples), body[:2000]
        assert member.http("/nothing-here")[0] == 404


@pytest.mark.gulpd_only("it is older")
def test_the_answers_have_the_fields_of_etcd_3_6(make_cluster):
    member = make_cluster(1, flags=["--quota-backend-bytes=123456789"]).start().members[0]
    gateway = Gateway(member)
    status = gateway.call("/v3/maintenance/status", {})[2]
    fields = [status.get(name) for name in ["version", "storageVersion", "dbSizeQuota", "downgradeInfo"]]
    assert fields == ["3.6.14", "3.6.0", "123456789", {}]
    for _ in range(2):
        member.kv.Put(rpc_pb2.PutRequest(key=b"a"), timeout=60)
    hashes = [gateway.call("/v3/maintenance/hashkv", {"revision": revision})[2] for revision in (0, 2)]
    assert [answer["hash_revision"] for answer in hashes] == ["3", "2"]
    parts = member.maintenance.Snapshot(rpc_pb2.SnapshotRequest(), timeout=60)
    # This client's messages are older, so they keep field 4, the version, as bytes.
    assert all(part.SerializeToString().endswith(b"\x22\x053.5.0") for part in parts)
    assert 'etcd_cluster_version{cluster_version="3.6"} 1' in member.http("/metrics")[1]


def test_health_without_a_quorum_is_false(three):
    alone, *others = three.members
    for member in others:
        member.kill()
    code, body = alone.http("/health", timeout=60)
    assert (code, json.loads(body)["health"]) == (503, "false")
