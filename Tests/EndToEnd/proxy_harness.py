"""`grpc-proxy start` and `gateway start` as processes that can be asked like a member."""

import re
from collections.abc import Sequence

from harness import Member, Server, free_ports


def metric(member: Member, name: str) -> float:
    """Returns the sum of the samples whose line starts with `name`."""
    lines = [line for line in member.http("/metrics", timeout=30)[1].splitlines() if line.startswith(name)]
    assert lines, f"{member.name} has no metric {name}"
    return sum(float(line.split()[-1]) for line in lines)


class Proxy(Member):
    @classmethod
    def before(cls, members: Sequence[Member], *flags: str, command: str = "grpc-proxy", server: Server | None = None) -> "Proxy":
        """Starts a proxy with these members as its endpoints."""
        (port,), processes = free_ports(1), members[0].processes
        words = [command, "start", f"--listen-addr=127.0.0.1:{port}", *(f"--endpoints={member.endpoint}" for member in members), *flags]
        return cls(server or members[0].server, processes, f"proxy-{port}", port, 0, processes.directory, "", words).start()

    def argv(self) -> list[str]:
        return [self.server.binary, *self.flags]

    def upstream(self) -> str | None:
        """Returns the endpoint that the proxy uses."""
        found = re.search(r'gulpd_proxy_member\{endpoint="(.*)"', self.http("/metrics", timeout=30)[1])
        return found and found[1]
