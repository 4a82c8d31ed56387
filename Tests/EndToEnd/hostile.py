"""HTTP/2 frames and peer frames by hand, for clients that mean no good."""

import socket
import struct

DATA, HEADERS, PRIORITY, RESET, SETTINGS, PING, GOAWAY, WINDOW_UPDATE, CONTINUATION = 0, 1, 2, 3, 4, 6, 7, 8, 9
END_STREAM, END_HEADERS = 1, 4
ENHANCE_YOUR_CALM = 11


def frame(kind, flags=0, stream=0, payload=b""):
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS)


def text(value):
    """A string as HPACK has it (RFC 7541, 5.2), without Huffman's code."""
    value = value if isinstance(value, bytes) else value.encode()
    rest = len(value) - 127
    if rest < 0:
        return bytes([len(value)]) + value
    length = b"\x7f"
    while rest >= 128:
        length += bytes([rest % 128 + 128])
        rest //= 128
    return length + bytes([rest]) + value


def head(method, more=b""):
    """The header block of a call, its fields as literals that are not indexed."""
    fields = [
        (":method", "POST"), (":scheme", "http"), (":path", f"/etcdserverpb.{method}"), ("te", "trailers"),
        ("content-type", "application/grpc"),
    ]  # fmt: skip
    return b"".join(b"\0" + text(name) + text(value) for name, value in fields) + more


def message(body, length=None, flag=0):
    return struct.pack(">BI", flag, len(body) if length is None else length) + body


def call(method, stream, body, ends=True):
    return frame(HEADERS, END_HEADERS, stream, head(method)) + frame(DATA, ends, stream, message(body))


def streams(count):
    """The ids of a client's streams."""
    return range(1, 2 * count, 2)


class Attacker:
    """A connection that sends whatever it is told. Its errors are its own."""

    def __init__(self, port, preface=PREFACE):
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.socket.settimeout(60)
        self.send(preface)

    def send(self, *parts):
        """Sends until the other side does not want any more."""
        try:
            self.socket.sendall(b"".join(parts))
        except OSError:
            pass
        return self

    def settle(self):
        """Waits until the server has read everything that was sent, or wants no more of it."""
        self.send(frame(PING, 0, 0, b"all read"))
        end = b""
        try:
            while b"all read" not in end and (part := self.socket.recv(1 << 16)):
                end = end[-8:] + part
        except ConnectionError:
            pass

    def read_to_end(self):
        """Reads until the server closes the connection, which it must do."""
        received = b""
        try:
            while part := self.socket.recv(1 << 16):
                received += part
        except ConnectionError:
            pass
        self.socket.close()
        return received

    def goaway(self):
        """The error code and the text of the GOAWAY with which the server ended the connection."""
        rest, found = self.read_to_end(), None
        while len(rest) >= 9:
            length = int.from_bytes(rest[:3], "big")
            if rest[3] == GOAWAY and found is None:
                found = int.from_bytes(rest[13:17], "big"), rest[17 : 9 + length].decode()
            rest = rest[9 + length :]
        return found

    def close(self):
        self.socket.close()


def crc32c(data):
    remainder = 0xFFFFFFFF
    for byte in data:
        remainder ^= byte
        for _ in range(8):
            remainder = remainder >> 1 ^ (0x82F63B78 if remainder & 1 else 0)
    return remainder ^ 0xFFFFFFFF


def peer_hello(cluster, sender, receiver, kind):
    """The first bytes of a peer's connection, which claims to speak every version there will be for a while."""
    fields = struct.pack(">HHQQQB", 99, 1, cluster, sender, receiver, kind)
    return b"gulppeer" + struct.pack(">H", len(fields)) + fields


def peer_frame(kind, payload):
    return struct.pack(">IBI", len(payload), kind, crc32c(bytes([kind]) + payload)) + payload


def peer_proposal(receiver, sender, payload):
    """A Raft message by which a member passes an entry on to the leader."""
    numbers = struct.pack(">8Q", receiver, sender, 0, 0, 0, 0, 0, 0)
    entry = struct.pack(">QQBI", 0, 0, 0, len(payload)) + payload
    return peer_frame(1, bytes([1, 2, 0]) + numbers + struct.pack(">I", 0) + struct.pack(">I", 1) + entry)
