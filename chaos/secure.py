"""The testbed as a secure cluster. The members, the spare and the proxies join by the voters' URL, and the agents are workers.

The clients and the engines use a copy of the credentials that the first member has written.
"""

import json
import os
import shutil
import subprocess
from pathlib import Path

from checks import wait_serving
from harness import clean_environment
from hosts import Host
from machines import PROGRAMS, SITE, Agent, Machine, Server, address_flags
from sealed_values import sealed_by, sealing_keys, unseal
from secure_cluster import Credentials
from testbed import Testbed, require

# These are in memory, so that no key stays among a run's evidence.
CREDENTIALS = SITE.parent / "credentials"
ADMIN = Credentials(CREDENTIALS / "ca.crt", CREDENTIALS / "admin.pem", CREDENTIALS / "admin.pem")


class Worker(Agent):
    def argv(self) -> list[str | Path]:
        return [*super().argv(), *address_flags(self.host)]


class SecureTestbed(Testbed):
    is_secure = True

    def _proxy(self, name: str, host: Host) -> Server:
        """Only the proxy of a voter-admitted machine passes a caller's identity on. Without self-repair it takes no seat."""
        return Server(name, host, [PROGRAMS / "gulpd", "--name", name, "--data-dir", "data", "--autopilot=false", *address_flags(host)])

    def _agent(self, name: str, host: Host) -> Machine:
        return Worker(name, host, [PROGRAMS / "gulpd", "--name", name, "--data-dir", "data"])

    async def found(self) -> None:
        """Founds the cluster, and admits the spare and the workers. The members then run."""
        self.prepare_founding()
        service = Server("discovery", self.own_host, [PROGRAMS / "gulpd", "--data-dir", "discovery", *address_flags(self.own_host)])
        service.command += ["--discovery-serve", "--initial-cluster", f"default=http://{self.own_host.address}:2380"]
        service.start()
        new = ["--endpoints", service.url, "discovery", "new", "--secure", f"--size={len(self.members)}"]
        url = (await self.until("a secure URL", lambda: self.command("gulpctl", *new))).strip()
        for member in [*self.members, self.spare]:
            member.cluster_flags = ["--discovery", url]
        for member in self.members:
            member.start()
        await self.until("the first member's credentials", self._copy_credentials)
        # The names lead to the members also when all have moved.
        by_name = ["--join", ",".join(member.host.name for member in self.members)]
        for proxy in self.proxies:
            proxy.command += ["--discovery", url, *by_name]
        for server in [*self.servers, self.spare]:
            server.secure(ADMIN.grpc_credentials())
        await wait_serving(self, self.members)
        self.spare.start()
        await wait_serving(self, [self.spare])
        self.spare.kill()
        workers = await self.until("the workers' URL", lambda: self.command("gulpctl", "--endpoints", self.endpoints, "join-url", "worker"))
        for agent in self.agents:
            agent.command += ["--discovery", workers.strip(), *by_name]

    def _copy_credentials(self) -> None:
        data = self.members[0].disk.data
        note = data / "credentials/cluster.json"
        require(note.exists() and len(json.loads(note.read_text())["members"]) == len(self.members), "they are not complete")
        shutil.rmtree(CREDENTIALS, ignore_errors=True)
        require(subprocess.run(["cp", "-a", data / "credentials", CREDENTIALS]).returncode == 0, "they have changed meanwhile")
        os.environ["GULP_CREDENTIALS"] = str(CREDENTIALS)
        self._sealing_keys = sealing_keys(data)

    def environment(self, program: str) -> dict[str, str]:
        return clean_environment(**ADMIN.environment if program == "etcdctl" else {})

    def opened(self, key: bytes, value: bytes) -> bytes:
        return unseal(key, value, self._sealing_keys) if sealed_by(value) else value
