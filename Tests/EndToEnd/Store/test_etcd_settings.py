"""Settings that were written for etcd start gulpd unchanged: every flag, kubeadm's and k3s's, and the sample file."""

import gzip
import json
import re
import subprocess
import urllib.request
from pathlib import Path

import grpc
import pytest
from certificates import Authority
from etcd3.etcdrpc import rpc_pb2
from harness import READY, Member, Server, current_etcd_program, free_ports, released_gulpd
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("3.5.1 lacks many of these flags")

# The address of a Kubernetes node. It is on loopback, but is not the one that the programs add by themselves.
NODE = "127.0.0.2"


def listed_flags(*sections: str) -> list[str]:
    """The lines of these sections of etcd_flags.txt."""
    lines, section = [], None
    for line in (Path(__file__).parents[1] / "etcd_flags.txt").read_text().splitlines():
        if line.startswith("["):
            section = line.strip("[]")
        elif line and section in sections:
            lines.append(line)
    return lines


def name_of(line: str) -> str:
    return line.lstrip("?").split("=")[0]


def get(port: int, path: str) -> str:
    """The body of a page that answers with 200."""
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=60) as answer:
        return answer.read().decode()


def settings_warnings(member: Member) -> list[str]:
    lines = [json.loads(line) for line in member.log.splitlines()]
    return [line["msg"] for line in lines if line["level"] == "warn" and "MemberProgram" in line["caller"]]


def start_with(member: Member, *arguments: object) -> Member:
    member.argv = lambda: [member.server.binary, *arguments]
    return member.start().wait_ready()


def assert_stores(member: Member) -> None:
    member.kv.Put(rpc_pb2.PutRequest(key=b"/registry/a", value=b"b"), timeout=60)
    assert member.kv.Range(rpc_pb2.RangeRequest(key=b"/registry/a"), timeout=60).kvs[0].value == b"b"


def test_the_list_has_every_flag_that_etcd_prints(make_cluster):
    done = subprocess.run([current_etcd_program("etcd"), "--help"], capture_output=True, text=True, timeout=60)
    printed = set(re.findall(r"^  --([a-z0-9-]+)", done.stdout + done.stderr, re.MULTILINE))
    harness = {str(part)[2:] for part in make_cluster(1).members[0].argv()}
    assert len(printed) > 100
    assert printed - harness - set(map(name_of, listed_flags("both", "former"))) <= {"version", "config-file"}


@pytest.mark.parametrize("names, source", [("former", "flags"), ("current", "variables"), ("former", "file")])
def test_every_flag_at_once_starts_a_member(make_cluster, processes, names, source):
    authority = Authority(processes.directory / "ca")
    member = make_cluster(1).secure(authority).members[0]
    own = authority.issue("m1")
    pages, metrics, unused = free_ports(3)
    places = dict(folder=processes.directory, pages=pages, metrics=metrics, unused=unused, crl=authority.revoke())
    lines = [line.format(**places, **vars(own)) for line in listed_flags("both", names)]
    member.flags = []
    usual = [str(part).removeprefix("--") for part in member.argv()[1:]]
    settings = dict(zip(usual[::2], usual[1::2])) | dict(line.lstrip("?").split("=", 1) for line in lines)
    if source == "flags":
        start_with(member, *(f"--{name}={value}" for name, value in settings.items()))
    elif source == "variables":
        member.environment = {"ETCD_" + name.upper().replace("-", "_"): value for name, value in settings.items()}
        start_with(member)
    else:
        (processes.directory / "etcd.yml").write_text(json.dumps(settings))
        start_with(member, "--config-file", processes.directory / "etcd.yml")
    assert_stores(member)
    warned = [re.search(r"[a-z][a-z0-9-]+", warning)[0] for warning in settings_warnings(member)]
    assert sorted(warned) == sorted(name_of(line) for line in lines if line.startswith("?"))
    assert f"etcd_server_quota_backend_bytes {10**9}" in get(metrics, "/metrics").replace("1e+09", str(10**9))


def test_the_manual_lists_every_flag_that_is_not_served(server):
    text = subprocess.run([server.binary, "--help"], capture_output=True, text=True, timeout=60).stdout
    unserved = re.findall(r"^  (--[a-z0-9-]+)", text[text.index("Flags of etcd that") :], re.MULTILINE)
    manual = (Path(__file__).parents[3] / "docs/store/store.md").read_text()
    assert len(unserved) > 30
    assert [flag for flag in unserved if f"`{flag}`" not in manual] == []


def kubeadm_command(pki: dict, folder: Path, ports: list[int], name: str, cluster: str, further: str) -> list[str]:
    """The command of kubeadm's static pod. Only paths and addresses differ from a real one."""
    client, peer, metrics = ports
    server, peers = pki["server"], pki["peer"]
    return f"""
        --advertise-client-urls=https://{NODE}:{client} --cert-file={server.cert} --client-cert-auth=true
        --data-dir={folder}/{name} --initial-advertise-peer-urls=https://{NODE}:{peer} --initial-cluster={cluster}
        --key-file={server.key} --listen-client-urls=https://127.0.0.1:{client},https://{NODE}:{client}
        --listen-metrics-urls=http://127.0.0.1:{metrics} --listen-peer-urls=https://{NODE}:{peer} --name={name}
        --peer-cert-file={peers.cert} --peer-client-cert-auth=true --peer-key-file={peers.key}
        --peer-trusted-ca-file={peers.ca} --snapshot-count=10000 --trusted-ca-file={server.ca} {further}
    """.split()


def test_kubeadm_founds_a_cluster_and_joins_a_second_node(make_cluster, processes):
    """The first node has the flags that kubeadm writes for etcd 3.5, and the second those for 3.6."""
    authority = Authority(processes.directory / "pki")
    names = ("DNS:localhost", "IP:127.0.0.1", f"IP:{NODE}")
    pki = {"server": authority.issue("node", names), "peer": authority.issue("node", names)}
    client = authority.issue("kube-apiserver-etcd-client", (), "clientAuth")
    members = make_cluster(2).members
    first = members[0]
    metrics = free_ports(2)
    peer_urls = [f"https://{NODE}:{member.peer_port}" for member in members]

    def start(index: int, further: str) -> None:
        member = members[index]
        member.credentials = client.grpc_credentials()
        cluster = ",".join(f"{each.name}={url}" for each, url in zip(members[: index + 1], peer_urls))
        ports = [member.client_port, member.peer_port, metrics[index]]
        start_with(member, *kubeadm_command(pki, processes.directory, ports, member.name, cluster, further))

    def gulpctl(*arguments: str) -> subprocess.CompletedProcess:
        program = first.server.binary.removesuffix("gulpd") + "gulpctl"
        argv = [program, f"--endpoints=https://{first.endpoint}", *client.client_flags(), *arguments]
        return subprocess.run(argv, capture_output=True, text=True, timeout=30)

    start(0, "--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s")
    added = gulpctl("member", "add", "m2", "--learner", f"--peer-urls={peer_urls[1]}")
    assert added.returncode == 0, added.stderr
    start(
        1, "--initial-cluster-state=existing --feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s"
    )
    wait_until(lambda: gulpctl("member", "promote", added.stdout.split()[1]).returncode == 0, "the promotion")
    for member, port in zip(members, metrics):
        wait_until(lambda member=member: can_store(member), f"{member.name} to vote")
        assert (get(port, "/livez"), get(port, "/readyz")) == ("ok\n", "ok\n")
        for probe in ["/health", "/health?exclude=NOSPACE&serializable=true", "/health?serializable=false"]:
            assert json.loads(get(port, probe))["health"] == "true"
        assert settings_warnings(member) == []


def can_store(member: Member) -> bool:
    try:
        assert_stores(member)
    except grpc.RpcError:
        return False
    return True


K3S_FILE = """\
advertise-client-urls: https://{node}:{client}
client-transport-security:
  cert-file: {server.cert}
  client-cert-auth: true
  key-file: {server.key}
  trusted-ca-file: {server.ca}
data-dir: {data}
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 500
initial-advertise-peer-urls: https://{node}:{peer}
initial-cluster: node-1a2b3c4d=https://{node}:{peer}
initial-cluster-state: new
listen-client-http-urls: https://127.0.0.1:{pages}
listen-client-urls: https://127.0.0.1:{client},https://{node}:{client}
listen-metrics-urls: http://127.0.0.1:{metrics}
listen-peer-urls: https://127.0.0.1:{peer},https://{node}:{peer}
log-outputs:
- stderr
logger: zap
name: node-1a2b3c4d
peer-transport-security:
  cert-file: {peers.cert}
  client-cert-auth: true
  key-file: {peers.key}
  trusted-ca-file: {peers.ca}
snapshot-count: 10000
"""


def test_the_file_of_k3s_starts_a_member_and_resets_it(make_cluster, processes):
    """k3s and RKE2 keep the file in the data directory, and have one authority for each side."""
    member = make_cluster(1).members[0]
    authority = Authority(processes.directory / "server-ca")
    names = ("DNS:localhost", "IP:127.0.0.1", f"IP:{NODE}")
    client = authority.issue("etcd-client", (), "clientAuth")
    member.credentials = client.grpc_credentials()
    pages, metrics = free_ports(2)
    text = K3S_FILE.format(
        node=NODE, client=member.client_port, peer=member.peer_port, pages=pages, metrics=metrics, data=member.data,
        server=authority.issue("etcd-server", names),
        peers=Authority(processes.directory / "peer-ca").issue("etcd-peer", names),
    )  # fmt: skip
    member.data.mkdir(mode=0o700)
    (member.data / "name").write_text("node-1a2b3c4d")
    for further in ["", "force-new-cluster: true\nsocket-options:\n  reuse-port: true\n"]:
        (member.data / "config").write_text(text + further)
        start_with(member, f"--config-file={member.data}/config")
        wait_until(lambda: can_store(member), "the channel to connect")
        assert json.loads(get(metrics, "/health"))["health"] == "true"
        with urllib.request.urlopen(f"https://127.0.0.1:{pages}/version", context=client.ssl_context()) as answer:
            assert json.load(answer)["etcdcluster"] == "3.6.0"
        assert settings_warnings(member) == []
        assert member.stop() == 0


# The keys and values of etcd.conf.yml.sample.
SAMPLE_FILE = """\
name: 'default'
data-dir: {data}
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:{peer}
listen-client-urls: http://localhost:{client}
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:{peer}
advertise-client-urls: http://localhost:{client}
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
  allowed-cn:
  allowed-hostname:
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
"""


def test_etcds_sample_file_starts_a_member(make_cluster, processes):
    member = make_cluster(1).members[0]
    path = processes.directory / "etcd.conf.yml"
    path.write_text(SAMPLE_FILE.format(data=member.data, peer=member.peer_port, client=member.client_port))
    assert_stores(start_with(member, "--config-file", path))
    assert settings_warnings(member) == [f"enable-pprof in {path} changes nothing: it is for profiles of Go programs"]


def test_the_log_goes_to_a_rotated_file_in_columns(make_cluster, processes):
    folder = processes.directory / "logs"
    folder.mkdir()
    earlier = b"x" * (1 << 20)
    (folder / "etcd.log").write_bytes(earlier)
    flags = [f"--log-outputs=stdout,{folder}/etcd.log", "--log-format=console", "--enable-log-rotation"]
    flags.append("--warning-apply-duration=1ns")
    member = make_cluster(1, flags=[*flags, '--log-rotation-config-json={"maxsize": 1, "compress": true}']).members[0]
    assert member.start().wait_ready().stop() == 0
    (old,) = folder.glob("etcd-*")
    assert gzip.decompress(old.read_bytes()) == earlier
    text = (folder / "etcd.log").read_text()
    assert text == member.log
    assert re.search(rf"^\d{{4}}-\S+\tinfo\t\S+\t{READY}", text, re.MULTILINE)
    assert re.search(r'\twarn\t\S+\tapply request took too long\t\{"took": "\d+µs"\}\n', text)
    assert text.endswith("\tstopped\n")


@pytest.mark.long("upgrade")
@pytest.mark.needs_root("the first release serves clients only as root")
def test_the_cluster_is_3_5_until_its_last_member_is_upgraded(make_cluster, server):
    members = make_cluster(3, server=Server(released_gulpd(), "gulpd")).start().members
    for member, expected in zip(members, ["3.5.0", "3.5.0", "3.6.0"]):
        member.stop()
        member.server = server
        member.start().wait_ready()
        versions = {"etcdserver": "3.6.14", "etcdcluster": expected}
        wait_until(lambda own=member, wanted=versions: json.loads(own.http("/version")[1]) == wanted, str(versions))
