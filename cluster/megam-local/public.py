"""The public addresses and their firewall.

As on EC2, a machine does not have its public address: the host translates it. A machine that holds its cluster's address has no other.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from ipaddress import IPv4Network, collapse_addresses

from cloud import Cloud
from conntrack import forget_connections_to
from host import CloudError, locked, remove, run, write
from network import Network, next_free

PAGE_PORT = 443


def checked_ports(ports: object) -> list[int]:
    if not isinstance(ports, list) or not all(type(port) is int and 0 < port < 65536 for port in ports):
        raise CloudError("refused", detail="ports must be a list of numbers from 1 to 65535")
    return ports


class PublicNetwork:
    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.file = cloud.public_folder / "state.json"
        self.table = f"{cloud.name}-public"
        self.subnet = Network(cloud).public_subnet
        self.state: dict = json.loads(self.file.read_text()) if self.file.exists() else {"last": 1, "machines": {}, "addresses": {}, "doors": {}}
        # By id: `owner`, `private`, `isDoor`, its own `ip` unless it is stopped, and its `opening`, which has `ports` and `ranges`.
        self.machines: dict[str, dict] = self.state["machines"]
        # By owner: `ip`, and `machineID` if it leads to one.
        self.addresses: dict[str, dict] = self.state["addresses"]
        # By owner: the opening of all its doors, with a further one as `page`.
        self.doors: dict[str, dict] = self.state["doors"]

    @staticmethod
    @contextmanager
    def changing(cloud: Cloud) -> Iterator["PublicNetwork"]:
        """Stores and applies the block's changes. It has a lock of its own, so that a failover waits for no creation or deletion."""
        with locked(cloud.public_folder):
            public = PublicNetwork(cloud)
            before = public.translations()
            yield public
            # A network of release 0.3 gets its public subnet with its next machine.
            if public.subnet:
                run("nft", "--file", "-", text=public.rules())
            write(public.file, json.dumps(public.state))
            if changed := before ^ public.translations():
                forget_connections_to({ip for ip, _ in changed})

    def add_machine(self, record: dict, ports: list[int], door_ports: list[int] | None) -> None:
        owner, is_door = record["owner"], door_ports is not None
        opening = {"ports": ports, "ranges": self.cloud.allow_from}
        self.machines[record["id"]] = {"owner": owner, "private": record["address"], "isDoor": is_door, "opening": opening}
        self.renew_ip(record["id"])
        if is_door:
            self.set_door_ports(owner, door_ports + self.doors.get(owner, {}).get("ports", []))

    def remove_machine(self, machine_id: str) -> None:
        self.machines.pop(machine_id, None)
        self.address_held_by(machine_id).pop("machineID", None)

    def renew_ip(self, machine_id: str) -> None:
        self.machines[machine_id]["ip"] = self.take_ip()

    def release_ip(self, machine_id: str) -> None:
        self.machines[machine_id].pop("ip", None)

    def set_door_ports(self, owner: str, ports: list[int]) -> None:
        # The admins reach the page's port too, but an allow-from that admits everybody must not undo routes-from.
        admins = [each for each in self.cloud.allow_from if each != "0.0.0.0/0"]
        page = {"ports": [PAGE_PORT] if PAGE_PORT in ports and admins else [], "ranges": admins}
        self.doors[owner] = {"ports": sorted(set(ports)), "ranges": self.cloud.routes_from, "page": page}

    def reserve_address(self, owner: str) -> dict:
        if owner not in self.addresses:
            self.addresses[owner] = {"ip": self.take_ip()}
        return self.addresses[owner]

    def move_address(self, owner: str, machine_id: str) -> None:
        if owner not in self.addresses:
            raise CloudError("refused", detail="the cluster has no public address")
        if self.machines.get(machine_id, {}).get("owner") != owner:
            raise CloudError("refused", machine_id, "the cluster has no such machine on the public network")
        self.addresses[owner]["machineID"] = machine_id

    def remove_owner(self, owner: str) -> None:
        self.addresses.pop(owner, None)
        self.doors.pop(owner, None)

    def take_ip(self) -> str:
        assert self.subnet, "the network is started first"
        used = {each.get("ip", "") for each in (*self.machines.values(), *self.addresses.values())}
        self.state["last"] = next_free(self.subnet, self.state["last"], used)
        return str(self.subnet[self.state["last"]])

    def address_held_by(self, machine_id: str) -> dict:
        return next((address for address in self.addresses.values() if address.get("machineID") == machine_id), {})

    def ip_of(self, machine_id: str) -> str | None:
        return (self.address_held_by(machine_id) or self.machines.get(machine_id, {})).get("ip")

    def translations(self) -> set[tuple[str, str]]:
        """Pairs of a public and a private address."""
        return {(ip, machine["private"]) for machine_id, machine in self.machines.items() if (ip := self.ip_of(machine_id))}

    def admissions(self) -> Iterator[str]:
        for machine_id, machine in self.machines.items():
            doors = self.doors[machine["owner"]] if machine["isDoor"] else {}
            for opening in filter(None, [machine["opening"], doors, doors.get("page")]):
                if (ip := self.ip_of(machine_id)) and opening["ports"]:
                    ports = ", ".join(map(str, opening["ports"]))
                    sources = ", ".join(self.sources_within(opening["ranges"]))
                    yield f"ip daddr {ip} tcp dport {{ {ports} }} ip saddr {{ {sources} }} dnat to {machine['private']}"

    def sources_within(self, ranges: list[str]) -> Iterator[str]:
        """A machine counts by its public address, but still has its private one at the firewall."""
        networks = list(map(IPv4Network, ranges))
        machines = [IPv4Network(private) for ip, private in self.translations() if any(map(IPv4Network(ip).subnet_of, networks))]
        return map(str, collapse_addresses(networks + machines))

    def rules(self) -> str:
        """Only a connection's first packet passes these chains, so closing a port ends no connection."""
        assert self.subnet, "the network is started first"
        is_public = f"{self.subnet[2]}-{self.subnet[-1]}"
        is_machine = f"{self.cloud.subnet[2]}-{self.cloud.subnet[-1]}"
        admissions = "\n".join(self.admissions())
        # A machine that calls a public address needs another source, or the answer would not pass the host.
        sources = "\n".join(f"ip saddr {private} snat to {ip}" for ip, private in self.translations())
        return f"""
            table ip {self.table}
            delete table ip {self.table}
            table ip {self.table} {{
                chain admit {{
                    {admissions}
                    drop
                }}
                chain sources {{
                    {sources}
                    masquerade
                }}
                chain arriving {{
                    type nat hook prerouting priority -100
                    ip daddr {is_public} goto admit
                }}
                chain from_host {{
                    type nat hook output priority -100
                    ip daddr {is_public} goto admit
                }}
                chain leaving {{
                    type nat hook postrouting priority 100
                    ip saddr {is_machine} ct original ip daddr {is_public} goto sources
                }}
            }}
        """

    def end(self) -> None:
        if self.subnet:
            run("nft", "delete", "table", "ip", self.table, check=False)
        remove(self.cloud.public_folder)
