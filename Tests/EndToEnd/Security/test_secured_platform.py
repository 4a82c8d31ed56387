"""The platform on a store with mutual TLS and logins. Each program's user has only the rights that docs/operate/connecting.md lists."""

import contextlib
import dataclasses
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from certificates import Authority
from harness import Cluster, Processes, Server, built, clean_environment, current_etcd, free_ports
from launch_harness import Agent, Answer, MachineAgent, Programs, Site, agent_flags, live_runs, process_environment
from platform_harness import Gateway, Service
from test_secured_members import Machine
from test_tosca_lifecycle import Template
from waiting import wait_until

pytestmark = [
    pytest.mark.gulpd_only("it brings both kinds of store itself"),
    pytest.mark.open_cluster("it is about etcd's own TLS and logins"),
]

RIGHTS = {
    "engine": {"/megam/": "readwrite", "/app/": "readwrite"},
    "agent": {"/megam/": "readwrite", "/app/": "readwrite", "/gulp/retired/": "read"},
    "gateway": {"/megam/": "readwrite", "/app/": "readwrite", "/gulp/": "readwrite"},
    "analytics": {"/megam/": "read", "/megam/analytics/": "readwrite"},
    "person": {"/megam/": "readwrite", "/app/": "readwrite", "/gulp/": "readwrite"},
}
# Every password begins with this, so one search finds any of them.
SECRET = "never-shown-"
QUICK = ["--bcrypt-cost=4", "--heartbeat-interval=50", "--election-timeout=500"]


class SecuredSite(Site):
    """One member with mutual TLS, an agent and an engine."""

    def __init__(self, server: Server, programs: Programs, processes: Processes, agent_in_member: bool = False) -> None:
        super().__init__(server, programs, processes, agents=0, engines=1, lease=30)
        self.authority = Authority(processes.directory / "authority")
        self.identity = self.authority.anonymous
        flags = QUICK + (agent_flags(programs.guard, self.lease) if agent_in_member else [])
        self.store = Cluster(server, processes, 1, flags).secure(self.authority, peers=False)
        self.url = self.store.members[0].client_url
        # The harness reads the store by the name in its certificate.
        self.store.members[0].credentials = self.authority.issue("root").grpc_credentials()
        self.agents = [MachineAgent(self, self.store.members[0]) if agent_in_member else SecuredAgent(self, "n1")]
        self.engines[0].endpoints = [self.url]
        self.engines[0].flags = self.flags("engine")

    def password_file(self, user: str) -> Path:
        path = self.processes.directory / f"{user}.password"
        path.write_text(f"{SECRET}{user}\n")
        return path

    def flags(self, user: str) -> list[str]:
        return [*self.identity.client_flags(), "--user", user, "--password-file", str(self.password_file(user))]

    def gulpctl(self, *arguments: str, stdin: str = "") -> None:
        argv = [built("gulpctl"), "--endpoints", self.url, *self.flags("root"), *arguments]
        done = subprocess.run(argv, input=stdin, capture_output=True, text=True, env=clean_environment(), timeout=60)
        assert done.returncode == 0, done.stderr

    def add_users(self, *users: str) -> None:
        self.gulpctl("user", "add", f"root:{SECRET}root")
        for user in users:
            self.gulpctl("user", "add", f"{user}:{SECRET}{user}")
            self.gulpctl("role", "add", user)
            self.gulpctl("user", "grant-role", user, user)
            for prefix, kind in RIGHTS[user].items():
                self.gulpctl("role", "grant-permission", user, kind, prefix, "--prefix")

    def megam(self, *arguments: object, expect: int = 0, flags: list[str] | None = None, **variables: str) -> Answer:
        argv = [self.programs.megam, *(self.flags("person") if flags is None else flags), *map(str, arguments)]
        environment = clean_environment(MEGAM_ENDPOINTS=self.url, **variables)
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, env=environment)
        assert done.returncode == expect, f"megam {arguments} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return Answer(done.returncode, done.stdout, done.stderr)


class SecuredAgent(Agent):
    """An agent that has its password in its environment, where a component might inherit it."""

    def start(self) -> "SecuredAgent":
        site, identity = self.site, self.site.identity
        argv = [self.gulpd, "--name", self.name, "--data-dir", self.data, "--agent-endpoints", site.url]
        argv += [f"--store-cacert={identity.ca}", f"--store-cert={identity.cert}", *agent_flags(self.guard, site.lease)]
        variables = {"ETCDCTL_KEY": str(identity.key), "ETCDCTL_USER": "agent", "ETCDCTL_PASSWORD": f"{SECRET}agent"}
        self.process = site.processes.start(argv, self.name, env=clean_environment(**variables))
        return self


@contextlib.contextmanager
def secured_site(*arguments: object, **options: object) -> Iterator[SecuredSite]:
    site = SecuredSite(*arguments, **options)
    try:
        site.store.start()
        yield site
    finally:
        site.end()


def launch_linked_hosts(site: SecuredSite) -> Template:
    """Launches a template whose second host waits for the record of the first."""
    template = Template(site, "linked")
    configure = {"add_source": template.script("add_source")}
    link = {"node": "db", "relationship": {"type": "DependsOn", "interfaces": {"Configure": configure}}}
    template.node("app", "a", {"dependency": link})
    template.node("db", "b")
    template.do("launch")
    template.expect("b0:create b0:configure b0:start a0:create a0:configure a0:start b0:add_source>a.0")
    return template


@pytest.mark.parametrize("kind", ["gulpd", pytest.param("etcd", marks=pytest.mark.long("security"))])
def test_all_programs_launch_an_assembly(kind: str, server: Server, programs: Programs, processes: Processes) -> None:
    with secured_site(current_etcd() if kind == "etcd" else server, programs, processes) as site:
        site.add_users(*RIGHTS)
        site.gulpctl("auth", "enable")
        gateway = Gateway(processes, site.url, str(processes.directory / "gateway.db"), site.flags("gateway")).start()
        Service(processes, "megam-analytics", ["--endpoints", site.url, *site.flags("analytics")]).start()
        site.start()
        gateway.wait_parts(store="ok", analytics="ok")
        name = site.launch("web", site.shell("web", "env; echo hello there; exec sleep 300", ready_after="10ms"))

        (run,) = live_runs(site.tag)[f"{name}.web.0"]
        variables = process_environment(run.pid)
        assert (variables["MEGAM_ENDPOINTS"], variables["MEGAM_STORE_CACERT"]) == (site.url, str(site.identity.ca))
        for pid in (run.pid, run.guard):
            text = json.dumps(process_environment(pid))
            assert SECRET not in text and str(site.identity.key) not in text and "ETCDCTL_" not in text
        wait_until(lambda: "hello there" in site.megam("search", "hello").out, "the analytics to have the line")

        # Every program loses its token, and none may notice.
        for user in RIGHTS:
            site.gulpctl("user", "passwd", user, "--interactive=false", stdin=f"{SECRET}{user}")
        site.megam("scale", name, "web=2", "--wait")
        admin = gateway.client()
        through_gateway = {"MEGAM_GATEWAY": gateway.url, "MEGAM_KEY": admin.token}
        for command in (["list"], ["show", name], ["events", name], ["nodes"], ["destroy", name, "--wait"]):
            done = subprocess.run([programs.megam, *command], capture_output=True, env=clean_environment(**through_gateway), timeout=90)
            assert done.returncode == 0, done.stderr

        template = launch_linked_hosts(site)
        template.do("destroy")
        assert not site.keys(f"/app/{template.name}/")
        if kind == "etcd":
            # This takes some seconds, and needs the same rights in both stores.
            site.megam("nodes", "retire", "n1")
            site.megam("nodes", "adopt", "n1")
            site.wait_up()
        shown = [log.read_text() for log in processes.logs] + [admin.get(path).text for path in ("/v2/health", "/v2/nodes", "/metrics")]
        assert not [text for text in shown if SECRET in text]
        own = [log.read_text() for log in processes.logs if log != site.store.members[0].log_path]
        assert not [line for text in own for line in text.splitlines() if "permission denied" in line or "auth token" in line]


def test_an_agent_beside_a_member_needs_no_credentials(server: Server, programs: Programs, processes: Processes) -> None:
    with secured_site(server, programs, processes, agent_in_member=True) as site:
        site.add_users("engine", "person")
        site.start()
        site.gulpctl("auth", "enable")
        name = site.launch("web", site.shell("web", "exec sleep 300", ready_after="10ms"))
        (run,) = live_runs(site.tag)[f"{name}.web.0"]
        assert process_environment(run.pid)["MEGAM_ENDPOINTS"] == site.url

        files = site.identity.client_flags()
        variables = {f"MEGAM_STORE_{field.upper()}": str(path) for field, path in dataclasses.asdict(site.identity).items()}
        variables |= {"MEGAM_STORE_CACERT": variables.pop("MEGAM_STORE_CA"), "ETCDCTL_USER": f"person:{SECRET}person"}
        assert name in site.megam("list", flags=[], **variables).out
        assert name in site.megam("list", *site.flags("person"), flags=[]).out
        assert "demands a login; give --user" in site.megam("list", flags=files, expect=1).err
        assert "authentication failed" in site.megam("list", flags=[*files, "--user", "person:wrong"], expect=1).err
        assert "check --cacert" in site.megam("list", flags=[], expect=5).err
        assert "--user has no password" in site.megam("list", flags=["--user", "person"], expect=2).err
        assert "is for the store" in site.megam("login", "http://127.0.0.1:1", flags=["--user", "a:b"], expect=2).err


@pytest.mark.long("security")
def test_an_agent_beside_a_proxy_logs_in_through_it(server: Server, programs: Programs, processes: Processes) -> None:
    with secured_site(server, programs, processes) as site:
        site.add_users("engine", "person", "agent")
        site.gulpctl("member", "voters", "1")
        for kind, prefix in (("read", "/gulp/"), ("readwrite", "/gulp/standbys/")):
            site.gulpctl("role", "grant-permission", "agent", kind, prefix, "--prefix")
        site.gulpctl("auth", "enable")
        flags = [f"--join={site.url}", *site.identity.server_flags(), *agent_flags(programs.guard, site.lease)]
        flags += ["--store-user=agent", f"--store-password-file={site.password_file('agent')}"]
        proxy = Machine(server, processes, "p1", *free_ports(2), processes.directory / "p1", "", flags, client_scheme="https")
        site.agents = [MachineAgent(site, proxy)]
        site.start()
        site.gulpctl("user", "passwd", "agent", "--interactive=false", stdin=f"{SECRET}agent")
        name = site.launch("web", site.shell("web", "exec sleep 300", ready_after="10ms"))
        (run,) = live_runs(site.tag)[f"{name}.web.0"]
        assert process_environment(run.pid)["MEGAM_ENDPOINTS"] == proxy.client_url
        assert not (proxy.data / "member").exists() and SECRET not in proxy.log


@pytest.mark.long("security")
def test_linked_hosts_go_on_when_logins_are_switched_on(server: Server, programs: Programs, processes: Processes) -> None:
    """The runners begin at the plain store, and must move to the agent."""
    site = Site(server, programs, processes, agents=0, engines=1, lease=30, agents_in_members=True)
    site.engines[0].flags = ("--user", "root:r")
    try:
        site.start()
        template = launch_linked_hosts(site)
        for line in ("user add root:r", "auth enable"):
            subprocess.run([built("gulpctl"), "--endpoints", site.store.endpoints, *line.split()], check=True)
        template.do("scale", "a=2", "--user", "root:r")
        template.expect("a1:create a1:configure a1:start b0:add_source>a.1")
    finally:
        site.end()


@pytest.mark.parametrize("program", ["megamd", "megam-gateway", "megam-analytics", "gulpd"])
def test_a_program_with_a_missing_file_does_not_start(program: str, processes: Processes) -> None:
    store = ["--endpoints", "127.0.0.1:1"] if program != "gulpd" else ["--agent", "--agent-endpoints", "127.0.0.1:1"]
    listen = ["--listen", "127.0.0.1:0"] if program.startswith("megam-") else []
    environment = clean_environment(ETCDCTL_USER="ann", ETCDCTL_PASSWORD_FILE="missing")
    done = subprocess.run([built(program), *store, *listen], env=environment, cwd=processes.directory, capture_output=True, text=True, timeout=60)
    assert done.returncode == (1 if program == "gulpd" else 2), done.stderr
    assert "ETCDCTL_PASSWORD_FILE: cannot read the password in missing" in done.stderr
