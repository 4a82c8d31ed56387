"""The calls of the protocol, as root on the host carries them out."""

import re
import socket
from contextlib import suppress

import image
from cloud import Cloud
from host import HIERARCHIES, CloudError, locked, need_programs, remove
from machine import Machine, capacity
from network import Network

# The zones are only names.
ZONES = ["a", "b", "c"]


def answer(cloud: Cloud, request: dict) -> dict:
    try:
        return carry_out(cloud, request)
    except OSError as error:
        kind = "no-answer" if request["call"] in ("create", "delete", "clean-up") else "refused"
        raise CloudError(kind, detail=str(error), advice="correct that on the host, and try again") from None


def carry_out(cloud: Cloud, request: dict) -> dict:
    owner = request["owner"]
    match request["call"]:
        case "check":
            check_host(cloud)
            return {"account": socket.gethostname(), "zones": ZONES, "defaultSize": "medium"}
        case "size":
            cores, memory = capacity(request["size"])
            return {"millicores": cores * 1000, "memoryBytes": memory}
        case "image":
            check_image(request.get("image") or image.NAME)
            image.prepare(cloud.image_directory)
            return {"image": image.NAME}
        case "create":
            return {"machine": create(cloud, owner, request["machine"]).describe()}
        case "list":
            return {"machines": [machine.describe() for machine in owned(cloud, owner)]}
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
        case "clean-up":
            clean_up(cloud, owner)
            return {}
    raise CloudError("refused", request["call"], "there is no such call")


def owned(cloud: Cloud, owner: str) -> list[Machine]:
    return [machine for machine in Machine.all(cloud) if machine.record["owner"] == owner]


def find(cloud: Cloud, request: dict) -> Machine | None:
    return next((machine for machine in owned(cloud, request["owner"]) if machine.record["id"] == request["id"]), None)


def check_host(cloud: Cloud) -> None:
    need_programs("systemd-nspawn", "ip", *(["nft"] if cloud.has_internet else []))
    if not HIERARCHIES:
        raise CloudError("refused", detail="this host has no control groups for systemd", advice="mount cgroup2 at /sys/fs/cgroup")
    Network(cloud).check()


def check_image(name: str) -> None:
    if name != image.NAME:
        raise CloudError("unknown-image", name, advice=f"leave out --image; the only image is {image.NAME}")


def create(cloud: Cloud, owner: str, wanted: dict) -> Machine:
    if not re.fullmatch(r"[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?", wanted["name"]):
        raise CloudError("refused", detail="the machine's name is no host name")
    capacity(wanted["size"])
    check_image(wanted["image"])
    if wanted.get("zone") not in (None, *ZONES):
        raise CloudError("unknown-zone", wanted["zone"])
    check_host(cloud)
    layers = image.prepare(cloud.image_directory)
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
            machine.start(wanted, layers)
        except (CloudError, OSError):
            machine.delete()
            raise
        return machine


def clean_up(cloud: Cloud, owner: str) -> None:
    """The last cluster takes the network and the service with it. The image stays."""
    if not Network(cloud).file.exists():
        return
    with locked(cloud.directory):
        if machines := owned(cloud, owner):
            raise CloudError("busy", "the network", f"the machine {machines[0].record['name']} is left")
        if not Machine.all(cloud):
            cloud.group().end()
            remove(cloud.machines, cloud.tokens, cloud.socket_folder)
            Network(cloud).end()
            with suppress(OSError):
                cloud.directory.rmdir()
