"""Roles change by one command, the leader keeps the wanted number of voters, and machines retire: docs/store/self-repair.md."""

import json
import re
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from discovery_harness import Seeker, ask, run
from harness import Cluster, Member, Processes, Server, built, clean_environment
from launch_harness import Programs, Site, live_runs, running_site
from live_folder import paths_in
from platform_harness import Platform
from waiting import holds_for, wait_until

pytestmark = [
    pytest.mark.gulpd_only("etcd has no proxies that become voters"),
    pytest.mark.open_cluster("it founds its stores by open URLs"),
]


def argv(member: Member, *arguments: str) -> list[str]:
    return [str(built("gulpctl")), f"--endpoints={member.endpoint}", "--command-timeout=30s", *arguments]


def control(member: Member, *arguments: str, expect: int = 0) -> str:
    return run(*argv(member, *arguments), expect=expect)


def change(member: Member, *arguments: str) -> str:
    """Repeats a `member` command until it passes, because on a busy machine a living voter may answer too late."""

    def attempt() -> str:
        done = subprocess.run(argv(member, "member", *arguments), capture_output=True, text=True, timeout=200, env=clean_environment())
        return "" if done.returncode else done.stdout + done.stderr

    return wait_until(attempt, f"member {arguments} to pass")


def status(member: Member) -> dict[str, Any]:
    return json.loads(change(member, "voters", "-w", "json").splitlines()[0])


def wait_status(member: Member, **wanted: Any) -> None:
    wait_until(lambda: all(status(member).get(field) == value for field, value in wanted.items()), f"the status {wanted}")


def keys(member: Member, prefix: str) -> list[str]:
    return control(member, "get", "--prefix", prefix, "--keys-only").split()


def wait_metrics(among: list[Member], *samples: str) -> None:
    def pages() -> list[set[str]]:
        return [set(member.http("/metrics")[1].splitlines()) for member in among]

    wait_until(lambda: any(page >= set(samples) for page in pages()), f"a page with {samples}")


def boot(server: Server, processes: Processes, proxies: int) -> list[Seeker]:
    """Starts the only voter g0, and then the proxies g1, g2, …"""
    service = Seeker.make(server, processes, "service", "--discovery-serve").start().wait_ready()
    url = ask(f"http://{service.endpoint}/new?size=1")[1].strip()
    return [Seeker.make(server, processes, f"g{n}", f"--discovery={url}").start().wait_ready() for n in range(1 + proxies)]


@pytest.mark.long("features")
def test_the_only_voter_retires_once_its_successor_can_join(server: Server, processes: Processes, programs: Programs) -> None:
    first, proxy = boot(server, processes, proxies=1)
    wait_status(first, idleProxies=["g1"])
    control(first, "put", "kept", "yes")
    change(first, "add", "other", "--learner", "--peer-urls=http://127.0.0.1:1")
    megam = [programs.megam, "--endpoints", proxy.endpoint, "nodes"]
    assert "g0 is leaving the store" in run(*megam, "retire", "g0", "--wait-timeout", "1ms", expect=4)
    wait_metrics([first], 'gulpd_self_repair_blocked{reason="too-many-learners"} 1')
    wait_until(lambda: "blocker" in json.loads(run(*megam, "-o", "json"))["store"], "megam to know the blocker")
    shown = subprocess.run(megam, capture_output=True, text=True, timeout=90, env=clean_environment()).stderr
    assert "replacing the retired voter g0 with g1" in shown and "--max-learners" in shown

    change(first, "remove", status(first)["learners"][0])
    assert run(*megam, "retire", "g0").endswith("retired g0")
    first.wait_log('"role":"proxy"')
    wait_status(first, voters=["g1"], idleProxies=[], repair=None, blocker=None, warning=None)
    assert control(first, "get", "kept", "--print-value-only") == "yes"


@pytest.mark.long("store")
def test_one_voter_grows_to_the_wanted_number_and_reports_what_is_missing(server: Server, processes: Processes) -> None:
    first, *proxies = everyone = boot(server, processes, proxies=2)
    wait_status(first, wanted=1, idleProxies=["g1", "g2"], warning="fewer-than-three")
    assert "WARNING: the store has 1 voter beside idle proxies" in change(first, "voters")
    first.wait_log("run gulpctl member voters 3")
    wait_metrics([first], 'gulpd_voters_warning{reason="fewer-than-three"} 1', "gulpd_standbys 2", 'gulpd_self_repair_state{state="idle"} 1')
    assert "last voter" in control(first, "member", "demote", "g0", expect=1)
    for wrong in ("0", "10", "three", "3 5"):
        assert "from 1 to 9" in control(first, "member", "voters", *wrong.split(), expect=128)
    assert "bad member ID" in control(first, "member", "promote", "g1", "-w", "table", expect=128)
    assert "only g1, g2" in control(first, "member", "promote", "g7", expect=128)

    control(proxies[0], "member", "voters", "5")
    wait_status(first, voters=["g0", "g1", "g2"], blocker={"kind": "no-proxy"}, warning="fewer-than-wanted")
    assert "blocked: no proxy can become a voter" in change(first, "voters")
    wait_metrics(everyone, 'gulpd_self_repair_blocked{reason="no-proxy"} 1', 'gulpd_self_repair_state{state="blocked"} 1', "gulpd_voters_wanted 5")
    wait_metrics(everyone, 'gulpd_self_repair_state{state="following"} 1', "gulpd_voters 3")
    wait_metrics(everyone, 'gulpd_self_repairs_total{outcome="added"} 2')

    assert change(first, "voters", "3").splitlines() == ["wanted: 3", "voters: 3 (g0, g1, g2)", "idle proxies: 0"]
    wait_metrics(everyone, 'gulpd_self_repair_state{state="idle"} 1', "gulpd_voters_wanted 3")
    assert "g0 goes on as a proxy" in change(first, "demote", "g0")
    first.wait_log('"role":"proxy"')
    wait_until(lambda: keys(first, "/gulp/standbys/"), "the demoted machine to offer itself")
    wait_status(first, voters=["g1", "g2"], demoted=["g0"], blocker={"kind": "no-proxy"})
    revision = proxies[0].revision()
    holds_for(lambda: proxies[0].revision() - revision, 3, "a blocked cluster writes nothing, and promotes nobody")
    assert "g0 is a proxy" in change(first, "demote", "g0")
    mark = control(proxies[0], "get", "/gulp/demoted/g0", "--print-value-only")
    assert "g0 is a voter" in change(proxies[0], "promote", "g0")
    wait_status(first, voters=["g0", "g1", "g2"], demoted=[], blocker=None, warning=None)

    # An addition by hand leaves the mark of the earlier demotion.
    control(proxies[0], "put", "/gulp/demoted/g0", mark)
    wait_status(first, warning="demoted-voter", demotedVoter="g0")
    assert "WARNING" not in change(proxies[0], "promote", "g0")
    wait_status(first, warning=None)


@pytest.mark.long("features")
def test_a_refused_demotion_leaves_nothing_and_a_plain_store_stays_plain(make_cluster: Callable[..., Cluster]) -> None:
    cluster = make_cluster(3, flags=["--autopilot-dead-after=3s"]).start()
    leader = cluster.leader()
    dead, living = (member for member in cluster.members if member is not leader)
    dead.kill()
    wait_metrics([leader, living], 'gulpd_self_repair_blocked{reason="no-proxy"} 1')
    assert leader.revision() == 1
    assert f"without {living.name}, too few voters would answer" in control(leader, "member", "demote", living.name, expect=1)
    assert "is no member and no proxy" in control(leader, "member", "demote", "m7", expect=1)
    wait_until(lambda: keys(leader, "/gulp/") == [], "the store to be plain again")

    # The dead one may go. It cannot join again, and its learner is not left behind.
    change(leader, "demote", dead.name)
    assert "did not join" in control(leader, "member", "promote", dead.name, "--wait-timeout=1s", expect=1)
    assert status(leader)["learners"] == []


def test_roles_change_without_self_repair(make_cluster: Callable[..., Cluster]) -> None:
    cluster = make_cluster(3, flags=["--autopilot=false"])
    last = cluster.members[2]
    # This name is a hexadecimal number too.
    for member in cluster.members:
        member.cluster = member.cluster.replace(f"{last.name}=", "db1=")
    last.name = "db1"
    first = cluster.start().members[0]
    listed = json.loads(control(first, "member", "list", "-w", "json"))["members"]
    change(first, "demote", next(f"{member['ID']:x}" for member in listed if member["name"] == "db1"))
    wait_until(lambda: '"role":"proxy"' in last.log, "db1 to be a proxy")
    assert "db1 is a voter" in change(last, "promote", "db1")
    assert status(first)["voters"] == ["db1", "m1", "m2"]


@pytest.fixture
def site(server: Server, programs: Programs, processes: Processes) -> Iterator[Site]:
    """Three machines that vote and run components."""
    with running_site(server, programs, processes, engines=1, agents_in_members=True) as site:
        yield site


def roles(site: Site) -> dict[str, str | None]:
    return {node["record"]["name"]: node.get("storeRole") for node in site.megam("nodes", "-o", "json").json["nodes"]}


def count_runs(site: Site, name: str) -> int:
    """Counts an assembly's runs, also on machines that are no nodes."""
    return sum(len(runs) for instance, runs in live_runs(site.tag).items() if instance.startswith(f"{name}."))


def wait_roles(site: Site, wanted: dict[str, str]) -> None:
    wait_until(lambda: roles(site) == wanted, f"the roles {wanted}")


@pytest.mark.long("store")
def test_a_demoted_leader_keeps_its_components_and_a_retired_one_hands_its_seat_over(site: Site) -> None:
    name = site.launch("web", site.shell("web", "exec sleep 1000", count=3, ready_after="0", update={"linger": "0s"}))
    pids = {each.node: each.pid for each in site.wait_settled(name).values()}
    demoted = site.store.leader()
    retired, staying = (member for member in site.store.members if member is not demoted)
    change(staying, "demote", demoted.name)
    wait_until(lambda: '"role":"proxy"' in demoted.log, "the former leader to be a proxy")
    wait_roles(site, {demoted.name: "demoted", retired.name: "voter", staying.name: "voter"})
    answer = site.megam("nodes")
    assert re.search(rf"{demoted.name} +up .* demoted", answer.out) and "2 voters beside idle proxies" in answer.err
    assert len(pids) == 3 and {each.node: each.pid for each in site.wait_settled(name).values()} == pids

    with Platform(site) as platform:
        path = f"/v2/nodes/{demoted.name}/retire"
        wait_until(lambda: platform.admin.ok("POST", path, json={})["stage"] == "retired", "the proxy to be retired")
        assert platform.admin.ok("GET", "/v2/nodes")["store"]["voters"] == sorted([retired.name, staying.name])
    wait_until(lambda: "it is retired" in site.megam("nodes").err, "the agent to find that it is retired")
    holds_for(lambda: keys(staying, "/gulp/standbys/") or demoted.name in roles(site), 3, "the running machine stays out")
    assert "is retired" in control(staying, "member", "promote", demoted.name, expect=1)
    site.megam("nodes", "adopt", demoted.name)
    wait_roles(site, {demoted.name: "proxy", retired.name: "voter", staying.name: "voter"})
    assert "retired" not in site.megam("nodes").err

    assert "repeat the command" in site.megam("nodes", "retire", retired.name, "--wait-timeout", "1ms", expect=4).err
    for _ in range(2):
        assert f"retired {retired.name}" in site.megam("nodes", "retire", retired.name).out
    wait_roles(site, {demoted.name: "voter", staying.name: "voter"})
    [repair] = map(json.loads, control(staying, "get", "--prefix", "/gulp/repairs/", "--print-value-only").splitlines())
    assert (repair["name"], repair["reason"], repair["outcome"]) == (retired.name, "retired", "replaced")
    site.wait_settled(name)


@pytest.mark.long("features")
def test_a_dead_machine_is_retired_with_its_volume_and_stops_its_runs_when_it_returns(site: Site) -> None:
    web = site.launch("web", site.shell("web", "exec sleep 1000", count=3, ready_after="0", on_disconnect="keep"))
    db = site.launch("db", site.shell("db", "exec sleep 1000", volumes=["data"], ready_after="0"))
    [volume] = site.megam("volumes", "-o", "json").json
    dead = site.agent(volume["node"])
    dead.kill()
    assert f"megam why {db}" in site.megam("nodes", "retire", dead.name, "--abandon-volumes", expect=1).err
    wait_until(lambda: "--without-data" in site.megam("why", db, expect=None).out, "why to name the next step")
    site.megam("destroy", db, "--wait")
    assert "--abandon-volumes" in site.megam("nodes", "retire", dead.name, expect=1).err
    assert not site.keys("/megam/drains/")
    answer = site.megam("nodes", "retire", dead.name, "--abandon-volumes")
    assert f"the volume {volume['directory']} stays" in answer.err
    others = {agent.name: "voter" for agent in site.agents if agent is not dead}
    assert roles(site) == others and (count_runs(site, web), count_runs(site, db)) == (4, 1)

    dead.start()
    wait_until(lambda: (count_runs(site, web), count_runs(site, db)) == (3, 0), "the runs of the retired machine to end")
    assert roles(site) == others
    assert [each["directory"] for each in site.megam("volumes", "-o", "json").json if each["kind"] == "volume"] == [volume["directory"]]
    assert paths_in(dead.data, "agent/volumes/**/data")
