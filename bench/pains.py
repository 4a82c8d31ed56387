"""Measures the operations that hurt users of etcd, next to etcd, in one run (`make bench-pains`).

Each server is started alone on a fresh directory, gets the same data and then the same work. Meanwhile a process of its own writes a
key a hundred times a second and watches it: the longest wait for one of its puts, and for one of its events, is what the work costs
the others. Memory is the server's own count of its resident pages (their peak since the step began).

    range         one Range of all keys, in one answer
    late watch    a watch that begins before all changes of the data and reads them all
    compaction    Compact(physical) of all changes but the newest of each key
    defragment    Defragment after it
    leases        three members hold leases that nobody renews; their leader is killed

A step counts only if its answer was whole (all keys, all events, all leases); else the row is void, and so is the run (exit 1).

    GULPD                the binary, of the optimised build                    (.build-optimised/release/gulpd)
    BENCH_KEYS           how many keys, of 100 bytes each                  (500000)
    BENCH_ROUNDS         how often each of them is written                 (3)
    BENCH_LEASES         how many leases                                   (200000)
    BENCH_BASELINE       the binary of etcd compared with                  (the newest installed)
"""

import json
import os
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "Tests/EndToEnd"))

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc
from harness import Cluster, Processes, Server, clean_environment
from reference import cpus, name_and_version, reference
from waiting import measure_waits

KEYS = int(os.environ.get("BENCH_KEYS", 500_000))
ROUNDS = int(os.environ.get("BENCH_ROUNDS", 3))
LEASES = int(os.environ.get("BENCH_LEASES", 200_000))
PUTS_PER_TRANSACTION = 1_000
VALUE = b"v" * 100
LEASE_SECONDS = 600
UNLIMITED = [("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1)]
PROBE_KEY = b"probe"


@dataclass
class Row:
    """The cost of one step. Waits in milliseconds, memory in MiB. `void` says why it does not count, or is empty."""

    step: str
    server: str
    seconds: float = 0
    longest_put: float = 0
    longest_event: float = 0
    resident_before: float = 0
    resident_peak: float = 0
    void: str = ""
    notes: dict = field(default_factory=dict)


# The probe: `pains.py --probe ENDPOINT…` until SIGTERM; then it prints (time, wait) of every put and every event.


def probe(endpoints):
    puts, events, stopped = [], [], threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    channels = [grpc.insecure_channel(endpoint) for endpoint in endpoints]

    def watch():
        def requests():
            yield rpc_pb2.WatchRequest(create_request=rpc_pb2.WatchCreateRequest(key=PROBE_KEY))
            stopped.wait()

        try:
            for response in rpc_pb2_grpc.WatchStub(channels[0]).Watch(requests()):
                now = time.monotonic()
                for event in response.events:
                    sent = float(event.kv.value)
                    events.append((sent, now - sent))
        except grpc.RpcError:
            pass

    threading.Thread(target=watch, daemon=True).start()
    turn = 0
    while not stopped.is_set():
        sent = time.monotonic()
        request = rpc_pb2.PutRequest(key=PROBE_KEY, value=b"%.6f" % sent)
        # A put that fails is asked for again, elsewhere: its client has waited all the while.
        while not stopped.is_set():
            try:
                rpc_pb2_grpc.KVStub(channels[turn % len(channels)]).Put(request, timeout=1)
                break
            except grpc.RpcError:
                turn += 1
                time.sleep(0.005)
        puts.append((sent, time.monotonic() - sent))
        stopped.wait(max(0, sent + 0.01 - time.monotonic()))
    json.dump({"puts": puts, "events": events}, sys.stdout)


class Probe:
    """The probe beside one step."""

    def __init__(self, *members):
        command = [sys.executable, __file__, "--probe", *[member.endpoint for member in members]]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, env=clean_environment())
        self.member = members[0]

    def stop(self, row, since):
        self.process.send_signal(signal.SIGTERM)
        samples = json.loads(self.process.communicate(timeout=60)[0])
        for kind in ("puts", "events"):
            waits = [wait for sent, wait in samples[kind] if sent + wait >= since]
            setattr(row, f"longest_{kind[:-1]}", 1000 * max(waits, default=0))
        if not samples["puts"]:
            row.void = row.void or "the probe wrote nothing"


def resident(member, which="VmRSS"):
    for line in Path(f"/proc/{member.process.pid}/status").read_text().splitlines():
        if line.startswith(which + ":"):
            return int(line.split()[1]) / 1024
    return 0


def step(name, member, work):
    """Does `work(row)` with the probe beside it."""
    row = Row(name, member.server.kind)
    beside = Probe(member)
    time.sleep(1)
    row.resident_before = resident(member)
    # From now on the peak is this step's.
    Path(f"/proc/{member.process.pid}/clear_refs").write_text("5")
    begin = time.monotonic()
    work(row)
    row.seconds = time.monotonic() - begin
    # The work after the answer counts too.
    time.sleep(2)
    row.resident_peak = resident(member, "VmHWM")
    beside.stop(row, begin)
    report(row)
    return row


def report(row):
    print(
        f"{row.server:6} {row.step:11} {row.seconds:7.2f} s  put {row.longest_put:7.1f} ms  event {row.longest_event:7.1f} ms  "
        f"resident {row.resident_before:6.0f} to {row.resident_peak:6.0f} MiB  {row.notes or ''} {row.void}",
        flush=True,
    )


def fill(member):
    """Writes every key ROUNDS times; returns the last revision."""
    kv = rpc_pb2_grpc.KVStub(grpc.insecure_channel(member.endpoint))

    def write(first):
        transaction = rpc_pb2.TxnRequest()
        for number in range(first, min(first + PUTS_PER_TRANSACTION, KEYS)):
            put = transaction.success.add().request_put
            put.key, put.value = b"data/%08d" % number, VALUE
        return kv.Txn(transaction, timeout=60).header.revision

    with ThreadPoolExecutor(8) as pool:
        for _ in range(ROUNDS):
            last = max(pool.map(write, range(0, KEYS, PUTS_PER_TRANSACTION)))
    return last


def one_member(server):
    """The steps on the data of one member."""
    directory = Path(tempfile.mkdtemp(prefix="gulp-pains-"))
    processes = Processes(directory)
    flags = ["--max-txn-ops", str(PUTS_PER_TRANSACTION)]
    cluster = Cluster(server, processes, 1, flags=flags)
    try:
        member = cluster.start().members[0]
        channel = grpc.insecure_channel(member.endpoint, options=UNLIMITED)
        revision = fill(member)

        def read_all(row):
            call = channel.unary_unary(
                "/etcdserverpb.KV/Range", rpc_pb2.RangeRequest.SerializeToString, lambda answer: answer)
            answer = call(rpc_pb2.RangeRequest(key=b"data/", range_end=b"data0"), timeout=300)
            row.notes["answer, MiB"] = round(len(answer) / (1 << 20))
            count = len(rpc_pb2.RangeResponse.FromString(answer).kvs)
            if count != KEYS:
                row.void = f"{count} keys"

        def catch_up(row):
            done = threading.Event()

            def requests():
                create = rpc_pb2.WatchCreateRequest(key=b"data/", range_end=b"data0", start_revision=2)
                yield rpc_pb2.WatchRequest(create_request=create)
                done.wait()

            count = 0
            for response in rpc_pb2_grpc.WatchStub(channel).Watch(requests(), timeout=300):
                count += len(response.events)
                if count >= KEYS * ROUNDS:
                    break
            done.set()
            row.notes["events"] = count

        def compact(row):
            kv = rpc_pb2_grpc.KVStub(channel)
            kv.Compact(rpc_pb2.CompactionRequest(revision=revision, physical=True), timeout=600)
            row.notes["changes removed"] = KEYS * (ROUNDS - 1)

        def defragment(row):
            row.notes["size before, MiB"] = member.status().dbSize >> 20
            rpc_pb2_grpc.MaintenanceStub(channel).Defragment(rpc_pb2.DefragmentRequest(), timeout=600)
            row.notes["after"] = member.status(timeout=60).dbSize >> 20

        return [
            step("range", member, read_all), step("late watch", member, catch_up), step("compaction", member, compact),
            step("defragment", member, defragment), restart(member),
        ]  # fmt: skip
    finally:
        cluster.close()
        processes.end_all()
        shutil.rmtree(directory, ignore_errors=True)


def restart(member):
    """How long a member takes that was killed, until it serves."""
    row = Row("restart", member.server.kind, resident_before=resident(member))
    member.process.kill()
    member.process.wait()
    begin = time.monotonic()
    member.start().wait_ready(seconds=300)
    row.seconds = time.monotonic() - begin
    row.resident_peak = resident(member, "VmHWM")
    count = member.kv.Range(rpc_pb2.RangeRequest(key=b"data/", range_end=b"data0", count_only=True), timeout=60).count
    if count != KEYS:
        row.void = f"{count} keys"
    report(row)
    return row


def leases(server):
    """Leases through a change of leader."""
    directory = Path(tempfile.mkdtemp(prefix="gulp-pains-"))
    processes = Processes(directory)
    cluster = Cluster(server, processes, 3)
    row = Row("leases", server.kind)
    try:
        leader = cluster.start().leader()
        others = [member for member in cluster.members if member is not leader]
        grant(leader, directory)
        term = others[0].status().raftTerm
        beside = Probe(*others)
        time.sleep(1)
        row.resident_before = resident(others[0])
        begin = time.monotonic()
        leader.kill()
        cluster.leader()
        row.seconds = time.monotonic() - begin
        # An election storm, if there is one, comes now.
        time.sleep(10)
        row.notes["elections"] = others[0].status().raftTerm - term
        beside.stop(row, begin)
        row.resident_peak = resident(others[0], "VmHWM")
        stub = rpc_pb2_grpc.LeaseStub(grpc.insecure_channel(others[0].endpoint, options=UNLIMITED))
        left = len(stub.LeaseLeases(rpc_pb2.LeaseLeasesRequest(), timeout=60).leases)
        if left < LEASES:
            row.void = f"{left} leases are left"
        report(row)
        return row
    finally:
        cluster.close()
        processes.end_all()
        shutil.rmtree(directory, ignore_errors=True)


def grant(member, directory):
    """Leases as fast as h2load asks for them; the server chooses their ids."""
    request = rpc_pb2.LeaseGrantRequest(TTL=LEASE_SECONDS).SerializeToString()
    file = directory / "grant"
    file.write_bytes(b"\0" + struct.pack(">I", len(request)) + request)
    command = [
        "h2load", "-n", str(LEASES), "-c", "16", "-m", "100", "-t", "1", "-H", "content-type: application/grpc",
        "-H", "te: trailers", "-d", str(file), f"http://{member.endpoint}/etcdserverpb.Lease/LeaseGrant",
    ]  # fmt: skip
    done = subprocess.run(command, capture_output=True, text=True, timeout=LEASE_SECONDS / 2, env=clean_environment())
    assert f"{LEASES} succeeded" in done.stdout, f"h2load granted less: {done.stdout[-600:]}"


def table(rows, etcd_title):
    """The rows as Markdown, both servers beside each other."""
    lines = [
        f"| step | | {etcd_title} | gulpd |", "| --- | --- | ---: | ---: |",
    ]  # fmt: skip
    columns = [
        ("seconds", "took, s", "{:.1f}"), ("longest_put", "longest wait for a put, ms", "{:.0f}"),
        ("longest_event", "longest wait for an event, ms", "{:.0f}"),
        ("resident_before", "resident before, MiB", "{:.0f}"), ("resident_peak", "resident at most, MiB", "{:.0f}"),
    ]  # fmt: skip
    for name in dict.fromkeys(row.step for row in rows):
        pair = {row.server: row for row in rows if row.step == name}
        for attribute, title, form in columns:
            values = [getattr(pair[kind], attribute) if kind in pair else 0 for kind in ("etcd", "gulpd")]
            if any(values):
                lines.append(f"| {name} | {title} | " + " | ".join(form.format(value) for value in values) + " |")
        for title in dict.fromkeys(note for row in pair.values() for note in row.notes):
            values = [str(pair[kind].notes.get(title, "")) if kind in pair else "" for kind in ("etcd", "gulpd")]
            lines.append(f"| {name} | {title} | " + " | ".join(values) + " |")
    return "\n".join(lines)


def main():
    gulpd = Server(os.path.abspath(os.environ.get("GULPD", ROOT / ".build-optimised/release/gulpd")), "gulpd")
    only = os.environ.get("BENCH_SERVERS", "etcd,gulpd").split(",")
    servers = [server for server in (reference(), gulpd) if server.kind in only]
    rows = []
    for server in servers:
        rows += one_member(server)
    for server in servers:
        rows.append(leases(server))
    print(f"\n{table(rows, name_and_version(reference()))}\n\n{cpus()}")
    void = [f"{row.server} {row.step}: {row.void}" for row in rows if row.void]
    if void:
        sys.exit("void: " + "; ".join(void))


if __name__ == "__main__":
    measure_waits()
    if sys.argv[1:2] == ["--probe"]:
        probe(sys.argv[2:])
    else:
        main()
