"""An operator's steps on a host, and the checks after them."""

from hosts import Host
from live_folder import paths_in
from waiting import wait_until

JOINED = "/etc/default/gulpd-join"
DEFAULTS = "/etc/default/gulpd"
# One instance that runs as another user than the agent, and notes each of its starts on a volume.
KEEPER = """
name: keeper
components:
  main:
    command: [sh, -c, "echo started >>$MEGAM_VOLUME_NOTES/starts && exec sleep infinity"]
    user: nobody
    volumes: [notes]
    ready-after: 100ms
"""


def new_url(host: Host, size: int) -> str:
    """Returns a new discovery URL. Its service runs on the host beside the unit, until the next boot."""
    service = f"http://{host.address}:2479"
    if not host.is_active("discovery"):
        urls = ["--listen-peer-urls=http://127.0.0.1:2480", f"--listen-client-urls={service}", f"--advertise-client-urls={service}"]
        host.run("systemd-run", "--unit=discovery", "gulpd", "--discovery-serve", "--data-dir=/run/tokens", *urls)
    command = ["gulpctl", f"--endpoints={service}", "discovery", "new", f"--size={size}"]
    return wait_until(lambda: host.run(*command, check=False).stdout.strip(), "the discovery service to answer")


def found_cluster(*hosts: Host, options: tuple[str, ...] = ()) -> str:
    """Joins the hosts by a new URL, ends its service for good, and returns the URL."""
    url = new_url(hosts[0], len(hosts))
    for host in hosts:
        host.run("gulp-join", url, *options)
    for host in hosts:
        host.wait_for_store()
    hosts[0].run("systemctl", "stop", "discovery")
    return url


def launch_keeper(host: Host) -> None:
    host.run("systemctl", "enable", "--now", "megamd")
    host.write("/root/keeper.yaml", KEEPER)
    wait_until(lambda: " up " in host.run("megam", "nodes", check=False).stdout, "the agent to register")
    host.run("megam", "launch", "/root/keeper.yaml", "--wait", "--wait-timeout", "60s")


def keeper_starts(host: Host) -> int:
    """How often the instance of KEEPER has started."""
    [file] = paths_in(host.path("/var/lib/gulpd/agent/volumes"), "*/*/data/starts")
    return len(file.read_text().splitlines())


def wait_for_keeper(host: Host, starts: int) -> None:
    """Waits until the agent is registered and reports the running instance, which must then have started so often."""

    def is_reported() -> bool:
        if not host.succeeds("megam", "show", "keeper"):
            return False
        reported = [one["report"]["pid"] for one in host.json("megam", "show", "keeper", "-o", "json")["instances"] if one["state"] == "running"]
        return reported == host.processes("sleep") != [] and " up " in host.run("megam", "nodes").stdout

    wait_until(is_reported, "the instance to run")
    assert keeper_starts(host) == starts


def peer_urls(host: Host) -> set[str]:
    """The members' peer URLs; none while the store does not answer."""
    lines = host.run("gulpctl", "--command-timeout=1s", "member", "list", check=False).stdout.splitlines()
    return {line.split(", ")[3] for line in lines}
