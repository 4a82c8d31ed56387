"""The settings of a local cloud, and the names that follow from them. Clusters with the same directory share its network."""

import hashlib
import re
from dataclasses import dataclass
from ipaddress import IPv4Network
from pathlib import Path

from host import CloudError, ControlGroup

DEFAULTS = {"directory": "/var/lib/megam-local", "image-directory": "/var/cache/megam-local", "subnet": "10.213.0.0/24", "internet": "false"}


@dataclass(frozen=True)
class Cloud:
    settings: dict[str, str]
    directory: Path
    image_directory: Path
    subnet: IPv4Network
    has_internet: bool

    @staticmethod
    def of(given: dict[str, str]) -> "Cloud":
        settings = DEFAULTS | given

        def folder(name: str) -> Path:
            # The options of an overlay and of systemd-nspawn give these signs a meaning.
            if not re.fullmatch(r'/[^,:"\\\0]+', settings[name]):
                raise CloudError("setting", name, advice="write an absolute path without commas, colons, quotes and backslashes")
            return Path(settings[name]).resolve()

        try:
            subnet = IPv4Network(settings["subnet"])
        except ValueError:
            subnet = None
        if not subnet or not subnet.is_private or subnet.is_loopback or subnet.is_link_local or not 16 <= subnet.prefixlen <= 29:
            raise CloudError("setting", "subnet", advice="write a private network from /16 to /29, such as 10.213.0.0/24")
        if settings["internet"] not in ("true", "false"):
            raise CloudError("setting", "internet", advice="write true or false")
        return Cloud(settings, folder("directory"), folder("image-directory"), subnet, settings["internet"] == "true")

    @property
    def name(self) -> str:
        """The name of the bridge, of the control group and of the table of nftables."""
        return "mgm" + hashlib.sha256(bytes(self.directory)).hexdigest()[:6]

    @property
    def machines(self) -> Path:
        return self.directory / "machines"

    @property
    def tokens(self) -> Path:
        return self.directory / "tokens"

    @property
    def socket_folder(self) -> Path:
        return self.directory / "service"

    def group(self, name: str = "") -> ControlGroup:
        return ControlGroup(f"{self.name}/{name}")
