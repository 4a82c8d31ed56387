"""The bridge on which the machines and the host meet, and its NAT."""

import json
from ipaddress import IPv4Address, IPv4Network, ip_address
from pathlib import Path

from cloud import Cloud
from host import CloudError, run, write

FORWARDING = Path("/proc/sys/net/ipv4/ip_forward")


def hardware_address(address: IPv4Address) -> str:
    """It follows from the address, so the neighbours' caches stay right when an address is used again."""
    return "02:6d:" + address.packed.hex(":")


def name_servers() -> list[str]:
    """The host's, without its own stub, which a machine cannot reach."""
    files = [path for path in map(Path, ("/run/systemd/resolve/resolv.conf", "/etc/resolv.conf")) if path.exists()]
    lines = [line.split() for file in files for line in file.read_text().splitlines()]
    addresses = [words[1] for words in lines if len(words) > 1 and words[0] == "nameserver" and ":" not in words[1]]
    return [address for address in dict.fromkeys(addresses) if not ip_address(address).is_loopback]


class Network:
    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.file = cloud.directory / "network.json"
        self.gateway = cloud.subnet[1]
        self.wanted = {"subnet": str(cloud.subnet), "internet": cloud.has_internet}
        self.state: dict = json.loads(self.file.read_text()) if self.file.exists() else self.wanted | {"last": 1}

    def check(self) -> None:
        for name, value in self.wanted.items():
            if self.state[name] != value:
                detail = f"the machines in {self.cloud.directory} have {name} {str(self.state[name]).lower()}"
                raise CloudError("setting", name, detail, "use that value, or another directory")
        for route in json.loads(run("ip", "-json", "-4", "route", "show") or "[]"):
            if route["dst"] != "default" and route.get("dev") != self.cloud.name and self.cloud.subnet.overlaps(IPv4Network(route["dst"])):
                raise CloudError("setting", "subnet", f"this host already has a route to {route['dst']}", "choose another by --set subnet=…")

    def start(self) -> None:
        """Makes the parts that are missing. The file comes first, so that `end` finds them after an interruption."""
        self.check()
        bridge, subnet = self.cloud.name, self.cloud.subnet
        if self.cloud.has_internet:
            self.state.setdefault("forwarding", FORWARDING.read_text())
        self.save()
        if not run("ip", "link", "show", bridge, check=False):
            run("ip", "link", "add", bridge, "address", hardware_address(self.gateway), "type", "bridge")
        run("ip", "-batch", "-", text=f"address replace {self.gateway}/{subnet.prefixlen} dev {bridge}\nlink set {bridge} up\n")
        if self.cloud.has_internet:
            run("nft", "--file", "-", text=self.rules())
            FORWARDING.write_text("1")
        Path(f"/proc/sys/net/ipv4/conf/{bridge}/forwarding").write_text("1" if self.cloud.has_internet else "0")

    def rules(self) -> str:
        """The machines may connect outwards, but not to the host's metadata service. No other network may connect to them."""
        bridge, subnet = self.cloud.name, self.cloud.subnet
        # A host that forwarded nothing before must not become a router between its other networks.
        others = f'iifname != "{bridge}" oifname != "{bridge}" drop' if self.state["forwarding"].strip() == "0" else ""
        return f"""
            table ip {bridge}
            delete table ip {bridge}
            table ip {bridge} {{
                chain outwards {{
                    type nat hook postrouting priority srcnat
                    ip saddr {subnet} ip daddr != {subnet} masquerade
                }}
                chain through {{
                    type filter hook forward priority filter
                    iifname "{bridge}" ip daddr 169.254.0.0/16 reject
                    iifname != "{bridge}" oifname "{bridge}" ct state != {{ established, related }} drop
                    {others}
                }}
            }}
        """

    def take_address(self, used: set[str]) -> IPv4Address:
        """Goes round the subnet, because a cluster may still know a deleted machine's address."""
        last, end = self.state["last"], self.cloud.subnet.num_addresses - 1
        for number in (*range(last + 1, end), *range(2, last + 1)):
            if str(self.cloud.subnet[number]) not in used:
                self.state["last"] = number
                self.save()
                return self.cloud.subnet[number]
        raise CloudError("quota", detail=f"{self.cloud.subnet} has no free address", advice="delete machines, or use a larger subnet")

    def save(self) -> None:
        write(self.file, json.dumps(self.state))

    def end(self) -> None:
        if "forwarding" in self.state:
            FORWARDING.write_text(self.state["forwarding"])
            run("nft", "delete", "table", "ip", self.cloud.name, check=False)
        run("ip", "link", "delete", self.cloud.name, check=False)
        self.file.unlink(missing_ok=True)
