"""gulp-join from the package, on hosts that have nothing but Debian."""

import re
from pathlib import Path

import pytest
from hosts import Host, Network
from steps import DEFAULTS, JOINED, found_cluster, launch_keeper, new_url, peer_urls, wait_for_keeper
from waiting import wait_until


def refusal(host: Host, *arguments: str) -> str:
    """Returns the error of a gulp-join that fails and changes nothing."""
    before = host.run("cat", JOINED, check=False).stdout, host.processes("gulpd")
    result = host.run("gulp-join", *arguments, check=False)
    assert result.returncode == 1
    assert (host.run("cat", JOINED, check=False).stdout, host.processes("gulpd")) == before
    assert not re.search(r"\b(move|delete|rm)\b", result.stderr), "the directory holds volumes"
    return result.stderr


def test_hosts_join_by_one_url_and_again_is_harmless(network: Network, layers: list[Path]) -> None:
    service, a, b, c = network.boot(4, layers)
    service.write(DEFAULTS, f"GULPD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379\nGULPD_ADVERTISE_CLIENT_URLS=http://{service.address}:2379\n")
    service.run("systemctl", "start", "gulpd-member.service")
    service.wait_for_store()
    url, other = (service.run("gulpctl", "discovery", "new").stdout.strip() for _ in range(2))

    assert "unknown discovery token" in refusal(a, url[:-32] + "0" * 32)
    a.write(DEFAULTS, f"GULPD_INITIAL_CLUSTER=a=http://{a.address}:2380\n")
    assert "GULPD_INITIAL_CLUSTER" in refusal(a, url)
    a.write(DEFAULTS, "GULPD_DATA_DIR=/srv\n")
    a.write("/srv/cluster.json", "{}")
    assert "has joined with another" in refusal(a, url), "a proxy has only this file"
    a.write(DEFAULTS, "")

    service.run("systemctl", "stop", "gulpd-member.service")
    assert "will keep trying" in a.run("gulp-join", url, "--name", "first", "--zone", "west").stderr
    service.run("systemctl", "start", "gulpd-member.service")
    b.run("gulp-join", url)
    c.run("gulp-join", url, "--no-agent", "--address", "eth0")
    for host, unit in ((a, "gulpd.service"), (b, "gulpd.service"), (c, "gulpd-member.service")):
        host.wait_for_store()
        wait_until(lambda: host.is_active(unit), f"{host.address} to be ready")
        host.run("systemctl", "is-enabled", unit)
        running = host.processes("gulpd")
        host.run("gulp-join", url)
        assert host.processes("gulpd") == running
    assert {line.split(", ")[2] for line in b.run("gulpctl", "member", "list").stdout.splitlines()} == {"first", "vm3", "vm4"}
    wait_until(lambda: "west" in b.run("megam", "nodes", check=False).stdout, "the zone to be shown")

    assert "has joined with another" in refusal(a, other)
    assert "has joined with another" in refusal(a, url, "--name", "second")
    a.run("gulp-join", url, "--zone", "east")
    wait_until(lambda: "east" in b.run("megam", "nodes", check=False).stdout, "the new zone to be shown")
    c.run("dpkg", "--purge", "gulpd")
    c.run("test", "!", "-e", JOINED)


def cluster_id(host: Host) -> int | None:
    found = re.search(r'"ClusterID" : (\d+)', host.run("gulpctl", "--command-timeout=1s", "get", "x", "-w", "fields", check=False).stdout)
    return found and int(found[1])


@pytest.mark.long("packages")
def test_a_host_joins_by_a_members_address_and_never_stays_silently_in_another_cluster(network: Network, layers: list[Path]) -> None:
    first, second, late = network.boot(3, layers)
    url = found_cluster(first)
    other_url = new_url(second, 1)
    second.run("gulp-join", other_url)
    second.wait_for_store()
    nothing = late.run("gulp-join", check=False)
    assert nothing.returncode == 2 and "knows no cluster" in nothing.stderr

    late.write("/etc/hosts", f"127.0.0.1 localhost\n{first.address} vm1.example.net\n")
    for address in ("vm1.example.net", f"http://{first.address}:2379", f"{first.address}:2380"):
        assert late.run("gulp-join", address).stderr == ""
        wait_until(lambda: cluster_id(late) == cluster_id(first), f"the host to join by {address}")
    wait_until(lambda: late.name in first.run("megam", "nodes").stdout, "the new node to be shown")
    for host in (first, late):
        assert f"belongs to cluster {cluster_id(second):x}" in refusal(host, second.address)
        assert f"belongs to cluster {cluster_id(second):x}" in refusal(host, other_url)

    first.run("gulp-join", late.address)
    assert f"GULPD_DISCOVERY={url}\nGULPD_JOIN={late.address}\n" in first.read(JOINED)
    first.run("systemctl", "stop", "gulpd")
    assert "follows" in late.run("gulp-join", second.address).stderr
    wait_until(lambda: cluster_id(late) == cluster_id(second), "the proxy to follow when its own cluster is gone")


@pytest.mark.long("packages")
def test_a_restored_directory_starts_under_a_host_name_without_a_url(network: Network, layers: list[Path]) -> None:
    old, new = network.boot(2, layers)
    url = new_url(old, 1)
    old.run("gulp-join", url)
    old.wait_for_store()
    old.run("gulpctl", "put", "greeting", "hello")
    new.run("gulpctl", f"--endpoints={old.address}:2379", "snapshot", "save", "/root/store.db")
    new.run("gulpctl", "snapshot", "restore", "/root/store.db", "--data-dir=/var/lib/gulpd")
    assert "the URL belongs to cluster" in refusal(new, url), "the old cluster still runs"

    new.write("/etc/hosts", f"127.0.0.1 localhost\n{new.address} store.example.net\n{old.address} old.example.net\n")
    assert f"resolves to {old.address}" in refusal(new, "--address", "old.example.net")
    assert "neither an interface nor a host name" in refusal(new, "--address", "eth9")
    # Root has restored the files, and this unit runs as gulp.
    new.run("gulp-join", "--address", "store.example.net", "--no-agent")
    wait_until(lambda: peer_urls(new) == {"http://store.example.net:2380"}, "the member to advertise its name")
    assert new.run("gulpctl", "get", "greeting").stdout == "greeting\nhello\n"

    old.run("systemctl", "stop", "gulpd")
    assert "keeps to the cluster of its data" in new.run("gulp-join", url).stderr
    assert "ADVERTISE_PEER_URLS=http://store.example.net:2380" in new.read(JOINED)


def test_a_new_address_is_followed_while_gulpd_runs(host: Host) -> None:
    found_cluster(host)
    launch_keeper(host)
    host.move_to("10.78.0.21")
    wait_until(lambda: peer_urls(host) == {"http://10.78.0.21:2380"}, "the running member to follow")
    wait_for_keeper(host, starts=1)


@pytest.mark.long("packages")
def test_a_new_address_is_followed_at_a_boot(host: Host) -> None:
    found_cluster(host)
    launch_keeper(host)
    host.reboot(meanwhile=lambda: host.move_to("10.78.0.31"))
    wait_until(lambda: peer_urls(host) == {"http://10.78.0.31:2380"}, "the booted member to follow")
    wait_for_keeper(host, starts=2)


@pytest.mark.long("packages")
def test_three_members_get_new_addresses_one_and_then_all_at_once(network: Network, layers: list[Path]) -> None:
    hosts = network.boot(3, layers)
    found_cluster(*hosts)

    def wait_for_addresses() -> None:
        for host in hosts:
            wait_until(lambda: peer_urls(host) == {f"http://{one.address}:2380" for one in hosts}, f"{host.name} to have the new addresses")
            host.wait_for_store()

    hosts[0].move_to("10.78.0.11")
    wait_for_addresses()
    for host in hosts:
        host.move_to(f"10.78.0.2{host.number}")
    for host in hosts[1:]:
        host.run("gulp-join", hosts[0].address)
    wait_for_addresses()


@pytest.mark.long("packages")
def test_a_former_voter_follows_a_restore_on_another_machine(network: Network, layers: list[Path]) -> None:
    heir, former = hosts = network.boot(2, layers)
    found_cluster(*hosts)
    heir.run("gulpctl", "snapshot", "save", "/root/store.db")
    heir.run("systemctl", "stop", "gulpd")
    heir.run("gulpctl", "snapshot", "restore", "/root/store.db", "--data-dir=/var/lib/gulpd", "--set-aside")
    heir.run("gulp-join")
    heir.wait_for_store()
    assert "follows" in former.run("gulp-join", heir.address).stderr
    wait_until(lambda: former.run("gulpctl", "put", "key", "value", check=False).returncode == 0, "the former voter to serve")
    assert heir.run("gulpctl", "get", "key").stdout == "key\nvalue\n"


def test_a_refresh_changes_only_the_address_and_only_to_one_that_is_safe(host: Host) -> None:
    def refresh(*changes: str) -> str:
        for change in changes:
            host.network.ip(change)
        return host.run("gulp-join", "--refresh", check=False).stderr

    own_name = host.run("gulp-join", "--print", "--address", host.name, "10.78.0.9").stdout
    assert "URLS=http://10.78.0.1:2380\nGULPD_INITIAL_ADVERTISE_PEER_URLS=http://vm1:2380" in own_name, "/etc/hosts gives it 127.0.1.1"
    assert refresh() == "" and not host.path(JOINED).exists()
    # 0.2 has written such files. The last line is a person's.
    text = """# Written by gulp-join. Settings in /etc/default/gulpd take precedence.
GULPD_DISCOVERY=http://10.78.0.1:2479/token
GULPD_NAME=vm1
GULPD_LISTEN_PEER_URLS=http://HOST:2380
GULPD_INITIAL_ADVERTISE_PEER_URLS=http://HOST:2380
GULPD_LISTEN_CLIENT_URLS=http://HOST:2379,http://127.0.0.1:2379
GULPD_ADVERTISE_CLIENT_URLS=http://HOST:2379
GULPD_AGENT=true
GULPD_AGENT_LISTEN_ADDRESS=HOST:2390
GULPD_AGENT_CORES=1
"""
    host.write(JOINED, text.replace("HOST", "10.78.0.1"))
    assert "has no address" in refresh("address flush dev eth0")
    assert "is public" in refresh("address add 203.0.113.5/24 dev eth0")
    if Path("/proc/net/if_inet6").exists():
        assert "another IP version" in refresh("address flush dev eth0", "address add fd00::5/64 dev eth0 nodad")
    assert host.read(JOINED) == text.replace("HOST", "10.78.0.1")
    assert "from 10.78.0.1 to 10.78.0.12" in refresh("address flush dev eth0", "address add 10.78.0.12/24 dev eth0")
    assert host.read(JOINED) == text.replace("HOST", "10.78.0.12")

    assert refresh("link add second type bridge", "link set second up", "address add 192.168.5.1/24 dev second") == ""
    assert "eth0 has no other address yet" in refresh("address flush dev eth0")
    assert "to 10.78.0.13" in refresh("address add 10.78.0.13/24 dev eth0")
    host.network.ip("address flush dev eth0")
    assert "LISTEN_PEER_URLS=http://192.168.5.1:2380" in host.run("gulp-join", "--print").stdout, "a person's call may change networks"
