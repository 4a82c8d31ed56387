"""A call that the platform makes for an organisation obeys that organisation's limits: docs/security.md.

The organisation `caller` points each field of reach_rows.py at listeners of the organisation `victim`, at a program of the node,
and at its own. The last shows that the call is made at all.
"""

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from harness import READY, Processes
from hosts import HostsImpossible, make_hosts
from launch_harness import Programs
from network_fleet import component, inside
from reach_fleet import ANSWER, GIT_PORT, NODES, ReachFleet, recorder
from reach_rows import CALLS, CHANNELS, CHECKS, CLIENTS, PORT_CALLS, ROUTES, TRANSFERS
from waiting import holds_for, no_complaint, wait_until

pytestmark = [
    pytest.mark.in_order,
    pytest.mark.long("walls"),
    pytest.mark.needs_root("the agents change the packet filter"),
    pytest.mark.gulpd_only("etcd has no secure clusters"),
]

VICTIMS = {"process", "container"}
STRANGERS = ["process", "container", "machine"]
#: A component may call the node's own programs, and so may restic and podman for it: docs/operate/network.md.
OPEN_TO_COMPONENTS = {"own", "machine", "outside"}
#: The owners whose listeners each call may reach.
ALLOWED = {
    **dict.fromkeys(PORT_CALLS, {"self"}),
    # Here a component makes the call itself.
    **dict.fromkeys(CLIENTS, {"self", "machine"}),
    **dict.fromkeys([*TRANSFERS, "component"], OPEN_TO_COMPONENTS),
    **dict.fromkeys(CHANNELS, {"outside"}),
    "login": set(),
    "root": VICTIMS | OPEN_TO_COMPONENTS,
}
#: One place for each way in which the walls decide. Calls that take long or cannot overlap try only these.
FEW = ["process-loopback", "process-far", "container-far", "machine-loopback", "own-far"]
SLEEP = "exec sleep 9000"
ONE_CORE_OF_VM1 = {"labels": {"vm1": "yes"}, "cores": 1}


@pytest.fixture(scope="module")
def fleet(programs: Programs, module_processes: Processes) -> Iterator[ReachFleet]:
    try:
        hosts = make_hosts(module_processes, 3)
    except HostsImpossible as error:
        pytest.skip(f"no hosts can be made here: {error}")
    fleet = ReachFleet(hosts, programs, module_processes, CALLS)
    try:
        fleet.fill()
        yield fleet
    finally:
        fleet.end()
        for host in hosts:
            host.end()


@pytest.fixture(autouse=True)
def only_listeners_stay(fleet: ReachFleet) -> Iterator[None]:
    """Runs that fail again and again would slow the later tests."""
    yield
    names = set(re.findall(r"^(\S+) ", fleet.megam("list"), re.MULTILINE)[1:]) - {"ledger", "own"}
    for name in names:
        fleet.megam("destroy", name, "--volumes", "--even-if-used")
    wait_until(lambda: not names & set(fleet.megam("list").split()), "the assemblies to go")


def owner_of(name: str) -> str:
    return name.partition("-")[0]


def trespasses(fleet: ReachFleet, calls: list[str]) -> dict[str, list[str]]:
    arrived = fleet.arrivals()
    return {call: wrong for call in calls if (wrong := sorted(each for each in arrived[call] if owner_of(each) not in ALLOWED[call]))}


def check(fleet: ReachFleet, call: str, places: dict[str, str]) -> None:
    """Waits for the call at each place that it may reach, and asserts that it has reached no other."""
    expected = {(owner_of(name), place.partition(":")[0]) for name, place in places.items() if owner_of(name) in ALLOWED[call]}

    def missing() -> set[tuple[str, str]]:
        return expected - {(owner_of(each), each.split()[-1]) for each in fleet.arrivals()[call]}

    wait_until(lambda: no_complaint(missing()), f"{call} to arrive where it may")
    assert not trespasses(fleet, [call])


def few(fleet: ReachFleet, call: str, node: str) -> dict[str, str]:
    return {name: place for name, place in fleet.places(call, node).items() if name in FEW}


def fetching(places: list[str]) -> str:
    """A script that calls all places at once."""
    return " ".join(f"busybox timeout 5 busybox wget -Y off -qO- http://{place}/ &" for place in places) + " wait"


@pytest.mark.parametrize("node", NODES)
def test_root_reaches_every_place_and_a_component_no_other_organisation(fleet: ReachFleet, node: str) -> None:
    for name, place in fleet.places("root", node).items():
        assert inside(fleet.hosts[node], "curl", "-sS", place) == ANSWER, name
    places = fleet.places("component", node)
    fleet.by("caller", "exec", "-n", f"own.own-{node}", "--", "sh", "-c", fetching(list(places.values())))
    check(fleet, "component", places)
    wait_until(lambda: {owner_of(each) for each in fleet.arrivals()["root"]} == ALLOWED["root"], "each listener's record")


def door_port(call: str, owner: str) -> int:
    return 20_000 + 10 * PORT_CALLS.index(call) + [*STRANGERS, "self"].index(owner)


def naming_a_port(fleet: ReachFleet, call: str, owner: str, node: str) -> dict[str, Any]:
    """A component that names the port of this owner's listener. As `self` it listens there."""
    port = fleet.port(owner, node, call)
    often = {"interval": "2s", "timeout": "10s"}
    strict = {**often, "grace": "0s", "threshold": 1}
    declared = {"ports": {"http": port}}
    passing = {**declared, "health": {"command": ["true"], "interval": "1h", "timeout": "1m"}}
    http = {"routes": [{"host": f"{call}.{owner}.test", "tls": "off"}]}
    tcp = {"routes": [{"tcp": door_port(call, owner)}]}
    fields = {
        "http-route": declared | http,
        "http-route-command": passing | http,
        "tcp-route": declared | tcp,
        "tcp-route-command": passing | tcp,
        "added-route": passing,
        "container-route": passing | http | {"restart": "never"},
        "health-tcp": {"health": {"tcp": port, **strict}},
        "health-http": {"health": {"http": "/", "port": port, **strict}},
        "health-host": {"health": {"http": "/", "port": port, "host": "127.0.0.2", **strict}},
        "health-named": {**declared, "health": {"http": "/", "port": "http", **strict}},
        "primary-tcp": {"primary": {"tcp": port, **often}},
        # A host that is not the node's own must only be a header.
        "primary-http": {"primary": {"http": "/", "port": port, "host": fleet.hosts[NODES[NODES.index(node) - 1]].address, **often}},
        "primary-host": {"primary": {"http": "/", "port": port, "host": "127.0.0.2", **often}},
        "binding": passing,
        "name": passing,
        "offer": {**passing, "offer": {"env": {"PLACE": "${self.host}:${self.port}"}, "organisations": ["guest"]}},
        "why": passing,
    }[call]
    if call == "container-route":
        serve = f"echo {ANSWER} >/tmp/index.html; exec httpd -f -p {port} -h /tmp"
        return component(serve if owner == "self" else SLEEP, node, True, **fields)
    return component(SLEEP, node, False, **fields, **({"command": recorder(f"self-{node}", [port])} if owner == "self" else {}))


def client(places: list[str], **fields: Any) -> dict[str, Any]:
    """A component that calls these places, which may refer to its bindings."""
    script = fetching([f"$PLACE{index}" for index in range(len(places))])
    variables = {f"PLACE{index}": place for index, place in enumerate(places)}
    return component(f"while :; do {script}; echo has-called; sleep 3; done", "vm2", False, env=variables, **fields)


def nodes_of(owner: str) -> dict[str, str]:
    """The node of each call that is tried at this owner's ports. They alternate, so each call meets strangers on both."""
    # An agent refuses to run a component that declares a port of another instance. One route shows that.
    calls = ["http-route-command", *(call for call in CHECKS if call != "health-named")] if owner == "container" else PORT_CALLS
    return {call: NODES[(PORT_CALLS.index(call) + (owner == "machine")) % 2] for call in calls}


def launch_naming_ports(fleet: ReachFleet, owner: str) -> list[str]:
    """Launches `at-OWNER` with a component for each call, and returns the clients of those that need one."""
    name = f"at-{owner}"
    components = {call: naming_a_port(fleet, call, owner, node) for call, node in nodes_of(owner).items()}
    if owner == "container":
        fleet.by("caller", "launch", fleet.write(name, components))
        return []
    named = f"name:{fleet.port(owner, nodes_of(owner)['name'], 'name')}"
    components["client"] = client([named, "${binding.host}:${binding.port}"], binds=["binding"])
    fleet.by("caller", "launch", fleet.write(name, components))
    offer = f"offer.{name}.caller"
    fleet.by("guest", "launch", fleet.write(f"guest-{owner}", {"client": client([f"${{{offer}.PLACE}}"], binds=[offer])}))
    return [f"{name}.client", f"guest-{owner}.client"]


def knock(fleet: ReachFleet, owner: str) -> dict[str, str]:
    """Returns the door's answer for each route."""

    def ask(call: str) -> str:
        way = ["-H", f"Host: {call}.{owner}.test", fleet.first.address]
        if call.startswith("tcp"):
            way = [f"{fleet.first.address}:{door_port(call, owner)}"]
        return inside(fleet.first, "curl", "-sm", "20", "-w", " status %{http_code} exit %{exitcode}", *way, check=False)

    return {call: ask(call) for call in nodes_of(owner) if call in ROUTES}


def point_at_ports(fleet: ReachFleet, owner: str) -> None:
    """Returns when each run has been tried, each client has called, and the door knows each route."""

    def is_tried(call: str, report: dict[str, Any]) -> bool:
        if owner != "self" and call.startswith("health"):
            return "is held by a program that is not part of this instance" in str(report)
        return bool(report.keys() & {"pid", "lastEnd"}) or "another instance of this node has the port" in str(report)

    def untried() -> dict[str, Any]:
        return {call: report for call, report in fleet.reports(f"at-{owner}").items() if not is_tried(call, report)}

    def unknown() -> dict[str, str]:
        # curl's exit code 7 means that nothing listens.
        return {call: said for call, said in knock(fleet, owner).items() if re.search("status 404|exit 7$", said)}

    clients = launch_naming_ports(fleet, owner)
    wait_until(lambda: no_complaint(untried()), "the runs")
    if "added-route" in nodes_of(owner):
        fleet.by("caller", "routes", "add", f"at-{owner}.added-route", f"added-route.{owner}.test", "--tls", "off")
    for name in clients:
        wait_until(lambda: "has-called" in fleet.megam("logs", name, check=False), f"{name} to call")
    wait_until(lambda: no_complaint(unknown()), "the door to know the routes")


def test_a_port_that_a_component_names_and_holds_is_called(fleet: ReachFleet) -> None:
    def unheard(calls: list[str]) -> list[str]:
        arrived = fleet.arrivals("at-self")
        return [call for call in calls if "self" not in map(owner_of, arrived[call])]

    point_at_ports(fleet, "self")
    wait_until(lambda: no_complaint({call: said for call, said in knock(fleet, "self").items() if ANSWER not in said}), "the routes")
    # `why` calls all declared ports, so it comes after the others have shown that they arrive by themselves.
    wait_until(lambda: no_complaint(unheard([*CHECKS, *CLIENTS])), "the checks and the clients")
    assert unheard(["why"])
    fleet.by("caller", "why", "at-self", check=False)
    wait_until(lambda: not unheard(["why"]), "the probe of why")


@pytest.mark.parametrize("owner", STRANGERS)
def test_a_port_that_a_component_names_and_another_holds_is_not_called(fleet: ReachFleet, owner: str) -> None:
    def provoke() -> dict[str, list[str]]:
        knock(fleet, owner)
        assert f"at-{owner}" in fleet.by("caller", "why", f"at-{owner}", check=False)
        return trespasses(fleet, PORT_CALLS)

    point_at_ports(fleet, owner)
    # An agent looks at its ports each second, and a primary is checked every two.
    holds_for(provoke, 4, "no call may reach another's port")
    assert not trespasses(fleet, PORT_CALLS)


def saving_to(place: str, node: str, **fields: Any) -> dict[str, Any]:
    keys = {field: {"secret": "key"} for field in ("password", "access-key", "secret-key")}
    return component(SLEEP, node, False, volumes=["data"], backup={"schedule": "0 0 29 2 *", "to": f"s3:http://{place}/bucket", **keys}, **fields)


def test_a_backup_reaches_only_what_a_component_does(fleet: ReachFleet) -> None:
    places = {node: fleet.places("backup", node) if node == "vm2" else few(fleet, "backup", node) for node in NODES}
    components = {f"{name}-{node}": saving_to(place, node) for node in NODES for name, place in places[node].items()}
    fleet.by("caller", "secrets", "set", "saved", "key", text="sesame-sesame")
    fleet.by("caller", "launch", fleet.write("saved", components), "--wait")
    # An agent lists a new repository at once, in the way in which it later saves.
    for node in NODES:
        fleet.wait_attempts(node, places[node])
        check(fleet, "backup", places[node])


def test_a_restore_reaches_only_what_a_component_does(fleet: ReachFleet) -> None:
    """Only after the loss of its node is an instance restored from a repository in which no backup is known."""
    places = few(fleet, "restore", "vm1")
    # These may run anywhere, and begin on the node with less reserved.
    fleet.by("caller", "launch", fleet.write("ballast", {"main": component(SLEEP, "vm1", False, requirements=ONE_CORE_OF_VM1)}), "--wait")
    for name, place in places.items():
        fleet.by("caller", "secrets", "set", f"lost-{name}", "key", text="sesame-sesame")
        fleet.by("caller", "launch", fleet.write(f"lost-{name}", {"main": saving_to(place, "vm2", requirements={})}), "--wait")
    assert {f"lost-{name}.main.0" for name in places} <= fleet.hosts["vm2"].instances().keys()
    fleet.agents["vm2"].kill()
    fleet.agents["vm2"].wait()
    try:
        wait_until(lambda: fleet.megam("nodes").count(" up ") == 1, "the lease to end")
        for name in places:
            fleet.by("caller", "backups", "restore", f"lost-{name}.main.0")
        fleet.wait_attempts("vm1", places)
    finally:
        fleet.start_agent(fleet.hosts["vm2"])
        wait_until(lambda: fleet.megam("nodes").count(" up ") == 2, "the node to return")
    wait_until(lambda: "machine-vm1 at 127.0.0.1" in fleet.arrivals()["restore"], "a restore to arrive where it may")
    check(fleet, "restore", places)


def image_at(place: str, node: str, pull: str = "always") -> dict[str, Any]:
    """With `pull: always` no look-up is made, so only a pull calls the registry."""
    return component(SLEEP, node, True, image=f"{place}/app", pull=pull)


@pytest.mark.parametrize("node", NODES)
def test_the_look_up_of_an_image_reaches_only_what_a_component_does(fleet: ReachFleet, node: str) -> None:
    places = fleet.places("look-up", node)
    fleet.by("caller", "plan", fleet.write("planned", {name: image_at(place, node, "missing") for name, place in places.items()}))
    fleet.wait_attempts(node, places)
    check(fleet, "look-up", places)


def test_a_pull_reaches_only_what_a_component_does(fleet: ReachFleet) -> None:
    places = fleet.places("pull", "vm2")
    file = fleet.write("pulled", {name: image_at(place, "vm2") for name, place in places.items()})
    fleet.by("caller", "plan", file)
    assert not fleet.arrivals()["pull"]
    fleet.by("caller", "launch", file)
    fleet.wait_attempts("vm2", places)
    check(fleet, "pull", places)


def test_the_pull_before_an_update_reaches_only_what_a_component_does(fleet: ReachFleet) -> None:
    places = few(fleet, "preflight", "vm1")
    # An update ends at its first failure, so each place needs an assembly.
    for name, place in places.items():
        fleet.by("caller", "launch", fleet.write(f"updated-{name}", {"main": component(SLEEP, "vm1", False)}), "--wait")
        fleet.by("caller", "update", fleet.write(f"updated-{name}", {"main": image_at(place, "vm1")}))
    fleet.wait_attempts("vm1", places)
    check(fleet, "preflight", places)


@pytest.mark.parametrize("call", ["git", "git-redirect", "forge"])
def test_a_git_source_reaches_only_what_a_component_does(fleet: ReachFleet, call: str) -> None:
    def follow(place: str) -> str:
        """A listener is neither a repository nor a forge, so no source is stored."""
        words = {
            "git": [f"http://{place}/shop.git"],
            "git-redirect": [f"http://{fleet.outsider.address}:{GIT_PORT}/to/{place.replace(':', '+')}/shop.git"],
            "forge": [f"http://{place.partition(':')[0]}:{GIT_PORT}/acme/shop.git", "--forge=gitea", f"--forge-url=http://{place}"],
        }[call]
        return fleet.by("caller", "deploy", *words, "--name=followed", "--branch=main", "--token-file", "-", text="sesame-sesame", check=False)

    places = few(fleet, call, "vm1")
    # A call that gets no answer takes 20 s.
    with ThreadPoolExecutor(len(places)) as pool:
        answers = list(pool.map(follow, places.values()))
    assert "followed" not in fleet.by("caller", "git", "list"), answers
    fleet.wait_attempts("vm1", places)
    check(fleet, call, places)


def test_a_login_at_a_registry_calls_nobody(fleet: ReachFleet) -> None:
    for place in few(fleet, "login", "vm1").values():
        fleet.by("caller", "registries", "add", place, "--user", "ann", text="sesame-sesame")
    check(fleet, "login", {})


@pytest.mark.parametrize("kind", CHANNELS)
def test_a_channel_reaches_nothing_on_a_node(fleet: ReachFleet, kind: str) -> None:
    places = fleet.places(kind, "vm1")
    for owner in ("process", "machine"):
        places[f"{owner}-localhost"] = f"localhost:{fleet.port(owner, 'vm1', kind)}"
        places[f"{owner}-mapped"] = f"[::ffff:{fleet.hosts['vm2'].address}]:{fleet.port(owner, 'vm2', kind)}"
    if kind != "webhook":
        # Each attempt waits for the engine, which judges the addresses of all kinds alike.
        places = {name: places[name] for name in [*FEW, "container-bridge", "container-name", "outside"]}

    def add(person: str, place: str) -> str:
        mail = [f"smtp://{place}", "--no-tls", "--from=a@b.test", "--to=a@b.test"]
        return fleet.by(person, "notify", "add", kind, *(mail if kind == "mail" else [f"http://{place}/topic"]), "--replace", check=False)

    if kind == "heartbeat":
        for place in places.values():
            assert "admin" in add("caller", place)
        assert not fleet.arrivals()[kind]
    else:
        for name, place in places.items():
            assert name == "outside" or "which this channel may not call" in add("caller", place), name
    person = "admin" if kind == "heartbeat" else "caller"
    add(person, places["outside"])
    check(fleet, kind, places)
    fleet.by(person, "notify", "rm", kind)


@pytest.fixture
def may_build(fleet: ReachFleet) -> Iterator[None]:
    fleet.by("admin", "organisations", "grant", "caller", "container-engine")
    yield
    fleet.by("admin", "organisations", "revoke", "caller", "container-engine")


def build(fleet: ReachFleet, dockerfile: str) -> None:
    """Builds on the voter. A last step fails, so nothing is launched."""
    (fleet.first.directory / "context").mkdir(exist_ok=True)
    (fleet.first.directory / "context/Dockerfile").write_text(f"{dockerfile}\nCOPY missing /\n")
    said = fleet.by("caller", "launch", fleet.write("built", {"main": {"build": "context"}}), check=False)
    assert "the build of main has failed" in said, said


def check_builds(fleet: ReachFleet, call: str, dockerfile: str) -> None:
    # A call to an undeclared port gets no answer, and podman would try for minutes. Pulls try those, by the same kind of service.
    names = ["container-near", "container-far", "machine-loopback", "own-far"]
    places = {name: place for name, place in fleet.places(call, "vm1").items() if name in names}
    for place in places.values():
        build(fleet, dockerfile.format(place))
    fleet.wait_attempts("vm1", places)
    check(fleet, call, places)


ADD = "FROM localhost/busybox\nADD http://{}/page /"


@pytest.mark.usefixtures("may_build")
@pytest.mark.parametrize(("call", "dockerfile"), [("build-from", "FROM {}/base"), ("build-add", ADD)], ids=["from", "add"])
def test_a_build_fetches_only_from_what_a_component_reaches(fleet: ReachFleet, call: str, dockerfile: str) -> None:
    check_builds(fleet, call, dockerfile)


@pytest.mark.usefixtures("may_build")
def test_a_step_of_a_build_reaches_no_other_organisation(fleet: ReachFleet) -> None:
    places = fleet.places("build-run", "vm1")
    build(fleet, f"FROM localhost/busybox\nRUN {fetching(list(places.values()))}")
    # A step has a loopback of its own, and belongs to no organisation.
    check(fleet, "build-run", {name: places[name] for name in ("machine-near", "machine-far", "outside")})


def restart_voter(fleet: ReachFleet) -> None:
    def starts() -> int:
        return (fleet.processes.directory / "vm1.log").read_text().count(READY)

    before = starts()
    fleet.agents["vm1"].terminate()
    fleet.agents["vm1"].wait(120)
    fleet.start_agent(fleet.first)
    wait_until(lambda: starts() > before, "the voter")
    wait_until(lambda: "is-back" in fleet.by("caller", "exec", "-n", "own.own-vm1", "--", "echo", "is-back", check=False), "its agent")


@pytest.mark.usefixtures("may_build")
def test_a_node_that_closes_no_address_builds_behind_the_walls_too(fleet: ReachFleet) -> None:
    fleet.closed_addresses = "none"
    restart_voter(fleet)
    check_builds(fleet, "build-unclosed", ADD)


def test_an_engine_without_a_second_service_pulls_only_from_what_a_component_reaches(fleet: ReachFleet) -> None:
    """An agent has no second service for Docker, nor for a podman that it calls by TCP."""

    def is_over(name: str, report: str) -> bool:
        is_refused = "takes no connection from this organisation" in report
        return "cannot pull image" in report and is_refused == (owner_of(name) in VICTIMS)

    def unfinished() -> dict[str, str]:
        return {name: str(report) for name, report in fleet.reports("plain").items() if not is_over(name, str(report))}

    fleet.calls_engines_by_tcp = True
    restart_voter(fleet)
    places = few(fleet, "plain-pull", "vm1")
    fleet.by("caller", "launch", fleet.write("plain", {name: image_at(place, "vm1") for name, place in places.items()}))
    wait_until(lambda: no_complaint(unfinished()), "each pull to fail")
    check(fleet, "plain-pull", places)


def test_nothing_has_arrived_late(fleet: ReachFleet) -> None:
    assert not trespasses(fleet, CALLS)
