"""A machine: a folder with its record, its console and the top layer of its root, and a control group with its processes."""

import json
import os
import re
import resource
import secrets
import shutil
import signal
import time
from contextlib import suppress
from ipaddress import IPv4Address
from pathlib import Path

import network
from cloud import Cloud
from groups import ControlGroup, controller_folders
from host import CloudError, remove, run, write
from public import PublicNetwork

# The machine sees the folder of the host's socket here.
SOCKET_FOLDER = Path("/run/megam-local-host")
NAMED_SIZES = {"small": "1x1G", "medium": "2x4G", "large": "4x8G"}
# This runs with mounts and a network of its own, which end with its last process. With `volatile`, syncs cost nothing.
# systemd-nspawn exits with 133 when the machine reboots. It passes controllers on only from a new group in which it is alone.
# The network outlasts a reboot, so its rules and links are cleared. A port would otherwise lead to a container that is gone.
# podman needs the network's sysctls, the keyring, bpf, and a folder that is no overlay.
BOOT = """
    set -e
    mount -t tmpfs run /run
    mount -t overlay root -o "volatile,lowerdir=$LAYERS,upperdir=$FOLDER/layer,workdir=$FOLDER/work" "$FOLDER/root"
    ip link add eth0 address "$HARDWARE" type veth peer name "$PORT" netns "$CALLER"
    nsenter --target "$CALLER" --net ip link set "$PORT" master "$BRIDGE" up
    nsenter --target "$CALLER" --net ip link set "$PORT" type bridge_slave hairpin on
    ip link set lo up
    ip link set eth0 up
    ip address add "$ADDRESS" dev eth0
    ip route add default via "$GATEWAY"
    ip route add unreachable 169.254.0.0/16
    set +e
    export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
    while
        boots=$((boots + 1))
        (
            for group; do mkdir "$group/boot-$boots" && echo 0 >"$group/boot-$boots/cgroup.procs"; done
            exec systemd-nspawn --quiet --boot --register=no --keep-unit --settings=no --resolv-conf=off --timezone=off --link-journal=no \
                --console=read-only --capability=CAP_NET_ADMIN --machine "$NAME" --directory "$FOLDER/root" --bind-ro "$SOCKET" \
                --system-call-filter="@keyring bpf" --bind "$FOLDER/containers:/var/lib/containers" systemd.unit=multi-user.target
        )
        [ $? = 133 ]
    do
        nft flush ruleset
        for link in $(ip -brief link | cut -d " " -f 1 | cut -d @ -f 1 | grep -vx -e lo -e eth0); do ip link delete "$link"; done
    done </dev/null >>"$FOLDER/console" 2>&1 &
"""
# systemd-nspawn mounts the controllers of cgroup v1 read-only. The machine sees only its own groups in them.
WRITABLE_CONTROLLERS = """\
[Service]
ExecStartPre=sh -c 'findmnt --list --noheadings --types cgroup --output TARGET | xargs -r -n 1 mount -o remount,bind,rw'
"""


def container_settings() -> str:
    """podman's own limits for a container may be above those that this host can give."""
    hard = {"nofile": resource.getrlimit(resource.RLIMIT_NOFILE)[1], "nproc": resource.getrlimit(resource.RLIMIT_NPROC)[1]}
    limits = [f"{name}={limit}:{limit}" for name, limit in hard.items() if 0 < limit < 1 << 20]
    return f"[containers]\ndefault_ulimits = {json.dumps(limits)}\n"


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

    @property
    def controllers(self) -> ControlGroup:
        return ControlGroup([Path(folder) for folder in self.record.get("controllers", [])])

    def describe(self) -> dict:
        fields = {name: self.record[name] for name in ("id", "owner", "name", "pool", "zone", "address", "state")}
        if ip := PublicNetwork(self.cloud).ip_of(self.record["id"]):
            fields["publicAddress"] = ip
        has_stopped = self.record["state"] == "running" and not self.group.is_running()
        return fields | ({"state": "stopped"} if has_stopped else {})

    def save(self, state: str) -> None:
        self.record["state"] = state
        write(self.folder.with_suffix(".json"), json.dumps(self.record))

    def create(self, wanted: dict, layers: list[Path]) -> None:
        """The record comes first, so that an interruption leaks nothing."""
        self.record["layers"] = list(map(str, layers))
        self.save("starting")
        self.write_files(wanted)
        with PublicNetwork.changing(self.cloud) as public:
            public.add_machine(self.record, wanted.get("publicPorts", []), wanted.get("doorPorts"))
        self.power_on()

    def stop(self) -> None:
        """Shuts the machine down, and cuts its power if that takes two minutes."""
        if pid := self.find_init():
            # systemd takes this signal for `poweroff`.
            os.kill(pid, signal.SIGRTMIN + 4)
        deadline = time.monotonic() + 120
        while self.group.is_running() and time.monotonic() < deadline:
            time.sleep(0.1)
        self.power_off()
        with PublicNetwork.changing(self.cloud) as public:
            public.release_ip(self.record["id"])

    def start(self) -> None:
        """Boots a stopped machine, with another public address."""
        if self.group.is_running():
            return
        self.power_off()
        with PublicNetwork.changing(self.cloud) as public:
            public.renew_ip(self.record["id"])
        self.power_on()

    def power_on(self) -> None:
        """Returns when the machine's systemd runs."""
        self.record["controllers"] = controller_folders(f"{self.cloud.name}-{self.record['id']}")
        self.save(self.record["state"])
        # A volatile overlay is mounted only once with the same work directory.
        remove(self.folder / "work/work")
        variables = {
            "PATH": os.environ["PATH"],
            "NAME": self.record["name"],
            "FOLDER": self.folder,
            "LAYERS": ":".join(self.record["layers"]),
            "SOCKET": f"{self.cloud.socket_folder}:{SOCKET_FOLDER}",
            "CALLER": os.getpid(),
            "BRIDGE": self.cloud.name,
            "PORT": self.port,
            "HARDWARE": network.hardware_address(self.address),
            "ADDRESS": f"{self.address}/{self.cloud.subnet.prefixlen}",
            "GATEWAY": self.cloud.subnet[1],
        }
        environment = {name: str(value) for name, value in variables.items()}
        self.group.delegate()
        prefix = self.cloud.group(f"{self.record['id']}/keeper").prefix() + self.controllers.prefix()
        run(*prefix, "unshare", "--mount", "--net", "sh", "-c", BOOT, "sh", *self.group.folders, env=environment, cwd="/", start_new_session=True)
        deadline = time.monotonic() + 120
        while not (pid := self.find_init()):
            if not self.group.is_running() or time.monotonic() > deadline:
                raise CloudError("refused", detail=f"systemd-nspawn did not start the machine: {self.console()[-400:]}")
            time.sleep(0.05)
        self.record["pid"] = pid
        self.save("running")

    def power_off(self) -> None:
        self.group.end()
        self.controllers.end()
        # The kernel removes the port too, but later.
        run("ip", "link", "delete", self.port, check=False)

    def write_files(self, wanted: dict) -> None:
        for name in ("layer", "work", "root", "containers"):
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
            "etc/systemd/system/cloud-init-local.service.d/controllers.conf": WRITABLE_CONTROLLERS,
            "etc/containers/containers.conf.d/megam-local.conf": container_settings(),
            "var/lib/cloud/seed/nocloud/meta-data": json.dumps({"instance-id": self.record["id"], "local-hostname": name}),
        }
        if not self.cloud.has_internet:
            files["etc/apt/sources.list"] = ""
        for path, text in files.items():
            write(layer / path, text)
        if self.cloud.files:
            for file in filter(Path.is_file, self.cloud.files.rglob("*")):
                copy = layer / file.relative_to(self.cloud.files)
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(file, copy)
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
        self.power_off()
        with PublicNetwork.changing(self.cloud) as public:
            public.remove_machine(self.record["id"])
        remove(self.folder)
        self.folder.with_suffix(".json").unlink()
