"""Counts the work of a request and of a command, and the memory of a key, so that none grows unseen (`make test-system PART=counts`).

Time says little on a busy machine. Instructions and allocations are nearly the same in every run: callgrind counts them while h2load makes
requests, and each must stay within thresholds.json. If you make something cheaper, lower the threshold (`counts.py --write`, which leaves a
margin of a tenth). If you must raise it, say why in the commit.

The quick build has limits of its own, in thresholds-quick.json: `-enable-testing` leaves more checks of exclusive access in its code.
The limits of instructions are those of amd64. On another architecture instructions are only shown, and `--write` is refused.

    --optimised    counts the optimised build (`make test-long SHARD=shipped PART=counts`), and not the quick one
    GULPD          the binary    (.build/release/gulpd, or .build-optimised/release/gulpd)
"""

import json
import os
import platform
import re
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import grpc
from etcd3.etcdrpc import rpc_pb2, rpc_pb2_grpc

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "EndToEnd"))

from harness import free_ports  # noqa: E402
from live_folder import contents_in
from waiting import wait_until

IS_OPTIMISED = "--optimised" in sys.argv
THRESHOLDS = HERE / ("thresholds.json" if IS_OPTIMISED else "thresholds-quick.json")
IS_AMD64 = platform.machine() == "x86_64"
REQUESTS = 5_000
RANGE_KEYS = 100
WATCHERS = 50
# Of one range: what each takes must not grow with their number.
MANY_WATCHERS = 10_000
KEY, VALUE = b"counts/key", b"v" * 256
# A member flushes earlier writes when it finds itself idle, so the clock decides into which count that work would fall.
WITHOUT_FLUSHES = ("--toggle-collect=rocksdb::DBImpl::BGWorkFlush(void*)", "--collect-atstart=yes")


def counts_of(dump: str) -> dict[str, int]:
    """The instructions and allocations in a dump of callgrind."""
    names = dict(re.findall(r"^c?fn=\((\d+)\) (.+)$", dump, re.M))
    allocators = {number for number, name in names.items() if re.fullmatch(r"(malloc|calloc|posix_memalign)('\d+)?", name)}
    calls = re.findall(r"^cfn=\((\d+)\)[^\n]*\ncalls=(\d+)", dump, re.M)
    return {
        "instructions": int(re.search(r"^totals: (\d+)", dump, re.M)[1]),
        "allocations": sum(int(count) for number, count in calls if number in allocators),
    }


class CountedServer:
    """gulpd under callgrind, which counts only during `count`."""

    def __init__(self, binary, directory):
        self.client, peer = free_ports(2)
        self.directory = directory
        self.output = directory / "callgrind"
        command = [
            "valgrind", "--tool=callgrind", "--instr-atstart=no", *WITHOUT_FLUSHES, f"--callgrind-out-file={self.output}", str(binary),
            "--name", "counted", "--data-dir", str(directory / "data"),
            "--listen-client-urls", f"http://127.0.0.1:{self.client}",
            "--advertise-client-urls", f"http://127.0.0.1:{self.client}",
            "--listen-peer-urls", f"http://127.0.0.1:{peer}",
            "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}",
            "--initial-cluster", f"counted=http://127.0.0.1:{peer}",
        ]  # fmt: skip
        self.log = open(directory / "log", "wb")
        self.process = subprocess.Popen(command, stdout=self.log, stderr=self.log, stdin=subprocess.DEVNULL)
        self.channel = grpc.insecure_channel(f"127.0.0.1:{self.client}")
        self.kv = rpc_pb2_grpc.KVStub(self.channel)
        self.kv.Put(rpc_pb2.PutRequest(key=KEY, value=VALUE), timeout=120, wait_for_ready=True)

    def load(self, method, request, count):
        """`count` requests, 64 at a time."""
        file = self.directory / "request"
        message = request.SerializeToString()
        file.write_bytes(b"\0" + struct.pack(">I", len(message)) + message)
        command = [
            "h2load", "-n", str(count), "-c", "4", "-m", "16", "-t", "1", "-H", "content-type: application/grpc",
            "-H", "te: trailers", "-d", str(file), f"http://127.0.0.1:{self.client}/etcdserverpb.KV/{method}",
        ]  # fmt: skip
        done = subprocess.run(command, capture_output=True, text=True, timeout=300)
        assert f" {count} succeeded" in done.stdout, f"h2load: {done.stdout[-500:]} {done.stderr[-500:]}"

    def count(self, work):
        """Counts the instructions and allocations during `work`."""
        self.control("-i", "on")
        work()
        self.control("-i", "off")
        self.control("-d")
        return counts_of(self.newest_dump())

    def newest_dump(self):
        """Waits for it to be whole: it is written when the program next does something."""

        def whole_dump():
            for dump, content in contents_in(self.directory, "callgrind.*").items():
                text = content.decode(errors="replace")
                if re.search(r"^totals: \d+$", text, re.M):
                    dump.unlink()
                    return text

        return wait_until(whole_dump, f"counts in {self.directory}")

    def control(self, *options):
        command = ["callgrind_control", *options, str(self.process.pid)]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, f"{command}: {done.stdout} {done.stderr}"

    def close(self):
        self.channel.close()
        self.process.terminate()
        try:
            self.process.wait(timeout=60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.log.close()


def watch(server, count, key=KEY, end=b""):
    """Opens so many watches on one stream; the answer takes events until it has seen `expected` of them."""
    create = rpc_pb2.WatchCreateRequest(key=key, range_end=end)
    requests = [rpc_pb2.WatchRequest(create_request=create) for _ in range(count)]

    def stream():
        yield from requests
        while not done:
            time.sleep(0.1)

    done = []
    answers = rpc_pb2_grpc.WatchStub(server.channel).Watch(stream())
    for _ in requests:
        assert next(answers).created

    def take(expected):
        events = 0
        while events < expected:
            events += len(next(answers).events)
        assert events == expected

    def end():
        done.append(True)
        answers.cancel()

    return take, end


def compare_and_two_puts() -> rpc_pb2.TxnRequest:
    """The transaction that the bench measures."""
    exists = rpc_pb2.Compare(key=KEY, result=rpc_pb2.Compare.GREATER, version=0)
    puts = [rpc_pb2.RequestOp(request_put=rpc_pb2.PutRequest(key=key, value=VALUE)) for key in (KEY, KEY + b"2")]
    return rpc_pb2.TxnRequest(compare=[exists], success=puts)


def count_command(server: CountedServer, name: str, *arguments: str) -> dict[str, int]:
    """Counts a whole run of a command line, most of which is its start."""
    program, dump = server.directory / name, server.directory / f"{name}.counts"
    program.hardlink_to(server.directory / "gulpd")
    command = ["valgrind", "--quiet", "--tool=callgrind", f"--callgrind-out-file={dump}", program, *arguments, f"--endpoints=127.0.0.1:{server.client}"]
    subprocess.run(command, env={"PATH": os.environ["PATH"], "HOME": str(server.directory)}, stdout=subprocess.DEVNULL, timeout=300, check=True)
    return counts_of(dump.read_text(errors="replace"))


def measure(binary):
    """Instructions and allocations of two commands, a Range, a Put, a Txn, a Range of many keys, an event, and the end of one of many watches."""
    directory = Path(tempfile.mkdtemp(prefix="gulp-counts-"))
    server = None
    try:
        # valgrind 3.19 cannot read the debug information that Swift 6 writes.
        stripped = directory / "gulpd"
        subprocess.run(["objcopy", "--strip-debug", str(binary), str(stripped)], check=True)
        server = CountedServer(stripped, directory)
        works = {
            "range": ("Range", rpc_pb2.RangeRequest(key=KEY)),
            "put": ("Put", rpc_pb2.PutRequest(key=KEY, value=VALUE)),
            "txn": ("Txn", compare_and_two_puts()),
        }
        results = {
            "megam list": count_command(server, "megam", "list", "--timeout=120s"),
            "gulpctl get": count_command(server, "gulpctl", "get", KEY.decode(), "--dial-timeout=120s", "--command-timeout=120s"),
        }
        for name, (method, request) in works.items():
            server.load(method, request, 1_000)
            total = server.count(lambda: server.load(method, request, REQUESTS))
            results[name] = {what: number / REQUESTS for what, number in total.items()}

        for number in range(RANGE_KEYS):
            server.kv.Put(rpc_pb2.PutRequest(key=b"many/%03d" % number, value=VALUE), timeout=120)
        many, ranges = rpc_pb2.RangeRequest(key=b"many/", range_end=b"many0"), REQUESTS // 5
        server.load("Range", many, 200)
        total = server.count(lambda: server.load("Range", many, ranges))
        results[f"range of {RANGE_KEYS}"] = {what: number / ranges for what, number in total.items()}

        take, end = watch(server, WATCHERS)
        puts = REQUESTS // 5

        def put_and_take():
            server.load(*works["put"], puts)
            take(puts * WATCHERS)

        # On a busy machine the puts come in smaller batches, whose events share fewer responses. That only adds.
        total = min((server.count(put_and_take) for _ in range(3)), key=lambda counts: counts["instructions"])
        end()
        # Beside what the puts themselves take.
        results["event"] = {
            what: (number - puts * results["put"][what]) / (puts * WATCHERS) for what, number in total.items()
        }

        take, end = watch(server, MANY_WATCHERS, b"quiet/", b"quiet0")

        def end_and_put():
            end()
            # On the same connection, so it is answered when the watches have ended.
            server.kv.Put(rpc_pb2.PutRequest(key=KEY, value=VALUE), timeout=120)

        total = server.count(end_and_put)
        results["end of a watch"] = {what: number / MANY_WATCHERS for what, number in total.items()}
        return results
    finally:
        if server:
            server.close()
        shutil.rmtree(directory, ignore_errors=True)


def index_memory(program):
    """Bytes that the index holds of a key beside the key's own, of its second revision, and of each further one."""
    done = subprocess.run([program], capture_output=True, text=True, timeout=300, check=True)
    return {f"bytes of {what}": count for what, count in json.loads(done.stdout).items()}


def main():
    if "--write" in sys.argv and not IS_AMD64:
        sys.exit(f"{THRESHOLDS.name} holds the counts of amd64, and this machine is {platform.machine()}; run --write on amd64")
    build = HERE.parents[1] / (".build-optimised" if IS_OPTIMISED else ".build")
    binary = Path(os.environ.get("GULPD", build / "release/gulpd")).resolve()
    results = measure(binary)
    thresholds = json.loads(THRESHOLDS.read_text())
    if "--write" in sys.argv:
        for name, counts in results.items():
            thresholds[name] = {what: round(max(1.1 * number, number + 0.5), 1) for what, number in counts.items()}
        THRESHOLDS.write_text(json.dumps(thresholds, indent=2) + "\n")
        print(f"written to {THRESHOLDS}")
    # These are not ours to raise: the design promises them.
    results["index"] = index_memory(binary.with_name("index-memory"))
    assert thresholds.keys() == results.keys(), f"{THRESHOLDS.name} has other rows than are measured"
    total = failed = 0
    for name, counts in results.items():
        for what, number in counts.items():
            if what == "instructions" and not IS_AMD64:
                print(f"{name:6} {what:26} {number:10,.1f}   no limit for {platform.machine()}")
                continue
            total += 1
            allowed = thresholds[name][what]
            verdict = "ok" if number <= allowed else "TOO MANY"
            failed += verdict != "ok"
            print(f"{name:6} {what:26} {number:10,.1f}   at most {allowed:10,.1f}   {verdict}")
    print(f"{total - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
