"""A machine: a folder with its record, its console and the top layer of its root, and a control group with its processes."""

import json
import os
import re
import secrets
import time
from contextlib import suppress
from ipaddress import IPv4Address
from pathlib import Path

import network
from cloud import Cloud
from host import CloudError, remove, run, write

# The machine sees the folder of the host's socket here.
SOCKET_FOLDER = Path("/run/megam-local-host")
NAMED_SIZES = {"small": "1x1G", "medium": "2x4G", "large": "4x8G"}
# This runs with mounts and a network of its own, which end with its last process. With `volatile`, syncs cost nothing.
# systemd-nspawn exits with 133 when the machine reboots.
BOOT = """
    set -e
    mount -t tmpfs run /run
    mount -t overlay root -o "volatile,lowerdir=$LAYERS,upperdir=$FOLDER/layer,workdir=$FOLDER/work" "$FOLDER/root"
    ip link add eth0 address "$HARDWARE" type veth peer name "$PORT" netns "$CALLER"
    nsenter --target "$CALLER" --net ip link set "$PORT" master "$BRIDGE" up
    ip link set lo up
    ip link set eth0 up
    ip address add "$ADDRESS" dev eth0
    ip route add default via "$GATEWAY"
    ip route add unreachable 169.254.0.0/16
    set +e
    while
        systemd-nspawn --quiet --boot --register=no --keep-unit --settings=no --resolv-conf=off --timezone=off --link-journal=no \
            --console=read-only --capability=CAP_NET_ADMIN --machine "$NAME" --directory "$FOLDER/root" --bind-ro "$SOCKET" \
            systemd.unit=multi-user.target
        [ $? = 133 ]
    do :; done </dev/null >>"$FOLDER/console" 2>&1 &
"""


def capacity(size: str) -> tuple[int, int]:
    """The cores and the bytes of memory."""
    found = re.fullmatch(r"([1-9][0-9]{0,2})x([1-9][0-9]{0,5})([MG])", NAMED_SIZES.get(size, size))
    if not found:
        raise CloudError("unknown-size", size, advice="write small, medium, large, or cores and memory as in 2x4G")
    return int(found[1]), int(found[2]) << {"M": 20, "G": 30}[found[3]]


class Machine:
    def __init__(self, cloud: Cloud, record: dict) -> None:
        self.cloud, self.record = cloud, record
        self.folder = cloud.machines / record["id"]
        self.group = cloud.group(record["id"])
        self.address = IPv4Address(record["address"])
        self.port = f"{cloud.name}-{int(self.address) & 0xFFFF:x}"

    @staticmethod
    def all(cloud: Cloud) -> list["Machine"]:
        machines = []
        for file in sorted(cloud.machines.glob("*.json")):
            with suppress(FileNotFoundError):
                machines.append(Machine(cloud, json.loads(file.read_text())))
        return machines

    @staticmethod
    def new(cloud: Cloud, owner: str, wanted: dict, zone: str, address: IPv4Address) -> "Machine":
        record = {"id": f"local-{secrets.token_hex(6)}", "owner": owner, "name": wanted["name"], "pool": wanted["pool"]}
        return Machine(cloud, record | {"zone": zone, "address": str(address), "state": "starting"})

    def describe(self) -> dict:
        has_stopped = self.record["state"] == "running" and not self.group.is_running()
        return self.record | ({"state": "stopped"} if has_stopped else {})

    def save(self, state: str) -> None:
        self.record["state"] = state
        write(self.folder.with_suffix(".json"), json.dumps(self.record))

    def start(self, wanted: dict, layers: list[Path]) -> None:
        """Returns when the machine's systemd runs. The record comes first, so that an interruption leaks nothing."""
        self.save("starting")
        self.write_files(wanted)
        variables = {
            "PATH": os.environ["PATH"],
            "NAME": self.record["name"],
            "FOLDER": self.folder,
            "LAYERS": ":".join(map(str, layers)),
            "SOCKET": f"{self.cloud.socket_folder}:{SOCKET_FOLDER}",
            "CALLER": os.getpid(),
            "BRIDGE": self.cloud.name,
            "PORT": self.port,
            "HARDWARE": network.hardware_address(self.address),
            "ADDRESS": f"{self.address}/{self.cloud.subnet.prefixlen}",
            "GATEWAY": self.cloud.subnet[1],
        }
        environment = {name: str(value) for name, value in variables.items()}
        run(*self.group.prefix(), "unshare", "--mount", "--net", "sh", "-c", BOOT, env=environment, cwd="/", start_new_session=True)
        deadline = time.monotonic() + 120
        while not (pid := self.find_init()):
            if not self.group.is_running() or time.monotonic() > deadline:
                raise CloudError("refused", detail=f"systemd-nspawn did not start the machine: {self.console()[-400:]}")
            time.sleep(0.05)
        self.record["pid"] = pid
        self.save("running")

    def write_files(self, wanted: dict) -> None:
        for name in ("layer", "work", "root"):
            (self.folder / name).mkdir(parents=True)
        name, layer = self.record["name"], self.folder / "layer"
        cores, memory = capacity(wanted["size"])
        servers = network.name_servers() if self.cloud.has_internet else []
        files = {
            "etc/hostname": f"{name}\n",
            "etc/hosts": f"127.0.0.1 localhost\n127.0.1.1 {name}\n",
            "etc/resolv.conf": "".join(f"nameserver {server}\n" for server in servers),
            # A container sees all of the host's cores and memory.
            "etc/systemd/system/gulpd.service.d/size.conf": f"[Service]\nEnvironment=GULPD_AGENT_CORES={cores} GULPD_AGENT_MEMORY={memory}\n",
            "var/lib/cloud/seed/nocloud/meta-data": json.dumps({"instance-id": self.record["id"], "local-hostname": name}),
        }
        if not self.cloud.has_internet:
            files["etc/apt/sources.list"] = ""
        for path, text in files.items():
            write(layer / path, text)
        write(layer / "var/lib/cloud/seed/nocloud/user-data", wanted["userData"], 0o600)

    def find_init(self) -> int | None:
        for pid in self.group.processes():
            with suppress(OSError):
                if re.search(r"(?ms)^Name:\tsystemd$.*^NSpid:[\t\d]+\t1$", Path(f"/proc/{pid}/status").read_text()):
                    return pid
        return None

    def console(self) -> str:
        try:
            with open(self.folder / "console", "rb") as file:
                file.seek(max(0, file.seek(0, os.SEEK_END) - 65536))
                return file.read().decode(errors="replace")
        except FileNotFoundError:
            return ""

    def delete(self) -> None:
        self.save("deleting")
        self.group.end()
        # The kernel removes the port too, but later.
        run("ip", "link", "delete", self.port, check=False)
        remove(self.folder)
        self.folder.with_suffix(".json").unlink()
