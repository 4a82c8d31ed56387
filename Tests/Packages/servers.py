"""Rented servers for a test: machines of a local cloud that megam knows only through the user's SSH configuration."""

import json
import subprocess

from laptop import Laptop
from local_cloud import LocalMachine

# The ports that docs/operate/servers.md asks a single server to open.
UFW_ON = "ufw allow 22,80,443/tcp && ufw --force enable"


class Rack:
    def __init__(self, laptop: Laptop) -> None:
        self.laptop, self.cloud = laptop, laptop.cloud
        self.key, self.settings, self.known = (laptop.folder / name for name in ("key", "ssh_config", "known_hosts"))
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key], check=True)
        # megam must check host keys in spite of this configuration.
        self.settings.write_text(f"IdentityFile {self.key}\nStrictHostKeyChecking no\nUserKnownHostsFile {self.known}\n")
        self.known.touch()
        self.lend_settings(laptop)

    def lend_settings(self, laptop: Laptop) -> None:
        """ssh finds the user's settings without $HOME, so a wrapper names them."""
        (laptop.folder / "ssh").write_text(f'#!/bin/sh\nexec /usr/bin/ssh -F {self.settings} "$@"\n')
        (laptop.folder / "ssh").chmod(0o755)
        laptop.environment["PATH"] = f"{laptop.folder}:{laptop.environment['PATH']}"

    def order(self, name: str, image: str, user: str = "root") -> None:
        """The user is root, or one with sudo."""
        account = {"name": user, "ssh_authorized_keys": [self.key.with_suffix(".pub").read_text()]}
        account |= {} if user == "root" else {"sudo": "ALL=(ALL) NOPASSWD:ALL", "shell": "/bin/bash"}
        user_data = "#cloud-config\n" + json.dumps({"disable_root": False, "users": [account], "runcmd": ["echo BOOTED"]})
        wanted = {"name": name, "pool": "none", "size": "medium", "image": image, "userData": user_data, "publicPorts": [22], "doorPorts": [80, 443]}
        assert "machine" in self.cloud.call("create", machine=wanted)

    def receive(self, name: str, jump: str | None = None) -> LocalMachine:
        """Waits for a server, and lets SSH know it by its name. Behind a jump host the laptop does not reach its SSH."""
        machine = self.cloud.machines()[name]
        self.cloud.wait_for_console(machine, "BOOTED")
        way = f"HostName {machine.address}\nProxyJump {jump}" if jump else f"HostName {self.cloud.public_address(machine)}"
        with self.settings.open("a") as settings:
            settings.write(f"Host {name}\nHostKeyAlias {name}\n{way}\n")
        if jump:
            rule = f"type filter hook output priority 0; ip daddr {machine.address} tcp dport 22 reject;"
            subprocess.run(["nft", f"table ip office {{ chain {name} {{ {rule} }}; }}"], check=True)
        return machine

    def accept_host_key(self, machine: LocalMachine) -> None:
        with self.known.open("a") as known:
            known.write(f"{machine.name} {machine.read('/etc/ssh/ssh_host_ed25519_key.pub')}")

    def rent(self, *names: str, image: str = "debian-12") -> list[LocalMachine]:
        """Servers that have all dependencies, and so need no mirror."""
        for name in names:
            self.order(name, image)
        machines = [self.receive(name) for name in names]
        for machine in machines:
            self.accept_host_key(machine)
        return machines
