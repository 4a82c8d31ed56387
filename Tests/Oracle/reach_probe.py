"""Tries the ways between a project's containers, and those to its published ports."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from compose_model import Model
from facts import PROJECT, Aspect, Facts, Key
from hosts import Host, network_of
from network_probe import OPEN, Port, call, listeners, own_addresses, resolve

# No project declares this port or listens on it. It stands for those that a program opens later.
SPARE_PORT = (9, "tcp")


class Call(NamedTuple):
    """One try of a port. Several may share a key, and then the best answer counts."""

    key: Key
    caller: int
    address: str
    port: Port
    receivers: list[int]
    # Docker's proxy on loopback accepts a connection also for a port without a listener, so there only the way counts.
    is_on_loopback: bool = False

    def answer(self) -> str | None:
        """The value of the fact, or None if nothing arrives."""
        answer = call(self.caller, self.address, self.port, self.receivers)
        return OPEN if answer and self.is_on_loopback else answer


class ReachProbe:
    """`pids` has the first process of each running container, such as `web.0`. `outsider` is a host that runs none."""

    def __init__(self, model: Model, pids: dict[str, int], nodes: list[Host], outsider: Host) -> None:
        self.model, self.pids, self.nodes, self.outsider = model, pids, nodes, outsider
        node_networks = {network_of(node.holder.pid) for node in nodes}
        self.bridged = {container: pid for container, pid in pids.items() if network_of(pid) not in node_networks}
        self.addresses = {container: own_addresses(pid) for container, pid in pids.items()}
        self.listeners = {pid: listeners(pid) for pid in pids.values()}
        self.is_lone = len(model.services) == 1

    def facts(self) -> Facts:
        """Looks every name up in every container, and then makes all calls."""
        facts = self._fixed_address_facts()
        calls = [*self._published_calls(), *self._address_calls()]
        questions = [(caller, name) for caller in self.pids for name in self.model.names]
        with ThreadPoolExecutor(16) as pool:
            found = pool.map(lambda question: resolve(self.pids[question[0]], question[1]), questions)
            for (caller, name), addresses in zip(questions, found):
                if addresses:
                    facts |= self._name_facts(caller, name, addresses)
                    calls += self._name_calls(caller, name, addresses[0])
            for each, answer in zip(calls, pool.map(Call.answer, calls)):
                if answer and facts.get(each.key) != OPEN:
                    facts[each.key] = answer
        return facts

    def _containers_behind(self, name: str) -> list[str]:
        return [container for container in self.pids if _service(container) == self.model.names[name]]

    def _fixed_address_facts(self) -> Facts:
        return {
            Key(container, Aspect.ADDRESS, fixed): "own" if fixed in addresses else "other"
            for container, addresses in self.addresses.items()
            for fixed in self.model.fixed_addresses(_service(container))
        }

    def _name_facts(self, caller: str, name: str, addresses: list[str]) -> Facts:
        """The addresses themselves differ between any two runs. A container's own name counts by where it leads, and others by their number."""
        behind = self._containers_behind(name)
        if not behind:
            return {Key(caller, Aspect.NAME, f"{name} (not running)"): "known"}
        facts = {Key(caller, Aspect.LONE_NAME if self.is_lone else Aspect.NAME, name): "known"}
        if caller not in behind:
            return facts | {Key(caller, Aspect.ADDRESS, f"count of {name}"): str(len(set(addresses)))}
        kind = "lone name" if self.is_lone else "shared name" if len(behind) > 1 else "name"
        place = "loopback" if addresses[0].startswith("127.") else "own" if self.addresses[caller] & set(addresses) else "other"
        return facts | {Key(caller, Aspect.ADDRESS, f"of {kind} {name}"): place}

    def _name_calls(self, caller: str, name: str, address: str) -> Iterator[Call]:
        """Tries each port that is declared or has a listener, also on loopback, and one more."""
        networks = {network_of(self.pids[container]) for container in self._containers_behind(name)}
        if self.is_lone or not networks:
            return
        # Containers may share a network, and then one name leads to the listeners of all.
        receivers = [pid for pid in self.pids.values() if network_of(pid) in networks]
        ports = {port for pid in receivers for port in self.listeners[pid]}
        for port in ports | self.model.declared_ports(self.model.names[name]) | {SPARE_PORT}:
            yield Call(Key(caller, Aspect.REACHES, f"{name}:{port[0]}/{port[1]}"), self.pids[caller], address, port, receivers)

    def _address_calls(self) -> Iterator[Call]:
        """A program may announce its container's address, and the other services then call that."""
        for caller, caller_pid in self.bridged.items():
            for target, target_pid in self.bridged.items():
                if not self.is_lone and caller != target:
                    key = Key(caller, Aspect.REACHES, f"the address of {target}")
                    yield from (Call(key, caller_pid, address, SPARE_PORT, [target_pid]) for address in self.addresses[target])

    def _published_calls(self) -> Iterator[Call]:
        """Tries each node from another host, and from its own loopback."""
        receivers = list(self.bridged.values())
        for port in self.model.published:
            key = Key(PROJECT, Aspect.PUBLISHED, f"{port[0]}/{port[1]}")
            for node in self.nodes:
                yield Call(key, self.outsider.holder.pid, node.address, port, receivers)
                yield Call(key._replace(item=f"{key.item} on loopback"), node.holder.pid, "127.0.0.1", port, receivers, is_on_loopback=True)


def _service(container: str) -> str:
    return container.rpartition(".")[0]
