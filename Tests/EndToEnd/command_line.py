"""gulpctl and etcdctl as programs: how they are run, and what of their output is compared."""

import os
import re
import subprocess
from dataclasses import dataclass

from harness import clean_environment
from waiting import Complaint, wait_until

FORMATS = ["simple", "json", "fields", "protobuf", "table"]


@dataclass
class Client:
    binary: str
    member: object

    def environment(self, extra):
        """With the member as the endpoint, and `extra`, in which None takes a variable away."""
        variables = {"ETCDCTL_ENDPOINTS": self.member.endpoint, **(extra or {})}
        return clean_environment(**{name: value for name, value in variables.items() if value is not None})

    def run(self, *arguments, stdin=b"", env=None):
        done = subprocess.run(
            [self.binary, *arguments], input=stdin, env=self.environment(env), capture_output=True, timeout=60
        )
        return self.mask(done.stdout), errors(done.stderr), done.returncode

    def check_data_scale(self, env=None):
        """Runs the check with deadlines that a busy machine keeps."""
        command = [self.binary, "--dial-timeout=60s", "--command-timeout=120s", "check", "datascale", "--auto-compact"]
        return subprocess.run(command, env=self.environment(env), capture_output=True, timeout=200)

    def watch(self, *arguments, until, stdin=None, env=None):
        """Runs a watch until its output holds `until` (bytes), then ends it."""
        process = subprocess.Popen(
            [self.binary, "watch", *arguments], env=self.environment(env), bufsize=0,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
        )  # fmt: skip
        try:
            os.set_blocking(process.stdout.fileno(), False)
            for line in stdin or []:
                process.stdin.write(line)
            output = b""

            def arrived():
                nonlocal output
                output += process.stdout.read() or b""
                return until in output

            wait_until(arrived, f"{until!r} from {arguments}")
        finally:
            process.kill()
            process.wait(60)
        return self.mask(output + (process.stdout.read() or b""))

    def mask(self, output):
        """Ids are a cluster's own; the fields that carry them stand in JSON, in `fields`, and in the encoded header."""
        if output.startswith(b"NAME:\n"):
            return b""  # etcdctl's usage, which follows a flag that it cannot read
        output = re.sub(rb'("(?:cluster_id|member_id)":)\d+', rb"\1ID", output)
        output = re.sub(rb'("(?:ClusterID|MemberID)" : )\d+', rb"\1ID", output)
        # A lease granted by the server, in the three ways it is written.
        output = re.sub(rb"\blease [0-9a-f]{16}\b", b"lease ID", output)
        output = re.sub(rb'("ID":|"id":|"ID" : )\d{12,}', rb"\1ID", output)
        varint = rb"[\x80-\xff]{1,9}[\x00-\x7f]"
        # The header's length differs with the ids' own.
        return re.sub(rb"\n[\x00-\x7f]\x08" + varint + rb"\x10" + varint + rb"(?=[\x18\x20])", b"<ids>", output)


def errors(text):
    beginnings = ("Error:", "watch was", "Invalid", "command ", "Failed to ")
    lines = [line for line in text.decode().splitlines() if line.startswith(beginnings) or " is unhealthy: " in line]
    # etcdctl repeats the error after its usage text.
    return [line for index, line in enumerate(lines) if index == 0 or lines[index - 1] != line]


class Running:
    def __init__(self, client, arguments):
        self.arguments = arguments
        self.client = client
        self.output = b""
        self.process = subprocess.Popen(
            [client.binary, *arguments], env=client.environment(None), bufsize=0,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        )  # fmt: skip
        os.set_blocking(self.process.stdout.fileno(), False)

    def wait_for(self, text):
        def arrived():
            self.output += self.process.stdout.read() or b""
            return text in self.output or Complaint(self.output)

        wait_until(arrived, f"{text!r} from {self.arguments}")
        return self

    def end(self, number=None):
        """Its output, errors and status, after a signal if there is one."""
        if number:
            self.process.send_signal(number)
        wait_until(lambda: self.process.poll() is not None, f"{self.arguments} to end")
        self.output += self.process.stdout.read() or b""
        return self.output, errors(self.process.stderr.read()), self.process.returncode


def granted(client, seconds):
    """A new lease's id."""
    done = subprocess.run(
        [client.binary, "lease", "grant", str(seconds)], env=client.environment(None), check=True, capture_output=True
    )
    return re.match(rb"lease ([0-9a-f]{16}) granted with TTL", done.stdout)[1].decode()


@dataclass
class Rivals:
    """gulpctl and etcdctl on the same cluster."""

    ours: Client
    theirs: Client

    def same(self, *arguments, mask=lambda output: output, **options):
        """etcdctl is asked before and, if need be, after: what it answers may move on by itself."""
        ask = lambda client: masked(client.run(*arguments, **options), mask)  # noqa: E731
        theirs, ours = ask(self.theirs), ask(self.ours)
        assert ours == theirs or ours == ask(self.theirs), f"{arguments}: gulpctl and etcdctl differ"
        return ours


def masked(outcome, mask):
    output, problems, status = outcome
    return mask(output), problems, status


def without_times(output):
    """How long a check took, and the widths of a table that depend on it."""
    output = re.sub(rb"[0-9.]+(ms|\xc2\xb5s|s)\b", b"TIME", output)
    return re.sub(rb"-+", b"-", re.sub(rb" +", b" ", output))
