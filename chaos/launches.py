"""The launches of a run: one lasts, and each round launches another and destroys that of the round before."""

from etcd3.etcdrpc import kv_pb2, rpc_pb2
from launch_harness import Site, live_runs
from testbed import Testbed, require
from timeline import Finding

IDLE = "exec sleep infinity"
# A run holds its instance's lock for as long as it lives, so a second run notices the first.
EXCLUSIVE = f'exec 9>>"$LOCKS/$MEGAM_INSTANCE"; flock -n 9 || echo "$MEGAM_INSTANCE on $MEGAM_NODE" >>"$LOCKS/twice"; {IDLE}'


class Launches(Site):
    """Looks at launches as the end-to-end tests do, on the testbed's machines instead of a site's own."""

    def __init__(self, bed: Testbed) -> None:
        self.bed, self.processes, self.tag = bed, bed.own_host.processes, "chaos"
        self._locks = bed.own_host.directory
        self._wanted: list[str] = []

    @property
    def live_nodes(self) -> set[str]:
        return {agent.name for agent in [*self.bed.agents, *self.bed.guests]}

    def ask(self, request: rpc_pb2.RangeRequest) -> rpc_pb2.RangeResponse:
        return self.bed.leader.kv.Range(request, 10)

    def value_of(self, kv: kv_pb2.KeyValue) -> bytes:
        return self.bed.opened(kv.key, kv.value)

    async def add(self, word: str) -> None:
        """Launches an assembly that `check` demands, and does not wait for it to run."""
        self._wanted.append(await self.launch(word))

    async def launch(self, word: str, **fields: object) -> str:
        """Launches an assembly with these fields in each component, and returns its name."""
        name = self.name(word)
        single = self.shell("single", EXCLUSIVE, count=2, on_disconnect="stop", env={"LOCKS": str(self._locks)}, **fields)
        file = self.write({"name": name, "components": [single, self.shell("kept", IDLE, **fields)]})
        await self.bed.until(f"the launch of {name}", lambda: self._exists(name) or self.megam("launch", str(file)))
        file.unlink()
        return name

    async def wait_running(self, name: str) -> None:
        await self.bed.until(f"each instance of {name} to run once", lambda: require(not (complaint := self.unsettled(name)), complaint))

    async def destroy(self, name: str) -> None:
        await self.bed.until(f"the end of {name}", lambda: self._exists(name) and self.megam("destroy", name))

    def forget(self, node: str) -> None:
        if self.bed.is_secure:
            # megam would refuse, because it would revoke a machine whose gulpd goes on.
            for key in (f"/megam/nodes/{node}", f"/megam/drains/{node}"):
                self.bed.etcdctl(self.bed.leader, "del", key)
        elif f"/megam/nodes/{node}" in self.keys("/megam/nodes/"):
            self.megam("nodes", "forget", node)

    async def destroy_passing(self) -> None:
        """Destroys all assemblies but the first, and does not wait for them to go."""
        while len(self._wanted) > 1:
            await self.destroy(self._wanted.pop())

    async def check(self) -> None:
        """Waits until every wanted instance runs once and nothing else runs."""
        await self.bed.until("every launched instance to run once", self._require_settled)
        if (twice := self._locks / "twice").exists():
            raise Finding(f"an instance with `on-disconnect: stop` ran twice at once: {twice.read_text().strip()}")

    def _require_settled(self) -> None:
        keys = self.keys("/megam/agents/")
        for agent in self.bed.agents:
            presence = keys.get(f"/megam/agents/{agent.name}/alive")
            require(presence and presence.value["pid"] == agent.process.pid, f"{agent.name} is not registered")
        for name in self._wanted:
            complaint = self.unsettled(name)
            require(not complaint, f"{name}: {complaint}")
        strays = [instance for instance in live_runs(self.tag) if instance.partition(".")[0] not in self._wanted]
        require(not strays, f"{strays} run, and were destroyed")

    def _exists(self, name: str) -> bool:
        return bool(self.keys(f"/megam/assemblies/{name}/spec"))

    def megam(self, *arguments: str) -> str:
        return self.bed.command("megam", "--endpoints", self.bed.endpoints, *arguments)
