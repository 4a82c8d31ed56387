#!/usr/bin/env python3
"""Crashes a member's disk at every call that changes it, and checks that the member starts and agrees with the others.

The program `crash-workload` does what a member's threads do with log and state (Workload/): appends, flushes, trims, replaced
entries, a snapshot's installation, restarts. It runs under a shim (shim.c) that ends it before its Nth write, sync, rename and so on, for each N,
and in the middle of each longer write. For each crash the member is started on
  killed     what the process left: the machine went on, nothing is lost,
  strictest  what the power's failure leaves for certain: nothing that was not synced,
  mixed      that and a random part of the rest, torn writes among it,
  again      the last of these, with one more crash at a random call of the start itself,
  restarted  what the power's failure leaves after a start on what the process left, as soon as that has said what it holds.
Then the same run is made with one sync that fails, for each sync, a start after it, and a power failure after that.
Each time it must start; hold all that was promised by then, and nothing that was never written; have a log that fits its state; and come, given
the rest of the log, to the state that all members come to.

That this can fail is tested too: with one kind of sync left out, some crash must be one that is not survived.
"""

import argparse
import itertools
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from model import SECTOR, Disk, laziest, mixed, read_journal, strictest

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# A start takes a tenth of a second; one that takes this long hangs.
LONGEST_RUN_SECONDS = 120

# Syncs that are left out, each after the call before it, once the member has trimmed its log for the first time.
LEFT_OUT = {
    "of the log's records": lambda call, _: call.kind == "f" and re.search(r"/log/records/.*\.log$", call.path),
    "of the name of a file of the log": lambda call, before: (
        call.kind == "d" and before.kind == "r" and "/log/records/" in before.path),
    "of a snapshot's files": lambda call, _: call.kind == "f" and "/incoming-" in call.path,
    "of the directory in which a snapshot is renamed": lambda call, before: (
        call.kind == "d" and before.kind == "r" and "/incoming-" in before.path),
    "of the state's tables": lambda call, _: call.kind == "f" and re.search(r"/state/\d+/.*\.sst$", call.path),
    "of the state's blob files": lambda call, _: call.kind == "f" and re.search(r"/state/\d+/.*\.blob$", call.path),
    "of the state's manifests": lambda call, _: call.kind == "f" and re.search(r"/state/\d+/MANIFEST", call.path),
}  # fmt: skip


class Harness:
    def __init__(self, program, scratch):
        self.program, self.scratch = program, scratch
        self.shim = scratch / "shim.so"
        subprocess.run(
            [os.environ.get("CC", "cc"), "-shared", "-fPIC", "-O1", "-Wall", "-Werror", HERE / "shim.c", "-o", self.shim, "-ldl", "-lpthread"],
            check=True)  # fmt: skip
        self.snapshot = scratch / "snapshot"
        self._run("snapshot", self.snapshot)
        self.digest = facts(self._run("inspect", scratch / "reference", self.snapshot).stdout)["digest"]

    def _run(self, *arguments, environment=None, checks=True):
        run = subprocess.run(
            [self.program, *arguments], env={**os.environ, **(environment or {})}, capture_output=True, text=True,
            timeout=LONGEST_RUN_SECONDS)  # fmt: skip
        if checks and run.returncode != 0:
            raise SystemExit(f"crash-workload {arguments[0]} failed without a crash:\n{run.stdout}{run.stderr}")
        return run

    def trace(self, root, *arguments, at=0, half=False, fail=0):
        """Runs the program until its call number `at`; answers the calls that were made and the run."""
        journal = f"{root}.journal"
        environment = {
            "CRASH_ROOT": str(root), "CRASH_JOURNAL": journal, "CRASH_AT": str(at), "LD_PRELOAD": str(self.shim)}  # fmt: skip
        if half:
            environment["CRASH_HALF"] = "1"
        if fail:
            environment["CRASH_FAIL"] = str(fail)
        run = self._run(*arguments, environment=environment, checks=False)
        calls = read_journal(journal, os.path.realpath(root))
        os.unlink(journal)
        return calls, run

    def work(self, root, **crash):
        os.makedirs(root)
        disk = Disk()
        calls, run = self.trace(root, "work", root / "data", self.snapshot, **crash)
        disk.perform_all(calls)
        return disk, calls, run

    def restart(self, disk, calls, root, image, leaves_out=lambda calls: []):
        """Starts a member on what a process left that has ended, and lets the power fail as soon as the member has said what it holds. Answers
        why either does not do."""
        more, run = self.trace(root, "inspect", root / "data", self.snapshot)
        complaint = failure(run) or Promises(calls).complaint(facts(run.stdout), self.digest)
        said = next((place for place, call in enumerate(more) if call.data.startswith(b"holds")), None)
        if complaint or said is None:
            return complaint or "it does not say what it holds", None
        more = more[: said + 1]
        disk.perform_all(call for call in more if call not in leaves_out(more))
        disk.write(image, strictest)
        return None, self.complaint(image, Promises(calls + more))

    def complaint(self, root, promises):
        """Starts a member on what a crash left. Why that does not do; nothing if it does."""
        run = self._run("inspect", root / "data", self.snapshot, checks=False)
        return failure(run) or promises.complaint(facts(run.stdout), self.digest)


def failure(run):
    """Returns the error of a run that neither finished nor was crashed."""
    if run.returncode in (0, -signal.SIGKILL):
        return None
    words = (run.stdout + run.stderr).strip().splitlines()
    return f"it does not start and go on: {words[-1] if words else f'status {run.returncode}'}"


def facts(text):
    """The first of each kind of line."""
    found = {}
    for line in text.splitlines():
        key, _, rest = line.partition(" ")
        found.setdefault(key, rest)
    return found


class Promises:
    """The acknowledgements made before the crash, which must hold after it."""

    def __init__(self, calls):
        self.written = self.agreed = self.flushed = self.trimmed = self.term = 0
        self.last = (0, 0)
        for line in b"".join(call.data for call in calls if call.kind == "a").decode().splitlines():
            word, *rest = line.split()
            numbers = [int(number) for number in rest if number.isdigit()]
            if word in ("appending", "holds"):
                self.written = max(self.written, numbers[0])
            if word in ("appended", "holds"):
                self.last = (numbers[1], numbers[0])
                # Term 2 is the orphans'.
                self.agreed = max(self.agreed, 40 if numbers[1] == 2 else numbers[0])
            elif word == "flushed":
                self.flushed = max(self.flushed, numbers[0])
            elif word == "trimmed":
                self.trimmed = max(self.trimmed, numbers[0])
            if word in ("voted", "holds"):
                self.term = numbers[-1]

    def complaint(self, found, digest):
        base, last = (int(found[key].split()[0]) for key in ("base", "last"))
        term, applied, agreed = (int(found[key].split()[0]) for key in ("hardstate", "applied", "agreed"))
        last_term = int(found["last"].split()[1])
        for holds, text in [
            ((last_term, last) >= self.last, f"its log ends at {last} of term {last_term}, acknowledged was {self.last}"),
            (agreed >= self.agreed, f"its log is the others' up to {agreed}, acknowledged was {self.agreed}"),
            (last <= self.written, f"its log ends at {last}, written was {self.written}"),
            (term >= self.term, f"its term is {term}, acknowledged was {self.term}"),
            (applied >= self.flushed, f"its state is applied up to {applied}, flushed was {self.flushed}"),
            (base >= self.trimmed, f"its log begins at {base}, trimmed was {self.trimmed}"),
            (base <= applied <= last, f"its log holds {base} to {last}, its state is applied up to {applied}"),
            (found["digest"] == digest, f"it comes to {found['digest']}, the others to {digest}"),
            (found["again"] == digest, f"after one more start it is {found['again']}, the others {digest}"),
        ]:
            if not holds:
                return text
        return None


def tree(directory):
    """All that a directory holds: for a comparison."""
    held = {}
    for parent, _, files in os.walk(directory):
        held[os.path.relpath(parent, directory)] = None
        for name in files:
            path = os.path.join(parent, name)
            with open(path, "rb") as file:
                held[os.path.relpath(path, directory)] = file.read()
    return held


def crash_point(harness, at, half, seed):
    """One crash and all that it may leave. A complaint, or None, for each image."""
    chance = random.Random(f"{seed} {at} {half}")
    place = Path(tempfile.mkdtemp(prefix=f"{at}-", dir=harness.scratch))
    root = place / "killed"
    disk, calls, run = harness.work(root, at=at, half=half)
    wrong = failure(run)
    promises = Promises(calls)
    results = []

    def describe(image, complaint):
        where = f"call {at}{' (half of it)' if half else ''}, after: {calls[-1] if calls else 'nothing'}"
        return complaint and f"{image}, {where}: {complaint}"

    def judge(image, directory, complaint=None):
        results.append(describe(image, complaint or harness.complaint(directory, promises)))

    disk.write(place / "laziest", laziest)
    # The model of a disk that loses nothing must equal the real files, or the shim misses a call.
    differ = [key for key in tree(root).items() ^ tree(place / "laziest").items()] if tree(root) != tree(place / "laziest") else []
    if differ:
        wrong = f"the shim does not see all: {sorted({key for key, _ in differ})[:3]}"
    disk.write(place / "strictest", strictest)
    disk.write(place / "mixed", mixed(chance))
    disk.write(place / "again", mixed(chance))
    judge("strictest", place / "strictest")
    judge("mixed", place / "mixed")
    killed, restarted = harness.restart(disk, calls, root, place / "restarted")
    results += [describe("killed", wrong or killed), describe("restarted", restarted)]
    # A start on the last image makes some hundred calls.
    second = Disk.holding(place / "again")
    more, run = harness.trace(place / "again", "inspect", place / "again" / "data", harness.snapshot, at=chance.randint(1, 250))
    second.perform_all(more)
    promises = Promises(calls + more)
    second.write(place / "last", chance.choice([strictest, mixed(chance), laziest]))
    judge("again", place / "last", failure(run))
    if not any(results):
        shutil.rmtree(place)
    return results


def failed_sync(harness, at):
    """A run of which one sync fails. A complaint, or None, for each of what follows."""
    place = Path(tempfile.mkdtemp(prefix=f"failed-{at}-", dir=harness.scratch))
    disk, calls, run = harness.work(place / "run", fail=at)
    failed = next((call for call in calls if call.kind == "e"), None)
    if failed is None:
        return [f"call {at} was no sync this time"]
    # It ends by itself, or goes on and keeps what it promises.
    ended = None if run.returncode in (0, 1) else f"it ended with {run.returncode}"
    disk.write(place / "image", strictest)
    results = [
        ("the run", ended),
        ("a power failure after it", harness.complaint(place / "image", Promises(calls))),
        *zip(("the next start", "a power failure after that"), harness.restart(disk, calls, place / "run", place / "restarted")),
    ]
    if not any(complaint for _, complaint in results):
        shutil.rmtree(place)
    return [complaint and f"call {at} was to {failed}, {what}: {complaint}" for what, complaint in results]


def record_syncs(calls):
    """The syncs of the log's records, after the first append."""
    begun = next(place for place, call in enumerate(calls) if call.data.startswith(b"appended"))
    return [call.number for call in calls[begun:] if LEFT_OUT["of the log's records"](call, None)]


def start_without_sync(harness, syncs):
    """A start that syncs nothing of the log that it reads, after a kill before each sync of the log: how many were tried, and what
    did not survive."""

    def of_log(calls):
        return [call for call in calls if call.kind in "wf" and re.search(r"/log/records/.*\.log$", call.path)]

    for count, at in enumerate(syncs, 1):
        place = Path(tempfile.mkdtemp(prefix=f"start-{at}-", dir=harness.scratch))
        disk, calls, _ = harness.work(place / "run", at=at)
        _, complaint = harness.restart(disk, calls, place / "run", place / "restarted", leaves_out=of_log)
        shutil.rmtree(place)
        if complaint:
            return count, complaint
    return len(syncs), None


def self_test(harness, leaves_out, calls):
    """Strictest images along a whole run of which some syncs are taken out: how many were, and what did not survive."""
    disk, done, count, is_on = Disk(), [], 0, False
    place = Path(tempfile.mkdtemp(prefix="self-", dir=harness.scratch))
    for index, call in enumerate(calls):
        is_on = is_on or call.data.startswith(b"trimmed")
        if is_on and leaves_out(call, calls[index - 1]):
            count += 1
            continue
        disk.perform(call)
        done.append(call)
        # A broken promise stays broken for a while, so check at every promise but only at some other calls.
        if call.kind == "a" or index % 5 == 0:
            image = place / str(index)
            disk.write(image, strictest)
            complaint = harness.complaint(image, Promises(done))
            shutil.rmtree(image)
            if complaint:
                return count, complaint
    return count, None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="of what the mixed images keep")
    parser.add_argument("--at", type=int, help="only this crash")
    parser.add_argument("--every", type=int, default=1, metavar="N", help="only every Nth crash and failing sync")
    parser.add_argument("--workload", default=os.environ.get("CRASH_WORKLOAD", ROOT / ".build/release/crash-workload"))
    parser.add_argument("--keep", action="store_true", help="leave the images of failures")
    options = parser.parse_args()
    # Syncs cost nothing in memory.
    memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
    scratch = Path(tempfile.mkdtemp(prefix="gulp-crash-points-", dir=memory))
    failures, passed = [], 0
    try:
        harness = Harness(options.workload, scratch)
        _, calls, run = harness.work(scratch / "whole")
        if failure(run):
            raise SystemExit(failure(run))
        last = max(call.number for call in calls)
        torn = {call.number for call in calls if call.kind == "w" and len(call.data) > 2 * SECTOR}
        points = [(at, half) for at in range(1, last + 1) for half in (False, True) if not half or at in torn]
        syncs = sorted({call.number for call in calls if call.kind in "fdy" and call.number > 0})
        if options.at:
            points = [point for point in points if point[0] == options.at]
            syncs = [at for at in syncs if at == options.at]
        else:
            points, syncs = points[:: options.every], syncs[:: options.every]
        print(f"{last} calls, {len(points)} crashes, {len(syncs)} failing syncs, seed {options.seed}", flush=True)
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            crashes = pool.map(lambda point: crash_point(harness, *point, options.seed), points)
            failing = pool.map(lambda at: failed_sync(harness, at), syncs)
            for results in itertools.chain(crashes, failing):
                for complaint in results:
                    passed += complaint is None
                    if complaint:
                        failures.append(complaint)
                        print(f"FAILED {complaint}", flush=True)
            lies = list(LEFT_OUT.items()) if not options.at else []
            found = list(pool.map(lambda lie: self_test(harness, lie[1], calls), lies))
            if lies:
                lies.append(("of what a start read of the log", None))
                found.append(start_without_sync(harness, record_syncs(calls)))
            for (name, _), (count, complaint) in zip(lies, found):
                print(f"without the sync {name} ({count} times): {complaint or 'FAILED: every crash is survived'}", flush=True)
                is_right = count > 0 and complaint is not None
                passed += is_right
                if not is_right:
                    failures.append(name)
    finally:
        if options.keep and failures:
            print(f"the images are in {scratch}")
        else:
            shutil.rmtree(scratch)
    print(f"{passed} passed, {len(failures)} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
