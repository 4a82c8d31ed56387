"""The bridge on which the machines and the host meet, and its way to other networks."""

import json
from ipaddress import IPv4Address, IPv4Network, ip_address
from pathlib import Path

from cloud import Cloud
from host import CloudError, run, write

FORWARDING = Path("/proc/sys/net/ipv4/ip_forward")
# The internet routes neither of these (RFC 2544 and RFC 6598).
PUBLIC_RANGES = [IPv4Network("198.18.0.0/15"), IPv4Network("100.64.0.0/10")]


def hardware_address(address: IPv4Address) -> str:
    """It follows from the address, so the neighbours' caches stay right when an address is used again."""
    return "02:6d:" + address.packed.hex(":")


def name_servers() -> list[str]:
    """The host's, without its own stub, which a machine cannot reach."""
    files = [path for path in map(Path, ("/run/systemd/resolve/resolv.conf", "/etc/resolv.conf")) if path.exists()]
    lines = [line.split() for file in files for line in file.read_text().splitlines()]
    addresses = [words[1] for words in lines if len(words) > 1 and words[0] == "nameserver" and ":" not in words[1]]
    return [address for address in dict.fromkeys(addresses) if not ip_address(address).is_loopback]


def next_free(subnet: IPv4Network, last: int, used: set[str]) -> int:
    """Returns an address's number. It goes round the subnet, because a cluster may still know a deleted machine's address."""
    for number in (*range(last + 1, subnet.num_addresses - 1), *range(2, last + 1)):
        if str(subnet[number]) not in used:
            return number
    raise CloudError("quota", detail=f"{subnet} has no free address", advice="delete machines, or use a larger subnet")


class Network:
    def __init__(self, cloud: Cloud) -> None:
        self.cloud = cloud
        self.file = cloud.directory / "network.json"
        self.gateway = cloud.subnet[1]
        self.wanted = {"subnet": str(cloud.subnet), "internet": cloud.has_internet}
        self.state: dict = json.loads(self.file.read_text()) if self.file.exists() else self.wanted | {"last": 1}

    @property
    def public_subnet(self) -> IPv4Network | None:
        return IPv4Network(self.state["public"]) if "public" in self.state else None

    def other_routes(self) -> list[IPv4Network]:
        routes = json.loads(run("ip", "-json", "-4", "route", "show") or "[]")
        return [IPv4Network(route["dst"]) for route in routes if route["dst"] != "default" and route.get("dev") != self.cloud.name]

    def free_public_subnet(self) -> IPv4Network:
        """It has twice the size of the private one, because clusters have addresses too."""
        taken = [self.cloud.subnet, *self.other_routes()]
        for whole in PUBLIC_RANGES:
            for subnet in whole.subnets(new_prefix=self.cloud.subnet.prefixlen - 1):
                if not any(map(subnet.overlaps, taken)):
                    return subnet
        raise CloudError("refused", detail="no network is free for public addresses", advice=f"remove this host's route to {PUBLIC_RANGES[0]}")

    def check(self) -> None:
        for name, value in self.wanted.items():
            if self.state[name] != value:
                detail = f"the machines in {self.cloud.directory} have {name} {str(self.state[name]).lower()}"
                raise CloudError("setting", name, detail, "use that value, or another directory")
        for route in self.other_routes():
            if self.cloud.subnet.overlaps(route):
                raise CloudError("setting", "subnet", f"this host already has a route to {route}", "choose another by --set subnet=…")

    def start(self) -> None:
        """Makes the parts that are missing. The file comes first, so that `end` finds them after an interruption."""
        self.check()
        bridge = self.cloud.name
        public = self.public_subnet or self.free_public_subnet()
        self.state["public"] = str(public)
        if self.cloud.has_internet:
            self.state.setdefault("forwarding", FORWARDING.read_text())
        self.save()
        if not run("ip", "link", "show", bridge, check=False):
            run("ip", "link", "add", bridge, "address", hardware_address(self.gateway), "type", "bridge")
        addresses = [f"address replace {subnet[1]}/{subnet.prefixlen} dev {bridge}\n" for subnet in (self.cloud.subnet, public)]
        run("ip", "-batch", "-", text="".join(addresses) + f"link set {bridge} up\n")
        run("nft", "--file", "-", text=self.rules())
        if self.cloud.has_internet:
            FORWARDING.write_text("1")
        # The machines reach their public addresses through the host.
        Path(f"/proc/sys/net/ipv4/conf/{bridge}/forwarding").write_text("1")

    def rules(self) -> str:
        """With `internet` the machines may connect outwards, but not to the host's metadata service. No other network may connect to them."""
        bridge, subnet = self.cloud.name, self.cloud.subnet
        closed = "ip daddr 169.254.0.0/16" if self.cloud.has_internet else f'oifname != "{bridge}"'
        # A host that forwarded nothing before must not become a router between its other networks.
        others = 'iifname != "mgm*" oifname != "mgm*" drop' if self.state.get("forwarding", "").strip() == "0" else ""
        return f"""
            table ip {bridge}
            delete table ip {bridge}
            table ip {bridge} {{
                chain outwards {{
                    type nat hook postrouting priority srcnat
                    ip saddr {subnet} ip daddr != {subnet} oifname != {{ "lo", "{bridge}" }} masquerade
                }}
                chain through {{
                    type filter hook forward priority filter
                    iifname "{bridge}" {closed} reject with icmp type admin-prohibited
                    iifname != "{bridge}" oifname "{bridge}" ct state != {{ established, related }} drop
                    {others}
                }}
            }}
        """

    def take_address(self, used: set[str]) -> IPv4Address:
        self.state["last"] = next_free(self.cloud.subnet, self.state["last"], used)
        self.save()
        return self.cloud.subnet[self.state["last"]]

    def save(self) -> None:
        write(self.file, json.dumps(self.state))

    def end(self) -> None:
        if "forwarding" in self.state:
            FORWARDING.write_text(self.state["forwarding"])
        if "forwarding" in self.state or self.public_subnet:
            run("nft", "delete", "table", "ip", self.cloud.name, check=False)
        run("ip", "link", "delete", self.cloud.name, check=False)
        self.file.unlink(missing_ok=True)
