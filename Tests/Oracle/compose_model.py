"""The parts of `docker compose config` that say what to look at. Both sides are probed by Docker's reading of the project."""

import re
from dataclasses import dataclass
from typing import Any


def component_name(service: str) -> str:
    """megam's spelling of a service, by which the facts of both sides name it."""
    return re.sub(r"[_.]", "-", service.lower())


@dataclass(frozen=True)
class Model:
    """A project after Compose has merged its files and filled its variables in."""

    config: dict[str, Any]

    @property
    def services(self) -> dict[str, dict[str, Any]]:
        """The settings of each service."""
        return {component_name(name): service for name, service in self.config.get("services", {}).items()}

    @property
    def names(self) -> dict[str, str]:
        """Each name that some container may know, with the service to which it should lead."""
        found = {}
        for name, service in self.config.get("services", {}).items():
            aliases = [alias for network in service.get("networks", {}).values() for alias in (network or {}).get("aliases", [])]
            for each in filter(None, [name, service.get("container_name"), service.get("hostname"), *aliases]):
                found[each] = component_name(name)
            for link in service.get("links", []):
                found[link.split(":")[-1]] = component_name(link.split(":")[0])
        return found

    @property
    def published(self) -> set[tuple[int, str]]:
        """The fixed ports of the host, each with its protocol."""
        found = set()
        for service in self.services.values():
            for port in service.get("ports", []):
                if ends := [int(end) for end in str(port.get("published", "")).split("-") if end not in ("", "0")]:
                    found |= {(number, port.get("protocol", "tcp")) for number in range(ends[0], ends[-1] + 1)}
        return found

    def declared_ports(self, service: str) -> set[tuple[int, str]]:
        """The container's side of `ports`, and those of `expose`. A range of `expose` counts by its two ends."""
        settings = self.services.get(service, {})
        found = {(int(port["target"]), port.get("protocol", "tcp")) for port in settings.get("ports", [])}
        for port in settings.get("expose", []):
            numbers, _, protocol = str(port).partition("/")
            found |= {(int(number), protocol or "tcp") for number in numbers.split("-")}
        return {port for port in found if port[1] in ("tcp", "udp")}

    def fixed_addresses(self, service: str) -> list[str]:
        """The `ipv4_address` of each of a service's networks that has one."""
        networks = self.services.get(service, {}).get("networks", {}).values()
        return [network["ipv4_address"] for network in networks if "ipv4_address" in (network or {})]

    @property
    def claims(self) -> set[str]:
        """The things of a host that two projects cannot have at once."""
        found = {f"port {number}" for number, _ in self.published}
        for service in self.services.values():
            found |= {f"container {service['container_name']}"} if "container_name" in service else set()
            found |= {f"image {service['image']}"} if "build" in service and "image" in service else set()
            found |= {"the host's network"} if service.get("network_mode") == "host" else set()
        for kind in ("networks", "volumes"):
            for each in self.config.get(kind, {}).values():
                found |= {f"{kind} {each.get('name')}", *(["a subnet"] if each.get("ipam") else [])}
        return found

    def dependencies(self, service: str) -> dict[str, str]:
        """The services on which one depends, each with the condition."""
        return {component_name(name): need["condition"] for name, need in self.services.get(service, {}).get("depends_on", {}).items()}
