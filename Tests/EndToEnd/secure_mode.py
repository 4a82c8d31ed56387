"""The store of a site that is not marked `open_cluster`: its members are founded by one URL, and its agents join by URLs too.

Programs get no flag for it. They find the first member's credentials by GULP_CREDENTIALS, as they would on that machine.
"""

import json
import os
from collections.abc import Sequence

from discovery_harness import Seeker, run
from etcd3.etcdrpc import rpc_pb2
from harness import Cluster, Processes, Server, built
from sealed_values import sealed_by, sealing_keys, unseal
from secure_cluster import Credentials, Machine
from waiting import wait_until

VARIABLE = "GULP_CREDENTIALS"
DEFAULT_ORGANISATION = "/megam/organisations/default"
PERMISSIONS = ["root", "node-files", "outside-keys", "container-engine", "metadata"]


def administrator() -> Credentials:
    """Returns the credentials of the site that was started last."""
    return SecureStore.running[-1].members[0].admin


class SecureStore(Cluster):
    """The members m1, m2, … of a secure cluster, and the open gulpd that is their discovery service."""

    running: list["SecureStore"] = []

    def __init__(self, server: Server, processes: Processes, size: int = 3, flags: Sequence[str] = ()) -> None:
        self.processes = processes
        self.service = Seeker.make(server, processes, "discovery").start().wait_ready()
        self.url = run(built("gulpctl"), f"--endpoints={self.service.endpoint}", "--command-timeout=60s",
                       "discovery", "new", "--secure", f"--size={size}")  # fmt: skip
        self.members = [Machine.make(server, processes, f"m{number + 1}", self.url, *flags) for number in range(size)]
        for member in self.members:
            member.data = processes.directory / "data" / member.name

    def start(self) -> "SecureStore":
        for member in self.members:
            if not member.is_running:
                member.start()
        for member in self.members:
            member.wait_ready()
        if self not in self.running:
            self._finish_founding()
        return self

    def _finish_founding(self) -> None:
        first = self.members[0]
        note = first.admin.authorities.parent / "cluster.json"
        urls = {member.client_url for member in self.members}
        wait_until(lambda: note.exists() and urls <= set(json.loads(note.read_text())["members"]), f"{note} to list all members")
        for member in self.members:
            state = rpc_pb2.RangeRequest(key=b"/gulp/trust/public/state")
            wait_until(lambda: member.kv.Range(state, timeout=60, wait_for_ready=True).kvs, "the authority's first records")
        self.running.append(self)
        self._publish()
        # The tests of organisations' permissions have clusters of their own.
        record = json.dumps({"permissions": PERMISSIONS, "quota": {}}).encode()
        first.kv.Put(rpc_pb2.PutRequest(key=DEFAULT_ORGANISATION.encode(), value=record), timeout=60, wait_for_ready=True)

    def close(self) -> None:
        super().close()
        if self in self.running:
            self.running.remove(self)
            self._publish()

    def _publish(self) -> None:
        os.environ.pop(VARIABLE, None)
        if self.running:
            os.environ[VARIABLE] = str(self.running[-1].members[0].data / "credentials")

    def worker_url(self, agent_flags: Sequence[str]) -> str:
        """Returns a URL that records the labels and the zone of these flags, because a worker's own do not count."""
        values = dict(zip(agent_flags, agent_flags[1:]))
        labels = [values.get("--agent-labels"), values.get("--agent-zone") and f"zone={values['--agent-zone']}"]
        return run(built("gulpctl"), f"--endpoints={self.endpoints}", *self.members[0].admin.flags, "--command-timeout=60s",
                   "join-url", "worker", "--new", f"--labels={','.join(filter(None, labels))}")  # fmt: skip

    def opened(self, key: bytes, value: bytes) -> bytes:
        return unseal(key, value, sealing_keys(self.members[0].data)) if sealed_by(value) else value
