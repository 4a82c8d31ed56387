"""An agent that lives and is cut off from the store, by a network that fails between them (link.py)."""

import sys
from pathlib import Path

import pytest
from harness import free_ports
from launch_harness import Program, live_runs, process_state, running_site, tidy
from stamps import assert_no_overlap, overlaps, stamped_runs
from waiting import no_complaint, wait_until

pytestmark = pytest.mark.open_cluster("a worker finds the members itself, and would go past the links")

LINK = Path(__file__).parents[1] / "link.py"


class Link(Program):
    """The network between one program and all members."""

    def __init__(self, site, name):
        super().__init__(site, name)
        self.ports = free_ports(len(site.store.members))
        self.endpoints = [f"127.0.0.1:{port}" for port in self.ports]

    def argv(self):
        pairs = [f"{port}:{member.client_port}" for port, member in zip(self.ports, self.site.store.members)]
        return [sys.executable, "-S", "-B", LINK, *pairs]


def with_links(site):
    agent = site.agents[0]
    agent.link = Link(site, f"link-{agent}").start()
    agent.endpoints = agent.link.endpoints


@pytest.fixture(scope="module")
def linked(server, programs, module_processes):
    with running_site(server, programs, module_processes, prepare=with_links, announced=False) as site:
        yield site
        site.agents[0].link.kill()


@pytest.fixture
def site(linked):
    with tidy(linked):
        try:
            yield linked
        finally:
            link = linked.agents[0].link
            if link.is_frozen:
                link.thaw()
            if not link.is_running:
                link.start()


def launch_both(site, word):
    name = site.launch(word, site.stamper("keep", 3), site.stamper("stop", 3, on_disconnect="stop"))
    return name, site.wait_settled(name)


@pytest.mark.parametrize("how", ["freeze", pytest.param("kill", marks=pytest.mark.long("launches"))])
def test_an_agent_cut_off_ends_what_must_not_run_twice_and_keeps_the_rest(site, how):
    agent = site.agents[0]
    name, before = launch_both(site, f"cut-{how}")
    kinds = {i.split(".")[1]: i for i, run in before.items() if run.node == agent.name}
    assert set(kinds) == {"keep", "stop"}, f"the instances are not spread: {before}"
    getattr(agent.link, how)()
    wait_until(lambda: no_complaint(site.moved(name, [agent])), f"all of {agent} to run elsewhere")
    here = {i for i, runs in live_runs(site.tag).items() for run in runs if run.node == agent.name}
    assert here == {kinds["keep"]}, f"{agent} is cut off and runs {here}"
    assert process_state(before[kinds["keep"]].pid) in ("S", "R"), "`keep` was interrupted"

    agent.link.thaw() if how == "freeze" else agent.link.start()
    wait_until(lambda: no_complaint(site.unsettled(name)), f"one of each to run with {agent} connected again")
    assert_no_overlap(site.stamps, f"{name}.stop")
    # The same stamps show the two runs of `keep`.
    assert overlaps(stamped_runs(site.stamps)[kinds["keep"]])
