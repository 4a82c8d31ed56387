"""A DNS server for a test's own network.

    python name_server.py ADDRESS '{"vm1.test": "10.77.0.1", "_etcd-server._tcp.test": [["vm1.test", 2380]]}'
"""

import json
import socket
import struct
import sys

A, SRV = 1, 33


def encode(name: str) -> bytes:
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def answer(query: bytes, zone: dict[bytes, str | list]) -> bytes:
    end = query.index(0, 12) + 1
    entry, (kind,) = zone.get(query[12:end]), struct.unpack_from("!H", query, end)
    records = []
    if kind == A and isinstance(entry, str):
        records = [socket.inet_aton(entry)]
    elif kind == SRV and isinstance(entry, list):
        records = [struct.pack("!3H", 0, 0, port) + encode(host) for host, port in entry]
    head = query[:2] + struct.pack("!5H", 0x8580 if entry else 0x8583, 1, len(records), 0, 0) + query[12 : end + 4]
    return head + b"".join(struct.pack("!3HIH", 0xC00C, kind, 1, 0, len(data)) + data for data in records)


def main(address: str, names: str) -> None:
    zone = {encode(name): entry for name, entry in json.loads(names).items()}
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind((address, 53))
        while True:
            query, client = server.recvfrom(512)
            server.sendto(answer(query, zone), client)


if __name__ == "__main__":
    main(*sys.argv[1:])
