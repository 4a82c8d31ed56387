"""The calls of the protocol, as root on the host carries them out."""

import platform
import re
import socket
from contextlib import suppress

import image
from cloud import Cloud
from groups import HIERARCHIES
from host import CloudError, locked, need_programs, remove
from machine import Machine, capacity
from network import Network
from public import PublicNetwork, checked_ports

# The zones are only names.
ZONES = ["a", "b", "c"]
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
CHANGES = ("create", "delete", "clean-up", "reserve-address", "move-address", "door-ports")


def answer(cloud: Cloud, request: dict) -> dict:
    try:
        return carry_out(cloud, request)
    except OSError as error:
        kind = "no-answer" if request["call"] in CHANGES else "refused"
        raise CloudError(kind, detail=str(error), advice="correct that on the host, and try again") from None


def carry_out(cloud: Cloud, request: dict) -> dict:
    owner = request["owner"]
    match request["call"]:
        case "check":
            check_host(cloud)
            return {"account": socket.gethostname(), "zones": ZONES, "defaultSize": "medium", "abilities": ["address", "door-ports", "owners"]}
        case "size":
            cores, memory = capacity(request["size"])
            return {"millicores": cores * 1000, "memoryBytes": memory, "architecture": ARCHITECTURES.get(platform.machine())}
        case "image":
            name = request.get("image") or cloud.settings["default-image"]
            check_image(name)
            image.prepare(cloud.image_directory, name)
            return {"image": name}
        case "create":
            return {"machine": create(cloud, owner, request["machine"]).describe()}
        case "list":
            return {"machines": [machine.describe() for machine in owned(cloud, owner)]}
        case "owners":
            return {"owners": sorted({machine.record["owner"] for machine in Machine.all(cloud)})}
        case "get":
            machine = find(cloud, request)
            return {"machine": machine and machine.describe()}
        case "console":
            machine = find(cloud, request)
            return {"console": machine.console() if machine else ""}
        case "delete":
            if find(cloud, request):
                with locked(cloud.directory):
                    if machine := find(cloud, request):
                        machine.delete()
            return {}
        case "address":
            return {"address": PublicNetwork(cloud).addresses.get(owner)}
        case "reserve-address":
            return {"address": reserve_address(cloud, owner)}
        case "move-address":
            if not find(cloud, request):
                raise CloudError("refused", request["id"], "the cluster has no such machine")
            with PublicNetwork.changing(cloud) as public:
                public.move_address(owner, request["id"])
            return {}
        case "door-ports":
            ports = checked_ports(request["ports"])
            if Network(cloud).file.exists():
                with PublicNetwork.changing(cloud) as public:
                    public.set_door_ports(owner, ports)
            return {}
        case "clean-up":
            clean_up(cloud, owner)
            return {}
    raise CloudError("refused", request["call"], "there is no such call")


def owned(cloud: Cloud, owner: str) -> list[Machine]:
    return [machine for machine in Machine.all(cloud) if machine.record["owner"] == owner]


def find(cloud: Cloud, request: dict) -> Machine | None:
    return next((machine for machine in owned(cloud, request["owner"]) if machine.record["id"] == request["id"]), None)


def check_host(cloud: Cloud) -> None:
    need_programs("systemd-nspawn", "ip", "nft")
    if cloud.files and not cloud.files.is_dir():
        raise CloudError("setting", "files", f"{cloud.files} is no folder", "make it, or leave the setting out")
    if not HIERARCHIES:
        raise CloudError("refused", detail="this host has no control groups for systemd", advice="mount cgroup2 at /sys/fs/cgroup")
    Network(cloud).check()


def check_image(name: str) -> None:
    if name not in image.NAMES:
        raise CloudError("unknown-image", name, advice=f"the images are {', '.join(image.NAMES)}")


def create(cloud: Cloud, owner: str, wanted: dict) -> Machine:
    if not re.fullmatch(r"[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?", wanted["name"]):
        raise CloudError("refused", detail="the machine's name is no host name")
    capacity(wanted["size"])
    check_image(wanted["image"])
    if wanted.get("zone") not in (None, *ZONES):
        raise CloudError("unknown-zone", wanted["zone"])
    checked_ports(wanted.get("publicPorts", []))
    checked_ports(wanted.get("doorPorts") or [])
    check_host(cloud)
    layers = image.prepare(cloud.image_directory, wanted["image"])
    with locked(cloud.directory):
        for earlier in owned(cloud, owner):
            if earlier.record["name"] == wanted["name"]:
                if earlier.record["state"] != "starting":
                    return earlier
                # Its creator has died, because it would hold the lock otherwise.
                earlier.delete()
        network = Network(cloud)
        network.start()
        # The machines' files are root's alone, also in a directory that others may read.
        cloud.machines.mkdir(0o700, exist_ok=True)
        cloud.socket_folder.mkdir(exist_ok=True)
        address = network.take_address({machine.record["address"] for machine in Machine.all(cloud)})
        machine = Machine.new(cloud, owner, wanted, wanted.get("zone") or ZONES[0], address)
        try:
            machine.create(wanted, layers)
        except (CloudError, OSError):
            machine.delete()
            raise
        return machine


def reserve_address(cloud: Cloud, owner: str) -> dict:
    check_host(cloud)
    with locked(cloud.directory):
        Network(cloud).start()
        with PublicNetwork.changing(cloud) as public:
            return public.reserve_address(owner)


def switch_power(directory: str, name: str, on: bool) -> None:
    """Stops or starts the machine with this name or id, as a person does in a cloud's console."""
    state = Network(Cloud.of({"directory": directory})).state
    cloud = Cloud.of({"directory": directory, "subnet": state["subnet"], "internet": str(state["internet"]).lower()})
    if not cloud.machines.exists():
        raise CloudError("refused", detail=f"{directory} has no machines", advice="name the cloud's directory after the machine")
    with locked(cloud.directory):
        found = [machine for machine in Machine.all(cloud) if name in (machine.record["name"], machine.record["id"])]
        if len(found) != 1:
            raise CloudError("refused", detail=f"{len(found)} machines are called {name}", advice=f"give an id from {cloud.machines}")
        [machine] = found
        if "layers" not in machine.record or machine.record["state"] != "running":
            raise CloudError("refused", detail=f"{name} is incomplete or of release 0.3, and could not start again", advice="replace it")
        if on:
            Network(cloud).start()
            machine.start()
        else:
            machine.stop()


def clean_up(cloud: Cloud, owner: str) -> None:
    """The last cluster takes the network and the service with it. The image stays."""
    if not Network(cloud).file.exists():
        return
    with locked(cloud.directory):
        if machines := owned(cloud, owner):
            raise CloudError("busy", "the network", f"the machine {machines[0].record['name']} is left")
        with PublicNetwork.changing(cloud) as public:
            public.remove_owner(owner)
        if Machine.all(cloud):
            return
        cloud.group().end()
        remove(cloud.machines, cloud.tokens, cloud.socket_folder)
        # Another cluster may have its address, and no machine yet.
        if not public.addresses:
            public.end()
            Network(cloud).end()
            with suppress(OSError):
                cloud.directory.rmdir()
