"""Volumes whose files carry a generation and a checksum, and a component that serves what its volumes hold.

As a program it takes a journal and the names of its volumes. It adds each start to the journal, and answers each connection with its view.
"""

import hashlib
import json
import os
import random
import socket
import sys
from pathlib import Path

NAMES = [f"{number % 8}/{number}" for number in range(120)]


def write(folder: Path, volume: str, generation: str) -> None:
    rng = random.Random(f"{volume} {generation}")
    for name in NAMES:
        body = rng.randbytes(rng.randrange(20_000))
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_bytes(f"{generation} {checksum(volume, name, generation, body)}\n".encode() + body)


def checksum(volume: str, name: str, generation: str, body: bytes) -> str:
    return hashlib.sha256(f"{volume} {name} {generation} ".encode() + body).hexdigest()


def read(folder: Path, volume: str) -> str:
    """Returns the generation of a whole volume. For any other it lists what it has found."""
    found = set()
    for name in NAMES:
        try:
            head, _, body = (folder / name).read_bytes().partition(b"\n")
        except OSError:
            found.add("missing files")
            continue
        generation, _, expected = head.decode(errors="replace").partition(" ")
        found.add(generation if checksum(volume, name, generation, body) == expected else "damaged files")
    return " and ".join(sorted(found))


def serve(journal: str, volumes: list[str]) -> None:
    # Like a database, it keeps what it has opened, also if that gets another name.
    opened = {volume: os.open(os.environ[f"MEGAM_VOLUME_{volume.upper()}"], os.O_RDONLY) for volume in volumes}
    listener = socket.create_server(("127.0.0.1", 0))

    def view() -> bytes:
        held = {volume: read(Path(f"/proc/self/fd/{descriptor}"), volume) for volume, descriptor in opened.items()}
        return json.dumps({"pid": os.getpid(), "port": listener.getsockname()[1], "volumes": held}).encode() + b"\n"

    with open(journal, "ab", buffering=0) as file:
        file.write(view())
    while True:
        with listener.accept()[0] as connection:
            connection.sendall(view())


if __name__ == "__main__":
    serve(sys.argv[1], sys.argv[2:])
