"""Hostile clients against a running member, while an honest one is served.

Each test is one way to waste a server's memory or time. In the end the process is the same, an honest client was
answered all the while, and the member holds no more memory than MEGABYTES above what it had before.
"""

import os
import random
import threading

import grpc
import pytest
from etcd3.etcdrpc import rpc_pb2
from hostile import (
    CONTINUATION,
    DATA,
    END_HEADERS,
    ENHANCE_YOUR_CALM,
    HEADERS,
    PING,
    PREFACE,
    PRIORITY,
    RESET,
    SETTINGS,
    WINDOW_UPDATE,
    Attacker,
    call,
    frame,
    head,
    message,
    peer_frame,
    peer_hello,
    peer_proposal,
    streams,
    text,
)
from waiting import wait_until

pytestmark = pytest.mark.gulpd_only("etcd 3.5.1 bounds few of these")

# How much the resident memory may grow while a member is attacked: its limit for the requests of all clients (256 MiB on
# each of two loops) and what one read and one answer may take beside it.
MEGABYTES = 700


class Honest(threading.Thread):
    """A client that writes and reads without a pause, on a connection of its own."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member, self.count, self.error, self.is_over = member, 0, None, False

    def run(self):
        while not self.is_over:
            key, value = b"honest", str(self.count).encode()
            try:
                self.member.kv.Put(rpc_pb2.PutRequest(key=key, value=value), timeout=60)
                answer = self.member.kv.Range(rpc_pb2.RangeRequest(key=key), timeout=60)
                assert answer.kvs[0].value == value
            except (grpc.RpcError, AssertionError) as error:
                self.error = error
                return
            self.count += 1


def memory(member):
    """Resident bytes."""
    with open(f"/proc/{member.process.pid}/statm") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE")


@pytest.fixture(scope="module")
def member(server, module_processes):
    from harness import Cluster

    cluster = Cluster(server, module_processes, 1).start()
    yield cluster.members[0]
    cluster.close()


@pytest.fixture
def attacked(member):
    """The member, whose honest client has to be served before, during and after the test."""
    pid, before, largest, is_over = member.process.pid, memory(member), [0], threading.Event()

    def watch():
        while not is_over.wait(0.02) and member.is_running:
            largest[0] = max(largest[0], memory(member))

    watcher, honest = threading.Thread(target=watch, daemon=True), Honest(member)
    watcher.start()
    honest.start()
    wait_until(lambda: honest.count > 0, "an answer before the attack")
    yield member
    count = honest.count
    wait_until(lambda: honest.count > count + 1 or honest.error, "an answer after the attack")
    honest.is_over = True
    honest.join()
    is_over.set()
    watcher.join()
    assert honest.error is None
    assert member.is_running and member.process.pid == pid
    grown = (largest[0] - before) >> 20
    print(f"{honest.count} honest writes and reads, {grown} MiB more at the worst")
    assert grown < MEGABYTES


def test_random_bytes_and_frames(attacked):
    chance = random.Random(1)
    for number in range(200):
        noise = chance.randbytes(2000)
        if number % 4 == 1:
            noise = PREFACE + noise
        elif number % 4 == 2:
            parts = [
                frame(chance.randrange(11), chance.randrange(256), chance.randrange(8), chance.randbytes(chance.randrange(40)))
                for _ in range(50)
            ]
            noise = PREFACE + b"".join(parts)
        elif number % 4 == 3:
            noise = b"POST /v3/kv/range HTTP/1.1\r\ncontent-length: 9999999999999999999\r\n\r\n" + noise
        Attacker(attacked.client_port, noise).close()


def test_headers_without_end(attacked):
    attacker = Attacker(attacked.client_port)
    part = frame(CONTINUATION, 0, 1, b"\0" + text("x" * 100) + text("y" * 8000))
    attacker.send(frame(HEADERS, 0, 1, head("KV/Range")), part * 2000)
    assert attacker.goaway()[0] in (1, ENHANCE_YOUR_CALM)


@pytest.mark.long("store")
def test_headers_that_grow_when_they_are_read(attacked):
    """4 KB in the table of header fields, of which each further byte is a copy (an "HPACK bomb")."""
    attackers = [Attacker(attacked.client_port) for _ in range(8)]
    for attacker in attackers:
        first = frame(HEADERS, END_HEADERS, 1, head("Watch/Watch", b"\x40" + text("x") + text("y" * 3900)))
        more = head("Watch/Watch", b"\xbe" * 15)
        attacker.send(first, *[frame(HEADERS, END_HEADERS, stream, more) for stream in streams(10_000)[1:]])
    for attacker in attackers:
        attacker.settle()
    for attacker in attackers:
        attacker.close()


def test_streams_opened_and_reset(attacked):
    for code in (0, 8):
        attacker = Attacker(attacked.client_port)
        put = b"\x0a\x01k"
        attacker.send(
            *[call("KV/Range", s, put) + frame(RESET, 0, s, bytes([0, 0, 0, code])) for s in streams(50_000)]
        )
        assert attacker.goaway() == (ENHANCE_YOUR_CALM, "too many resets")


def test_floods_of_settings_and_pings(attacked):
    attacker = Attacker(attacked.client_port)
    # Each change of the window is a look at every stream.
    attacker.send(*[frame(HEADERS, END_HEADERS, s, head("Watch/Watch")) for s in streams(20_000)])
    attacker.send(*[frame(SETTINGS, 0, 0, b"\0\4\0\0" + bytes([0, i % 200])) for i in range(50_000)])
    assert attacker.goaway() == (ENHANCE_YOUR_CALM, "too many settings")
    attacker = Attacker(attacked.client_port).send(frame(PING, 0, 0, b"12345678") * 50_000)
    assert attacker.goaway() == (ENHANCE_YOUR_CALM, "too_many_pings")
    # Cheap frames are tolerated.
    idle = frame(PRIORITY, 0, 1, b"\0\0\0\0\1") + frame(WINDOW_UPDATE, 0, 0, b"\0\0\0\1") + frame(99, 0, 7, b"?")
    Attacker(attacked.client_port).send(idle * 50_000).close()


@pytest.mark.long("store")
def test_calls_that_are_never_finished(attacked):
    attackers = [Attacker(attacked.client_port) for _ in range(12)]
    for attacker in attackers:
        # Whole messages without an end, and a gibibyte of which nothing comes.
        attacker.send(*[call("KV/Put", s, b"\x0a\x01k\x12\x80\x40" + b"v" * 8192, ends=False) for s in streams(10_000)])
        attacker.send(frame(HEADERS, END_HEADERS, 20_001, head("KV/Put")), frame(DATA, 0, 20_001, message(b"", 1 << 30)))
    for attacker in attackers:
        attacker.settle()
    for attacker in attackers:
        attacker.close()


def test_a_few_bytes_of_each_read(attacked):
    """The start of a message, again and again, each with much that says nothing."""
    attacker = Attacker(attacked.client_port)
    idle = frame(99, 0, 7, b"-" * 16_000) * 4
    for stream in streams(15_000):
        attacker.send(frame(HEADERS, END_HEADERS, stream, head("KV/Put")) + frame(DATA, 0, stream, b"\0\0\0"), idle)
    attacker.settle()
    attacker.close()


def test_deadlines_that_are_always_due(attacked):
    attacker = Attacker(attacked.client_port)
    far, near = (b"\0" + text("grpc-timeout") + text(timeout) for timeout in ("1H", "1n"))
    attacker.send(*[frame(HEADERS, END_HEADERS, s, head("Watch/Watch", far)) for s in streams(30_000)])
    attacker.send(*[frame(HEADERS, END_HEADERS, s, head("KV/Range", near)) for s in streams(50_000)[30_000:]])
    attacker.settle()
    attacker.close()


def test_very_many_watches(attacked):
    """Each of a few bytes and kept for as long as the stream."""
    attackers = [Attacker(attacked.client_port) for _ in range(6)]
    for attacker in attackers:
        create = message(b"\x0a\x06\x0a\x04idle")
        attacker.send(frame(HEADERS, END_HEADERS, 1, head("Watch/Watch")), frame(DATA, 0, 1, create * 800) * 125)
    for attacker in attackers:
        attacker.settle()
        attacker.close()


def test_messages_that_are_none(attacked):
    """Cut short, of negative length, nested without end, and two bytes each that take hundreds."""
    attacker = Attacker(attacked.client_port)
    deep = b""
    for _ in range(300):
        length = text(deep)[:1] if len(deep) < 127 else bytes([len(deep) % 128 + 128, len(deep) // 128])
        deep = b"\x12" + length + deep
    bodies = [b"\x0a", b"\x0a\x05k", b"\x0a" + b"\xff" * 9 + b"\x01", b"\xff" * 20, b"\x0b" * 1000, deep]
    methods = ["KV/Range", "KV/Put", "KV/DeleteRange", "KV/Txn", "KV/Compact", "Watch/Watch", "Lease/LeaseGrant"]
    cases = [(method, body) for method in methods for body in bodies]
    attacker.send(*[call(method, s, body) for s, (method, body) in zip(streams(len(cases)), cases)])
    attacker.close()
    for field in (b"\x0a\0", b"\x12\0", b"\x12\2\x22\0"):
        many = message(field * (1_400_000 // len(field)))
        parts = [frame(DATA, i + 16_000 >= len(many), 1, many[i : i + 16_000]) for i in range(0, len(many), 16_000)]
        Attacker(attacked.client_port).send(frame(HEADERS, END_HEADERS, 1, head("KV/Txn")), *parts).close()


def test_clients_that_do_not_read(attacked):
    attacked.kv.Put(rpc_pb2.PutRequest(key=b"large", value=b"v" * 1_000_000), timeout=60)
    attackers = [Attacker(attacked.client_port, b"") for _ in range(4)]
    for attacker in attackers[:2]:
        attacker.send(PREFACE, *[call("KV/Range", s, b"\x0a\x05large") for s in streams(150)])
    for attacker in attackers[2:]:
        attacker.socket.settimeout(2)
        attacker.send(b"GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n" * 100_000)
    for attacker in attackers:
        attacker.close()


def test_connections_that_say_nothing(attacked):
    silent = [Attacker(attacked.client_port, start) for start in (b"", b"PRI", PREFACE[:24], b"GET /") * 100]
    for attacker in silent:
        attacker.close()


def test_a_gateway_body_of_many_requests(attacked):
    for path, body in (("watch", b"{}" * 700_000), ("kv/txn", b'{"success":[' + b"{}," * 400_000 + b"{}]}")):
        request = f"POST /v3/{path} HTTP/1.1\r\nhost: x\r\ncontent-length: {len(body)}\r\n\r\n".encode()
        attacker = Attacker(attacked.client_port, request + body)
        assert attacker.socket.recv(100).startswith(b"HTTP/1.1 4")
        attacker.close()


def test_a_peer_that_is_none(attacked):
    """Any program that reaches the peer port can ask for the cluster's id, and then speak as a member."""
    status = attacked.status()
    cluster, own = status.header.cluster_id, status.header.member_id
    for noise in (b"GET / HTTP/1.1\r\n\r\n", b"gulppeer\xff\xff", peer_hello(cluster + 1, 5, own, 1)):
        Attacker(attacked.peer_port, noise).close()
    # An entry that nobody can read, in the log, would stop every member for good.
    attacker = Attacker(attacked.peer_port, peer_hello(cluster, 5, own, 1))
    attacker.send(*[peer_proposal(own, 5, payload) for payload in (b"garbage", b"\1" * 40, b"\2")])
    wait_until(lambda: "no member of this version could apply it" in attacked.log, "the refusal to be logged")
    attacker.send(peer_frame(1, b"\1\2"))
    assert attacker.read_to_end().startswith(b"gulppeer")
    # More snapshots that do not go on than there are threads for them.
    silent = [Attacker(attacked.peer_port, peer_hello(cluster, 5, own, 3)) for _ in range(300)]
    for attacker in silent:
        attacker.close()
